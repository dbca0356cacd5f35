#include "actors/client/transport/grpc_channel.hpp"

#include "actors/client/dial/dialing.hpp"
#include "actors/client/transport/grpc_link.hpp"

#include <algorithm>
#include <random>
#include <stdexcept>
#include <utility>

namespace troupe::clients {

namespace {

using namespace std::chrono_literals;

constexpr std::chrono::nanoseconds min_reconnect_backoff = 100ms;
constexpr std::chrono::nanoseconds max_reconnect_backoff = 1s;

/// What a channel shares with its diagnoses.
struct grpc_target {
  std::shared_ptr<io_loop> loop;
  dial::address to;
  grpc_options options;
  /// Why the last connection became unusable. Has no status after a connection has become ready.
  grpc_event failure = {};
  std::optional<dial::http_proxy> proxy = dial::proxy_for(to);

  const dial::address& first_hop() const {
    return proxy ? proxy->at : to;
  }
};

/// Reports the last failure of a channel. A TLS server closes a plaintext connection without a
/// reason, so after such a failure this tries a handshake. It sends no request and no certificate.
class grpc_diagnosis final : public operation {
public:
  grpc_diagnosis(std::shared_ptr<const grpc_target> target,
                 std::function<void(const call_status&)> done)
      : target_{std::move(target)}, done_{std::move(done)} {
    // A first attempt that is still running gets a moment to fail.
    auto& loop = *target_->loop;
    timer_ =
      loop.start_timer(loop.now() + (target_->failure.status ? 0ms : 100ms), [this] { examine(); });
  }

  ~grpc_diagnosis() override {
    if (probe_ != nullptr)
      probe_->remove_observer();
  }

private:
  void examine() {
    const auto failure = target_->failure;
    if (!failure.status)
      return finish(unreachable(target_->to.name() + " does not respond"));
    if (target_->to.tls || failure.cause != session_end::wrong_protocol)
      return finish(*failure.status);
    auto to = target_->to;
    to.tls = true;
    probe_ = std::make_shared<grpc_link>(target_->loop);
    probe_->connect({to,
                     {.credentials = std::make_shared<dial::tls_credentials>(
                        dial::tls_flags{.skip_verify = true}),
                      .dial_timeout = 1s},
                     dial::make_dialer(target_->first_hop(), 1s),
                     target_->proxy},
                    [this, status = failure.status](const grpc_event& result) {
                      std::exchange(probe_, nullptr)->remove_observer();
                      const bool uses_tls = result.what == grpc_event::kind::ready
                                            || result.cause == session_end::after_tls;
                      finish(uses_tls ? expects_tls() : *status);
                    });
  }

  call_status expects_tls() const {
    const auto& to = target_->to;
    return unreachable(to.name() + " expects TLS; use "
                         + (to.unix_path.empty() ? "an https://" : "a unixs://") + " endpoint and "
                         + target_->options.tls_flag_prefix + "cacert",
                       true);
  }

  void finish(const call_status& status) {
    std::exchange(done_, nullptr)(status);
  }

  const std::shared_ptr<const grpc_target> target_;
  std::function<void(const call_status&)> done_;
  operation_ptr timer_;
  std::shared_ptr<grpc_link> probe_;
};

/// Has at most one connection for new calls, and replaces it with a backoff.
class grpc_channel final : public channel {
public:
  explicit grpc_channel(grpc_target target)
      : target_{std::make_shared<grpc_target>(std::move(target))},
        dialer_{dial::make_dialer(
          target_->first_hop(), target_->options.dial_timeout,
          std::max<std::chrono::nanoseconds>(target_->options.keepalive_timeout, 15s))} {}

  ~grpc_channel() override {
    if (link_ != nullptr)
      link_->remove_observer();
  }

  state connect() override {
    if (link_ == nullptr && target_->loop->now() >= retry_at_)
      link();
    return state_;
  }

  time_point last_received() const override {
    return link_ != nullptr ? link_->last_received() : time_point{};
  }

  void replace_connection() override {
    if (state_ == state::ready)
      on_change({.what = grpc_event::kind::unusable});
  }

  operation_ptr diagnose(std::function<void(const call_status&)> done) override {
    connect();
    return std::make_unique<grpc_diagnosis>(target_, std::move(done));
  }

  operation_ptr call(const call_headers& headers, blob request, response_handler done) override {
    return link().call(headers, std::move(request), std::move(done));
  }

  stream_ptr open(const call_headers& headers, stream_handlers handlers) override {
    return link().open(headers, std::move(handlers));
  }

private:
  /// Starts a connection if there is none.
  grpc_link& link() {
    if (link_ != nullptr)
      return *link_;
    const auto now = target_->loop->now();
    // An old failure says nothing about this attempt.
    if (now > failed_at_ + 2 * max_reconnect_backoff)
      state_ = state::connecting;
    // The jitter spreads the clients that have lost the same server.
    retry_at_ = now + backoff_ * std::uniform_int_distribution{80, 120}(random_) / 100;
    backoff_ = std::min(backoff_ * 8 / 5, max_reconnect_backoff);
    link_ = std::make_shared<grpc_link>(target_->loop);
    link_->connect({target_->to, target_->options, dialer_, target_->proxy},
                   [this](const grpc_event& event) { on_change(event); });
    return *link_;
  }

  void on_change(const grpc_event& event) {
    const auto now = target_->loop->now();
    if (event.what == grpc_event::kind::ready) {
      state_ = state::ready;
      target_->failure = {};
      backoff_ = min_reconnect_backoff;
      retry_at_ = std::min(retry_at_, now + backoff_);
      return;
    }
    state_ = state_ == state::ready ? state::connecting : state::failed;
    target_->failure = event;
    failed_at_ = now;
    if (auto& interval = target_->options.keepalive_time;
        event.cause == session_end::too_many_pings)
      interval = 2 * std::clamp<std::chrono::nanoseconds>(interval, 10s, 24h);
    std::exchange(link_, nullptr)->remove_observer();
  }

  const std::shared_ptr<grpc_target> target_;
  /// Keeps the last addresses of the host, for a reconnection while DNS is down.
  const std::shared_ptr<peer::dialer> dialer_;
  std::shared_ptr<grpc_link> link_;
  state state_ = state::connecting;
  time_point retry_at_, failed_at_;
  std::chrono::nanoseconds backoff_ = min_reconnect_backoff;
  std::minstd_rand random_{std::random_device{}()};
};

} // namespace

channel_list make_grpc_channels(const std::shared_ptr<io_loop>& loop,
                                std::span<const dial::address> addresses,
                                const grpc_options& options) {
  channel_list channels;
  for (const auto& address : addresses) {
    if (address.tls && options.credentials == nullptr)
      throw std::invalid_argument{"the endpoint " + address.name() + " needs TLS credentials"};
    channels.push_back(std::make_unique<grpc_channel>(grpc_target{loop, address, options}));
  }
  return channels;
}

} // namespace troupe::clients
