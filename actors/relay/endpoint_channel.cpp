#include "actors/relay/endpoint_channel.hpp"

#include "actors/relay/relay_path.hpp"

#include <utility>

namespace troupe::relays {

/// A stream that its endpoint can end.
class endpoint_stream final : public clients::stream {
public:
  endpoint_stream(clients::event_loop& loop, upstream_endpoint& endpoint,
                  const clients::call_headers& headers, clients::stream_handlers handlers)
      : loop_(loop), endpoint_(endpoint), on_end_(std::move(handlers.on_end)) {
    handlers.on_end = [this](const clients::call_status& status) { finish(status); };
    inner_ = endpoint.channel->open(headers, std::move(handlers));
    endpoint_.streams.insert(this);
  }

  ~endpoint_stream() override {
    endpoint_.streams.erase(this);
  }

  endpoint_stream(const endpoint_stream&) = delete;
  endpoint_stream& operator=(const endpoint_stream&) = delete;

  void write(blob message) override {
    if (inner_)
      inner_->write(std::move(message));
  }

  void close_writes() override {
    if (inner_)
      inner_->close_writes();
  }

  void pause() override {
    if (inner_)
      inner_->pause();
  }

  void resume() override {
    if (inner_)
      inner_->resume();
  }

  void abort(const clients::call_status& status) {
    inner_.reset();
    end_timer_ = loop_.start_timer(loop_.now(), [this, status] { finish(status); });
  }

private:
  void finish(const clients::call_status& status) {
    endpoint_.streams.erase(this);
    std::exchange(on_end_, nullptr)(status);
  }

  clients::event_loop& loop_;
  upstream_endpoint& endpoint_;
  std::function<void(const clients::call_status&)> on_end_;
  /// Null after `abort`.
  clients::stream_ptr inner_;
  clients::operation_ptr end_timer_;
};

namespace {

class endpoint_channel final : public clients::channel {
public:
  endpoint_channel(clients::event_loop& loop, upstream_endpoint& endpoint, std::string relay_id,
                   upstream_identity identity)
      : loop_(loop), endpoint_(endpoint), relay_id_(std::move(relay_id)), identity_(identity) {}

  state connect() override {
    if (endpoint_.retired)
      return state::closed;
    const auto transport = endpoint_.channel->connect();
    if (transport != state::ready || endpoint_.probed == upstream_endpoint::verdict::usable)
      return transport;
    return endpoint_.problem.empty() ? state::connecting : state::failed;
  }

  clients::operation_ptr diagnose(std::function<void(const clients::call_status&)> done) override {
    if (!endpoint_.retired && endpoint_.channel->connect() != state::ready)
      return endpoint_.channel->diagnose(std::move(done));
    const auto problem =
      endpoint_.name + ": "
      + (endpoint_.problem.empty() ? "no response to the relay's probe" : endpoint_.problem);
    const clients::call_status status{.code = grpc_code::unavailable,
                                      .message = problem,
                                      .not_executed = true,
                                      .connection_problem = problem};
    return loop_.start_timer(loop_.now(), [done = std::move(done), status] { done(status); });
  }

  clients::operation_ptr call(const clients::call_headers& headers, blob request,
                              clients::response_handler done) override {
    return endpoint_.channel->call(with_metadata(headers), std::move(request), std::move(done));
  }

  clients::stream_ptr open(const clients::call_headers& headers,
                           clients::stream_handlers handlers) override {
    return std::make_unique<endpoint_stream>(loop_, endpoint_, with_metadata(headers),
                                             std::move(handlers));
  }

private:
  /// The receiver joins repeated path entries.
  clients::call_headers with_metadata(clients::call_headers headers) const {
    headers.metadata.emplace_back(relay_path_key, relay_id_);
    if (identity_ == upstream_identity::anonymous)
      headers.metadata.emplace_back("grpcgateway-accept", "*/*");
    return headers;
  }

  clients::event_loop& loop_;
  upstream_endpoint& endpoint_;
  std::string relay_id_;
  upstream_identity identity_;
};

} // namespace

void upstream_endpoint::end_streams() {
  for (auto* stream : std::exchange(streams, {}))
    stream->abort({.code = grpc_code::unavailable, .message = problem});
}

std::unique_ptr<clients::channel> make_endpoint_channel(clients::event_loop& loop,
                                                        upstream_endpoint& endpoint,
                                                        std::string relay_id,
                                                        upstream_identity identity) {
  return std::make_unique<endpoint_channel>(loop, endpoint, std::move(relay_id), identity);
}

} // namespace troupe::relays
