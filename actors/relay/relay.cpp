#include "actors/net/port/host_and_port.hpp"
#include "actors/net/tls/tls_error.hpp"
#include "actors/relay/feed/prefix_set.hpp"
#include "actors/relay/relay_parts.hpp"
#include "actors/relay/relay_settings.hpp"
#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/callbacks/lifecycle_callbacks.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/descriptor_limit.hpp"
#include "storage/fs/standard_streams.hpp"

#include <future>
#include <mutex>
#include <ranges>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <troupe/relay.hpp>
#include <utility>

namespace troupe {

namespace {

std::string url_of(const listen_address& address) {
  if (!address.unix_path.empty())
    return (address.tls ? "unixs://" : "unix://") + address.unix_path;
  const auto host = is_wildcard(address.host) ? "127.0.0.1" : address.host;
  return (address.tls ? "https://" : "http://") + to_string(host_and_port{host, address.port});
}

} // namespace

struct relay::parts {
  /// Takes the host's `on_fatal` from `wanted`, and leaves one that never blocks.
  explicit parts(relay_config& wanted)
      : prefixes(wanted.prefixes),
        lifecycle(std::make_shared<lifecycle_callbacks>(std::move(wanted.on_fatal))) {
    wanted.on_fatal = [this](const std::string& reason) {
      lifecycle->report_fatal(reason);
      subscribers->fail();
    };
  }

  parts(const parts&) = delete;
  parts& operator=(const parts&) = delete;

  ~parts() {
    stop(std::chrono::milliseconds{0});
  }

  /// Runs `work` on the loop, waits for it, and rethrows its exception.
  void run_on_loop(const std::function<void()>& work) const {
    const auto task = std::make_shared<std::packaged_task<void()>>(work);
    auto done = task->get_future();
    loop->post([task] { (*task)(); });
    done.get();
  }

  void stop(std::chrono::milliseconds drain) {
    const auto start = std::chrono::steady_clock::now();
    if (const std::scoped_lock lock{mutex}; !std::exchange(stopped, true)) {
      if (running)
        running->drain(drain);
      release_caf_logger();
      run_on_loop([this] { running.reset(); });
      loop->stop();
    }
    subscribers->close(start, drain);
    lifecycle->finish();
  }

  const relays::prefix_set prefixes;
  const std::shared_ptr<lifecycle_callbacks> lifecycle;
  const std::shared_ptr<watch::subscriber_set> subscribers =
    std::make_shared<watch::subscriber_set>();
  const std::shared_ptr<clients::io_loop> loop = clients::make_thread_loop();
  /// With the chosen ports. Constant after the launch.
  relay_config config;
  /// Guards `stopped` and `running`.
  std::mutex mutex;
  bool stopped = false;
  std::unique_ptr<relays::relay_parts> running;
};

std::unique_ptr<relay> relay::launch(relay_config config) try {
  relays::check_config(config);
  reserve_standard_streams();
  raise_descriptor_limit();
  auto parts = std::make_unique<relay::parts>(config);
  parts->run_on_loop([&] {
    auto running =
      std::make_unique<relays::relay_parts>(std::move(config), parts->loop, parts->subscribers);
    parts->config = running->start();
    parts->running = std::move(running);
  });
  return std::unique_ptr<relay>{new relay{std::move(parts)}};
} catch (const tls::tls_error& failure) {
  throw launch_error{failure.what()};
} catch (const std::system_error& failure) {
  throw launch_error{failure.what()};
}

relay::relay(std::unique_ptr<parts> parts) : parts_(std::move(parts)) {}

relay::~relay() {
  // A running callback may still call this relay.
  parts_->stop(std::chrono::milliseconds{0});
  parts_.reset();
  // The program may now destroy what its log callback uses.
  log::flush();
}

void relay::shutdown(std::chrono::milliseconds drain) {
  parts_->stop(drain);
}

bool relay::await_ready(std::chrono::milliseconds timeout) const {
  const auto start = std::chrono::steady_clock::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{5})) {
    const std::scoped_lock lock{parts_->mutex};
    if (!parts_->running)
      return false;
    const bool ready = parts_->running->is_healthy();
    release_caf_logger();
    const auto waited = std::chrono::steady_clock::now() - start;
    if (ready || std::chrono::floor<std::chrono::milliseconds>(waited) >= timeout)
      return ready;
  }
}

std::vector<std::string> relay::endpoints() const {
  return {std::from_range, std::views::transform(parts_->config.listen_client, url_of)};
}

std::vector<listen_address> relay::client_addresses() const {
  return parts_->config.listen_client;
}

std::vector<listen_address> relay::metrics_addresses() const {
  return parts_->config.listen_metrics;
}

std::vector<listen_address> relay::subscription_addresses() const {
  return parts_->config.listen_subscription;
}

watch::subscription relay::subscribe(watch::watch_interest interest, std::int64_t start_revision,
                                     watch::subscriber_callbacks calls) {
  if (!parts_->prefixes.covers(interest.keys))
    throw std::invalid_argument{"the keys are not within the prefixes of this relay"};
  return parts_->subscribers->add(std::move(interest), start_revision, std::move(calls));
}

} // namespace troupe
