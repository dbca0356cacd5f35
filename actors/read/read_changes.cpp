// The member of read_core that serves the change feed.

#include "actors/read/read_core.hpp"
#include "messages/ensure.hpp"
#include "storage/changes/change_page.hpp"
#include "storage/requests/request_parser.hpp"

namespace troupe::read {

rpc_answer read_core::read_changes(const read_call& call) {
  // A page from the history can take thousands of disk reads.
  if (longest_.keys != brevity{}.keys)
    return leave(call);
  troupepb::ChangesRequest request;
  ensure(service::parse_accepted(request, call.body.view()), "a validated request can be parsed");
  auto page = changes::read_page(store_, identity_.cluster, request);
  // Checked last, so that the auth state is at least as new as the page.
  if (const auto denial = shared_auth_->get()->check_root(caller_of(call.sender));
      denial != errc::none)
    return deny(call, denial);
  if (request.stored_until() > 0 && request.after().cluster_id() == identity_.cluster.value) {
    auto& counters = meter_->maintenance;
    counters.backup_stored_until.set(request.stored_until());
    counters.backup_base_failing.set(request.base_failing() ? 1 : 0);
    counters.backup_expiry_failing.set(request.expiry_failing() ? 1 : 0);
  }
  return reply_with(call.call, blob{std::move(page)});
}

} // namespace troupe::read
