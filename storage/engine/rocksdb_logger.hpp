#pragma once

#include <atomic>
#include <cstdarg>
#include <functional>
#include <rocksdb/env.h>
#include <string_view>

namespace troupe::storage {

/// Passes RocksDB's warnings and errors to a callback instead of a LOG file. RocksDB 7.8 fails an
/// assertion when it logs to a file after a failed write, which aborts the process on a full disk.
/// Thread-safe.
class rocksdb_logger final : public rocksdb::Logger {
public:
  /// Each callback may be empty.
  /// @param on_any_line runs on each thread that is about to log a line, of whatever level.
  explicit rocksdb_logger(std::function<void(std::string_view)> on_warning,
                          std::function<void()> on_any_line = {});

  /// Why writes were last delayed or stopped. RocksDB 7.8 gives the cause only in its log, just
  /// before it notifies the listeners.
  std::string_view stall_cause() const {
    return stall_cause_.load();
  }

  rocksdb::InfoLogLevel GetInfoLogLevel() const override;

  void Logv(rocksdb::InfoLogLevel level, const char* format, va_list arguments) override;

  /// Drops lines without a level, such as the dump of all options.
  void Logv(const char*, va_list) override {}

private:
  const std::function<void(std::string_view)> on_warning_;
  const std::function<void()> on_any_line_;
  std::atomic<const char*> stall_cause_ = "unknown";
};

} // namespace troupe::storage
