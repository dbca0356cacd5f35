#pragma once

#include "actors/client/transport/auth_session.hpp"
#include "actors/client/transport/connection.hpp"

namespace troupe::clients {

/// Obtains a token for a session that has no login running, and notifies the session's waiters.
class login final : public operation {
public:
  login(connection& via, auth_session& session, time_point deadline);
  ~login() override;

private:
  void send();
  void on_response(const call_status& status, const std::string& token);
  void succeed(const std::string& token);
  void finish(call_status status);

  connection& via_;
  auth_session& session_;
  const time_point deadline_;
  /// The call, or the timer before the next one. Null once the login has ended.
  operation_ptr step_;
};

} // namespace troupe::clients
