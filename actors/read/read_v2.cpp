// The member of read_core that reads v2 keys.

#include "actors/read/read_core.hpp"
#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"
#include "storage/v2/queries.hpp"

#include <algorithm>
#include <string>

namespace troupe::read {

rpc_answer read_core::v2_query(const read_call& call) {
  v2::Request request;
  ensure(service::parse_accepted(request, call.body.view()), "a validated request can be parsed");
  // v2 records have no versions, so the read needs a snapshot of the engine. The auth state is
  // taken after it, and is therefore at least as new.
  const auto view = engine_.snapshot();
  if (const auto denial = shared_auth_->get()->check_v2(caller_of(call.sender));
      denial != errc::none)
    return deny(call, denial);
  const v2::listing_limit limit;
  auto result = v2::query(
    *view, request, {std::min(limit.nodes, longest_.keys), std::min(limit.bytes, longest_.bytes)});
  if (!result && (longest_.keys < limit.nodes || longest_.bytes < limit.bytes))
    return leave(call);
  if (!result)
    return refuse_with(call.call, errc::message_too_large,
                       "the listing has more than " + std::to_string(limit.nodes) + " nodes or "
                         + std::to_string(limit.bytes) + " bytes; read the directory in parts");
  result->set_raft_index(std::max(raft_.commit, applied_).value);
  result->set_raft_term(raft_.term.value);
  return reply_within_limit(call.call, errc::none, *result);
}

} // namespace troupe::read
