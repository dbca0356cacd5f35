#include "actors/runtime/load/load_tracker.hpp"

#include "actors/runtime/load/load_report.hpp"
#include "actors/runtime/load/request_key.hpp"
#include "actors/runtime/load/space_saving.hpp"
#include "messages/rpc.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <utility>

namespace troupe::metrics {

namespace {

constexpr std::chrono::seconds load_window_length{10};
constexpr std::chrono::seconds load_period{60};
constexpr std::size_t max_load_name_bytes = 128;

/// The sampling rate halves after each so many records of a window, down to 1 in 256.
constexpr std::uint64_t records_per_halving = 128;
constexpr std::uint64_t max_halvings = 8;

/// A subprefix gets its own entry from this share of its prefix on.
constexpr double min_subprefix_share = 0.2;

using figures_by_name = std::map<std::string, load_figures, std::less<>>;

} // namespace

/// The heaviest names by each measure.
class load_dimension {
public:
  void add(std::string_view name, const load_figures& figures) {
    for (std::size_t i = 0; i < load_measures; ++i)
      if (figures[i] > 0)
        tables_[i].add(name, figures[i]);
  }

  void sum_into(figures_by_name& sums) const {
    for (std::size_t i = 0; i < load_measures; ++i)
      for (const auto& [name, amount] : tables_[i].entries())
        sums[name][i] += amount;
  }

private:
  std::array<space_saving, load_measures> tables_;
};

struct load_window {
  time_point start;
  std::uint64_t records = 0;
  troupepb::LoadEntry total;
  load_dimension clients;
  load_dimension connections;
  load_dimension users;
  /// Prefixes and subprefixes.
  load_dimension prefixes;
  /// By duration, with the time at which each ended.
  std::multimap<std::chrono::nanoseconds, std::pair<time_point, troupepb::SlowRequest>> slowest;
};

namespace {

/// Returns true once in `interval` calls on average. Counting would lock onto periodic traffic.
/// @param interval a power of two.
bool is_in_sample(std::uint64_t interval) {
  // Knuth's MMIX generator. Only reports depend on it, so simulations stay deterministic.
  thread_local std::linear_congruential_engine<std::uint64_t, 6364136223846793005U,
                                               1442695040888963407U, 0>
    random;
  return ((random() >> 48) & (interval - 1)) == 0;
}

bool is_from_client(const load_source& source) {
  return source.client != nullptr && !source.client->remote.empty();
}

std::string_view capped_name(std::string_view name) {
  return name.substr(0, max_load_name_bytes);
}

std::string_view capped_key_of(const load_source& source) {
  return capped_name(source.message.empty() ? source.key
                                            : first_key_of(source.method, source.message));
}

std::uint64_t whole_ms(std::chrono::nanoseconds time) {
  return static_cast<std::uint64_t>(time / std::chrono::milliseconds{1});
}

/// Subtracts each dominant subprefix from its prefix, and drops the other subprefixes.
figures_by_name without_overlap(const figures_by_name& sums) {
  auto result = sums;
  for (const auto& [name, figures] : sums) {
    const auto prefix = sums.find(load_prefix_of(name));
    if (prefix == sums.end() || prefix->first == name)
      continue;
    if (largest_share(figures, prefix->second) < min_subprefix_share) {
      result.erase(name);
      continue;
    }
    auto& rest = result[prefix->first];
    for (std::size_t i = 0; i < load_measures; ++i)
      rest[i] -= std::min(rest[i], figures[i]);
  }
  return result;
}

void fill_table(load_table& table, const figures_by_name& sums) {
  for (const auto& [name, figures] : sums) {
    auto& entry = *table.Add();
    entry.set_name(name);
    add_figures(entry, figures);
  }
}

} // namespace

struct load_tracker::state {
  void record(const load_source& source, const load_figures& figures, bool has_several_events);

  /// One in so many small records is kept. A power of two.
  std::atomic<std::uint64_t> sampling_interval = 1;
  /// A call must take longer to be among the slowest of the newest window.
  std::atomic<std::chrono::nanoseconds> slow_threshold{};

  /// Guards the rest. Every call reads the fields above, so they have a cache line to themselves.
  alignas(64) std::mutex mutex;
  std::optional<time_point> now;
  /// Oldest first; never empty.
  std::list<load_window> windows = std::list<load_window>(1);
};

void load_tracker::state::record(const load_source& source, const load_figures& figures,
                                 bool has_several_events) {
  const auto connection = capped_name(source.client->remote);
  const auto subprefix = load_subprefix_of(capped_key_of(source));
  const auto prefix = load_prefix_of(subprefix);
  const std::scoped_lock lock{mutex};
  auto& window = windows.back();
  add_figures(window.total, figures);
  window.clients.add(connection.substr(0, connection.rfind(':')), figures);
  window.connections.add(connection, figures);
  window.users.add(capped_name(source.client->user.name()), figures);
  window.prefixes.add(prefix, figures);
  // The first key of several events says too little about the others.
  if (subprefix != prefix && !has_several_events)
    window.prefixes.add(subprefix, figures);
  if (++window.records % records_per_halving == 0)
    sampling_interval = 1U << std::min(window.records / records_per_halving, max_halvings);
}

load_tracker::load_tracker() : state_(std::make_unique<state>()) {}

load_tracker::~load_tracker() = default;

void load_tracker::add(const load_source& source, const load_amounts& amounts) {
  const auto [calls, bytes, keys_scanned, watch_events] = amounts;
  // Roughly the microseconds that the work took, so that recording it costs a fixed share.
  const auto size = (bytes / 2048) + (keys_scanned / 4) + (watch_events / 8);
  const auto scale = std::max<std::uint64_t>(state_->sampling_interval >> std::bit_width(size), 1);
  if (is_in_sample(scale) && is_from_client(source))
    state_->record(source,
                   {calls * scale, bytes * scale, keys_scanned * scale, watch_events * scale},
                   watch_events > 1);
}

void load_tracker::add_duration(const load_source& source, std::chrono::nanoseconds took,
                                std::uint64_t response_bytes) {
  if (took <= state_->slow_threshold.load() || !is_from_client(source))
    return;
  troupepb::SlowRequest request;
  request.set_method(std::string{shape_of(source.method).name});
  request.set_connection(std::string{capped_name(source.client->remote)});
  request.set_user(std::string{capped_name(source.client->user.name())});
  request.set_key(std::string{capped_key_of(source)});
  request.set_duration_us(static_cast<std::uint64_t>(took / std::chrono::microseconds{1}));
  request.set_response_bytes(response_bytes);
  const std::scoped_lock lock{state_->mutex};
  auto& slowest = state_->windows.back().slowest;
  slowest.emplace(took, std::pair{state_->now.value_or(time_point{}), std::move(request)});
  if (std::cmp_greater(slowest.size(), max_reported_requests)) {
    slowest.erase(slowest.begin());
    state_->slow_threshold = slowest.begin()->first;
  }
}

void load_tracker::advance(time_point now) {
  const std::scoped_lock lock{state_->mutex};
  auto& windows = state_->windows;
  if (!std::exchange(state_->now, now))
    windows.back().start = now;
  if (now - windows.back().start >= load_window_length) {
    windows.emplace_back().start = now;
    state_->sampling_interval = 1;
    state_->slow_threshold = std::chrono::nanoseconds{0};
  }
  while (now - windows.front().start >= load_period + load_window_length)
    windows.pop_front();
}

troupepb::LoadReport load_tracker::report() const {
  std::unique_lock lock{state_->mutex};
  const auto windows = state_->windows;
  const auto now = state_->now.value_or(time_point{});
  lock.unlock();

  troupepb::LoadReport result;
  result.set_period_ms(whole_ms(now - windows.front().start));
  for (const auto& window : windows) {
    result.set_sampled(result.sampled() || window.records >= records_per_halving);
    add_figures(*result.mutable_total(), figures_of(window.total));
    for (const auto& [took, call] : window.slowest) {
      auto& request = *result.add_slowest() = call.second;
      request.set_age_ms(whole_ms(now - std::max(call.first, window.start)));
    }
  }
  const auto sum = [&](load_dimension load_window::* dimension) {
    figures_by_name sums;
    for (const auto& window : windows)
      (window.*dimension).sum_into(sums);
    return sums;
  };
  fill_table(*result.mutable_clients(), sum(&load_window::clients));
  fill_table(*result.mutable_connections(), sum(&load_window::connections));
  fill_table(*result.mutable_users(), sum(&load_window::users));
  fill_table(*result.mutable_prefixes(), without_overlap(sum(&load_window::prefixes)));
  normalize(result);
  return result;
}

} // namespace troupe::metrics
