#include "storage/engine/rocksdb_logger.hpp"

#include <array>
#include <cstdio>
#include <utility>

namespace troupe::storage {

namespace {

/// Null unless the line reports a write stall.
const char* stall_cause_in(std::string_view format) {
  const auto has = [&](std::string_view part) { return format.contains(part); };
  if (!has("Stalling writes because") && !has("Stopping writes because"))
    return nullptr;
  if (has("immutable memtables"))
    return "too many memtables waiting for flush";
  return has("level-0 files") ? "too many L0 files" : "too many pending compaction bytes";
}

/// RocksDB 9 warns whenever it opens a table file that RocksDB 7 wrote. It reads the file well.
bool is_harmless(std::string_view format) {
  return format.contains("Tail prefetch size");
}

} // namespace

rocksdb_logger::rocksdb_logger(std::function<void(std::string_view)> on_warning,
                               std::function<void()> on_any_line)
    : Logger(rocksdb::WARN_LEVEL), on_warning_(std::move(on_warning)),
      on_any_line_(std::move(on_any_line)) {}

rocksdb::InfoLogLevel rocksdb_logger::GetInfoLogLevel() const {
  if (on_any_line_)
    on_any_line_();
  return Logger::GetInfoLogLevel();
}

void rocksdb_logger::Logv(rocksdb::InfoLogLevel level, const char* format, va_list arguments) {
  if (level < rocksdb::WARN_LEVEL || level == rocksdb::HEADER_LEVEL)
    return;
  if (const auto* cause = stall_cause_in(format)) {
    stall_cause_ = cause;
  } else if (on_warning_ && !is_harmless(format)) {
    std::array<char, 1024> line{};
    std::vsnprintf(line.data(), line.size(), format, arguments);
    on_warning_(line.data());
  }
}

} // namespace troupe::storage
