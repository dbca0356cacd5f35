#include "storage/engine/rocksdb_guarded_env.hpp"

#include "storage/fs/pinned_paths.hpp"
#include "storage/storage_error.hpp"

#include <rocksdb/file_system.h>

namespace troupe::storage {

namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class guarded_rocksdb_files final : public rocksdb::FileSystemWrapper {
public:
  guarded_rocksdb_files() : FileSystemWrapper(Default()) {}

  const char* Name() const override {
    return "TroupeGuardedFileSystem";
  }

  IOStatus LockFile(const std::string& path, const IOOptions& options, rocksdb::FileLock** lock,
                    IODebugContext* debug) override {
    auto status = target()->LockFile(path, options, lock, debug);
    pins_.pin(path);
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
    return guarded([&] { return target()->NewWritableFile(path, options, file, debug); });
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
    return operation();
  } catch (const storage_error& failure) {
    return IOStatus::IOError(failure.what());
  }

  pinned_paths pins_;
};

} // namespace

std::unique_ptr<rocksdb::Env> make_guarded_env() {
  return rocksdb::NewCompositeEnv(std::make_shared<guarded_rocksdb_files>());
}

} // namespace troupe::storage
