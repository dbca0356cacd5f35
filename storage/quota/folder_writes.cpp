#include "storage/quota/folder_writes.hpp"

#include "storage/auth/range_set.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace troupe::quota {

void folder_writes::add(const etcdserverpb::PutRequest& put) {
  std::optional<mvcc::key_value_view> current;
  if (applied_.state != troupepb::QuotaUsage::CLOSED)
    before_->get_head(put.key(), before_->revision(), current);
  auto growth = std::ssize(put.key()) + std::ssize(put.value());
  if (current)
    growth = put.ignore_value()
               ? 0
               : std::ssize(put.value()) - static_cast<std::int64_t>(current->value_bytes());
  put_keys_.insert(put.key());
  added_keys_ += current ? 0 : 1;
  added_bytes_ += growth;
  has_refused_put_ =
    has_refused_put_ || !current
    || (applied_.state == troupepb::QuotaUsage::LIMITED
        && (growth > max_limited_growth_bytes || recent_updates(*current) >= max_limited_updates));
}

// Counts from the verdict, or from a later compaction, which has freed the earlier updates.
std::int64_t folder_writes::recent_updates(const mvcc::key_value_view& current) const {
  const auto since = std::max(applied_.revision, before_->compacted());
  if (current.mod_revision <= since)
    return 0;
  std::optional<mvcc::key_value_view> earlier;
  if (current.create_revision <= since)
    before_->get_head(current.key, since, earlier);
  return current.version - (earlier ? earlier->version : 0);
}

bool folder_writes::is_offset_by(const apply::write_set& writes) const {
  if (applied_.state == troupepb::QuotaUsage::CLOSED)
    return false;
  std::vector<mvcc::key_range> ranges;
  for (const auto* each : writes.deletes)
    ranges.push_back(mvcc::key_range::of(each->key(), each->range_end()));
  const auth::range_set deleted{std::move(ranges)};
  const auto folder = mvcc::key_range::with_prefix(std::string{folder_});
  auto keys = std::max<std::int64_t>(added_keys_, 1);
  auto bytes = applied_.state == troupepb::QuotaUsage::LIMITED ? added_bytes_ : 0;
  const auto is_offset = [&] { return keys <= 0 && bytes <= max_limited_growth_bytes; };
  for (auto range : deleted.overlapping(folder)) {
    range.begin = std::max(range.begin, folder.begin);
    before_->visit_heads(range, before_->revision(), [&](const mvcc::key_value_view& kv) {
      if (!kv.key.starts_with(folder_))
        return false;
      if (!put_keys_.contains(kv.key)) {
        --keys;
        bytes -= static_cast<std::int64_t>(kv.key.size() + kv.value_bytes());
      }
      return !is_offset();
    });
  }
  return is_offset();
}

} // namespace troupe::quota
