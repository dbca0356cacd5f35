// The reads of users and roles.

#include "actors/read/queries.hpp"
#include "messages/ensure.hpp"
#include "storage/auth/auth_queries.hpp"

#include <source_location>

namespace troupe::read {

namespace {

template <class Request, class Response>
rpc_answer auth_query(const read_context& context, const read_call& call,
                      const mvcc::snapshot& source) {
  Request request;
  parse_body(request, call.body);
  if (const auto denial = auth::check_query(*context.auth_state, caller_of(call.sender), request);
      denial != errc::none)
    return deny_read(call, denial);
  Response response;
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  const auto error = auth::query(*context.auth_state, request, response);
  return context.reply_within_limit(call.call, error, response);
}

} // namespace

rpc_answer answer_auth_query(const read_context& context, const read_call& call,
                             const mvcc::snapshot& source) {
  namespace pb = etcdserverpb;
  switch (call.method) {
  case rpc_method::auth_user_get:
    return auth_query<pb::AuthUserGetRequest, pb::AuthUserGetResponse>(context, call, source);
  case rpc_method::auth_user_list:
    return auth_query<pb::AuthUserListRequest, pb::AuthUserListResponse>(context, call, source);
  case rpc_method::auth_role_get:
    return auth_query<pb::AuthRoleGetRequest, pb::AuthRoleGetResponse>(context, call, source);
  case rpc_method::auth_role_list:
    return auth_query<pb::AuthRoleListRequest, pb::AuthRoleListResponse>(context, call, source);
  case rpc_method::auth_auth_status:
    return auth_query<pb::AuthStatusRequest, pb::AuthStatusResponse>(context, call, source);
  default:
    fail_invariant("every auth read has a handler", std::source_location::current());
  }
}

} // namespace troupe::read
