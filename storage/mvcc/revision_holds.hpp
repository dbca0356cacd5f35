#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>

namespace troupe::mvcc {

/// The revisions that running reads need. The engine's floor does not pass them. Thread-safe; the
/// lock is never held during I/O.
class revision_holds {
public:
  /// Keeps one revision readable while it exists. Must end before its `revision_holds`.
  class hold {
  public:
    /// Holds the current value of `published`, which is never below the `compacted` of `limit`.
    hold(revision_holds& all, const std::atomic<std::int64_t>& published) : all_(all) {
      const std::scoped_lock lock{all_.mutex_};
      place_ = all_.revisions_.insert(published);
    }

    hold(const hold&) = delete;
    hold& operator=(const hold&) = delete;

    ~hold() {
      const std::scoped_lock lock{all_.mutex_};
      all_.revisions_.erase(place_);
    }

    std::int64_t revision() const {
      return *place_;
    }

  private:
    revision_holds& all_;
    std::multiset<std::int64_t>::iterator place_;
  };

  /// Returns how far the engine's floor may rise. No later hold is below the result.
  /// @param compacted at most the published compaction revision.
  std::int64_t limit(std::int64_t compacted) const {
    const std::scoped_lock lock{mutex_};
    return revisions_.empty() ? compacted : std::min(compacted, *revisions_.begin());
  }

private:
  mutable std::mutex mutex_;
  std::multiset<std::int64_t> revisions_;
};

} // namespace troupe::mvcc
