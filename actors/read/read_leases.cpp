// The reads of the keys of leases, for the lease manager.
//
// Each takes a view of the engine and then the auth state, which is therefore at least as new.

#include "actors/read/queries.hpp"
#include "storage/auth/lease_access.hpp"
#include "storage/engine/read_error.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/requests/answer_room.hpp"

#include <optional>
#include <string>
#include <utility>

namespace troupe::read {

namespace {

/// Checking a lease seeks, which costs about as much as scanning this many keys.
constexpr std::size_t keys_per_lease_check = 10;

} // namespace

lease::renewal_check_reply check_renewals(const read_context& context,
                                          const lease::renewal_check_request& request) {
  const auto view = context.engine.snapshot();
  const auto state = context.shared_auth->get();
  lease::renewal_check_reply result;
  result.verdicts.reserve(request.renewals.size());
  for (const auto& renewal : request.renewals) {
    try {
      result.verdicts.push_back(auth::check_lease(*state, caller_of(renewal.sender),
                                                  auth::access::write, *view, renewal.lease));
    } catch (const storage::read_error&) {
      result.verdicts.push_back(errc::not_serving);
    }
  }
  return result;
}

rpc_answer answer_attached_keys(const read_context& context, const read_call& call,
                                const mvcc::snapshot& source) {
  etcdserverpb::LeaseTimeToLiveResponse response;
  parse_body(response, call.body);
  const auto view = context.engine.snapshot();
  if (const auto denial = auth::check_lease(*context.shared_auth->get(), caller_of(call.sender),
                                            auth::access::read, *view, {response.id()});
      denial != errc::none)
    return deny_read(call, denial);
  const auto attached = mvcc::attachments_of({response.id()});
  answer_room room{context.limits.response_bytes};
  std::optional<std::string> rest;
  const auto add = [&](std::string_view attachment, std::string_view) {
    if (context.scanned->is_pause_due()) {
      rest = attachment;
      return false;
    }
    const auto key = mvcc::attached_key(attachment);
    context.scanned->count(key.size());
    response.add_keys(std::string{key});
    return room.take(key.size());
  };
  for (rest = attached.begin; rest; context.scanned->pause_if_due())
    view->visit(storage::family::lease, *std::exchange(rest, std::nullopt), attached.end, add);
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return context.reply_within_limit(call.call, room.empty() ? errc::message_too_large : errc::none,
                                    response);
}

std::optional<rpc_answer> answer_lease_list(const read_context& context, const read_call& call) {
  etcdserverpb::LeaseLeasesResponse response;
  parse_body(response, call.body);
  if (static_cast<std::size_t>(response.leases_size())
      > context.longest.keys / keys_per_lease_check)
    return std::nullopt;
  const auto view = context.engine.snapshot();
  const auto state = context.shared_auth->get();
  for (const auto& listed : response.leases()) {
    context.scanned->add(0);
    if (const auto denial = auth::check_lease(*state, caller_of(call.sender), auth::access::read,
                                              *view, {listed.id()});
        denial != errc::none)
      return deny_read(call, denial);
  }
  return reply_with(call.call, call.body);
}

} // namespace troupe::read
