#pragma once

#include "actors/storage/kv_command.hpp"
#include "messages/auth.hpp"
#include "messages/lease.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "messages/rpc.hpp"
#include "messages/stamp.hpp"
#include "messages/state_mark.hpp"
#include "storage/mvcc/event.hpp"
#include "storage/quota/verdict.hpp"
#include "storage/requests/alarms.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

namespace troupe::v2 {

struct applied_changes;

} // namespace troupe::v2

namespace troupe::quota {

struct quota_state;

} // namespace troupe::quota

/// The values that the applier and the store actor exchange.
namespace troupe::apply {

/// Identifies this run of this member, in entry origins and in response headers.
struct apply_identity {
  cluster_id cluster;
  member_id member;
  boot_count boot;

  bool proposed(const entry& what) const {
    return what.origin.member == member && what.origin.boot == boot;
  }
};

/// A committed entry in a batch.
struct batch_entry {
  entry what;
  /// A client of this member waits for the response. No response is built otherwise.
  bool awaited = false;
  /// If null, the store parses the entry itself.
  std::shared_ptr<kv_command> parsed;
};

/// Consecutive committed entries to execute as one atomic write. An empty batch only polls.
struct store_batch {
  std::vector<batch_entry> entries;
  /// The Raft term for response headers.
  term_t term;
  /// Asks for `store_result::size_bytes`.
  bool measure_size = false;
  /// Asks for `store_result::pinned`.
  bool pin = false;
  /// Asks for `store_result::times`.
  bool sample_times = false;
};

/// The state of the store between two batches.
struct store_status {
  applied progress;
  std::int64_t revision = 0;
  /// The compaction revision; -1 before the first compaction.
  std::int64_t floor = -1;
  /// The NOSPACE alarm of this member.
  alarm_table::space_alarm space_alarm = alarm_table::space_alarm::none;
  /// The members whose quota has raised NOSPACE.
  std::vector<member_id> full_members;
  /// The earliest expiration of a v2 key, in nanoseconds since 1970; 0 if none has a TTL.
  std::int64_t next_v2_expiration = 0;
  /// The last v2 expiry entry reached its limit with keys still due.
  bool v2_expiry_backlog = false;
};

/// The state of the store before the first batch.
struct store_overview {
  store_status status;
  members_applied members;
  state_mark mark;
  std::shared_ptr<const auth::auth_state> auth;
  /// Null stands for no quotas.
  std::shared_ptr<const quota::quota_state> quotas = nullptr;
};

/// The response to an awaited entry.
struct entry_response {
  /// The counter of the proposal.
  std::uint64_t counter = 0;
  /// Complete except for `call`, which only the applier knows.
  rpc_answer answer;
  /// A physical compaction: the response waits until the compacted history is off the disk.
  bool after_removal = false;
  /// If set, `answer.message` has yet to be encoded from this.
  std::shared_ptr<const google::protobuf::MessageLite> unencoded;
};

/// The outcome of a batch. Snapshots already see all of it.
struct store_result {
  store_status status;
  /// In revision order.
  std::vector<mvcc::event> events;
  std::vector<entry_response> responses;
  lease_changes leases;
  /// One for each executed entry.
  std::vector<state_mark> marks;
  /// Set if the membership or the attributes of a member changed.
  std::optional<members_applied> members;
  /// Set if users, roles or permissions changed, or simple tokens were issued.
  std::optional<auth_update> auth;
  /// The quotas that the batch set, and the folders whose verdict it changed, in order.
  std::vector<std::variant<troupepb::Quota, std::pair<std::string, quota::verdict>>> quota_changes;
  /// The state after the batch, if it asked for that.
  std::shared_ptr<const mvcc::pinned> pinned;
  /// Samples of the history, if the batch asked for them.
  std::vector<revision_time> times;
  /// Set if the batch had v2 entries.
  std::shared_ptr<const v2::applied_changes> v2_changes;
  /// The batch raised the compaction revision.
  bool floor_raised = false;
  /// The store is full: compacted history should be removed at any cost.
  bool make_room = false;
  /// The database size, if the batch asked for it.
  std::optional<std::uint64_t> size_bytes;
  /// The database size when a client disarmed the alarm that this member's quota had raised.
  std::optional<std::uint64_t> disarmed_at_bytes;
  /// The last executed entry, if it was refused because its keys are unreadable. It must become an
  /// empty entry in the log before this result is used.
  std::optional<log_index> voided;
  /// That entry had begun to write. Nothing is committed, and the store must be opened again.
  bool is_abandoned = false;
  /// The tail of the batch that was not executed. It must open the next batch.
  std::vector<batch_entry> remaining;
};

} // namespace troupe::apply
