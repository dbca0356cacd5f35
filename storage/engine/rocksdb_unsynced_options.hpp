#pragma once

#include <filesystem>
#include <memory>
#include <rocksdb/file_system.h>

namespace troupe::storage {

/// Skips the fsyncs of OPTIONS files and of their names. RocksDB writes one at each start and for
/// each new column family, and only tools read it.
class rocksdb_unsynced_options final : public rocksdb::FileSystemWrapper {
public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override {
    return "TroupeUnsyncedOptions";
  }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    auto status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && is_options_file(path))
      *file = std::make_unique<unsynced_file>(std::move(*file));
    return status;
  }

  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* directory,
                                 rocksdb::IODebugContext* debug) override {
    auto status = target()->NewDirectory(path, options, directory, debug);
    if (status.ok())
      *directory = std::make_unique<store_directory>(std::move(*directory));
    return status;
  }

private:
  static bool is_options_file(const std::filesystem::path& path) {
    return path.filename().string().starts_with("OPTIONS-");
  }

  struct unsynced_file final : rocksdb::FSWritableFileOwnerWrapper {
    using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

    rocksdb::IOStatus Fsync(const rocksdb::IOOptions& /*options*/,
                            rocksdb::IODebugContext* /*debug*/) override {
      return rocksdb::IOStatus::OK();
    }
  };

  struct store_directory final : rocksdb::FSDirectoryWrapper {
    using FSDirectoryWrapper::FSDirectoryWrapper;

    rocksdb::IOStatus FsyncWithDirOptions(const rocksdb::IOOptions& options,
                                          rocksdb::IODebugContext* debug,
                                          const rocksdb::DirFsyncOptions& cause) override {
      return is_options_file(cause.renamed_new_name)
               ? rocksdb::IOStatus::OK()
               : FSDirectoryWrapper::FsyncWithDirOptions(options, debug, cause);
    }
  };
};

} // namespace troupe::storage
