#include "actors/lab/store/member_channel.hpp"

#include "actors/node/embedded/channel.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::lab::detail {

namespace {

class member_channel final : public clients::channel {
public:
  member_channel(std::shared_ptr<clients::event_loop> loop, sim::node_number member,
                 std::weak_ptr<const connection_factory> factory)
      : loop_{std::move(loop)}, member_{member}, factory_{std::move(factory)},
        calls_{embedded::make_channel(loop_, port_, false)} {}

  ~member_channel() override {
    calls_.reset();
    if (connection_)
      connection_->close(tcp_connection::client, "the client has ended");
  }

  state connect() override {
    if (connection_ && !connection_->is_open(tcp_connection::client))
      forget_connection();
    const auto factory = factory_.lock();
    if (!factory)
      return state::closed;
    if (!connection_ && loop_->now() >= retry_at_) {
      connection_ = (*factory)(member_);
      connection_->dial(port_);
    }
    if (connection_ && connection_->was_established())
      return calls_->connect();
    return backoff_ == duration{0} ? state::connecting : state::failed;
  }

  clients::operation_ptr diagnose(std::function<void(const clients::call_status&)> done) override {
    return loop_->start_timer(loop_->now(), [problem = problem_, done = std::move(done)] {
      done({.code = grpc_code::unavailable,
            .message = problem,
            .not_executed = true,
            .connection_problem = problem});
    });
  }

  clients::operation_ptr call(const clients::call_headers& headers, blob request,
                              clients::response_handler done) override {
    return calls_->call(headers, std::move(request), std::move(done));
  }

  clients::stream_ptr open(const clients::call_headers& headers,
                           clients::stream_handlers handlers) override {
    return calls_->open(headers, std::move(handlers));
  }

private:
  using duration = std::chrono::nanoseconds;

  void forget_connection() {
    const auto closed = std::exchange(connection_, nullptr);
    problem_ = closed->problem();
    backoff_ = closed->was_established()
                 ? duration{0}
                 : std::clamp<duration>(backoff_ * 8 / 5, std::chrono::milliseconds{100},
                                        std::chrono::seconds{1});
    retry_at_ = loop_->now() + backoff_;
  }

  std::shared_ptr<clients::event_loop> loop_;
  sim::node_number member_;
  std::weak_ptr<const connection_factory> factory_;
  std::shared_ptr<embedded::port> port_ = std::make_shared<embedded::port>();
  std::unique_ptr<clients::channel> calls_;
  std::shared_ptr<client_connection> connection_;
  /// 0 unless the last attempt to connect has failed.
  duration backoff_{0};
  time_point retry_at_ = time_point::min();
  std::string problem_;
};

} // namespace

std::unique_ptr<clients::channel>
make_member_channel(std::shared_ptr<clients::event_loop> loop, sim::node_number member,
                    std::weak_ptr<const connection_factory> factory) {
  return std::make_unique<member_channel>(std::move(loop), member, std::move(factory));
}

} // namespace troupe::lab::detail
