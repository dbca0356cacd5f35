#pragma once

#include "actors/client/recipes/cluster_observer.hpp"
#include "actors/client/transport/call_of.hpp"

#include <troupe/coordination.hpp>
#include <troupe/kv.hpp>
#include <troupe/txn.hpp>

/// Conversions between the public types and etcd's messages. Strings are moved out of responses.
namespace troupe::clients {

pb::PutRequest to_proto(const kv::put& request);
pb::RangeRequest to_proto(const kv::get& request);
pb::RangeRequest to_proto(const kv::range& request);
pb::DeleteRangeRequest to_proto(const kv::erase& request);
pb::TxnRequest to_proto(const kv::txn& request);

kv::put_result put_result_of(pb::PutResponse& response);
kv::get_result get_result_of(pb::RangeResponse& response);
kv::range_result range_result_of(const kv::range& request, pb::RangeResponse& response);
kv::erase_result erase_result_of(pb::DeleteRangeResponse& response);
kv::txn_result txn_result_of(const kv::txn& request, pb::TxnResponse& response);

kv::entry entry_of(mvccpb::KeyValue& pair);
kv::event event_of(mvccpb::Event& event);
kv::member member_of(const pb::Member& member);
kv::cluster_status cluster_status_of(const cluster_view& view);

} // namespace troupe::clients
