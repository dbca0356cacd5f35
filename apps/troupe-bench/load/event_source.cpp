#include "apps/troupe-bench/load/event_source.hpp"

#include <utility>

namespace troupe::bench {

namespace {

constexpr std::uint64_t events_per_lease = 1000;
constexpr std::uint64_t events_per_batch = 100;
constexpr std::uint64_t batches_per_lease = events_per_lease / events_per_batch;
constexpr std::uint64_t min_ttl_seconds = 60;

} // namespace

event_source::event_source(std::string prefix, std::uint64_t events, object_text text,
                           std::uint64_t ttl_seconds)
    : space_{std::move(prefix), 48, 0}, text_{std::move(text)},
      preload_calls_{(events + events_per_lease - 1) / events_per_lease * (1 + batches_per_lease)},
      ttl_seconds_{ttl_seconds} {}

rpc_method event_source::method() const {
  return method_;
}

bool event_source::is_grant(std::uint64_t call) const {
  return call < preload_calls_ ? call % (1 + batches_per_lease) == 0
                               : (call - preload_calls_) % (1 + events_per_lease) == 0;
}

void event_source::request(std::uint64_t call, std::string& to) {
  const bool preloads = call < preload_calls_;
  method_ = is_grant(call) ? rpc_method::lease_grant : rpc_method::kv_txn;
  if (is_grant(call)) {
    const auto elapsed = preloads ? ttl_seconds_ * call / preload_calls_ : 0;
    encode_lease_grant(min_ttl_seconds + ttl_seconds_ - elapsed, to);
    return;
  }
  std::vector<std::pair<std::string, std::string>> events;
  for (; events.size() < (preloads ? events_per_batch : 1); ++next_number_)
    events.emplace_back(space_.key(next_number_), text_.value(space_.position(next_number_), 1));
  if (preloads)
    encode_puts(events, to, lease_);
  else
    encode_compare_and_put(events[0].first, 0, events[0].second, to, lease_);
}

std::string event_source::judge(std::uint64_t call, std::string_view answer, instant, instant) {
  if (is_grant(call)) {
    const auto* granted = decoder_.lease_grant(answer);
    if (granted == nullptr)
      return "the server sent an invalid lease";
    lease_ = granted->id;
  } else if (call >= preload_calls_) {
    if (const auto* made = decoder_.compare_and_put(answer); made == nullptr || !made->succeeded)
      return "a new event existed already";
  }
  return {};
}

} // namespace troupe::bench
