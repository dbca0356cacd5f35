#include "storage/engine/rocksdb_guarded_env.hpp"

#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/descriptor_budget.hpp"
#include "storage/fs/pinned_paths.hpp"
#include "storage/storage_error.hpp"

#include <atomic>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <functional>
#include <rocksdb/file_system.h>
#include <system_error>
#include <thread>
#include <utility>

namespace troupe::storage {

namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

/// Repeats a failed read, so that a short outage of the disk does not count as damage. Once that
/// has not helped, reads of the file fail at once for a while.
class retrying_file final : public rocksdb::FSRandomAccessFileOwnerWrapper {
public:
  using FSRandomAccessFileOwnerWrapper::FSRandomAccessFileOwnerWrapper;

  IOStatus Read(std::uint64_t offset, std::size_t bytes, const IOOptions& options,
                rocksdb::Slice* result, char* scratch, IODebugContext* debug) const override {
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

/// RocksDB writes an OPTIONS file at each start and for each new column family, and only tools read
/// it. So neither the file nor its name is synced.
bool is_options_file(const std::string& path) {
  return std::filesystem::path{path}.filename().string().starts_with("OPTIONS-");
}

class unsynced_file final : public rocksdb::FSWritableFileOwnerWrapper {
public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Fsync(const IOOptions& /*options*/, IODebugContext* /*debug*/) override {
    return IOStatus::OK();
  }
};

class store_directory final : public rocksdb::FSDirectoryWrapper {
public:
  using FSDirectoryWrapper::FSDirectoryWrapper;

  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const rocksdb::DirFsyncOptions& cause) override {
    return is_options_file(cause.renamed_new_name)
             ? IOStatus::OK()
             : FSDirectoryWrapper::FsyncWithDirOptions(options, debug, cause);
  }
};

class guarded_rocksdb_files final : public rocksdb::FileSystemWrapper {
public:
  guarded_rocksdb_files(std::string directory, bool retries_reads)
      : FileSystemWrapper(Default()), directory_(std::move(directory)),
        retries_reads_(retries_reads) {}

  const char* Name() const override {
    return "TroupeGuardedFileSystem";
  }

  /// Hides the files of other programs, which RocksDB might read or delete.
  IOStatus GetChildren(const std::string& path, const IOOptions& options,
                       std::vector<std::string>* names, IODebugContext* debug) override {
    auto status = target()->GetChildren(path, options, names, debug);
    std::erase_if(*names, std::not_fn(is_store_file));
    return status;
  }

  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    auto status =
      guarded([&] { return target()->NewRandomAccessFile(path, options, file, debug); });
    if (status.ok() && retries_reads_)
      *file = std::make_unique<retrying_file>(std::move(*file));
    return status;
  }

  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    auto status = guarded([&] { return target()->NewWritableFile(path, options, file, debug); });
    if (status.ok() && is_options_file(path))
      *file = std::make_unique<unsynced_file>(std::move(*file));
    // RocksDB opens a WAL although it is disabled. It stays empty, and needs no name.
    if (status.ok() && path.ends_with(".log"))
      return target()->DeleteFile(path, {}, debug);
    if (status.ok() && path.starts_with(directory_ + "/MANIFEST-")) {
      pins_.clear();
      pins_.pin(path);
    }
    return status;
  }

  IOStatus NewDirectory(const std::string& path, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* directory,
                        IODebugContext* debug) override {
    auto status = target()->NewDirectory(path, options, directory, debug);
    if (status.ok())
      *directory = std::make_unique<store_directory>(std::move(*directory));
    return status;
  }

  IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                      IODebugContext* debug) override {
    return guarded([&] { return target()->RenameFile(from, to, options, debug); });
  }

  IOStatus LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                    IODebugContext* debug) override {
    return guarded([&] {
      // After NotSupported, a checkpoint copies the file. RocksDB returns that only for EXDEV and
      // ENOTSUP, but a file system without hard links may also fail with EPERM or ENOSYS.
      const auto status = target()->LinkFile(from, to, options, debug);
      return status.ok() ? status : IOStatus::NotSupported(status.ToString());
    });
  }

  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* debug) override {
    return guarded([&] { return target()->DeleteFile(path, options, debug); });
  }

  IOStatus CreateDir(const std::string& path, const IOOptions& options,
                     IODebugContext* debug) override {
    return guarded([&] { return target()->CreateDir(path, options, debug); });
  }

private:
  template <class Operation>
  IOStatus guarded(Operation operation) const try {
    pins_.check();
    return await_descriptor(operation, [](const IOStatus& status) {
      return status.IsIOError()
             && status.ToString().ends_with(std::generic_category().message(EMFILE));
    });
  } catch (const storage_error& failure) {
    return IOStatus::IOError(failure.what());
  }

  const std::string directory_;
  const bool retries_reads_;
  pinned_paths pins_;
};

} // namespace

std::unique_ptr<rocksdb::Env> make_guarded_env(const std::string& directory, bool retries_reads) {
  return rocksdb::NewCompositeEnv(
    std::make_shared<guarded_rocksdb_files>(directory, retries_reads));
}

} // namespace troupe::storage
