#pragma once

#include "messages/errc.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/mvcc/store.hpp"
#include "storage/requests/answer_room.hpp"
#include "storage/requests/brief_source.hpp"
#include "storage/requests/op_counts.hpp"
#include "storage/requests/state_view.hpp"

#include <cstdint>

namespace troupe::apply {

/// Keys that one request may delete. Each takes 600 bytes of memory (keys of 32 bytes) on every
/// member until its batch is committed, and again when the log is replayed: where there is not so
/// much, no member would ever start again.
inline constexpr std::int64_t max_deleted_keys = 5'000'000;

/// Carries out one request of the log on its own transaction of the store. The result follows from
/// the log and the state alone, and is the same on every member. Any code but `errc::none` means
/// that nothing was written; `response` is then unspecified. Of a header only the revision is set:
/// the caller knows the rest. Once `room` is empty, what was written counts and `response` lacks
/// keys that it should show. The values that are put are moved out of `request`.
/// @pre check(request) of service/kv_checks passed; `txn` is new and `response` empty.

/// @returns lease_not_found, no_space, or key_not_found if a part of a missing key is to be kept.
errc apply(mvcc::write_txn& txn, etcdserverpb::PutRequest& request,
           etcdserverpb::PutResponse& response, const state_view& state, read::answer_room& room);

/// @returns request_too_large if there are more than `most` keys in the range.
errc apply(mvcc::write_txn& txn, const etcdserverpb::DeleteRangeRequest& request,
           etcdserverpb::DeleteRangeResponse& response, read::answer_room& room,
           std::int64_t most = max_deleted_keys);

/// Compares, here and in nested transactions, and all that can fail look at the state before the
/// first write; then the operations run in order, each seeing the ones before it.
/// @returns compacted, future_revision, lease_not_found, key_not_found, no_space or
/// request_too_large, of the first operation on the way taken that would fail.
/// @param reads null, or a limited view of `txn` that is charged with what the comparisons and
/// ranges read. If that exceeds it, the result is request_too_large, whatever `room` is.
/// @param ops if not null, gets the counts of a transaction that was executed.
errc apply(mvcc::write_txn& txn, etcdserverpb::TxnRequest& request,
           etcdserverpb::TxnResponse& response, const state_view& state, read::answer_room& room,
           std::int64_t most = max_deleted_keys, const read::brief_source* reads = nullptr,
           op_counts* ops = nullptr);

/// The same for a transaction that only reads. @pre is_read_only(request). @returns also
/// message_too_large, if there is not enough room.
errc evaluate(const mvcc::source& source, const etcdserverpb::TxnRequest& request,
              etcdserverpb::TxnResponse& response, read::answer_room& room);

/// Whether the store can forget what lies below `revision`: it must be above the last compacted
/// revision (-1 at first, so that 0 and 1 are fine on a new store) and not above the newest.
errc check_compaction(const mvcc::source& source, std::int64_t revision);

} // namespace troupe::apply
