#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "actors/storage/store_batch.hpp"
#include "messages/command.hpp"
#include "messages/feature_commands.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/auth/auth_store.hpp"
#include "storage/auth/shared_auth_state.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/quota/quota_store.hpp"
#include "storage/requests/alarms.hpp"
#include "storage/requests/answer_room.hpp"
#include "storage/requests/op_counts.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace troupe::v2 {

class tree;

} // namespace troupe::v2

namespace troupe::apply {

/// The state machine: executes committed entries on the store, each exactly once. Deterministic:
/// the state after an entry depends only on the entries up to it (checklist 81). Its only I/O goes
/// through the store, and any call may block on that.
class store_core {
public:
  /// @param store outlives the core and has no other writer.
  /// @param database_size returns the bytes in files and memtables; if null, the size is 0.
  store_core(mvcc::store& store, apply_identity identity,
             std::function<std::uint64_t()> database_size = {});

  /// Records metrics in `meter`, and logs commands that take longer than `slow`.
  void count_in(metrics::meter meter, std::chrono::nanoseconds slow);

  /// Replaces larger responses by an error. Their writes are still applied.
  void limit_responses(std::size_t bytes) {
    max_response_bytes_ = bytes;
  }

  /// Lets the only member of a cluster refuse its own writes to keys that it cannot read; see
  /// `store_result::voided`. No other member has such an entry, and no client has its result.
  void refuse_unreadable_writes() {
    may_void_ = true;
  }

  /// Sets `shared` now, and before each commit that changes users, roles or permissions.
  void share_auth_state(std::shared_ptr<auth::shared_auth_state> shared);

  /// Executes the entries and commits them in one atomic write. Stops early after an entry that
  /// makes the write very large, because all changes stay in memory until they are published.
  /// @throws invariant_error if the entries do not follow the applied index; storage_error if the
  /// store fails, or with `errc::data_newer` for an entry or command of an unknown kind, which must
  /// not be skipped.
  store_result execute(store_batch batch);

  store_overview overview() const;

private:
  store_status status() const;
  state_mark mark(entry_id at) const;
  std::uint64_t database_size() const;
  void execute_entry(batch_entry& next, store_result& out);
  rpc_answer apply_command(const command& what, entry_id at, store_result& out);
  rpc_answer apply_or_void(const command& what, const entry& from, store_result& out);
  /// Checks the caller of a command that names no keys.
  errc check_caller(const command& what) const;
  /// Checks the caller of a put, a delete or a transaction.
  template <class Request>
  errc check_keys(const Request& request) const;
  bool may_write_lease(lease_id lease) const;
  rpc_answer apply_auth(const command& what, log_index at);
  rpc_answer apply_kv(etcdserverpb::PutRequest& request, etcdserverpb::PutResponse& response);
  rpc_answer apply_kv(const etcdserverpb::DeleteRangeRequest& request,
                      etcdserverpb::DeleteRangeResponse& response);
  rpc_answer apply_kv(etcdserverpb::TxnRequest& request, etcdserverpb::TxnResponse& response);
  bool passes_space_alarm(const etcdserverpb::TxnRequest& request);
  rpc_answer apply_quota(const command& what, store_result& out);
  rpc_answer apply_v2(const command& what, log_index at);
  rpc_answer apply_lease(const command& what, entry_id at, std::vector<lease_change>& changes);
  rpc_answer apply_maintenance(const command& what, store_result& out);
  rpc_answer compact(const etcdserverpb::CompactionRequest& request, store_result& out);
  rpc_answer member_answer(std::optional<member_id> added);
  void raise_level(std::uint64_t level);
  void refresh_alarms(store_result& out);
  void commit(entry_id upto, store_result& out);
  void count(const command& what, bool success, std::chrono::nanoseconds took) const;
  void count(const op_counts& ops) const;
  /// Serializes the response to the current entry, unless it failed or is not awaited. A small
  /// response in `parsed_` goes to `unencoded_` instead.
  template <class Response>
  rpc_answer finish(errc verdict, Response& response);

  mvcc::store& store_;
  apply_identity identity_;
  std::function<std::uint64_t()> database_size_;
  alarm_table alarms_;
  /// Caches `alarms_.raised()`.
  raised_alarms raised_;
  auth::auth_store auth_;
  std::shared_ptr<auth::shared_auth_state> shared_auth_;
  quota::quota_store quotas_;
  /// Never null.
  std::shared_ptr<v2::tree> v2_;
  std::size_t max_response_bytes_ = read::answer_room::largest_message;
  bool may_void_ = false;
  log_index voided_;
  metrics::meter meter_;
  std::chrono::nanoseconds slow_ = std::chrono::nanoseconds::max();

  // The current batch.
  term_t term_;

  /// Spent on the commands of the current batch.
  std::chrono::nanoseconds batch_time_{0};
  /// See `applied::response_time`.
  std::chrono::nanoseconds response_time_{0};

  // The current entry.
  bool members_changed_ = false;
  bool awaited_ = false;
  bool reads_for_response_ = false;
  /// Whether the entry names its caller. If not, `sender_` is anonymous.
  bool has_sender_ = false;
  caller sender_;
  /// Zero unless the entry is awaited: its ranges would otherwise be read on every member, and
  /// again in every replay.
  read::answer_room room_;
  std::optional<txn_read_limit> txn_limit_;
  std::shared_ptr<kv_command> parsed_;
  std::shared_ptr<const google::protobuf::MessageLite> unencoded_;
};

} // namespace troupe::apply
