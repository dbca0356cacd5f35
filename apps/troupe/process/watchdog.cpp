#include "apps/troupe/process/watchdog.hpp"

#include "actors/node/embedded/edge.hpp"
#include "actors/node/wiring/node_internals.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <pthread.h>
#include <string>
#include <systemd/sd-daemon.h>
#include <utility>
#include <vector>

namespace troupe {

namespace {

/// Sends a serializable read with each call, and returns whether an earlier one has been answered
/// since the last call. A slow member therefore passes for as long as it makes progress.
class read_probe {
public:
  explicit read_probe(const node& member) : port_(node_internals::port_of(member)) {}

  bool operator()() {
    const auto current = port_->look_up().current;
    const bool is_new = std::exchange(edge_, current) != current;
    if (!edge_)
      return true;
    if (is_new)
      client_ = edge_->join([] {});
    std::vector<embedded::charged_answer> answers;
    edge_->take(client_, answers);
    edge_->send({next_read()});
    return is_new || !answers.empty();
  }

private:
  call_event next_read() {
    // A read that waits for a leader to confirm the log is refused at its deadline.
    constexpr std::chrono::milliseconds timeout{200};
    etcdserverpb::RangeRequest request;
    request.set_key(std::string(1, '\0'));
    request.set_keys_only(true);
    request.set_serializable(true);
    return {.kind = call_event::what::request,
            .call = edge_->id_of(client_, ++sequence_),
            .method = rpc_method::kv_range,
            .body = blob{request.SerializeAsString()},
            .metadata = std::make_shared<call_metadata>(call_metadata{.trusted = true}),
            .deadline = edge_->settings().time->now() + timeout,
            .sender = {}};
  }

  std::shared_ptr<const embedded::port> port_;
  /// Null while the member restarts within the process, is quarantined or stops.
  std::shared_ptr<embedded::edge> edge_;
  std::uint32_t client_ = 0;
  std::uint64_t sequence_ = 0;
};

} // namespace

watchdog::watchdog() : watchdog([] { return true; }) {}

watchdog::watchdog(const node& member) : watchdog(read_probe{member}) {}

watchdog::watchdog(std::function<bool()> is_alive) {
  std::uint64_t timeout_us = 0;
  if (sd_watchdog_enabled(0, &timeout_us) <= 0)
    return;
  const std::chrono::microseconds timeout(timeout_us);
  const auto interval = std::min<std::chrono::microseconds>(timeout / 8, std::chrono::seconds{1});
  log::info("sending keep-alive pings to systemd's watchdog", {{"timeout", timeout}});
  thread_ = std::jthread{[interval, is_alive = std::move(is_alive)](const std::stop_token& stop) {
    pthread_setname_np(pthread_self(), "watchdog");
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable_any stopped;
    do {
      if (is_alive())
        sd_notify(0, "WATCHDOG=1");
    } while (!stopped.wait_for(lock, stop, interval, [&] { return stop.stop_requested(); }));
  }};
}

} // namespace troupe
