#include "apps/troupectl/connection/blocking_watch.hpp"

#include <utility>

namespace troupe::ctl {

blocking_watch::blocking_watch(client& to, const pb::WatchCreateRequest& request,
                               std::function<void(const std::string&)> on_waiting,
                               std::size_t max_queued_bytes)
    : client_{to}, on_waiting_{std::move(on_waiting)}, max_queued_bytes_{max_queued_bytes} {
  clients::wire::watch_request wanted{request.key(),
                                      request.start_revision(),
                                      request.progress_notify(),
                                      {request.filters().begin(), request.filters().end()},
                                      request.prev_kv(),
                                      request.watch_id(),
                                      request.fragment()};
  wanted.keys.range_end = request.range_end();
  client_.on_loop([&](clients::connection& connection) {
    watch_ = clients::start_watch(
      connection, wanted,
      {.on_response = std::bind_front(&blocking_watch::on_response, this),
       .on_end = std::bind_front(&blocking_watch::on_end, this),
       .on_interrupted = std::bind_front(&blocking_watch::on_interrupted, this)},
      {}, clients::requested_progress::unverified);
  });
}

blocking_watch::~blocking_watch() {
  client_.on_loop([this](clients::connection&) { watch_.reset(); });
}

void blocking_watch::on_response(const clients::wire::watch_response& received) {
  auto response = clients::generated<pb::WatchResponse>(received);
  const std::lock_guard lock{mutex_};
  queued_bytes_ += response.ByteSizeLong();
  queue_.push_back(std::move(response));
  if (queued_bytes_ >= max_queued_bytes_)
    watch_->pause();
  changed_.notify_all();
}

void blocking_watch::on_end(const clients::call_status& status,
                            const clients::wire::watch_response& canceled) {
  const std::lock_guard lock{mutex_};
  if (status.ok())
    queue_.push_back(clients::generated<pb::WatchResponse>(canceled));
  result_ = status;
  changed_.notify_all();
}

void blocking_watch::on_interrupted(const clients::call_status& status) {
  const auto& reason = status.connection_problem;
  const std::lock_guard lock{mutex_};
  if (!on_waiting_ || reason.empty()
      || (status.tls_failure ? reason == problem_ : !problem_.empty()))
    return;
  problem_ = reason;
  problem_is_new_ = true;
  changed_.notify_all();
}

bool blocking_watch::next(pb::WatchResponse& response) {
  std::unique_lock lock{mutex_};
  while (!canceled_ && queue_.empty() && !result_) {
    if (std::exchange(problem_is_new_, false)) {
      const auto reason = problem_;
      lock.unlock();
      on_waiting_(reason);
      lock.lock();
    } else {
      changed_.wait(lock);
    }
  }
  if (canceled_ || (queue_.empty() && result_->ok()))
    return false;
  if (queue_.empty())
    throw call_failed{*result_};
  response = std::move(queue_.front());
  queue_.pop_front();
  if (queue_.empty() && std::exchange(queued_bytes_, 0) >= max_queued_bytes_) {
    lock.unlock();
    client_.on_loop([this](clients::connection&) { watch_->resume(); });
  }
  return true;
}

bool blocking_watch::wait(std::chrono::nanoseconds timeout) {
  std::unique_lock lock{mutex_};
  return changed_.wait_for(lock, timeout,
                           [this] { return canceled_ || !queue_.empty() || result_; });
}

void blocking_watch::request_progress() {
  client_.on_loop([this](clients::connection&) { watch_->request_progress(); });
}

void blocking_watch::cancel() {
  const std::lock_guard lock{mutex_};
  canceled_ = true;
  changed_.notify_all();
}

std::string cancel_reason(const pb::WatchResponse& response) {
  if (response.compact_revision() != 0)
    return "etcdserver: mvcc: required revision has been compacted";
  if (response.cancel_reason().empty())
    return "etcdserver: mvcc: required revision is a future revision";
  if (response.created() || response.cancel_reason().starts_with("rpc error: "))
    return response.cancel_reason();
  constexpr int failed_precondition = 9;
  return call_failed(failed_precondition, response.cancel_reason()).what();
}

} // namespace troupe::ctl
