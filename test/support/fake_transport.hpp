#pragma once

#include "actors/client/transport/call_of.hpp"
#include "actors/client/transport/connection.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <mutex>
#include <stdexcept>

/// A loop in virtual time and a scripted channel, for tests of a `connection` and of its users.
namespace troupe::clients::fake {

/// An operation that runs a function when it is destroyed.
class on_destroy final : public operation {
public:
  explicit on_destroy(std::function<void()> action) : action_{std::move(action)} {}

  ~on_destroy() override {
    action_();
  }

private:
  std::function<void()> action_;
};

/// Runs tasks and timers only inside `run` and `advance`. Must outlive its timers.
class manual_loop final : public event_loop {
public:
  void post(task work) override {
    const std::lock_guard lock{mutex_};
    if (!stopped_)
      tasks_.push_back(std::move(work));
  }

  operation_ptr start_timer(time_point when, task work) override {
    const std::pair key{when, next_timer_++};
    timers_.emplace(key, std::move(work));
    return std::make_unique<on_destroy>([this, key] { const auto node = timers_.extract(key); });
  }

  time_point now() const override {
    const std::lock_guard lock{mutex_};
    return now_;
  }

  void stop() override {
    run();
    const std::lock_guard lock{mutex_};
    stopped_ = true;
  }

  /// Runs tasks and due timers until none is left.
  void run() {
    while (const auto work = next())
      work();
  }

  /// Moves the time forward, and runs each timer at its own time.
  void advance(std::chrono::nanoseconds span) {
    const auto end = now() + span;
    for (run(); now() < end; run()) {
      const std::lock_guard lock{mutex_};
      now_ = timers_.empty() ? end : std::min(end, timers_.begin()->first.first);
    }
  }

  std::size_t timer_count() const {
    return timers_.size();
  }

private:
  task next() {
    const std::lock_guard lock{mutex_};
    task work;
    if (!tasks_.empty()) {
      work = std::move(tasks_.front());
      tasks_.pop_front();
    } else if (!timers_.empty() && timers_.begin()->first.first <= now_) {
      work = std::move(timers_.extract(timers_.begin()).mapped());
    }
    return work;
  }

  mutable std::mutex mutex_; // guards the next three members
  time_point now_{std::chrono::hours{1}};
  bool stopped_ = false;
  std::deque<task> tasks_;
  std::uint64_t next_timer_ = 0;
  std::map<std::pair<time_point, std::uint64_t>, task> timers_;
};

/// Returns the status that a server sends for `error`.
inline call_status status_for(errc error) {
  return {status_of(error).code, std::string{status_of(error).text}};
}

/// Returns the status of a call whose connection broke after the request was sent.
inline call_status broken_connection() {
  return {grpc_code::unavailable, "Socket closed"};
}

/// The server's side of a unary call or a stream. The client sees its actions when the loop runs.
class server_call : public std::enable_shared_from_this<server_call> {
public:
  server_call(event_loop& loop, call_headers headers) : headers{std::move(headers)}, loop_{loop} {}

  const call_headers headers;
  /// The request of a unary call, or the writes of a stream.
  std::vector<blob> requests;
  bool writes_closed = false;
  bool paused = false;
  /// The client has destroyed its operation.
  bool canceled = false;
  /// The server or the deadline has ended the call.
  bool ended = false;

  bool is_open() const {
    return !canceled && !ended;
  }

  template <class Message>
  Message request(std::size_t index = 0) const {
    Message message;
    if (!message.ParseFromString(std::string{requests.at(index).view()}))
      throw std::invalid_argument{"the request is not of this type"};
    return message;
  }

  /// Sends a message on a stream, or completes a unary call.
  void respond(blob message) {
    if (ended)
      return;
    unread_.push_back(std::move(message));
    if (done_)
      end({});
    else
      schedule();
  }

  void respond(const google::protobuf::MessageLite& message) {
    respond(blob{message.SerializeAsString()});
  }

  void end(call_status status) {
    if (std::exchange(ended, true))
      return;
    status_ = std::move(status);
    schedule();
  }

  void fail(errc error) {
    end(status_for(error));
  }

private:
  friend class scripted_channel;

  void schedule() {
    loop_.post([self = shared_from_this()] { self->deliver(); });
  }

  void deliver() {
    while (!canceled && !done_ && !paused && !unread_.empty()) {
      const auto message = std::move(unread_.front());
      unread_.pop_front();
      const auto on_message = handlers_.on_message; // the callback may destroy the original
      on_message(message);
    }
    if (canceled || !status_ || (!done_ && !unread_.empty()))
      return;
    const auto status = *std::exchange(status_, std::nullopt);
    if (done_)
      std::exchange(done_, nullptr)(status, unread_.empty() ? blob{} : unread_.front());
    else
      std::exchange(handlers_.on_end, nullptr)(status);
  }

  event_loop& loop_;
  response_handler done_;
  stream_handlers handlers_;
  std::deque<blob> unread_;
  std::optional<call_status> status_;
};

using server_call_ptr = std::shared_ptr<server_call>;

/// Records calls and streams, which the test then answers. It enforces their deadlines.
class scripted_channel final : public channel {
public:
  explicit scripted_channel(event_loop& loop) : loop_{loop} {}

  state current_state = state::ready;
  call_status diagnosis{.code = grpc_code::unavailable, .connection_problem = "connection refused"};
  std::size_t diagnoses = 0;
  /// In the order of their start, including those that have ended.
  std::vector<server_call_ptr> calls, streams;
  /// If set, called from the loop with each unary call and with each write of a stream.
  std::function<void(server_call&)> on_request;

  /// Makes the channel unreachable, and breaks its calls and streams.
  void disconnect() {
    current_state = state::failed;
    for (const auto* list : {&calls, &streams})
      for (const auto& one : *list)
        one->end(broken_connection());
  }

  time_point received_at;

  time_point last_received() const override {
    return received_at;
  }

  state connect() override {
    return current_state;
  }

  operation_ptr diagnose(std::function<void(const call_status&)> done) override {
    ++diagnoses;
    return loop_.start_timer(loop_.now(), [done, status = diagnosis] { done(status); });
  }

  operation_ptr call(const call_headers& headers, blob request, response_handler done) override {
    calls.push_back(std::make_shared<server_call>(loop_, headers));
    calls.back()->done_ = std::move(done);
    auto side = std::make_unique<client_side>(*this, calls.back());
    side->write(std::move(request));
    return side;
  }

  stream_ptr open(const call_headers& headers, stream_handlers handlers) override {
    streams.push_back(std::make_shared<server_call>(loop_, headers));
    streams.back()->handlers_ = std::move(handlers);
    return std::make_unique<client_side>(*this, streams.back());
  }

private:
  class client_side final : public stream {
  public:
    client_side(scripted_channel& owner, server_call_ptr call)
        : owner_{owner}, call_{std::move(call)} {
      if (call_->headers.deadline != time_point::max())
        deadline_ = owner_.loop_.start_timer(call_->headers.deadline, [this] {
          call_->end({grpc_code::deadline_exceeded, "Deadline Exceeded"});
        });
    }

    ~client_side() override {
      call_->canceled = true;
      call_->done_ = nullptr;
      call_->handlers_ = {};
    }

    void write(blob message) override {
      call_->requests.push_back(std::move(message));
      owner_.loop_.post([&owner = owner_, call = call_] {
        if (const auto on_written = call->handlers_.on_written; call->is_open() && on_written)
          on_written();
        if (call->is_open() && owner.on_request)
          owner.on_request(*call);
      });
    }

    void close_writes() override {
      call_->writes_closed = true;
    }

    void pause() override {
      call_->paused = true;
    }

    void resume() override {
      call_->paused = false;
      call_->schedule();
    }

  private:
    scripted_channel& owner_;
    server_call_ptr call_;
    operation_ptr deadline_;
  };

  event_loop& loop_;
};

/// A connection over scripted channels. Declare it before the operations that use it.
struct scripted_cluster {
  explicit scripted_cluster(std::size_t size = 1, connection_options options = {}) {
    channel_list channels;
    for (std::size_t i = 0; i < size; ++i) {
      auto one = std::make_unique<scripted_channel>(*loop);
      members.push_back(one.get());
      channels.push_back(std::move(one));
    }
    client = std::make_unique<connection>(loop, std::move(channels), std::move(options));
  }

  std::shared_ptr<manual_loop> loop = std::make_shared<manual_loop>();
  /// Owned by `client`.
  std::vector<scripted_channel*> members;
  std::unique_ptr<connection> client;
};

} // namespace troupe::clients::fake
