#pragma once

#include "actors/lease/lease_permissions.hpp"
#include "actors/read/read_context.hpp"

#include <optional>

/// The reads that keep no state between calls. One that returns an optional returns none if it
/// exceeds `read_context::longest`.
namespace troupe::read {

rpc_answer answer_list(const read_context& context, const read_call& call,
                       const mvcc::snapshot& source);
rpc_answer answer_usage(const read_context& context, const read_call& call,
                        const mvcc::snapshot& source);
rpc_answer answer_decode(const read_context& context, const read_call& call);
rpc_answer answer_log(const read_context& context, const read_call& call);
rpc_answer answer_authors(const read_context& context, const read_call& call);
rpc_answer answer_find_revision(const read_context& context, const read_call& call);
rpc_answer answer_list_quotas(const read_context& context, const read_call& call,
                              const mvcc::snapshot& source);
rpc_answer answer_changes(const read_context& context, const read_call& call);
std::optional<rpc_answer> answer_v2_read(const read_context& context, const read_call& call);
rpc_answer answer_auth_query(const read_context& context, const read_call& call,
                             const mvcc::snapshot& source);

rpc_answer answer_member_list(const read_context& context, const read_call& call);
rpc_answer answer_alarm_list(const read_context& context, const read_call& call,
                             const mvcc::snapshot& source);
rpc_answer answer_downgrade(const read_context& context, const read_call& call,
                            const mvcc::snapshot& source);
rpc_answer answer_status(const read_context& context, const read_call& call,
                         const mvcc::snapshot& source);

/// The body is a TimeToLive response of the lease manager that lacks the keys.
rpc_answer answer_attached_keys(const read_context& context, const read_call& call,
                                const mvcc::snapshot& source);
/// The body is a Leases response, which is sent if the caller may read the keys of every lease.
std::optional<rpc_answer> answer_lease_list(const read_context& context, const read_call& call);
lease::renewal_check_reply check_renewals(const read_context& context,
                                          const lease::renewal_check_request& request);

} // namespace troupe::read
