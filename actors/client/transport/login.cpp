#include "actors/client/transport/login.hpp"

#include <algorithm>

namespace troupe::clients {

login::login(connection& via, auth_session& session, time_point deadline)
    : via_{via}, session_{session}, deadline_{deadline} {
  session_.logging_in_ = true;
  send();
}

login::~login() {
  if (step_ != nullptr)
    finish({}); // A waiter of another connection takes over.
}

void login::send() {
  using response = std::tuple<wire::response_header, std::string>;
  step_ = via_.call_as<response>(
    rpc_method::auth_authenticate, wire::message(session_.user(), session_.password()),
    {.deadline = deadline_, .token = std::string{}},
    [this](const call_status& status, const response& x) { on_response(status, std::get<1>(x)); });
}

void login::on_response(const call_status& status, const std::string& token) {
  // The server limits the number of passwords that wait to be checked.
  const auto retry_at = via_.loop().now() + std::chrono::milliseconds{100};
  if (cause_of(status.message) == errc::too_many_requests && retry_at < deadline_)
    step_ = via_.loop().start_timer(retry_at, [this] { send(); });
  else if (errc_of(status.message) == errc::auth_not_enabled)
    succeed({});
  else if (!status.ok())
    finish(status);
  else if (!std::ranges::all_of(token, [](char c) { return c >= ' ' && c <= '~'; }))
    finish({grpc_code::unknown, "the server's token is not printable ASCII"});
  else
    succeed(token);
}

void login::succeed(const std::string& token) {
  session_.token_ = token;
  session_.has_token_ = true;
  ++session_.generation_;
  finish({});
}

void login::finish(call_status status) {
  step_.reset();
  session_.logging_in_ = false;
  session_.waiters_.notify(std::move(status));
}

} // namespace troupe::clients
