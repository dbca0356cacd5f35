#include "apps/troupectl/watching.hpp"

#include <thread>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr int status_internal = 13;

/// A cluster that is away is waited for, also when it has not been there yet.
bool may_come_back(int status) {
  return status == status_unavailable || status == status_internal
         || status == status_deadline_exceeded;
}

} // namespace

watching::watching(client& to, pb::WatchCreateRequest request,
                   std::function<void(const std::string&)> on_waiting)
    : client_(to), request_(std::move(request)), on_waiting_(std::move(on_waiting)) {}

void watching::open() {
  auto fresh = client_.open(rpc_method::watch_watch, true);
  pb::WatchRequest create;
  *create.mutable_create_request() = request_;
  fresh->write(create);
  std::lock_guard lock(mutex_);
  stream_ = std::move(fresh);
  if (canceled_)
    stream_->cancel();
}

/// Keeps up with where a new connection must go on. Whether the response is for the caller.
bool watching::handle(const pb::WatchResponse& response) {
  if (response.created() && !response.canceled()) {
    refusals_ = 0;
    denial_.reset();
    if (request_.start_revision() == 0)
      request_.set_start_revision(response.header().revision() + 1);
    return false;
  }
  over_ = response.canceled();
  if (!response.events().empty())
    request_.set_start_revision(response.events().rbegin()->kv().mod_revision() + 1);
  else if (response.header().revision() >= request_.start_revision() && !over_)
    request_.set_start_revision(response.header().revision() + 1);
  return true;
}

/// Whether the server canceled the watch for a reason that a new token may remove. A denial gets
/// one retry: etcd 3.4 reports an expired token as a denial, and a watch that started while
/// authentication was off has no token.
bool watching::retries_after_login(const pb::WatchResponse& response) {
  const auto& reason = response.cancel_reason();
  const bool denied = reason.ends_with("etcdserver: permission denied");
  if (!response.canceled() || !(denied || dial::is_token_error(reason)))
    return false;
  if (denial_ || refusals_++ >= dial::max_token_retries || !stream_->expire_token())
    return false;
  if (denied)
    denial_ = response;
  return true;
}

void watching::report(const call_failed& error) {
  const bool tls = !error.tls_problem.empty();
  const auto& reason = tls ? error.tls_problem : error.detail;
  if (!on_waiting_ || reason.empty() || (tls ? reason == reported_ : !reported_.empty()))
    return;
  reported_ = reason;
  on_waiting_(reason);
}

void watching::wait_before_retry() {
  for (int i = 0; i < 10 && !canceled_; ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
}

bool watching::next(pb::WatchResponse& response) {
  while (!over_ && !canceled_) {
    try {
      if (stream_ == nullptr)
        open();
      bool refused = false;
      while (!refused && stream_->read(response)) {
        refused = retries_after_login(response);
        if (!refused && handle(response))
          return true;
      }
      std::lock_guard lock(mutex_);
      if (!refused)
        stream_->finish();
    } catch (const call_failed& error) {
      if (canceled_)
        return false;
      const bool retry = may_come_back(error.status)
                         || (error.token_expired && refusals_++ < dial::max_token_retries);
      if (!retry && denial_) { // The user is gone or has another password.
        response = *denial_;
        return handle(response);
      }
      if (!retry)
        throw;
      report(error);
    }
    wait_before_retry();
    std::lock_guard lock(mutex_);
    stream_.reset();
  }
  return false;
}

void watching::request_progress() {
  pb::WatchRequest request;
  request.mutable_progress_request();
  std::lock_guard lock(mutex_);
  if (stream_ != nullptr)
    stream_->write(request);
}

void watching::cancel() {
  std::lock_guard lock(mutex_);
  canceled_ = true;
  if (stream_ != nullptr)
    stream_->cancel();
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
