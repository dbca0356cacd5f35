#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <rocksdb/file_system.h>
#include <thread>

namespace troupe::storage {

/// Repeats a failed read for 1.5 s, so that a short outage of the disk does not count as damage.
/// Once that has not helped, reads of the file fail at once for a while.
class rocksdb_read_retries final : public rocksdb::FileSystemWrapper {
public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override {
    return "TroupeReadRetries";
  }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    auto status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok())
      *file = std::make_unique<retrying_file>(std::move(*file));
    return status;
  }

private:
  class retrying_file final : public rocksdb::FSRandomAccessFileOwnerWrapper {
  public:
    using FSRandomAccessFileOwnerWrapper::FSRandomAccessFileOwnerWrapper;

    rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes,
                           const rocksdb::IOOptions& options, rocksdb::Slice* result, char* scratch,
                           rocksdb::IODebugContext* debug) const override {
      using std::chrono::milliseconds, std::chrono::steady_clock;
      for (milliseconds pause{50};; pause *= 2) {
        auto status = target()->Read(offset, bytes, options, result, scratch, debug);
        if (status.ok() || steady_clock::now() < no_retry_until_.load())
          return status;
        if (pause > milliseconds{800}) {
          no_retry_until_ = steady_clock::now() + std::chrono::seconds{10};
          return status;
        }
        std::this_thread::sleep_for(pause);
      }
    }

  private:
    mutable std::atomic<std::chrono::steady_clock::time_point> no_retry_until_;
  };
};

} // namespace troupe::storage
