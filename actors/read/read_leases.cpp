// The members of read_core that read the keys of leases for the lease manager.
//
// Each takes a view of the engine and then the auth state, which is therefore at least as new.

#include "actors/read/read_core.hpp"
#include "messages/ensure.hpp"
#include "storage/auth/lease_access.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/requests/answer_room.hpp"
#include "storage/requests/request_parser.hpp"

#include <optional>
#include <string>
#include <utility>

namespace troupe::read {

namespace {

/// Checking a lease seeks, which costs about as much as scanning this many keys.
constexpr std::size_t keys_per_lease_check = 10;

} // namespace

lease::renewal_check_reply read_core::on(const lease::renewal_check_request& request) const {
  const auto view = engine_.snapshot();
  const auto state = shared_auth_->get();
  lease::renewal_check_reply result;
  result.verdicts.reserve(request.renewals.size());
  for (const auto& renewal : request.renewals)
    result.verdicts.push_back(auth::check_lease(*state, caller_of(renewal.sender),
                                                auth::access::write, *view, renewal.lease));
  return result;
}

rpc_answer read_core::attached_keys(const read_call& call, const mvcc::snapshot& source) {
  etcdserverpb::LeaseTimeToLiveResponse response;
  ensure(service::parse_accepted(response, call.body.view()),
         "the lease manager's response can be parsed");
  const auto view = engine_.snapshot();
  if (const auto denial = auth::check_lease(*shared_auth_->get(), caller_of(call.sender),
                                            auth::access::read, *view, {response.id()});
      denial != errc::none)
    return deny(call, denial);
  const auto attached = mvcc::attachments_of({response.id()});
  answer_room room{limits_.response_bytes};
  std::optional<std::string> rest;
  const auto add = [&](std::string_view attachment, std::string_view) {
    if (scanned_->is_pause_due()) {
      rest = attachment;
      return false;
    }
    const auto key = mvcc::attached_key(attachment);
    scanned_->count(key.size());
    response.add_keys(std::string{key});
    return room.take(key.size());
  };
  for (rest = attached.begin; rest; scanned_->pause_if_due())
    view->visit(storage::family::lease, *std::exchange(rest, std::nullopt), attached.end, add);
  fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return reply_within_limit(call.call, room.empty() ? errc::message_too_large : errc::none,
                            response);
}

rpc_answer read_core::lease_list(const read_call& call) {
  etcdserverpb::LeaseLeasesResponse response;
  ensure(service::parse_accepted(response, call.body.view()),
         "the lease manager's response can be parsed");
  if (static_cast<std::size_t>(response.leases_size()) > longest_.keys / keys_per_lease_check)
    return leave(call);
  const auto view = engine_.snapshot();
  const auto state = shared_auth_->get();
  for (const auto& listed : response.leases()) {
    scanned_->add(0);
    if (const auto denial = auth::check_lease(*state, caller_of(call.sender), auth::access::read,
                                              *view, {listed.id()});
        denial != errc::none)
      return deny(call, denial);
  }
  return reply_with(call.call, call.body);
}

} // namespace troupe::read
