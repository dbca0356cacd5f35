// The read of the change feed.

#include "actors/read/queries.hpp"
#include "storage/changes/change_page.hpp"

namespace troupe::read {

rpc_answer answer_changes(const read_context& context, const read_call& call) {
  troupepb::ChangesRequest request;
  parse_body(request, call.body);
  auto page = changes::read_page(context.store, context.identity.cluster, request);
  // Checked last, so that the auth state is at least as new as the page.
  if (const auto denial = context.shared_auth->get()->check_root(caller_of(call.sender));
      denial != errc::none)
    return deny_read(call, denial);
  if (request.stored_until() > 0
      && request.after().cluster_id() == context.identity.cluster.value) {
    auto& counters = context.meter->maintenance;
    counters.backup_stored_until.set(request.stored_until());
    counters.backup_base_failing.set(request.base_failing() ? 1 : 0);
    counters.backup_expiry_failing.set(request.expiry_failing() ? 1 : 0);
  }
  return reply_with(call.call, blob{std::move(page)});
}

} // namespace troupe::read
