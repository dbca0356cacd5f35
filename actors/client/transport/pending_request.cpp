#include "actors/client/transport/pending_request.hpp"

#include "actors/client/transport/login.hpp"
#include "messages/deadline.hpp"

#include <algorithm>

namespace troupe::clients {

namespace {

/// A password check is slow by design, so a short `connect_timeout` must not limit it.
constexpr std::chrono::nanoseconds min_login_timeout = std::chrono::seconds{5};

/// How long a request waits for the preferred endpoint although another one is ready.
constexpr std::chrono::nanoseconds max_preference_wait = std::chrono::milliseconds{250};

/// How long a failed request waits for the reason why its endpoints are unreachable.
constexpr std::chrono::seconds diagnosis_timeout{2};

constexpr int max_unprocessed_attempts = 20;

std::shared_ptr<auth_session> session_for(const connection_options& options) {
  if (options.session != nullptr || options.user.empty())
    return options.session;
  return std::make_shared<auth_session>(options.user, options.password);
}

} // namespace

connection_state::connection_state(connection& self, std::shared_ptr<event_loop> loop,
                                   channel_list channels, connection_options options)
    : self{self}, loop{std::move(loop)}, connect_timeout{options.connect_timeout},
      ride_out_outages{options.ride_out_outages}, silence_timeout{options.silence_timeout},
      session{session_for(options)}, endpoints{*this->loop, std::move(channels)} {
  if (options.spread)
    endpoints.spread(*options.spread, std::min(max_preference_wait, connect_timeout / 4));
}

time_point connection_state::after(std::chrono::nanoseconds span) const {
  return deadline_after(loop->now(), span);
}

pending_request::pending_request(connection_state& owner, rpc_method method, call_options options)
    : owner_{owner}, headers_{.method = method,
                              .deadline = options.deadline,
                              .require_leader = options.require_leader,
                              .metadata = std::move(options.metadata)},
      pinned_{options.endpoint}, has_own_token_{options.token.has_value()},
      session_{has_own_token_ ? nullptr : owner.session.get()} {
  if (has_own_token_)
    headers_.token = *std::move(options.token);
}

void pending_request::start() {
  wait_.reset();
  timer_.reset();
  if (pinned_ >= owner_.endpoints.size()) {
    give_up_at(owner_.loop->now(),
               {grpc_code::invalid_argument, "there is no endpoint " + std::to_string(*pinned_)});
    return;
  }
  if (headers_.deadline != time_point::max() && headers_.deadline <= owner_.loop->now()) {
    give_up_at(owner_.loop->now(), deadline_passed());
    return;
  }
  const auto endpoint = owner_.endpoints.ready(pinned_);
  if (!endpoint) {
    wait_for_endpoint();
  } else if (session_ != nullptr && !session_->has_token()) {
    wait_for_token();
  } else {
    if (session_ != nullptr) {
      headers_.token = session_->token();
      token_generation_ = session_->generation();
    }
    endpoint_ = endpoint;
    if (owner_.silence_timeout.count() > 0 && can_fail_over())
      wait_ = owner_.endpoints.silence_of(*endpoint, owner_.silence_timeout)
                .add(headers_.method, [this](const call_status& status) {
                  leave_endpoint();
                  on_silence(status);
                });
    send(owner_.endpoints.at(*endpoint));
  }
}

void pending_request::start_after_pause() {
  timer_ = owner_.loop->start_timer(std::min(headers_.deadline, owner_.after(retry_pause)),
                                    [this] { start(); });
}

bool pending_request::restart_if_unprocessed(const call_status& status) {
  if (!status.not_executed || status.code != grpc_code::unavailable || status.closed
      || ++unprocessed_attempts_ >= max_unprocessed_attempts)
    return false;
  if (unprocessed_attempts_ == 1)
    start();
  else
    start_after_pause();
  return true;
}

void pending_request::wait_for_endpoint() {
  if (owner_.endpoints.closed(pinned_)) {
    diagnose();
    return;
  }
  wait_ = owner_.endpoints.wait(pinned_, [this](const call_status&) { start(); });
  const auto until = std::min(headers_.deadline, owner_.after(owner_.connect_timeout));
  timer_ = owner_.loop->start_timer(until, [this] { diagnose(); });
}

void pending_request::diagnose() {
  wait_ = owner_.endpoints.diagnose(pinned_, [this](const call_status&) { report_unreachable(); });
  timer_ =
    owner_.loop->start_timer(owner_.after(diagnosis_timeout), [this] { report_unreachable(); });
}

void pending_request::report_unreachable() {
  const bool closed = owner_.endpoints.closed(pinned_);
  auto status = !closed && headers_.deadline <= owner_.loop->now()
                  ? deadline_passed()
                  : call_status{grpc_code::unavailable, "no endpoint is reachable"};
  status.closed = closed;
  auto problem = owner_.endpoints.problem(pinned_);
  status.connection_problem = std::move(problem.connection_problem);
  status.tls_failure = problem.tls_failure;
  give_up(std::move(status));
}

void pending_request::wait_for_token() {
  if (!session_->is_logging_in())
    owner_.last_login = std::make_unique<login>(
      owner_.self, *session_, owner_.after(std::max(owner_.connect_timeout, min_login_timeout)));
  wait_ = session_->wait_for_login([this](const call_status& status) { on_login(status); });
  if (headers_.deadline != time_point::max())
    give_up_at(headers_.deadline, deadline_passed());
}

void pending_request::on_login(call_status status) {
  if (status.ok())
    start();
  else if (status.is_transient() && owner_.ride_out_outages
           && headers_.deadline != time_point::max())
    start_after_pause();
  else
    give_up(std::move(status));
}

void pending_request::give_up(call_status status) {
  wait_.reset();
  timer_.reset();
  status.not_executed = true;
  fail(std::move(status));
}

void pending_request::give_up_at(time_point when, call_status status) {
  timer_ = owner_.loop->start_timer(when, [this, status = std::move(status)] { give_up(status); });
}

bool pending_request::expire_sent_token() {
  if (session_ == nullptr || !session_->can_log_in())
    return false;
  session_->expire(token_generation_);
  return true;
}

void pending_request::leave_endpoint() {
  if (endpoint_)
    owner_.endpoints.leave(*endpoint_);
}

} // namespace troupe::clients
