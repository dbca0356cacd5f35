#include "storage/auth/request_access.hpp"

#include <algorithm>

namespace troupe::auth {

namespace {

template <class Request>
bool allows_range(const permissions& granted, access wanted, const Request& request) {
  if (request.range_end().empty())
    return granted.allow(wanted, request.key());
  return granted.allow(wanted, mvcc::key_range::of(request.key(), request.range_end()));
}

bool allows_operation(const permissions& granted, const etcdserverpb::RequestOp& operation,
                      const lease_check& may_use) {
  switch (operation.request_case()) {
  case etcdserverpb::RequestOp::kRequestRange:
    return allows(granted, operation.request_range());
  case etcdserverpb::RequestOp::kRequestPut:
    return allows(granted, operation.request_put(), may_use);
  case etcdserverpb::RequestOp::kRequestDeleteRange:
    return allows(granted, operation.request_delete_range());
  case etcdserverpb::RequestOp::kRequestTxn:
    return allows(granted, operation.request_txn(), may_use);
  case etcdserverpb::RequestOp::REQUEST_NOT_SET:
    break;
  }
  return true;
}

} // namespace

bool allows(const permissions& granted, const etcdserverpb::RangeRequest& request) {
  return allows_range(granted, access::read, request);
}

bool allows(const permissions& granted, const etcdserverpb::DeleteRangeRequest& request) {
  return allows_range(granted, access::write, request)
         && (!request.prev_kv() || allows_range(granted, access::read, request));
}

bool allows(const permissions& granted, const etcdserverpb::PutRequest& request,
            const lease_check& may_use) {
  return granted.allow(access::write, request.key())
         && (!request.prev_kv() || granted.allow(access::read, request.key()))
         && (request.lease() == 0 || !may_use || may_use(lease_id{request.lease()}));
}

bool allows(const permissions& granted, const etcdserverpb::TxnRequest& request,
            const lease_check& may_use) {
  const auto readable = [&](const etcdserverpb::Compare& comparison) {
    return allows_range(granted, access::read, comparison);
  };
  const auto allowed = [&](const etcdserverpb::RequestOp& operation) {
    return allows_operation(granted, operation, may_use);
  };
  return std::ranges::all_of(request.compare(), readable)
         && std::ranges::all_of(request.success(), allowed)
         && std::ranges::all_of(request.failure(), allowed);
}

} // namespace troupe::auth
