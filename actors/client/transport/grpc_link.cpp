#include "actors/client/transport/grpc_link.hpp"

#include <deque>
#include <optional>
#include <utility>

namespace troupe::clients {

/// Registers a call with its link, enforces its deadline, and cancels it on destruction. Each
/// public function may destroy the object.
class grpc_link::running_call {
public:
  virtual void on_message(blob message) = 0;

  virtual void on_written() {}

  void on_ended(const call_status& status) {
    // The server's timer races with ours. The result must not depend on which one wins.
    const bool is_late = !status.ok() && !status.not_executed && link_->loop_->now() >= deadline_;
    leave_link();
    complete(is_late ? deadline_passed() : status);
  }

protected:
  running_call(grpc_link& link, time_point deadline)
      : link_{link.shared_from_this()}, id_{++link.calls_started_}, deadline_{deadline} {
    if (deadline != time_point::max())
      start_timer(deadline - link.loop_->now());
    link.calls_.emplace_hint(link.calls_.end(), id_, this);
  }

  ~running_call() {
    send(&grpc_session::cancel);
    leave_link();
  }

  virtual void complete(const call_status& status) = 0;

  /// Does nothing once the call has ended.
  void send(auto function, auto... arguments) {
    if (link_ != nullptr)
      (link_->socket_->session().*function)(id_, std::move(arguments)...);
  }

  void abort(const call_status& status) {
    send(&grpc_session::cancel);
    leave_link();
    complete(status);
  }

private:
  void start_timer(std::chrono::nanoseconds timeout) {
    timer_ = link_->loop_->start_timer(deadline_, [this, timeout] {
      if (link_->progress_ == nullptr || link_->progress_->last() + timeout <= deadline_)
        return abort(deadline_passed());
      deadline_ = link_->progress_->last() + timeout;
      start_timer(timeout);
    });
  }

  void leave_link() {
    timer_.reset();
    if (link_ != nullptr)
      std::exchange(link_, nullptr)->calls_.erase(id_);
  }

  std::shared_ptr<grpc_link> link_;
  const grpc_call_id id_;
  time_point deadline_;
  operation_ptr timer_;
};

class grpc_link::unary_call final : public operation, private running_call {
public:
  unary_call(grpc_link& link, const call_headers& headers, blob request, response_handler done)
      : running_call{link, headers.deadline}, done_{std::move(done)} {
    send(&grpc_session::call, headers, std::move(request));
  }

private:
  void on_message(blob message) override {
    if (std::exchange(response_, std::move(message)))
      abort({grpc_code::internal, "the server sent two responses to one call"});
  }

  void complete(const call_status& status) override {
    const auto done = std::exchange(done_, nullptr);
    const auto response = std::exchange(response_, std::nullopt);
    if (!status.ok())
      done(status, {});
    else if (!response)
      done({grpc_code::internal, "the server ended the call without a response"}, {});
    else
      done(status, *response);
  }

  response_handler done_;
  std::optional<blob> response_;
};

class grpc_link::streaming_call final : public stream, private running_call {
public:
  streaming_call(grpc_link& link, const call_headers& headers, stream_handlers handlers)
      : running_call{link, headers.deadline}, loop_{*link.loop_},
        acknowledge_bytes_{link.acknowledge_bytes_},
        handlers_{std::make_shared<stream_handlers>(std::move(handlers))} {
    send(&grpc_session::open, headers);
  }

  void write(blob message) override {
    send(&grpc_session::write, std::move(message));
  }

  void close_writes() override {
    send(&grpc_session::close_writes);
  }

  void pause() override {
    paused_ = true;
  }

  void resume() override {
    if (std::exchange(paused_, false) && !inbox_.empty())
      resumption_ = loop_.start_timer(loop_.now(), [this] { deliver(); });
  }

private:
  void on_message(blob message) override {
    inbox_.push_back(std::move(message));
    deliver();
  }

  void on_written() override {
    if (const auto handlers = handlers_; handlers->on_written)
      handlers->on_written();
  }

  void complete(const call_status& status) override {
    result_ = status;
    deliver();
  }

  void deliver() {
    const auto handlers = handlers_;
    while (!paused_ && !inbox_.empty()) {
      const auto message = std::move(inbox_.front());
      inbox_.pop_front();
      read_bytes_ += grpc_session::read_cost(message.size());
      if (read_bytes_ > acknowledge_bytes_)
        send(&grpc_session::acknowledge, std::exchange(read_bytes_, 0));
      handlers->on_message(message);
      if (handlers.use_count() == 1)
        return; // The callback has destroyed this object.
    }
    if (result_ && inbox_.empty()) {
      handlers_.reset();
      handlers->on_end(*std::exchange(result_, std::nullopt));
    }
  }

  event_loop& loop_;
  const std::size_t acknowledge_bytes_;
  /// Shared with a running callback.
  std::shared_ptr<stream_handlers> handlers_;
  /// Bounded by the session's flow control, whose window counts a message before decompression.
  std::deque<blob> inbox_;
  /// Delivered and not yet acknowledged.
  std::size_t read_bytes_ = 0;
  bool paused_ = false;
  std::optional<call_status> result_;
  operation_ptr resumption_;
};

void grpc_link::connect(grpc_socket_config config, observer on_change) {
  on_change_ = std::move(on_change);
  acknowledge_bytes_ = config.options.read_ahead_bytes / 4;
  progress_ = config.options.progress;
  socket_ = std::make_shared<grpc_socket>(
    loop_, std::move(config), [link = weak_from_this()](std::vector<grpc_event> events) {
      if (const auto self = link.lock())
        for (auto& event : events)
          self->deliver(event);
    });
  socket_->connect();
}

operation_ptr grpc_link::call(const call_headers& headers, blob request, response_handler done) {
  return std::make_unique<unary_call>(*this, headers, std::move(request), std::move(done));
}

stream_ptr grpc_link::open(const call_headers& headers, stream_handlers handlers) {
  return std::make_unique<streaming_call>(*this, headers, std::move(handlers));
}

void grpc_link::deliver(grpc_event& event) {
  using enum grpc_event::kind;
  if (event.what == ready || event.what == unusable) {
    if (const auto on_change = on_change_)
      on_change(event);
    return;
  }
  const auto found = calls_.find(event.call);
  if (found == calls_.end())
    return;
  if (event.what == message)
    found->second->on_message(blob{std::move(event.message)});
  else if (event.what == written)
    found->second->on_written();
  else
    found->second->on_ended(event.status ? *event.status : call_status{});
}

} // namespace troupe::clients
