#include "storage/requests/kv_apply.hpp"

#include "messages/ensure.hpp"
#include "storage/requests/key_cover.hpp"
#include "storage/requests/key_value_message.hpp"
#include "storage/requests/range_query.hpp"
#include "storage/requests/txn_measure.hpp"
#include "storage/requests/txn_plan.hpp"

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::apply {

namespace {

using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::ResponseOp;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using mvcc::key_range;

bool keeps_a_part(const PutRequest& request) {
  return request.ignore_value() || request.ignore_lease();
}

/// Writes without asking for the lease: that was looked at before.
errc put(mvcc::write_txn& txn, PutRequest& request, PutResponse& response,
         read::answer_room& room) {
  auto value = std::exchange(*request.mutable_value(), {});
  lease_id lease{request.lease()};
  if (keeps_a_part(request)) {
    const auto kept = txn.summarize(request.key());
    if (!kept)
      return errc::key_not_found;
    if (request.ignore_lease())
      lease = kept->lease;
  }
  if (request.ignore_value()) {
    std::optional<mvcc::key_value> kept;
    ensure(txn.get(request.key(), txn.revision(), kept) == errc::none,
           "the newest revision is readable");
    value = std::move(kept.value().value);
  }
  const bool shows_previous = request.prev_kv() && !room.empty();
  // Budgets count an event by its size. A request that repeats the field leaves a larger buffer.
  value.shrink_to_fit();
  auto previous = txn.put_owned(request.key(), std::move(value), lease, shows_previous);
  if (previous && shows_previous && room.take(previous->key.size() + previous->value.size()))
    read::assign(*response.mutable_prev_kv(), std::move(*previous));
  response.mutable_header()->set_revision(txn.revision());
  return errc::none;
}

void delete_range(mvcc::write_txn& txn, const DeleteRangeRequest& request,
                  DeleteRangeResponse& response, read::answer_room& room) {
  auto range = key_range::of(request.key(), request.range_end());
  if (request.prev_kv() && !room.empty()) {
    const auto error = txn.visit(range, txn.revision(), [&](const mvcc::key_value_view& kv) {
      const bool fits = room.take(kv.key.size() + kv.value.size());
      if (fits)
        read::assign(*response.add_prev_kvs(), kv, true);
      return fits;
    });
    ensure(error == errc::none, "the newest revision is readable");
  }
  response.set_deleted(txn.delete_range(range));
  response.mutable_header()->set_revision(txn.revision());
}

/// Takes the keys of the range from those that may still be deleted. Returns the bytes of their
/// keys and values (0 for a single key), or nothing if they are too many.
std::optional<std::size_t> take_deletions(const mvcc::source& source,
                                          const DeleteRangeRequest& request, std::int64_t& left) {
  const auto range = key_range::of(request.key(), request.range_end());
  std::size_t bytes = 0;
  if (range.single()) {
    --left;
  } else {
    const auto error =
      source.visit_heads(range, source.revision(), [&](const mvcc::key_value_view& kv) {
        bytes += kv.key.size() + kv.value_bytes();
        return --left >= 0;
      });
    ensure(error == errc::none, "the newest revision is readable");
  }
  return left >= 0 ? std::optional{bytes} : std::nullopt;
}

/// Empties the room if a response of at least this size cannot fit, so that none of it is built.
void drop_if_too_large(read::answer_room& room, std::size_t bytes) {
  if (bytes >= room.left())
    room.take(bytes);
}

errc check_lease(const PutRequest& request, const state_view& state) {
  const lease_id lease{request.lease()};
  return lease != lease_id{} && !state.lease_exists(lease) ? errc::lease_not_found : errc::none;
}

/// Finds what would fail on the way a transaction takes, before anything is written.
class txn_check {
public:
  /// @param state not needed if the transaction only reads.
  txn_check(const mvcc::source& before, const txn_plan& plan, const state_view* state,
            std::int64_t deletions = 0)
      : before_(before), walk_(plan), state_(state), deletions_left_(deletions) {}

  errc run(const TxnRequest& request) {
    for (const auto& op : branch(request, walk_.next_succeeds())) {
      if (auto error = run(op); error != errc::none)
        return error;
    }
    if (request.compare().empty())
      for (const auto& op : request.failure())
        if (op.has_request_put())
          writes_.trial_puts.push_back(&op.request_put());
    return errc::none;
  }

  /// Complete after a `run` without an error.
  const write_set& writes() const {
    return writes_;
  }

private:
  errc run(const RequestOp& op) {
    switch (op.request_case()) {
    case RequestOp::kRequestRange:
      return run(op.request_range());
    case RequestOp::kRequestPut:
      writes_.puts.push_back(&op.request_put());
      return run(op.request_put());
    case RequestOp::kRequestDeleteRange:
      writes_.deletes.push_back(&op.request_delete_range());
      deleted_.add_deletion(op.request_delete_range().key(), op.request_delete_range().range_end());
      return take_deletions(before_, op.request_delete_range(), deletions_left_)
               ? errc::none
               : errc::request_too_large;
    case RequestOp::kRequestTxn:
      return run(op.request_txn());
    case RequestOp::REQUEST_NOT_SET:
      break;
    }
    fail_invariant("a validated transaction has no empty operation",
                   std::source_location::current());
  }

  /// Unlike in a plain range, a negative revision is not the newest but a very old one.
  errc run(const RangeRequest& request) const {
    return request.revision() == 0 ? errc::none : before_.check(request.revision());
  }

  errc run(const PutRequest& request) const {
    if (keeps_a_part(request)) {
      std::optional<mvcc::key_value_view> found;
      if (auto error = before_.get_head(request.key(), before_.revision(), found);
          error != errc::none)
        return error;
      // The check for duplicate keys lets a delete from a key on stand before a put behind that
      // key. etcd would stop here in the middle of the transaction.
      if (!found || deleted_.contains(request.key()))
        return errc::key_not_found;
    }
    ensure(state_ != nullptr, "a transaction that only reads has no puts");
    return check_lease(request, *state_);
  }

  const mvcc::source& before_;
  txn_plan::walk walk_;
  const state_view* state_;
  std::int64_t deletions_left_;
  /// By the operations looked at so far.
  service::key_cover deleted_;
  write_set writes_;
};

/// Runs the operations on the way a checked transaction takes.
class txn_run {
public:
  /// @param txn null if the transaction only reads; else the same object as `source`, and the
  /// request must be mutable.
  txn_run(const mvcc::source& source, mvcc::write_txn* txn, const txn_plan& plan,
          read::answer_room& room)
      : source_(source), txn_(txn), walk_(plan), room_(room) {}

  errc run(const TxnRequest& request, TxnResponse& response) {
    bool succeeds = walk_.next_succeeds();
    response.set_succeeded(succeeds);
    // Of a nested transaction the header stays present and empty.
    response.mutable_header();
    const auto& ops = branch(request, succeeds);
    response.mutable_responses()->Reserve(ops.size());
    for (const auto& op : ops) {
      if (auto error = run(op, *response.add_responses()); error != errc::none)
        return error;
    }
    return errc::none;
  }

  /// The size of the values that were moved out of the request.
  std::size_t moved_bytes() const {
    return moved_bytes_;
  }

private:
  errc run(const RequestOp& op, ResponseOp& response) {
    if (op.has_request_range())
      return range(op.request_range(), *response.mutable_response_range());
    if (op.has_request_txn())
      return run(op.request_txn(), *response.mutable_response_txn());
    ensure(txn_ != nullptr, "a transaction that only reads has no writes");
    if (op.has_request_put()) {
      moved_bytes_ += op.request_put().value().size();
      return put(*txn_, const_cast<PutRequest&>(op.request_put()), *response.mutable_response_put(),
                 room_);
    }
    delete_range(*txn_, op.request_delete_range(), *response.mutable_response_delete_range(),
                 room_);
    return errc::none;
  }

  /// Where something is written, an answer without room for it is no reason to stop.
  errc range(const RangeRequest& request, etcdserverpb::RangeResponse& response) {
    if (txn_ && room_.empty())
      return errc::none;
    auto error = read::evaluate(source_, request, response, room_);
    return txn_ && error == errc::message_too_large ? errc::none : error;
  }

  const mvcc::source& source_;
  mvcc::write_txn* txn_;
  txn_plan::walk walk_;
  read::answer_room& room_;
  std::size_t moved_bytes_ = 0;
};

} // namespace

errc apply(mvcc::write_txn& txn, PutRequest& request, PutResponse& response,
           const state_view& state, read::answer_room& room) {
  if (const auto error = check_lease(request, state); error != errc::none)
    return error;
  return state.is_over_quota(txn, {.puts = {&request}}) ? errc::no_space
                                                        : put(txn, request, response, room);
}

errc apply(mvcc::write_txn& txn, const DeleteRangeRequest& request, DeleteRangeResponse& response,
           read::answer_room& room, std::int64_t most) {
  const auto bytes = take_deletions(txn, request, most);
  if (!bytes)
    return errc::request_too_large;
  if (request.prev_kv())
    drop_if_too_large(room, *bytes);
  delete_range(txn, request, response, room);
  return errc::none;
}

errc apply(mvcc::write_txn& txn, TxnRequest& request, TxnResponse& response,
           const state_view& state, read::answer_room& room, std::int64_t most,
           const read::brief_source* reads, op_counts* ops) {
  const auto over_limit = [reads] { return reads != nullptr && reads->cut(); };
  const txn_plan plan{txn, reads, request};
  ensure(plan.error() == errc::none, "the applier's own state is always readable");
  if (over_limit())
    return errc::request_too_large;
  txn_check check{txn, plan, &state, most};
  if (auto error = check.run(request); error != errc::none)
    return error;
  if (state.is_over_quota(txn, check.writes()))
    return errc::no_space;
  drop_if_too_large(room, measure(txn, plan, request, room.left(), reads));
  if (over_limit())
    return errc::request_too_large;
  txn_run run{txn, &txn, plan, room};
  auto error = run.run(request, response);
  ensure(error == errc::none, "a checked transaction runs to its end");
  if (ops != nullptr) {
    *ops = count_ops(request, response);
    ops->put_bytes += run.moved_bytes();
  }
  response.mutable_header()->set_revision(txn.revision());
  return errc::none;
}

errc evaluate(const mvcc::source& source, const TxnRequest& request, TxnResponse& response,
              read::answer_room& room) {
  const txn_plan plan{source, request};
  if (plan.error() != errc::none)
    return plan.error();
  if (auto error = txn_check{source, plan, nullptr}.run(request); error != errc::none)
    return error;
  auto error = txn_run{source, nullptr, plan, room}.run(request, response);
  response.mutable_header()->set_revision(source.revision());
  return error;
}

errc check_compaction(const mvcc::source& source, std::int64_t revision) {
  if (revision <= source.compacted())
    return errc::compacted;
  return source.check(revision);
}

} // namespace troupe::apply
