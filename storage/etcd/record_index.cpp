#include "storage/etcd/record_index.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <xxhash.h>

namespace troupe::etcd {

struct record_index::entry {
  using key_hash = std::pair<std::uint64_t, std::uint64_t>;

  key_hash hash;
  std::uint64_t ordinal : 62;
  std::uint64_t deletion : 1;
  std::uint64_t compacted : 1;
};

record_index::record_index(const database& from, std::int64_t through,
                           const progress_callback& on_progress, std::size_t memory_bytes) {
  constexpr entry::key_hash max_hash{UINT64_MAX, UINT64_MAX};
  const auto capacity = std::max<std::size_t>(memory_bytes / sizeof(entry), 4);
  std::vector<entry> entries;
  // A record takes more room in the file than its entry does.
  entries.reserve(std::min<std::uint64_t>(capacity, from.pages().bytes() / sizeof(entry)));
  // Each pass covers the hashes in (done, limit], and lowers `limit` when it runs out of room.
  std::optional<entry::key_hash> done;
  while (done != max_hash) {
    auto limit = max_hash;
    progress_meter meter{on_progress, phase::scan, from.pages().bytes()};
    database::key_cursor records{from, meter};
    for (key_record record; records.next(record);) {
      last_record_revision_ = record.at.main;
      if (record.at.main > through)
        continue;
      if (!done) {
        for (auto* bits : {&live_, &follows_put_, &obsolete_})
          bits->push_back(false);
        has_marker_ = has_marker_ || record.kind == key_record::type::marker;
      }
      const auto wide = XXH3_128bits(record.kv.key.data(), record.kv.key.size());
      const entry::key_hash hash{wide.high64, wide.low64};
      if (hash > limit || (done && hash <= *done))
        continue;
      entries.push_back({hash, record.ordinal, record.kind == key_record::type::deletion,
                         record.at.main <= from.compacted()});
      if (entries.size() < capacity)
        continue;
      merge(entries);
      if (const auto keep = capacity / 4 * 3; entries.size() > keep) {
        entries.resize(keep);
        limit = entries.back().hash;
      }
    }
    merge(entries);
    for (const auto& newest : entries) {
      live_[newest.ordinal] = newest.deletion == 0;
      live_records_ += newest.deletion == 0 ? 1 : 0;
    }
    entries.clear();
    done = limit;
    meter.finish();
  }
  revision_ = std::max<std::int64_t>({last_record_revision_, from.compacted(), 1});
}

/// Sorts the entries, relates the neighbors of each key, and keeps only the newest of each.
void record_index::merge(std::vector<entry>& entries) {
  std::ranges::sort(entries, [](const entry& a, const entry& b) {
    return a.hash != b.hash ? a.hash < b.hash : a.ordinal < b.ordinal;
  });
  std::size_t kept = 0;
  for (const auto& current : entries) {
    if (kept > 0 && entries[kept - 1].hash == current.hash) {
      const auto& previous = entries[--kept];
      follows_put_[current.ordinal] = previous.deletion == 0;
      obsolete_[previous.ordinal] = current.compacted != 0;
    }
    entries[kept++] = current;
  }
  entries.resize(kept);
}

} // namespace troupe::etcd
