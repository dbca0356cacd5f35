#pragma once

#include "storage/mvcc/event.hpp"
#include "storage/mvcc/range_changes.hpp"
#include "storage/mvcc/source.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>

namespace troupe::mvcc {

struct event_record;

/// What was committed when it was made: revision() and compacted() stay as they are, whatever is
/// written meanwhile. For one thread at a time; must end before its store. It keeps revision()
/// readable despite later compactions, so it must not live for long. A read of an older revision
/// that is removed meanwhile fails with errc::compacted, possibly after it has shown some keys.
class snapshot : public source {
public:
  /// As `get`, but from memory only: it never waits for the disk. @returns none if only `get` can
  /// tell, or if the stored value is larger than about `max_bytes`.
  virtual std::optional<errc> get_cached(std::string_view key, std::int64_t at,
                                         std::size_t max_bytes,
                                         std::optional<key_value>& found) const = 0;

  /// Changes below it may be gone, and are for good soon: at least compacted(), and above it once a
  /// later compaction has begun.
  virtual std::int64_t events_floor() const = 0;

  /// Shows every change with first <= main revision <= last, in the order of revision, until `show`
  /// returns false. @pre first > 0, last <= revision().
  /// @returns compacted if changes of the range have been removed, then also after some were shown;
  /// never does it leave one out.
  virtual errc visit_events(std::int64_t first, std::int64_t last,
                            const std::function<bool(event&&)>& show) const = 0;

  /// As `visit_events`, but reads no values. A record is valid during its call.
  virtual errc visit_event_records(
    std::int64_t first, std::int64_t last,
    const std::function<bool(troupe::revision, const event_record&)>& show) const = 0;

  /// Reads the event of a record. @returns compacted if its value has been removed.
  virtual errc read_event(troupe::revision at, const event_record& record, event& result) const = 0;

  /// Shows the versions of `keys`, which ascend, as of `at`, until `show` returns false. Stops
  /// silently at a key that is missing or compacted.
  virtual void visit_known(std::span<const std::string_view> keys, std::int64_t at,
                           const key_visitor& show) const = 0;

  /// Finds the revisions from `first` on that may have events of `keys`, without reading the
  /// history. The result holds from `events_floor()` on, as of the end of the call.
  virtual range_changes changes_of(const key_range& keys, std::int64_t first,
                                   std::size_t max_work) const = 0;
};

} // namespace troupe::mvcc
