#pragma once

#include "actors/peer/handles.hpp"
#include "actors/peer/peer_link.hpp"

#include <caf/stateful_actor.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::peer {

class peer_pages;

/// What a manager starts with.
struct manager_host {
  own_identity own;
  /// The newest run that is known of each member.
  std::map<member_id, member_run> runs;
  /// Whom this member was told of when it joined.
  std::map<member_id, configured_member> introduced;
  network_listener listener;
  std::shared_ptr<peer_counters> counters;
  /// Starts a link to this member at these URLs. @returns null if none of them can be used.
  std::function<peer_link_actor(const peer_manager_actor& manager, member_id peer, hello_v1 hello,
                                const std::vector<std::string>& urls)>
    start_link;
  /// As of the start. The manager adds what it observes.
  rejoin_status_v1 status;
  /// Takes the proposals to replace a member.
  caf::typed_actor<caf::reacts_to<propose>> proposer;
  /// Receives the members. May be null.
  std::shared_ptr<peer_pages> pages;
};

struct manager_state {
  manager_state() = default;

  static inline const char* name = "peer.manager";

  rejoin_status_v1 rejoin_status() const;

  /// The configured URLs of one of `others`, and then those that only it has announced.
  std::vector<std::string> urls_of(member_id peer) const;

  struct entry {
    std::vector<std::string> urls;
    peer_link_actor link;
  };

  std::shared_ptr<const manager_host> host;
  std::optional<hello_rules> rules;
  /// As of the applied entries; what is said to those who want to join.
  description_v1 description;
  /// Reached beside those of the configuration in force, until one that names this member is
  /// committed: the log that it catches up with may begin long before its leader came.
  std::map<member_id, configured_member> introduced;
  /// The others of the configuration in force.
  std::map<member_id, configured_member> others;
  /// The configuration in force, encoded.
  blob configuration;
  /// The URLs of each of `others` by its own configuration, which may be newer than this member's.
  std::map<member_id, std::vector<std::string>> announced_urls;
  std::map<member_id, entry> links;
  /// The newest session of each member that has said hello.
  std::map<member_id, session_handle> sessions;
  /// What the peers of `sessions` have announced.
  peer_features announced;
  follow_peer_features follower;
  /// Over these sessions, to members without a link: see handles.hpp.
  std::map<member_id, raft::peer_handle> ways_back;
};

/// Keeps one link to each other member of the configuration in force, soon another one when it
/// fails, or when its connection is lost and the URLs have changed, and a way back to whoever else
/// says hello; tells the member of every change. Judges every hello.
peer_manager_actor::behavior_type
manager_behavior(peer_manager_actor::stateful_pointer<manager_state> self,
                 const std::shared_ptr<const manager_host>& host);

} // namespace troupe::peer
