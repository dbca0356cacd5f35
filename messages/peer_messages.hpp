// The messages that members exchange after the handshake. The interfaces and handlers of the
// member, its roles, the links and the sessions are derived from these lists.

#pragma once

#include "messages/health.hpp"
#include "messages/lease.hpp"
#include "messages/raft.hpp"
#include "messages/snapshot.hpp"
#include "messages/state_mark.hpp"

#include <boost/mp11/list.hpp>
#include <cstdint>
#include <type_traits>
#include <variant>

namespace troupe {

/// Between Raft roles.
using raft_message =
  std::variant<request_vote, request_vote_reply, append, append_reply, lead_promise, timeout_now,
               forward_propose, forward_refused, forward_read, forward_read_reply, lag_report_v1,
               apply_progress_v1, forward_propose_v2, stop_notice_v1, link_probe_v1, torn_tail_v1>;

/// For the transfer and the comparison of states.
using snapshot_message = std::variant<snapshot_offer, snapshot_request, snapshot_chunk,
                                      snapshot_end, state_mark_v1, state_wanted_v1>;

using any_peer_message = boost::mp11::mp_append<raft_message, snapshot_message, lease_message>;

/// Returns the member that a message names as its sender, or 0 for the responses that name none.
template <class Message>
member_id sender_of(const Message& message) {
  if constexpr (requires { message.from; })
    return message.from;
  else if constexpr (requires { message.leader; })
    return message.leader;
  else if constexpr (requires { message.follower; })
    return message.follower;
  else if constexpr (std::is_same_v<Message, request_vote>)
    return message.candidate;
  else if constexpr (std::is_same_v<Message, request_vote_reply>)
    return message.voter;
  else if constexpr (std::is_same_v<Message, forward_propose_v2>)
    return message.what.from;
  else
    static_assert(std::is_same_v<Message, forward_refused>
                  || std::is_same_v<Message, forward_read_reply>
                  || std::is_same_v<Message, forward_lease_reply>);
  return {};
}

/// Returns about how many bytes a message takes on a link; never 0.
template <class Message>
std::uint64_t wire_bytes_of(const Message& message) {
  const auto with_payloads = [](const auto& parts) {
    constexpr std::uint64_t ids_and_type_name = 80;
    std::uint64_t sum = 0;
    for (const auto& part : parts)
      sum += ids_and_type_name + part.payload.size();
    return sum;
  };
  std::uint64_t bytes = 128;
  if constexpr (std::is_same_v<Message, append>)
    bytes += with_payloads(message.entries);
  else if constexpr (std::is_same_v<Message, forward_propose>)
    bytes += with_payloads(message.proposals);
  else if constexpr (std::is_same_v<Message, forward_propose_v2>)
    bytes += with_payloads(message.what.proposals);
  else if constexpr (std::is_same_v<Message, forward_refused>)
    bytes += 8 * message.counters.size();
  else if constexpr (std::is_same_v<Message, snapshot_chunk>)
    bytes += message.content.size();
  else if constexpr (std::is_same_v<Message, forward_lease>)
    bytes += 17 * message.questions.size();
  else if constexpr (std::is_same_v<Message, forward_lease_reply>)
    bytes += 25 * message.answers.size();
  else if constexpr (std::is_same_v<Message, snapshot_offer>)
    for (const auto& file : message.files)
      bytes += 16 + file.name.size();
  return bytes;
}

} // namespace troupe
