#include "actors/client/transport/grpc_channel.hpp"

#include "actors/client/transport/grpc_calls.hpp"
#include "actors/client/transport/tls_diagnosis.hpp"

#include <algorithm>
#include <future>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <limits>

namespace troupe::clients {

namespace {

int to_milliseconds(std::chrono::nanoseconds span) {
  return static_cast<int>(std::min<std::int64_t>(
    std::chrono::ceil<std::chrono::milliseconds>(span).count(), std::numeric_limits<int>::max()));
}

int request_limit(const grpc_options& options) {
  return options.max_request_bytes > 0 ? options.max_request_bytes : 2 << 20;
}

std::shared_ptr<grpc::ChannelCredentials> unverified_tls(const dial::tls_credentials& own) {
  namespace tls = grpc::experimental;
  tls::TlsChannelCredentialsOptions options;
  options.set_verify_server_certs(false);
  options.set_certificate_verifier(std::make_shared<tls::NoOpCertificateVerifier>());
  options.set_check_call_host(false);
  if (!own.certificate().empty()) {
    options.set_certificate_provider(std::make_shared<tls::StaticDataCertificateProvider>(
      std::vector<tls::IdentityKeyCertPair>{{own.key(), own.certificate()}}));
    options.watch_identity_key_cert_pairs();
  }
  return tls::TlsCredentials(options);
}

std::shared_ptr<grpc::ChannelCredentials> channel_credentials(const dial::address& to,
                                                              const grpc_options& options) {
  if (!to.tls)
    return grpc::InsecureChannelCredentials();
  if (options.credentials == nullptr)
    throw std::invalid_argument{"the endpoint " + to.name() + " needs TLS credentials"};
  const auto& own = *options.credentials;
  return own.flags().skip_verify ? unverified_tls(own)
                                 : grpc::SslCredentials({own.ca(), own.key(), own.certificate()});
}

grpc::ChannelArguments channel_arguments(const dial::address& to, const grpc_options& options) {
  grpc::ChannelArguments result;
  result.SetMaxSendMessageSize(request_limit(options));
  result.SetMaxReceiveMessageSize(options.max_receive_bytes > 0 ? options.max_receive_bytes : -1);
  result.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // Servers close the connection of a client that pings too often.
  const auto interval =
    std::max<std::chrono::nanoseconds>(options.keepalive_time, std::chrono::seconds{10});
  result.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, to_milliseconds(interval));
  result.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, to_milliseconds(options.keepalive_timeout));
  // By default pings stop after two without data, and an idle watch would not notice a partition.
  result.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  result.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  // Despite its name, this is the minimum timeout of a connection attempt, handshake included.
  result.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                std::max(100, to_milliseconds(options.dial_timeout)));
  result.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  result.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  // Clients in one process share no TCP connection: `troupectl check perf` depends on that.
  result.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  if (options.stream_window_bytes > 0) {
    result.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    result.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, options.stream_window_bytes);
  }
  if (to.tls && options.credentials && !options.credentials->flags().server_name.empty())
    result.SetSslTargetNameOverride(options.credentials->flags().server_name);
  else if (to.tls && !to.unix_path.empty())
    result.SetSslTargetNameOverride(to.server_name());
  return result;
}

class grpc_channel final : public channel {
public:
  grpc_channel(std::shared_ptr<event_loop> loop, dial::address to, grpc_options options)
      : loop_{std::move(loop)}, to_{std::move(to)}, options_{std::move(options)},
        channel_{grpc::CreateCustomChannel(to_.name(), channel_credentials(to_, options_),
                                           channel_arguments(to_, options_))},
        stub_{channel_},
        route_{*loop_, stub_, poller_->queue(), static_cast<std::size_t>(request_limit(options_))} {
  }

  state connect() override {
    switch (channel_->GetState(true)) {
    case GRPC_CHANNEL_READY:
      return state::ready;
    case GRPC_CHANNEL_IDLE:
    case GRPC_CHANNEL_CONNECTING:
      return state::connecting;
    default:
      return state::failed;
    }
  }

  operation_ptr diagnose(std::function<void(const call_status&)> done) override {
    return std::make_unique<diagnosis>(*this, std::move(done));
  }

  operation_ptr call(const call_headers& headers, blob request, response_handler done) override {
    return start_grpc_call(route_, headers, request, std::move(done));
  }

  stream_ptr open(const call_headers& headers, stream_handlers handlers) override {
    return open_grpc_stream(route_, headers, std::move(handlers));
  }

private:
  /// Gets gRPC's reason from a call that does not wait for a connection, and then looks for a TLS
  /// problem.
  class diagnosis final : public operation {
  public:
    diagnosis(grpc_channel& owner, std::function<void(const call_status&)> done)
        : owner_{owner}, done_{std::move(done)} {
      const auto now = owner_.loop_->now();
      step_ = owner_.call(
        {.method = rpc_method::health_check, .deadline = now + std::chrono::milliseconds{100}}, {},
        [this](const call_status& status, const blob&) { on_reason(status.message); });
    }

  private:
    void on_reason(std::string reason) {
      reason_ = std::move(reason);
      // A probe of a silent endpoint would only wait.
      if (owner_.connect() != state::failed || reason_.find("timed out") != reason_.npos
          || reason_.find("Timeout") != reason_.npos) {
        finish(reason_, false);
        return;
      }
      if (!owner_.probe_.valid() || has_ended(owner_.probe_))
        owner_.probe_ =
          std::async(std::launch::async, diagnose_tls, owner_.to_,
                     owner_.options_.credentials.get(), owner_.options_.tls_flag_prefix);
      probe_ = owner_.probe_;
      poll_probe();
    }

    static bool has_ended(const std::shared_future<std::string>& probe) {
      return probe.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
    }

    void poll_probe() {
      if (!has_ended(probe_))
        step_ = owner_.loop_->start_timer(owner_.loop_->now() + std::chrono::milliseconds{2},
                                          [this] { poll_probe(); });
      else if (const auto tls_problem = probe_.get(); !tls_problem.empty())
        finish(tls_problem, true);
      else
        finish(reason_, false);
    }

    void finish(const std::string& problem, bool tls_failure) {
      std::exchange(done_, nullptr)({.code = grpc_code::unavailable,
                                     .message = problem,
                                     .not_executed = true,
                                     .connection_problem = problem,
                                     .tls_failure = tls_failure});
    }

    grpc_channel& owner_;
    std::function<void(const call_status&)> done_;
    std::string reason_;
    std::shared_future<std::string> probe_;
    operation_ptr step_;
  };

  const std::shared_ptr<event_loop> loop_;
  const dial::address to_;
  const grpc_options options_;
  const std::shared_ptr<grpc_poller> poller_ = grpc_poller::shared();
  const std::shared_ptr<grpc::Channel> channel_;
  grpc::GenericStub stub_;
  const grpc_route route_;
  /// The TLS probe, on a thread of its own. The channel's destructor waits for it.
  std::shared_future<std::string> probe_;
};

} // namespace

channel_list make_grpc_channels(const std::shared_ptr<event_loop>& loop,
                                std::span<const dial::address> addresses,
                                const grpc_options& options) {
  channel_list channels;
  for (const auto& address : addresses)
    channels.push_back(std::make_unique<grpc_channel>(loop, address, options));
  return channels;
}

} // namespace troupe::clients
