// The reads of times and authors.

#include "actors/read/queries.hpp"
#include "storage/requests/change_log.hpp"

namespace troupe::read {

namespace {

/// Answers with `query(state, readable_keys, is_root, request)`, unless that returns none.
template <class Request, class Query>
rpc_answer answer_from_pinned(const read_context& context, const read_call& call, Query query) {
  Request request;
  parse_body(request, call.body);
  const auto state = context.store.pin();
  // Taken second, so that it is at least as new.
  const auto users = context.shared_auth->get();
  const auto& sender = caller_of(call.sender);
  if (const auto denial = users->check_key_caller(sender); denial != errc::none)
    return deny_read(call, denial);
  const auto& granted = users->permissions_of(sender);
  auto response =
    query(*state, *granted.readable_keys(), users->check_root(sender) == errc::none, request);
  if (!response)
    return deny_read(call, errc::permission_denied);
  context.fill(*response->mutable_header());
  response->mutable_header()->set_revision(state->state().revision);
  return context.reply_within_limit(call.call, errc::none, *response);
}

} // namespace

rpc_answer answer_log(const read_context& context, const read_call& call) {
  return answer_from_pinned<troupepb::LogRequest>(
    context, call, [&](const auto& state, const auto& readable, bool is_root, const auto& request) {
      return std::optional{read_change_log(state, readable, is_root, request, *context.scanned)};
    });
}

rpc_answer answer_authors(const read_context& context, const read_call& call) {
  return answer_from_pinned<troupepb::AuthorsRequest>(
    context, call, [&](const auto& state, const auto& readable, bool is_root, const auto& request) {
      return readable.contains(request.key())
               ? std::optional{read_authors(state, is_root, request, *context.scanned)}
               : std::nullopt;
    });
}

rpc_answer answer_find_revision(const read_context& context, const read_call& call) {
  return answer_from_pinned<troupepb::FindRevisionRequest>(
    context, call, [&](const auto& state, const auto&, bool, const auto& request) {
      return std::optional{find_revision(state, request, *context.scanned)};
    });
}

} // namespace troupe::read
