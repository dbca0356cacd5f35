#include "storage/engine/rocksdb_guarded_env.hpp"

#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/descriptor_budget.hpp"
#include "storage/fs/pinned_paths.hpp"
#include "storage/storage_error.hpp"

#include <cerrno>
#include <functional>
#include <rocksdb/file_system.h>
#include <system_error>
#include <utility>

namespace troupe::storage {

namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class guarded_rocksdb_files final : public rocksdb::FileSystemWrapper {
public:
  guarded_rocksdb_files(const std::shared_ptr<FileSystem>& files, std::string directory)
      : FileSystemWrapper(files), directory_(std::move(directory)) {}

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
    return guarded([&] { return target()->NewRandomAccessFile(path, options, file, debug); });
  }

  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    auto status = guarded([&] { return target()->NewWritableFile(path, options, file, debug); });
    // RocksDB opens a WAL although it is disabled. It stays empty, and needs no name.
    if (status.ok() && path.ends_with(".log"))
      return target()->DeleteFile(path, {}, debug);
    if (status.ok() && path.starts_with(directory_ + "/MANIFEST-")) {
      pins_.clear();
      pins_.pin(path);
    }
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
  pinned_paths pins_;
};

} // namespace

std::unique_ptr<rocksdb::Env> make_guarded_env(const std::string& directory,
                                               const std::shared_ptr<rocksdb::FileSystem>& files) {
  return rocksdb::NewCompositeEnv(std::make_shared<guarded_rocksdb_files>(files, directory));
}

} // namespace troupe::storage
