#pragma once

#include "actors/api/service/member_view.hpp"
#include "actors/api/service/service_output.hpp"
#include "actors/api/service/write_submitter.hpp"
#include "actors/auth/login_cache.hpp"
#include "actors/auth/password_queue.hpp"

namespace troupe::service {

/// Returns the caller with its address, which an anonymous `sender` lacks.
caller audited_caller(const call_event& call, const caller_ptr& sender);

/// Serves logins, changes of users and roles, and `Relay.CheckWatch`, once their callers are
/// admitted. A password goes through a password worker before its command is proposed.
class auth_calls {
public:
  /// `member` must outlive this object.
  explicit auth_calls(const member_view& member)
      : member_(member), passwords_(member.limits.password_workers) {}

  /// Starts a call whose path is `rpc_path::auth`.
  void start(const call_event& call, const caller_ptr& sender, write_submitter& writes,
             time_point now, service_output& out);
  /// Takes a job back from a password worker.
  void on(auth::password_job done, write_submitter& writes, time_point now, service_output& out);
  rpc_answer check_watch(const call_event& call, const caller_ptr& relayed) const;

  void cancel(call_id call) {
    passwords_.cancel(call);
  }

  /// Refuses the calls that have waited too long for a worker.
  void expire(time_point now, service_output& out);
  /// Refuses all calls that wait for a worker with errc::not_serving.
  void refuse_waiting(service_output& out);

private:
  /// Fills a login job from the current state. @returns errc::none, or why the login fails.
  errc prepare_login(auth::password_job& job) const;
  void start_password_jobs(write_submitter& writes, time_point now, service_output& out);
  void propose_auth(const auth::password_job& job, write_submitter& writes, time_point now,
                    service_output& out);

  const member_view& member_;
  auth::password_queue passwords_;
  auth::login_cache logins_;
};

} // namespace troupe::service
