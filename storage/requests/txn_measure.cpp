#include "storage/requests/txn_measure.hpp"

#include "storage/requests/key_cover.hpp"
#include "storage/requests/range_query.hpp"

#include <limits>
#include <map>
#include <optional>
#include <string_view>

namespace troupe::apply {

namespace {

/// The charge for the count of a range that is not read in full: the count index reads about this
/// many keys at the range's two ends. Like all charges, it decides what a log entry does, so a
/// change needs a new feature level.
constexpr int keys_per_count = 256;

/// Walks the operations of the branches taken. A range sees the writes before it, so those are
/// tracked here.
class txn_measure {
public:
  txn_measure(const mvcc::source& before, const txn_plan& plan, std::size_t enough,
              const read::brief_source* reads)
      : before_(before), walk_(plan), enough_(enough), reads_(reads) {}

  std::size_t run(const etcdserverpb::TxnRequest& request) {
    for (const auto& op : branch(request, walk_.next_succeeds())) {
      if (reads_ != nullptr ? reads_->cut() : bytes_ >= enough_)
        break;
      if (op.has_request_range())
        add(op.request_range());
      else if (op.has_request_put())
        add(op.request_put());
      else if (op.has_request_delete_range())
        add(op.request_delete_range());
      else
        run(op.request_txn());
    }
    return bytes_;
  }

private:
  bool is_written(std::string_view key) const {
    return puts_.contains(key) || deleted_.contains(key);
  }

  void add(const etcdserverpb::RangeRequest& request) {
    const bool sees_writes = request.revision() <= 0;
    const auto hidden = [&](std::string_view key) { return sees_writes && is_written(key); };
    bytes_ += reads_ != nullptr
                ? read::measure(*reads_, request, std::numeric_limits<std::size_t>::max(), hidden)
                : read::measure(before_, request, enough_ - bytes_, hidden);
    if (sees_writes)
      add_own_puts(request);
    if (reads_ != nullptr && !request.range_end().empty()
        && (request.count_only() || request.limit() > 0))
      for (int i = 0; i < keys_per_count; ++i)
        reads_->charge(0);
  }

  void add_own_puts(const etcdserverpb::RangeRequest& request) {
    const bool returns_all = !request.count_only() && !request.keys_only() && request.limit() <= 0
                             && request.min_mod_revision() == 0 && request.max_mod_revision() == 0
                             && request.min_create_revision() == 0
                             && request.max_create_revision() == 0;
    const auto range = mvcc::key_range::of(request.key(), request.range_end());
    for (auto put = puts_.lower_bound(range.begin);
         put != puts_.end() && range.contains(put->first); ++put) {
      if (reads_ != nullptr ? !reads_->charge(put->second) : !returns_all)
        return;
      if (returns_all && !deleted_.contains(put->first))
        bytes_ += put->second;
    }
  }

  void add(const etcdserverpb::PutRequest& request) {
    puts_[request.key()] = request.key().size() + request.value().size();
  }

  void add(const etcdserverpb::DeleteRangeRequest& request) {
    if (request.prev_kv() && bytes_ < enough_)
      before_.visit_heads(mvcc::key_range::of(request.key(), request.range_end()),
                          before_.revision(), [this](const mvcc::key_value_view& kv) {
                            bytes_ += is_written(kv.key) ? 0 : kv.key.size() + kv.value_bytes();
                            return bytes_ < enough_;
                          });
    deleted_.add_deletion(request.key(), request.range_end());
  }

  const mvcc::source& before_;
  txn_plan::walk walk_;
  std::size_t enough_;
  const read::brief_source* reads_;
  std::size_t bytes_ = 0;
  /// Bytes of key and value, by key.
  std::map<std::string_view, std::size_t> puts_;
  service::key_cover deleted_;
};

} // namespace

std::size_t measure(const mvcc::source& before, const txn_plan& plan,
                    const etcdserverpb::TxnRequest& request, std::size_t enough,
                    const read::brief_source* reads) {
  return txn_measure{before, plan, enough, reads}.run(request);
}

} // namespace troupe::apply
