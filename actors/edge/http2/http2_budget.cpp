// The part of http2_session that keeps unsent responses within the output budget.

#include "actors/admission/fairness/flow_id.hpp"
#include "actors/edge/http2/http2_session.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

/// A smaller response costs about as much as its open stream, so postponing it saves nothing.
constexpr std::size_t min_postponed_bytes = 1024;

/// Whether the response can be dropped and its request executed again. Snapshots are not repeated:
/// the reader limits their number, and logs the start and the end of each.
bool is_repeatable(const http2_stream& s, const rpc_answer& answer) {
  const auto method = s.shape->method;
  return !s.responded && method != rpc_method::maintenance_snapshot
         && (answer.only_read || method == rpc_method::kv_range_stream);
}

std::uint64_t recipient_of(const http2_stream& s, std::string_view remote) {
  return s.metadata ? client_of(*s.metadata) : client_at(remote);
}

bool holds_overflow(const http2_stream* s) {
  bool result = false;
  s->unsent.for_each_charge([&](const output_charge& x) { result = result || x.is_overflow(); });
  return result;
}

} // namespace

std::optional<output_charge> http2_session::charge_for(http2_stream& s, const rpc_answer& answer) {
  auto& budget = *shared_.output;
  const auto buffer = (answer.tail.empty() ? answer.message : answer.tail).view();
  // A stream can queue very many short messages, and their queue entries outweigh them.
  if (s.responded && buffer.size() < output_budget::min_shared_bytes)
    return budget.charge(buffer.size() + output_budget::reference_bytes);
  // The watch session has charged these buffers already.
  if (!answer.tail.empty() || answer.bundled > 0)
    return budget.charge(buffer.size(), buffer.data());
  const auto size = answer.message.size();
  const bool is_reserved = std::exchange(s.reservation, {}).covers(size);
  set_read_bytes(s, 0);
  if (size < min_postponed_bytes)
    return budget.charge(size);
  const auto client = recipient_of(s, remote_);
  const bool repeatable = is_repeatable(s, answer);
  auto result = !repeatable || is_reserved ? std::optional{budget.charge(size)}
                                           : budget.try_charge(size, read_priority(client, size));
  if (result) {
    result->attribute_to(client);
    set_read_bytes(s, repeatable ? size : 0);
  }
  return result;
}

output_priority http2_session::read_priority(std::uint64_t client, std::size_t bytes) const {
  const auto& budget = *shared_.output;
  const bool backlogged = read_bytes_ > budget.limit() / 16;
  if (bytes > limits_.low_water_bytes)
    return backlogged ? output_priority::backlogged_read
                      : budget.large_read_priority(client, bytes);
  if (backlogged)
    return output_priority::large_read;
  return budget.is_heavy(client) ? output_priority::heavy_client_small_read
                                 : output_priority::small_read;
}

void http2_session::set_read_bytes(http2_stream& s, std::size_t bytes) {
  read_bytes_ += bytes - std::exchange(s.read_bytes, bytes);
}

// The second execution also lies within the call, so the read stays linearizable.
void http2_session::postpone_read(http2_stream& s, const rpc_answer& answer) {
  if (!answer.ends)
    emit(s, call_event::what::cancel);
  shared_.postponed_reads.push_back(
    {origin_.connection, s.id, answer.message.size(), recipient_of(s, remote_)});
}

bool http2_session::retry_read(const postponed_read& read, heard& out) {
  auto* s = stream(read.stream);
  if (s == nullptr || s->ended || broken_)
    return true;
  auto reservation = shared_.output->try_charge_client(read.client, read.bytes,
                                                       read_priority(read.client, read.bytes));
  if (!reservation)
    return false;
  s->reservation = std::move(*reservation);
  set_read_bytes(*s, read.bytes);
  out.calls.push_back(event_of(*s, call_event::what::request, s->request));
  return true;
}

void http2_session::list_output(std::vector<output_holder>& to) const {
  for (const auto* s : streams_) {
    if (s->unsent.empty() && s->reservation.bytes() == 0)
      continue;
    output_holder holder{.connection = origin_.connection,
                         .stream = s->id,
                         .is_watch = s->http ? s->http->is_streamed
                                             : s->shape->method == rpc_method::watch_watch,
                         .last_progress = s->unsent.empty() ? time_point::max() : s->last_progress,
                         .client = recipient_of(*s, remote_)};
    const auto add = [&](const output_charge& charge) {
      holder.oversized = holder.oversized || charge.is_oversized();
      holder.bytes += charge.is_oversized() ? 0 : charge.bytes();
    };
    add(s->reservation);
    s->unsent.for_each_charge(add);
    to.push_back(holder);
  }
}

void http2_session::evict(std::int32_t id, time_point now, heard& out) {
  auto* s = stream(id);
  if (s == nullptr)
    return;
  now_ = now;
  out_ = &out;
  give_up(*s, std::string{eviction_cause});
  out_ = nullptr;
}

bool http2_session::holds_too_many_answers() const {
  const auto& budget = *shared_.output;
  return edge_shared::refuses(budget.used(), budget.limit(), unsent_bytes_)
         || budget.is_overflow_full()
         || (budget.overflow() > 0 && unsent_bytes_ > budget.limit()
             && std::ranges::any_of(streams_, holds_overflow));
}

} // namespace troupe
