#include "actors/sim/scenario/rpc_client.hpp"

#include <utility>

namespace troupe::sim {

void rpc_client::call(node_number to, std::uint64_t connection, rpc_method method, blob body,
                      callback done) {
  if (!cluster_.node(to).is_up())
    return finish(std::move(done), errc::stopped);
  using enum call_event::what;
  const call_id id{0, connection, ++last_stream_};
  const bool streams = method == rpc_method::watch_watch;
  call_batch calls;
  if (streams)
    calls.events.push_back({open, id, method, {}, metadata_});
  calls.events.push_back({streams ? message : request, id, method, std::move(body), metadata_});
  open_[id.stream] = {to, std::move(done)};
  cluster_.call(to, std::move(calls));
}

void rpc_client::answered(node_number, const rpc_answers& answers) {
  for (const auto& answer : answers.answers)
    if (answer.ends)
      if (auto call = open_.extract(answer.call.stream); !call.empty())
        finish(std::move(call.mapped().done), answer.error);
}

void rpc_client::ended(node_number node) {
  for (const auto& [stream, call] : open_)
    if (call.node == node)
      finish(call.done, errc::timeout_connection_lost);
  std::erase_if(open_, [=](const auto& each) { return each.second.node == node; });
}

void rpc_client::finish(callback done, errc result) {
  // Also bounds the rate of a client that retries at once.
  constexpr std::chrono::milliseconds round_trip{10};
  cluster_.stage().after(round_trip, [done = std::move(done), result] { done(result); });
}

} // namespace troupe::sim
