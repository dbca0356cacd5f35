#pragma once

#include "storage/storage_error.hpp"

#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace troupe::storage {

/// Keeps the latest sign of damage that a read or a compaction has met. Thread-safe.
class rocksdb_failure_note {
public:
  void add(const storage_error& failure) {
    const std::scoped_lock lock{mutex_};
    if (failure.code() == errc::data_damaged)
      text_ = failure.what();
  }

  std::optional<std::string> take() {
    const std::scoped_lock lock{mutex_};
    return std::exchange(text_, std::nullopt);
  }

private:
  std::mutex mutex_;
  std::optional<std::string> text_;
};

} // namespace troupe::storage
