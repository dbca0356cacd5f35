#include "actors/node/embedded/channel.hpp"

#include "actors/node/embedded/call.hpp"
#include "actors/node/embedded/session.hpp"
#include "actors/node/embedded/stream_call.hpp"
#include "messages/ensure.hpp"

#include <utility>

namespace troupe::embedded {

namespace {

using clients::call_headers;
using clients::call_status;
using clients::operation_ptr;

class unary_call final : public clients::operation, private call {
public:
  unary_call(std::shared_ptr<session> on, const call_headers& headers, blob request,
             clients::response_handler done)
      : call(std::move(on), headers), done_(std::move(done)) {
    send(call_event::what::request, std::move(request));
  }

private:
  void on_step(charged_answer&& received, call_status* end) override {
    if (received.answer.has_message)
      response_ = whole_message(received.answer);
    if (end != nullptr)
      finish(*end);
  }

  void on_deadline(call_status status) override {
    finish(status);
  }

  void finish(const call_status& status) {
    drop_deadline();
    // The handler may destroy this object.
    const auto done = std::move(done_);
    const auto response = status.ok() ? std::move(response_) : blob{};
    done(status, response);
  }

  clients::response_handler done_;
  blob response_;
};

/// A stream that only reports why it could not be opened.
class refused_stream final : public clients::stream {
public:
  explicit refused_stream(operation_ptr report) : report_(std::move(report)) {}

  void write(blob) override {}
  void close_writes() override {}
  void pause() override {}
  void resume() override {}

private:
  operation_ptr report_;
};

call_status status_during(outage reason) {
  const char* text = "etcdserver: server stopped";
  if (reason == outage::restarting)
    text = "this member is restarting to replace its state";
  else if (reason == outage::quarantined)
    text = "this member is quarantined because its state is corrupt; use another member";
  return {.code = grpc_code::unavailable,
          .message = text,
          .not_executed = true,
          .connection_problem = text};
}

class node_channel final : public clients::channel {
public:
  node_channel(std::shared_ptr<clients::event_loop> loop, std::shared_ptr<const port> to,
               bool trusted)
      : loop_(std::move(loop)), port_(std::move(to)), trusted_(trusted) {}

  state connect() override {
    if (session_ && session_->server().is_accepting())
      return state::ready;
    auto [current, reason] = port_->look_up();
    outage_ = reason;
    session_ = current ? session::open(loop_, std::move(current), trusted_) : nullptr;
    if (session_)
      return state::ready;
    if (reason == outage::gone)
      return state::closed;
    return reason == outage::restarting ? state::connecting : state::failed;
  }

  operation_ptr diagnose(std::function<void(const call_status&)> done) override {
    return report(status_during(outage_), std::move(done));
  }

  operation_ptr call(const call_headers& headers, blob request,
                     clients::response_handler done) override {
    const auto& shape = shape_of(headers.method);
    ensure(!shape.client_stream && !shape.server_stream,
           "a streaming method is opened as a stream");
    auto status = check_start(headers);
    if (status.ok())
      status = check_size(request, session_->server().settings().limits);
    if (status.ok())
      return std::make_unique<unary_call>(session_, headers, std::move(request), std::move(done));
    return report(std::move(status),
                  [done = std::move(done)](const call_status& refusal) { done(refusal, {}); });
  }

  clients::stream_ptr open(const call_headers& headers,
                           clients::stream_handlers handlers) override {
    if (auto status = check_start(headers); !status.ok())
      return std::make_unique<refused_stream>(
        report(std::move(status), std::move(handlers.on_end)));
    return std::make_unique<stream_call>(session_, headers, std::move(handlers));
  }

private:
  /// Returns ok if the session can take the call.
  call_status check_start(const call_headers& headers) {
    if (connect() != state::ready)
      return status_during(outage_);
    if (headers.deadline <= loop_->now())
      return status_for(errc::deadline_exceeded, headers.method);
    return {};
  }

  /// Reports that nothing was sent, in a later task.
  operation_ptr report(call_status refusal, std::function<void(const call_status&)> done) {
    refusal.not_executed = true;
    return loop_->start_timer(
      loop_->now(), [refusal = std::move(refusal), done = std::move(done)] { done(refusal); });
  }

  std::shared_ptr<clients::event_loop> loop_;
  std::shared_ptr<const port> port_;
  bool trusted_;
  /// Null if the port took no calls at the last `connect`, which `outage_` explains.
  std::shared_ptr<session> session_;
  outage outage_ = outage::stopped;
};

} // namespace

std::unique_ptr<clients::channel> make_channel(std::shared_ptr<clients::event_loop> loop,
                                               std::shared_ptr<const port> to, bool trusted) {
  return std::make_unique<node_channel>(std::move(loop), std::move(to), trusted);
}

} // namespace troupe::embedded
