#include "actors/client/api/client_runtime.hpp"

#include <algorithm>
#include <array>

namespace troupe::clients {

client_runtime::client_runtime(backend parts, const client_options& options)
    : loop_{std::move(parts.loop)}, timeout_{bounded(options.timeout)} {
  // Connecting gives up a little earlier, so that a subscription's timeout can name the cause.
  connection_options settings{.user = options.user,
                              .password = options.password,
                              .connect_timeout = timeout_ * 9 / 10,
                              .spread = parts.spread,
                              .silence_timeout = parts.silence_timeout};
  loop_->post([this, channels = std::make_shared<channel_list>(std::move(parts.channels)),
               settings = std::move(settings)] {
    connection_ = std::make_unique<connection>(loop_, std::move(*channels), settings);
  });
}

client_runtime::~client_runtime() {
  loop_->post([this] {
    calls_.clear();
    background_.clear();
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
    const auto& holder = holds_.at(id);
    const auto& release = holder.release_request();
    if (reason.code() == kv::error_code::lock_lost
        || (!contended && reason.code() == kv::error_code::timeout))
      start_release(release);
    else if (!contended && !release.key.empty()) // The owner has the margin to stop.
      run_after(holder.margin(), [this, release] { start_release(release); });
    holds_.erase(id);
  };
  loop_->post([this, id, request = std::move(request), handlers = std::move(handlers)]() mutable {
    // A lock must neither outlast its lease's margin nor keep it alive while its owner hangs.
    if (request.lease != lease_id{} && request.what != hold_request::kind::lease)
      for (const auto& [other, holder] : holds_)
        if (holder.lease() == request.lease && holder.request().what == hold_request::kind::lease) {
          request.margin = holder.margin();
          request.may_renew = holder.request().may_renew;
        }
    holds_.try_emplace(id, context(), std::move(request), std::move(handlers));
  });
}

void client_runtime::release(operation_id id, kv::release request, completion<kv::done> done,
                             own_timeout timeout) {
  loop_->post([=, this, request = std::move(request), done = std::move(done)] {
    revoke(id, request, done, timeout);
  });
}

void client_runtime::abandon(operation_id id, kv::release request, completion<kv::done> done) {
  loop_->post([this, id, request = std::move(request), done = std::move(done)] {
    revoke_briefly(id, request, done);
  });
}

void client_runtime::revoke_briefly(operation_id id, const kv::release& request,
                                    const completion<kv::done>& done) {
  const auto timer = new_id();
  const auto max_wait = overdue_revocations_ == 0 ? grace_period : std::chrono::seconds{0};
  calls_[timer] = context().start_timer(max_wait, [this, timer, done] {
    ++overdue_revocations_;
    done(kv::done{});
    calls_.erase(operation_id{timer});
  });
  revoke(id, request, [this, timer, done](const auto&) {
    if (calls_.erase(timer) > 0)
      done(kv::done{});
    else
      --overdue_revocations_;
  });
}

void client_runtime::after_grace_period(std::function<void()> done) {
  loop_->post([this, done = std::move(done)] { run_after(grace_period, done); });
}

void client_runtime::run_after(std::chrono::milliseconds span, std::function<void()> work) {
  const auto id = new_id();
  background_[id] = context().start_timer(span, [this, id, work = std::move(work)] {
    work();
    background_.erase(operation_id{id});
  });
}

void client_runtime::revoke(operation_id id, kv::release request, completion<kv::done> done,
                            own_timeout timeout) {
  if (const auto held = holds_.extract(id)) {
    request = held.mapped().release_request();
    if (auto grant = held.mapped().take_grant([this, id](lease_id granted) {
          start_release({granted});
          background_.erase(operation_id{id});
        }))
      background_[id] = std::move(grant);
  }
  start_release(request, std::move(done), timeout);
}

void client_runtime::start_release(const kv::release& request, completion<kv::done> done,
                                   own_timeout timeout) {
  if (request.lease == lease_id{} && request.key.empty())
    return done ? done(kv::done{}) : void{};
  const auto on_result = [this, request,
                          done = std::move(done)](result_or_error<kv::done>&& outcome) {
    using enum kv::error_code;
    const auto* failure = std::get_if<kv::error>(&outcome);
    if (failure != nullptr && !request.key.empty()
        && (failure->outcome() == kv::outcome::unknown
            || std::ranges::contains(std::array{unavailable, kv::error_code::timeout, overloaded},
                                     failure->code())))
      run_after(grace_period, [this, request] { start_release(request); });
    if (done)
      done(std::move(outcome));
  };
  start_call(new_id(), request, on_result, timeout);
}

void client_runtime::end_holds_of(const kv::release& request) {
  for (auto next = holds_.begin(); next != holds_.end();) {
    auto& holder = (next++)->second;
    if (request.key.empty() ? request.lease != lease_id{} && holder.lease() == request.lease
                            : holder.release_request().key == request.key)
      holder.end(kv::error{kv::error_code::canceled, "the lease was released"});
  }
}

void client_runtime::cancel(operation_id id) {
  loop_->post([this, id] {
    calls_.erase(id);
    feeds_.erase(id);
    if (const auto held = holds_.extract(id); held && !held.mapped().release_request().key.empty())
      start_release(held.mapped().release_request());
  });
}

void client_runtime::detach(operation_id id) {
  loop_->post([this, id] { holds_.erase(id); });
}

client make_client(backend parts, const client_options& options) {
  return client_runtime::make(std::move(parts), options);
}

} // namespace troupe::clients
