#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/api/double_barrier.hpp"
#include "actors/client/api/unary_requests.hpp"
#include "actors/client/api/work_queue.hpp"

#include <troupe/coordination.hpp>
#include <troupe/kv.hpp>
#include <troupe/txn.hpp>

/// The requests that have one result. Each function starts one and calls `done` once.
namespace troupe::clients {

operation_ptr start(const call_context& on, const kv::range&, completion<kv::range_result> done);
operation_ptr start(const call_context& on, const kv::txn&, completion<kv::txn_result> done);

operation_ptr start(const call_context& on, const kv::renew_lease&, completion<kv::granted> done);
/// Revokes the lease, and then deletes the key, each if it is set.
operation_ptr start(const call_context& on, const kv::release&, completion<kv::done> done);
operation_ptr start(const call_context& on, const kv::proclaim&, completion<kv::done> done);
operation_ptr start(const call_context& on, const kv::get_election&,
                    completion<kv::election_status> done);
operation_ptr start(const call_context& on, const kv::hold_barrier&, completion<bool> done);
operation_ptr start(const call_context& on, const kv::wait_barrier&, completion<bool> done);
/// Does not release the lease.
operation_ptr start(const call_context& on, const kv::acknowledge&, completion<kv::done> done);

operation_ptr start(const call_context& on, const kv::get_cluster&,
                    completion<kv::cluster_status> done);
operation_ptr start(const call_context& on, const kv::move_leader&, completion<kv::done> done);

/// Reads one page for `client::for_each`. The response is passed on as it came.
struct read_page {
  using result = std::pair<call_status, wire::range_response>;

  wire::range_request request;
};

operation_ptr start(const call_context& on, const read_page&, completion<read_page::result> done);

} // namespace troupe::clients
