#include "actors/client/api/client_runtime.hpp"

namespace troupe::clients {

client_runtime::client_runtime(backend parts, const client_options& options)
    : loop_{std::move(parts.loop)}, timeout_{bounded(options.timeout)} {
  // Connecting gives up a little earlier, so that a subscription's timeout can name the cause.
  connection_options settings{.user = options.user,
                              .password = options.password,
                              .connect_timeout = timeout_ * 9 / 10,
                              .spread = parts.spread};
  loop_->post([this, channels = std::make_shared<channel_list>(std::move(parts.channels)),
               settings = std::move(settings)] {
    connection_ = std::make_unique<connection>(loop_, std::move(*channels), settings);
  });
}

client_runtime::~client_runtime() {
  loop_->post([this] {
    calls_.clear();
    grace_timers_.clear();
    feeds_.clear();
    holds_.clear();
    connection_.reset();
  });
  loop_->stop();
}

client client_runtime::make(backend parts, const client_options& options) {
  if (options.timeout.count() <= 0)
    throw kv::error{kv::error_code::invalid_argument,
                    "client_options::timeout must be positive; kv::forever is no limit"};
  // An embedded client would be trusted, although its caller expects permission checks.
  if (options.user.empty() && !options.password.empty())
    throw kv::error{kv::error_code::invalid_argument, "client_options has a password but no user"};
  return client{std::make_shared<client_runtime>(std::move(parts), options)};
}

void client_runtime::acknowledge(operation_id id) {
  loop_->post([this, id] {
    if (const auto found = feeds_.find(id); found != feeds_.end())
      found->second->acknowledge();
  });
}

void client_runtime::request_progress(operation_id id) {
  loop_->post([this, id] {
    if (const auto found = feeds_.find(id); found != feeds_.end())
      found->second->request_progress();
  });
}

void client_runtime::hold(operation_id id, hold_request request, hold_handlers handlers) {
  handlers.on_end = [this, id, on_end = std::move(handlers.on_end)](const kv::error& reason,
                                                                    bool contended) {
    on_end(reason, contended);
    // The lease of a deleted lock may have further keys, which would stay for a whole TTL.
    if (reason.code() == kv::error_code::lock_lost)
      start_call(new_id(), kv::release{holds_.at(id).lease()}, [](const auto&) {});
    holds_.erase(id);
  };
  loop_->post([this, id, request = std::move(request), handlers = std::move(handlers)]() mutable {
    holds_.try_emplace(id, context(), std::move(request), std::move(handlers));
  });
}

void client_runtime::release(operation_id id, lease_id lease, completion<kv::done> done) {
  loop_->post(
    [this, id, lease, done = std::move(done)]() mutable { revoke(id, lease, std::move(done)); });
}

void client_runtime::abandon(operation_id id, lease_id lease, completion<kv::done> done) {
  loop_->post([this, id, lease, done = std::move(done)] { revoke_briefly(id, lease, done); });
}

void client_runtime::revoke_briefly(operation_id id, lease_id lease,
                                    const completion<kv::done>& done) {
  const auto timer = new_id();
  const auto max_wait = overdue_revocations_ == 0 ? grace_period : std::chrono::seconds{0};
  calls_[timer] = context().start_timer(max_wait, [this, timer, done] {
    ++overdue_revocations_;
    done(kv::done{});
    calls_.erase(operation_id{timer});
  });
  revoke(id, lease, [this, timer, done](const auto&) {
    if (calls_.erase(timer) > 0)
      done(kv::done{});
    else
      --overdue_revocations_;
  });
}

void client_runtime::after_grace_period(std::function<void()> done) {
  loop_->post([this, id = new_id(), done = std::move(done)] {
    grace_timers_[id] = context().start_timer(grace_period, [this, id, done] {
      done();
      grace_timers_.erase(operation_id{id});
    });
  });
}

void client_runtime::revoke(operation_id id, lease_id lease, completion<kv::done> done) {
  if (const auto held = holds_.extract(id))
    lease = held.mapped().lease();
  if (lease == lease_id{})
    done(kv::done{});
  else
    start_call(new_id(), kv::release{lease}, std::move(done));
}

void client_runtime::end_hold_of(lease_id lease) {
  if (lease == lease_id{})
    return;
  for (auto& [id, holder] : holds_)
    if (holder.lease() == lease)
      return holder.end(kv::error{kv::error_code::canceled, "the lease was released"});
}

void client_runtime::cancel(operation_id id) {
  loop_->post([this, id] {
    calls_.erase(id);
    feeds_.erase(id);
    holds_.erase(id);
  });
}

client make_client(backend parts, const client_options& options) {
  return client_runtime::make(std::move(parts), options);
}

} // namespace troupe::clients
