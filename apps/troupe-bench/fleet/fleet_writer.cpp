#include "apps/troupe-bench/fleet/fleet_writer.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "apps/troupe-bench/transport/wire.hpp"

namespace troupe::bench {

namespace {

constexpr std::uint64_t max_writes_in_flight = 500;
/// Their keys fit etcd's default limit of 128 operations in a transaction.
constexpr std::uint64_t ranges_per_marker_batch = 64;

} // namespace

fleet_writer::fleet_writer(channel_group channels, const fleet_keys& keys)
    : channels_{std::move(channels)}, keys_{keys}, pace_{clock::now(), channels_.chosen.rate} {
  // The writer's own backoff must not add to the measured time.
  channels_.max_backoff = std::chrono::milliseconds{50};
}

void fleet_writer::poll(instant now) {
  const bool connected = channel_.poll(now);
  if (connected && token_refused_ && !std::exchange(logging_in_, true))
    channel_.log_in(now,
                    [this](const stream_end&, instant) { token_refused_ = logging_in_ = false; });
  const auto can_write = [&] {
    return connected && !token_refused_ && in_flight_ < max_writes_in_flight;
  };
  for (; !unmarked_.empty() && can_write(); unmarked_.pop_back())
    write_marker_batch(unmarked_.back());
  for (; pace_.open_loop() && next_write_ < pace_.due(now); ++next_write_)
    if (can_write())
      write_steady(now);
}

void fleet_writer::write_steady(instant now) {
  auto& random = channels_.random;
  const auto keys =
    keys_.keys_of(next_write_ % 10 == 9 ? fleet_keys::busy_ranges + random() % keys_.quiet_ranges()
                                        : random() % fleet_keys::busy_ranges);
  write({{keys[random() % keys.size()], keys_.value(next_write_)}}, [this, now](bool succeeded) {
    if (succeeded)
      newest_success_ = std::max(newest_success_, now);
  });
}

void fleet_writer::write_markers() {
  for (std::uint64_t range = 0; range < keys_.ranges(); range += ranges_per_marker_batch)
    unmarked_.push_back(range);
}

void fleet_writer::write_marker_batch(std::uint64_t first_range) {
  std::vector<std::pair<std::string, std::string>> puts;
  const auto end = std::min(first_range + ranges_per_marker_batch, keys_.ranges());
  for (auto range = first_range; range < end; ++range)
    for (auto& key : keys_.keys_of(range))
      puts.emplace_back(std::move(key), fleet_keys::marker);
  write(puts, [this, first_range](bool succeeded) {
    if (!succeeded)
      unmarked_.push_back(first_range);
  });
}

void fleet_writer::write(const std::vector<std::pair<std::string, std::string>>& puts,
                         std::function<void(bool)> then) {
  std::string request;
  encode_puts(puts, request);
  ++in_flight_;
  channel_.open(
    rpc_method::kv_txn, request, true,
    [this](std::string_view response, instant) {
      raft_term_ = std::max(raft_term_, decode_raft_term(response));
    },
    [this, then = std::move(then)](const stream_end& end, instant) {
      --in_flight_;
      token_refused_ |= dial::is_token_error(end.message);
      last_error_ = end.ok() ? "" : describe(end);
      then(end.ok());
    });
}

} // namespace troupe::bench
