#pragma once

#include "messages/diagnostics_call.hpp"
#include "messages/errc.hpp"
#include "messages/features.hpp"
#include "messages/health.hpp"
#include "messages/lease.hpp"
#include "messages/member_status.hpp"
#include "messages/membership.hpp"
#include "messages/peer.hpp"
#include "messages/raft.hpp"
#include "messages/rpc.hpp"
#include "messages/service.hpp"
#include "messages/snapshot.hpp"
#include "messages/state_mark.hpp"
#include "messages/witness.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/error.hpp>
#include <caf/make_message.hpp>
#include <caf/message.hpp>
#include <caf/type_id.hpp>

namespace troupe {

/// From member to role: the last message a role gets; it quits (DESIGN 5, roles).
struct retire {};

/// Asks member for its present `raft_status`.
struct get_raft_status {};

// messages/rejoin.hpp
struct rejoin_request_v1;
struct rejoin_status_v1;

// messages/subscription.hpp
struct subscribe_v1;
struct started_v1;
struct changes_v1;
struct lost_v1;
struct credit_v1;
struct unsubscribe_v1;
struct subscribe_v2;
struct subscribe_v3;
struct progress_v1;

} // namespace troupe

// Far from caf::first_custom_type_id, where a host program's own block starts. Only names go on the
// wire, so the numbers are not part of any protocol.
CAF_BEGIN_TYPE_ID_BLOCK(troupe, 60000)
// Between members: what crosses processes.
CAF_ADD_TYPE_ID(troupe, (troupe::request_vote))
CAF_ADD_TYPE_ID(troupe, (troupe::request_vote_reply))
CAF_ADD_TYPE_ID(troupe, (troupe::append))
CAF_ADD_TYPE_ID(troupe, (troupe::append_reply))
CAF_ADD_TYPE_ID(troupe, (troupe::timeout_now))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_propose))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_refused))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_read))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_read_reply))
CAF_ADD_TYPE_ID(troupe, (troupe::hello_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::hello_refused_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::ping_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::pong_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::describe_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::description_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::snapshot_offer))
CAF_ADD_TYPE_ID(troupe, (troupe::snapshot_request))
CAF_ADD_TYPE_ID(troupe, (troupe::snapshot_chunk))
CAF_ADD_TYPE_ID(troupe, (troupe::snapshot_end))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_lease))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_lease_reply))
CAF_ADD_TYPE_ID(troupe, (troupe::state_mark_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::state_wanted_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::lead_promise))
CAF_ADD_TYPE_ID(troupe, (troupe::features_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::status_request_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::status_report_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::status_details_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::lag_report_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::apply_progress_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::rejoin_request_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::rejoin_status_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::forward_propose_v2))
CAF_ADD_TYPE_ID(troupe, (troupe::stop_notice_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::link_probe_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::torn_tail_v1))
// Between a node and the programs that watch it as remote actors.
CAF_ADD_TYPE_ID(troupe, (troupe::subscribe_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::started_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::changes_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::lost_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::credit_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::unsubscribe_v1))
CAF_ADD_TYPE_ID(troupe, (troupe::subscribe_v2))
CAF_ADD_TYPE_ID(troupe, (troupe::subscribe_v3))
CAF_ADD_TYPE_ID(troupe, (troupe::progress_v1))
CAF_END_TYPE_ID_BLOCK(troupe)

// caf::make_error(errc::..., context...) gives an error of this category.
CAF_ERROR_CODE_ENUM(troupe::errc, "troupe")

// Inside one node: these never leave the process, share buffers and need no inspect().
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::retire)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::diagnostics_call)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::persist)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::persisted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::release_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::log_read)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::committed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::applied)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::propose)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::propose_refused)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read_index_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read_index_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::transfer_leadership)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::transfer_reply)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::begin_stop)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::link_lost)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::link_found)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::snapshot_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::snapshot_result)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::snapshot_offered)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::leadership_ended)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::state_mark)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::mark_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::state_damaged)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::configuration_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::members_applied)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::peer_features)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::feature_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::member_health)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::witness_memory)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::witness_response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::get_raft_status)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::call_batch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::rpc_answers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::await_applied)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::lost_writes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read_batch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read_stream_event)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::defragment)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::lease_changes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::await_index)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::lease_letter)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::auth_update)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::identify_token)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::caller)

namespace caf {

class actor_system_config;

} // namespace caf

namespace troupe {

/// Makes a configuration know every message that crosses processes and the texts of `errc`. Each
/// actor system of a node needs it before it starts.
void register_messages(caf::actor_system_config& config);

} // namespace troupe
