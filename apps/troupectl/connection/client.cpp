#include "apps/troupectl/connection/client.hpp"

#include "actors/client/transport/grpc_channel.hpp"
#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/connection/endpoint.hpp"
#include "apps/troupectl/text/go_json.hpp"

#include <algorithm>
#include <atomic>
#include <cctype>
#include <condition_variable>
#include <cstdio>
#include <deque>

namespace troupe::ctl {

namespace {

using clients::call_status;
using google::protobuf::Message;
using std::chrono::nanoseconds;

/// Our own deadlines and cancellations read as Go's contexts say them.
std::string text_of(int status, const std::string& message) {
  if (status == status_deadline_exceeded && message == "Deadline Exceeded")
    return "context deadline exceeded";
  if (status == status_canceled && message == "CANCELLED")
    return "context canceled";
  return call_problem(status, message);
}

call_status canceled_status() {
  return {grpc_code::canceled, "CANCELLED"};
}

/// Thread-safe, unlike the command's streams.
void log_unreachable(std::string problem) {
  // Scripts search for Go's spelling of the system's error, such as "connection refused".
  if (const auto colon = problem.rfind(": "); colon != problem.npos && colon + 2 < problem.size())
    problem[colon + 2] =
      static_cast<char>(std::tolower(static_cast<unsigned char>(problem[colon + 2])));
  const auto line =
    R"({"level":"warn","logger":"etcd-client","msg":"retrying of unary invoker failed","error":)"
    + go::json_string(problem) + "}\n";
  std::fputs(line.c_str(), stderr);
}

/// Lets a thread wait for the loop. The waiter may destroy it as soon as `wait` returns.
class done_flag {
public:
  void set() {
    const std::lock_guard lock{mutex_};
    done_ = true;
    changed_.notify_one();
  }

  void wait() {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return done_; });
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool done_ = false;
};

} // namespace

const std::shared_ptr<clients::io_loop>& lazy_loop::get() {
  std::call_once(started_, [this] { loop_ = clients::make_thread_loop(); });
  return loop_;
}

call_failed::call_failed(int status, std::string message, std::string tls_problem)
    : std::runtime_error(text_of(status, message)
                         + (tls_problem.empty() ? "" : ": " + tls_problem)),
      status(status), cause(cause_of(message)), message(std::move(message)),
      tls_problem(std::move(tls_problem)) {}

call_failed::call_failed(const call_status& failure)
    : call_failed(failure.connection_problem.empty()
                    ? call_failed(static_cast<int>(failure.code), failure.message)
                    : call_failed(status_deadline_exceeded, "Deadline Exceeded",
                                  failure.tls_failure ? failure.connection_problem : "")) {
  if (!failure.tls_failure)
    detail = failure.connection_problem;
  token_expired = failure.token_expired;
}

std::vector<dial::address> client_options::addresses() const {
  return parse_endpoints(endpoints, !insecure || tls.any()).addresses;
}

std::vector<std::string> client_options::check_endpoints() const {
  auto parsed = parse_endpoints(endpoints, !insecure || tls.any());
  if (parsed.addresses.empty() && !parsed.problems.empty())
    throw bad_endpoint(parsed.problems.front());
  return std::move(parsed.problems);
}

void client_options::load_credentials() try {
  if (credentials == nullptr
      && (tls.any() || std::ranges::any_of(addresses(), &dial::address::tls)))
    credentials = std::make_shared<dial::tls_credentials>(tls);
} catch (const dial::bad_tls_file& error) {
  throw command_failed(exit_bad_arguments, error.what());
}

struct client::impl {
  using starter = std::function<clients::operation_ptr(const clients::wait_list::callback& done)>;

  explicit impl(client_options wanted);
  ~impl();

  time_point deadline_in(nanoseconds span) const {
    const auto now = loop->now();
    return now + std::min(span, time_point::max() - now);
  }

  nanoseconds connect_timeout() const {
    return std::max(options.command_timeout, options.dial_timeout);
  }

  /// Runs `work` on the loop and waits for it.
  void run(const std::function<void()>& work) const;

  /// Starts an operation on the loop, and waits until it calls `done` or the client is canceled.
  /// @throws call_failed
  void await(const starter& start);

  /// Waits for an endpoint and a token.
  /// @throws call_failed
  void connect(time_point deadline) {
    await([&](const auto& done) { return connection->connect(deadline, done); });
    has_connected = true;
  }

  const client_options options;
  const std::shared_ptr<clients::io_loop> loop;
  std::atomic<bool> has_connected = false;
  std::once_flag logged_unreachable;

  // Loop only.
  std::optional<clients::connection> connection;
  clients::wait_list cancelable;
  bool canceled = false;
};

client::impl::impl(client_options wanted) : options(std::move(wanted)), loop(options.loop->get()) {
  auto channels = clients::make_grpc_channels(loop, options.addresses(),
                                              {.credentials = options.credentials,
                                               .dial_timeout = options.dial_timeout,
                                               .keepalive_time = options.keepalive_time,
                                               .keepalive_timeout = options.keepalive_timeout,
                                               .max_request_bytes = options.max_request_bytes,
                                               .max_receive_bytes = options.max_receive_bytes,
                                               .tls_flag_prefix = options.tls.prefix,
                                               .progress = options.progress});
  run([&] {
    connection.emplace(loop, std::move(channels),
                       clients::connection_options{.connect_timeout = connect_timeout(),
                                                   .session = options.session,
                                                   .ride_out_outages = false});
  });
}

client::impl::~impl() {
  run([this] { connection.reset(); });
}

void client::impl::run(const std::function<void()>& work) const {
  done_flag done;
  loop->post([&] {
    work();
    done.set();
  });
  done.wait();
}

void client::impl::await(const starter& start) {
  clients::operation_ptr work, cancellation;
  call_status result;
  done_flag done;
  const auto finish = [&](const call_status& status) {
    result = status;
    work.reset();
    cancellation.reset();
    done.set();
  };
  loop->post([&] {
    if (canceled)
      return finish(canceled_status());
    cancellation = cancelable.add(finish);
    work = start(finish);
  });
  done.wait();
  if (options.logs_unreachable && !result.connection_problem.empty() && !result.tls_failure)
    std::call_once(logged_unreachable, log_unreachable, result.connection_problem);
  if (!result.ok())
    throw call_failed(result);
}

struct stream::impl {
  /// The stream is paused while this many messages are unread.
  static constexpr std::size_t max_unread = 16;

  /// These three run on the loop.
  void open(rpc_method method, clients::call_options options);
  void on_message(const blob& message);
  void abort(const call_status& status);

  /// Runs `action` on the loop. Returns false if the stream is over.
  bool send(std::function<void()> action);

  std::shared_ptr<client::impl> owner;

  // Loop only.
  clients::connection_stream_ptr call;
  clients::operation_ptr cancellation;

  std::mutex mutex; // guards the members below
  std::condition_variable changed;
  std::deque<blob> unread;
  bool paused = false;
  std::optional<call_status> result;
};

void stream::impl::open(rpc_method method, clients::call_options options) {
  if (owner->canceled)
    return abort(canceled_status());
  cancellation = owner->cancelable.add([this](const call_status& status) { abort(status); });
  call = owner->connection->open(method, std::move(options),
                                 {.on_message = [this](const blob& bytes) { on_message(bytes); },
                                  .on_end =
                                    [this](const call_status& status) {
                                      const std::lock_guard lock{mutex};
                                      result = status;
                                      changed.notify_all();
                                    }});
}

void stream::impl::on_message(const blob& message) {
  const std::lock_guard lock{mutex};
  unread.push_back(message);
  if (unread.size() >= max_unread) {
    paused = true;
    call->pause();
  }
  changed.notify_all();
}

void stream::impl::abort(const call_status& status) {
  call.reset();
  cancellation.reset();
  const std::lock_guard lock{mutex};
  if (!result || !unread.empty())
    result = status;
  unread.clear();
  changed.notify_all();
}

bool stream::impl::send(std::function<void()> action) {
  // The destructor's task follows this one, so `this` is still valid.
  owner->loop->post([this, action = std::move(action)] {
    if (call != nullptr)
      action();
  });
  const std::lock_guard lock{mutex};
  return !result;
}

stream::stream(std::unique_ptr<impl> it) : impl_(std::move(it)) {}

stream::~stream() {
  impl_->owner->run([this] { impl_->abort(canceled_status()); });
}

bool stream::write(const Message& request) {
  return impl_->send(
    [it = impl_.get(), bytes = blob{request.SerializeAsString()}] { it->call->write(bytes); });
}

bool stream::end_writing() {
  return impl_->send([it = impl_.get()] { it->call->close_writes(); });
}

bool stream::read(Message& response) {
  std::unique_lock lock{impl_->mutex};
  impl_->changed.wait(lock, [this] { return !impl_->unread.empty() || impl_->result; });
  if (impl_->unread.empty())
    return false;
  const auto bytes = std::move(impl_->unread.front());
  impl_->unread.pop_front();
  const bool resume =
    impl_->unread.size() <= impl::max_unread / 2 && std::exchange(impl_->paused, false);
  lock.unlock();
  if (resume)
    impl_->send([it = impl_.get()] { it->call->resume(); });
  if (clients::connection::parse(bytes, response))
    return true;
  impl_->owner->run([this] {
    impl_->abort({});
    const std::lock_guard lock{impl_->mutex};
    impl_->result = clients::connection::malformed_response();
  });
  return false;
}

void stream::cancel() {
  impl_->send([it = impl_.get()] { it->abort(canceled_status()); });
}

void stream::finish() {
  std::unique_lock lock{impl_->mutex};
  impl_->changed.wait(lock, [this] { return impl_->result.has_value(); });
  if (!impl_->result->ok())
    throw call_failed(*impl_->result);
}

client::client(client_options options) {
  if (options.endpoints.empty())
    throw command_failed(exit_bad_connection, "etcdclient: no available endpoints");
  options.check_endpoints();
  options.load_credentials();
  impl_ = std::make_shared<impl>(std::move(options));
  const auto& session = impl_->options.session;
  if (session == nullptr)
    return;
  bool is_new = false;
  impl_->run([&] { is_new = session->generation() == 0; });
  const auto deadline = impl_->deadline_in(impl_->connect_timeout());
  try {
    if (is_new)
      impl_->await([&](const auto& done) { return impl_->connection->log_in(deadline, done); });
  } catch (const call_failed& error) {
    throw login_failed(error);
  }
}

client::~client() = default;

const client_options& client::options() const {
  return impl_->options;
}

void client::call(rpc_method method, const Message& request, Message& response,
                  nanoseconds timeout) {
  // The first connection, with its TLS handshake, has a timeout of its own.
  if (!impl_->has_connected)
    impl_->connect(impl_->deadline_in(timeout));
  const auto deadline = impl_->deadline_in(timeout);
  blob bytes{request.SerializeAsString()};
  impl_->await([&](const auto& done) {
    return impl_->connection->call(method, bytes, {.deadline = deadline},
                                   [&bytes, done](const call_status& status, const blob& received) {
                                     bytes = received;
                                     done(status);
                                   });
  });
  if (!clients::connection::parse(bytes, response))
    throw call_failed(clients::connection::malformed_response());
}

std::unique_ptr<stream> client::open(rpc_method method, std::optional<nanoseconds> timeout) {
  const auto deadline = timeout ? impl_->deadline_in(*timeout) : time_point::max();
  impl_->connect(deadline);
  auto it = std::make_unique<stream::impl>();
  it->owner = impl_;
  impl_->run([&] { it->open(method, {.deadline = deadline}); });
  return std::make_unique<stream>(std::move(it));
}

void client::cancel() {
  // The destructor's task follows this one, so `it` is still valid.
  impl_->loop->post([it = impl_.get()] {
    it->canceled = true;
    it->cancelable.notify(canceled_status());
  });
}

void client::on_loop(const std::function<void(clients::connection&)>& work) {
  impl_->run([&] { work(*impl_->connection); });
}

} // namespace troupe::ctl
