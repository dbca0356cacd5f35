#pragma once

#include "messages/command.hpp"
#include "messages/proto/rpc.pb.h"

#include <memory>
#include <utility>
#include <variant>

namespace troupe::apply {

using put_command = std::pair<etcdserverpb::PutRequest, etcdserverpb::PutResponse>;
using delete_command =
  std::pair<etcdserverpb::DeleteRangeRequest, etcdserverpb::DeleteRangeResponse>;
using txn_command = std::pair<etcdserverpb::TxnRequest, etcdserverpb::TxnResponse>;

/// A parsed put, delete or transaction, and its response. The applier parses the request and
/// encodes the response, so that the store's single thread only executes it. One actor holds it at
/// a time. Execution consumes the request's values.
using kv_command = std::variant<put_command, delete_command, txn_command>;

/// Returns null for any other command. `what` may be wrapped with a caller and a read limit.
std::shared_ptr<kv_command> parse_kv_command(command what);

} // namespace troupe::apply
