#include "actors/api/service/write_cost.hpp"

#include "actors/runtime/load/request_key.hpp"
#include "messages/command.hpp"
#include "messages/feature_commands.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/raft.hpp"
#include "messages/wire_reader.hpp"
#include "storage/requests/command_envelope.hpp"

#include <cstdint>
#include <string_view>

namespace troupe::service {

namespace {

using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;

std::size_t cost_of_scan(std::string_view message, std::uint64_t range_end_field) {
  return first_bytes_field(message, range_end_field).empty() ? 0 : scan_cost;
}

/// Counts both branches. Reads the wire format, because parsing would copy every value.
std::size_t cost_of_operations(std::string_view txn, int depth = 0) {
  // Protobuf's parser refuses deeper requests.
  constexpr int max_depth = 100;
  std::size_t cost = 0;
  for (etcd::wire_reader in{txn}; in.next();) {
    if (!in.is_length_delimited())
      continue;
    if (in.field() == TxnRequest::kCompareFieldNumber) {
      cost += cost_of_scan(in.bytes(), etcdserverpb::Compare::kRangeEndFieldNumber);
      continue;
    }
    cost += operation_cost;
    for (etcd::wire_reader op{in.bytes()}; op.next();)
      if (op.field() == RequestOp::kRequestRangeFieldNumber)
        cost += cost_of_scan(op.bytes(), etcdserverpb::RangeRequest::kRangeEndFieldNumber);
      else if (op.field() == RequestOp::kRequestDeleteRangeFieldNumber)
        cost += cost_of_scan(op.bytes(), etcdserverpb::DeleteRangeRequest::kRangeEndFieldNumber);
      else if (op.field() == RequestOp::kRequestTxnFieldNumber && depth < max_depth)
        cost += cost_of_operations(op.bytes(), depth + 1);
  }
  return cost;
}

} // namespace

std::size_t write_cost(const blob& command) {
  const auto base = command.size() + operation_cost;
  auto what = decode_command(command);
  if (!what)
    return base;
  apply::unwrap(*what);
  switch (what->kind) {
  case command_kind::txn:
    return base + cost_of_operations(what->body.view());
  case command_kind::delete_range:
    return base
           + cost_of_scan(what->body.view(),
                          etcdserverpb::DeleteRangeRequest::kRangeEndFieldNumber);
  case command_kind::lease_revoke:
  case command_kind::lease_expiry:
    return base + scan_cost;
  default:
    return base;
  }
}

} // namespace troupe::service
