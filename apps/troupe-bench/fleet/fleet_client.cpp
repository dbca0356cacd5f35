#include "apps/troupe-bench/fleet/fleet_client.hpp"

#include <utility>

namespace troupe::bench {

namespace {

/// clientv3's `defaultBackoffWaitBetween`.
constexpr std::chrono::milliseconds call_retry_wait{25};
/// clientv3's `retryConnWait`: the period of its keep-alive loop, and its wait for a new stream.
constexpr std::chrono::milliseconds keep_alive_period{500};

} // namespace

fleet_client::fleet_client(fleet_state& fleet, std::uint64_t number)
    : fleet_{fleet}, channel_{fleet.channels, number} {
  const auto& chosen = fleet.channels.chosen;
  const auto add = [&](std::uint64_t range) {
    watches_.push_back({range, version_checker{fleet.keys.keys_of(range)}, fleet.first_revision});
  };
  for (std::uint64_t i = 0; i < chosen.quiet_watches; ++i)
    add(fleet_keys::busy_ranges + number * chosen.quiet_watches + i);
  for (std::uint64_t i = 0; i < chosen.busy_watches; ++i)
    add((number * chosen.busy_watches + i) % fleet_keys::busy_ranges);
}

void fleet_client::poll(instant now) {
  if (lease_ != 0 && now > lease_deadline_) {
    ++fleet_.abandoned_leases;
    lease_ = 0;
  }
  if (!channel_.poll(now))
    return;
  if (!halted_ && reopen(watch_, now))
    create_next_watch();
  reopen(keep_alive_, now);
  if (lease_ == 0 || keep_alive_.stream == nullptr || now < lease_tick_)
    return;
  // Like clientv3, this repeats the request in every period until a response arrives.
  lease_tick_ = now + keep_alive_period;
  if (now >= renew_at_) {
    std::string request;
    encode_lease_keep_alive(lease_, request);
    channel_.send(*keep_alive_.stream, request);
  }
}

bool fleet_client::reopen(stream_slot& slot, instant now) {
  if (now < slot.open_at)
    return false;
  slot.open_at = instant::max();
  if (!std::exchange(slot.logged_in, false)) {
    channel_.log_in(now, [this, &slot](const stream_end& end, instant at) {
      if (!end.ok())
        return (this->*slot.on_end)(end, at);
      slot.logged_in = true;
      slot.open_at = at;
    });
    return false;
  }
  slot.stream = &channel_.open(slot.method, {}, false, std::bind_front(slot.on_message, this),
                               std::bind_front(slot.on_end, this));
  return true;
}

// clientv3 has one create request in flight.
void fleet_client::create_next_watch() {
  if (created_ == watches_.size())
    return;
  const auto& next = watches_[created_];
  std::string request;
  encode_watch_create(fleet_.keys.start_of(next.range), fleet_.keys.end_of(next.range),
                      static_cast<std::int64_t>(created_), next.next_revision, false, request);
  channel_.send(*watch_.stream, request);
}

void fleet_client::on_watch_response(std::string_view message, instant) {
  const auto* response = fleet_.responses.watch(message);
  if (response == nullptr)
    throw run_failed("the server sent an invalid watch response");
  if (response->canceled)
    return halt("canceled: " + std::string{response->cancel_reason});
  if (response->created && created_ < watches_.size()) {
    ++created_;
    create_next_watch();
  }
  const auto id = static_cast<std::size_t>(response->watch_id);
  if (id >= created_) {
    fleet_.events.unexpected += response->events.size();
    return;
  }
  auto& to = watches_[id];
  for (const auto& event : response->events) {
    to.checker.check(event, fleet_.events);
    to.next_revision = event.mod_revision + 1;
  }
  // One transaction writes the markers of a range, and a response has whole revisions.
  const auto markers =
    std::ranges::count(response->events, fleet_keys::marker, &watch_event::value);
  to.has_marker |= markers >= std::ssize(to.checker.keys());
}

void fleet_client::on_watch_end(const stream_end& end, instant at) {
  watch_.open_at = created_ > 0 ? at : at + call_retry_wait;
  watch_.stream = nullptr;
  created_ = 0;
  if (end.code != grpc_code::unavailable && end.code != grpc_code::internal)
    halt(describe(end));
}

void fleet_client::halt(const std::string& reason) {
  if (!std::exchange(halted_, true))
    fleet_.halts.fail(reason);
}

bool fleet_client::watching() const {
  return halted_ || created_ == watches_.size();
}

bool fleet_client::has_events() const {
  return halted_ || std::ranges::count(watches_, fleet_.first_revision, &watch::next_revision) == 0;
}

bool fleet_client::current() const {
  return halted_ || (watching() && std::ranges::all_of(watches_, &watch::has_marker));
}

void fleet_client::hold_lease(std::int64_t id, instant start) {
  lease_ = id;
  keep_alive_.open_at = start;
  lease_deadline_ = start + std::chrono::seconds{fleet_.channels.chosen.ttl_seconds};
}

void fleet_client::check_lease() {
  renewed_ = false;
  lease_tick_ = renew_at_ = {};
}

void fleet_client::on_keep_alive_response(std::string_view message, instant at) {
  const auto* response = fleet_.responses.lease_keep_alive(message);
  if (response == nullptr)
    throw run_failed("the server sent an invalid keep-alive response");
  if (lease_ == 0 || response->id != lease_)
    return;
  if (response->ttl_seconds <= 0) {
    ++fleet_.expired_leases;
    lease_ = 0;
    return;
  }
  const nanoseconds ttl = std::chrono::seconds{response->ttl_seconds};
  renew_at_ = at + ttl / 3;
  lease_deadline_ = at + ttl;
  renewed_ = true;
}

void fleet_client::on_keep_alive_end(const stream_end&, instant at) {
  const bool was_open = std::exchange(keep_alive_.stream, nullptr) != nullptr;
  keep_alive_.open_at = at + (was_open ? keep_alive_period : call_retry_wait);
}

bool fleet_client::renewing() const {
  return lease_ == 0 || keep_alive_.stream != nullptr;
}

bool fleet_client::lease_checked() const {
  return lease_ == 0 || renewed_;
}

} // namespace troupe::bench
