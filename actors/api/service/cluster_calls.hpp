#pragma once

#include "messages/errc.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "messages/rpc.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::service {

/// Whether other members can be told to reach a member there: http or https, a host and a port, and
/// nothing else; or unix or unixs and the path of a socket.
bool is_peer_url(std::string_view url);

/// What a call of the Cluster service wants to be changed: MemberAdd, MemberRemove, MemberUpdate or
/// MemberPromote.
struct member_change {
  configuration_change change;
  errc error = errc::none;
  /// For the client in place of the text of `error`, if not empty.
  std::string detail;
};

/// @param added id of whoever is added; never used before. @returns also malformed_message and
/// member_bad_urls.
member_change change_of(rpc_method method, const blob& body, member_id added);

/// The calls of MoveLeader that wait. Each is answered exactly once: when this member hears that
/// the other one leads, or why it does not.
class leader_moves {
public:
  /// @returns what to ask member; empty if too many wait already.
  std::optional<transfer_leadership> begin(call_id call, member_id to, time_point deadline);

  /// Numbers that nobody waits for are passed over. @param status as last heard.
  void on(const transfer_reply& reply, const raft_status& status, std::vector<rpc_answer>& answers);
  void on(const raft_status& status, std::vector<rpc_answer>& answers);
  void expire(time_point now, std::vector<rpc_answer>& answers);

private:
  struct move {
    call_id call;
    member_id to;
    time_point deadline;
    /// The term that this member led when it stepped down for it.
    std::optional<term_t> left;
  };

  using moves = std::map<std::uint64_t, move>;

  /// @returns the one behind it.
  moves::iterator end(moves::iterator which, errc why, std::vector<rpc_answer>& answers);

  moves moves_;
  std::uint64_t newest_ = 0;
};

} // namespace troupe::service
