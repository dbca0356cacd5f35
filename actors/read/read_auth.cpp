// The members of read_core that deal with callers, users and roles.

#include "actors/auth/audit_log.hpp"
#include "actors/read/read_core.hpp"
#include "messages/ensure.hpp"
#include "storage/auth/auth_queries.hpp"
#include "storage/requests/request_parser.hpp"

namespace troupe::read {

std::shared_ptr<const mvcc::snapshot> read_core::take_snapshot() {
  std::shared_ptr<const mvcc::snapshot> source = store_.snapshot(scanned_.get());
  auth_ = shared_auth_->get();
  return source;
}

rpc_answer read_core::deny(const read_call& call, errc reason) {
  auth::audit_denial(shape_of(call.method).name, caller_of(call.sender), reason);
  return refuse_with(call.call, reason);
}

template <class Request, class Response>
rpc_answer read_core::auth_query(const read_call& call, const mvcc::snapshot& source) const {
  Request request;
  ensure(service::parse_accepted(request, call.body.view()), "a validated request can be parsed");
  if (const auto denial = auth::check_query(*auth_, caller_of(call.sender), request);
      denial != errc::none)
    return deny(call, denial);
  Response response;
  fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  const auto error = auth::query(*auth_, request, response);
  return reply_within_limit(call.call, error, response);
}

rpc_answer read_core::auth_query(const read_call& call, const mvcc::snapshot& source) const {
  namespace pb = etcdserverpb;
  switch (call.method) {
  case rpc_method::auth_user_get:
    return auth_query<pb::AuthUserGetRequest, pb::AuthUserGetResponse>(call, source);
  case rpc_method::auth_user_list:
    return auth_query<pb::AuthUserListRequest, pb::AuthUserListResponse>(call, source);
  case rpc_method::auth_role_get:
    return auth_query<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>(call, source);
  case rpc_method::auth_role_list:
    return auth_query<pb::AuthRoleListRequest, pb::AuthRoleListResponse>(call, source);
  default:
    return auth_query<pb::AuthStatusRequest, pb::AuthStatusResponse>(call, source);
  }
}

} // namespace troupe::read
