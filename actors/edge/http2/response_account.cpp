#include "actors/edge/http2/response_account.hpp"

#include "actors/admission/fairness/flow_id.hpp"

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

bool holds_overflow(const http2_stream* s) {
  bool result = false;
  s->unsent.for_each_charge([&](const output_charge& x) { result = result || x.is_overflow(); });
  return result;
}

} // namespace

std::optional<output_charge> response_account::charge_for(http2_stream& s,
                                                          const rpc_answer& answer) {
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
  const auto client = recipient_of(s);
  const bool repeatable = is_repeatable(s, answer);
  auto result = !repeatable || is_reserved ? std::optional{budget.charge(size)}
                                           : budget.try_charge(size, read_priority(client, size));
  if (result) {
    result->attribute_to(client);
    set_read_bytes(s, repeatable ? size : 0);
  }
  return result;
}

output_priority response_account::read_priority(std::uint64_t client, std::size_t bytes) const {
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

void response_account::set_read_bytes(http2_stream& s, std::size_t bytes) {
  read_bytes_ += bytes - std::exchange(s.read_bytes, bytes);
}

bool response_account::reserve(http2_stream& s, const postponed_read& read) {
  auto reservation = shared_.output->try_charge_client(read.client, read.bytes,
                                                       read_priority(read.client, read.bytes));
  if (!reservation)
    return false;
  s.reservation = std::move(*reservation);
  set_read_bytes(s, read.bytes);
  return true;
}

void response_account::release(http2_stream& s) {
  unsent_bytes_ -= s.unsent.bytes();
  set_read_bytes(s, 0);
}

std::uint64_t response_account::recipient_of(const http2_stream& s) const {
  return s.metadata ? client_of(*s.metadata) : client_at(remote_);
}

bool response_account::is_over_budget(std::span<http2_stream* const> streams) const {
  const auto& budget = *shared_.output;
  return edge_shared::refuses(budget.used(), budget.limit(), unsent_bytes_)
         || budget.is_overflow_full()
         || (budget.overflow() > 0 && unsent_bytes_ > budget.limit()
             && std::ranges::any_of(streams, holds_overflow));
}

} // namespace troupe
