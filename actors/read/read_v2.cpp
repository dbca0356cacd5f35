// The read of v2 keys.

#include "actors/read/queries.hpp"
#include "storage/v2/queries.hpp"

#include <algorithm>
#include <string>

namespace troupe::read {

std::optional<rpc_answer> answer_v2_read(const read_context& context, const read_call& call) {
  v2::Request request;
  parse_body(request, call.body);
  // v2 records have no versions, so the read needs a snapshot of the engine. The auth state is
  // taken after it, and is therefore at least as new.
  const auto view = context.engine.snapshot();
  if (const auto denial = context.shared_auth->get()->check_v2(caller_of(call.sender));
      denial != errc::none)
    return deny_read(call, denial);
  const v2::listing_limit limit;
  auto result = v2::query(
    *view, request,
    {std::min(limit.nodes, context.longest.keys), std::min(limit.bytes, context.longest.bytes)});
  if (!result && (context.longest.keys < limit.nodes || context.longest.bytes < limit.bytes))
    return std::nullopt;
  if (!result)
    return refuse_with(call.call, errc::message_too_large,
                       "the listing has more than " + std::to_string(limit.nodes) + " nodes or "
                         + std::to_string(limit.bytes) + " bytes; read the directory in parts");
  result->set_raft_index(std::max(context.raft.commit, context.applied).value);
  result->set_raft_term(context.raft.term.value);
  return context.reply_within_limit(call.call, errc::none, *result);
}

} // namespace troupe::read
