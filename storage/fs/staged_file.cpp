#include "storage/fs/staged_file.hpp"

#include "storage/fs/error_numbers.hpp"
#include "storage/fs/publish_file.hpp"
#include "storage/storage_error.hpp"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace troupe::etcd {

namespace {

[[noreturn]] void refuse_existing(const std::string& path) {
  throw storage::storage_error{errc::data_foreign,
                               path + " already exists; remove it or choose another name"};
}

} // namespace

void fail_file(const std::string& action, const std::string& path, int error) {
  throw storage::storage_error{storage::meaning_of(error),
                               "cannot " + action + " " + path + ": "
                                 + std::generic_category().message(error)};
}

staged_file::staged_file(std::string path)
    : path_(std::move(path)), directory_path_(path_ + ".part"),
      staging_path_(directory_path_ + "/incomplete-file"),
      scratch_path_(directory_path_ + "/temporary-data") {
  if (struct stat status{}; ::lstat(path_.c_str(), &status) == 0)
    refuse_existing(path_);
  if (!std::filesystem::path{path_}.has_filename())
    fail_file("create", '"' + path_ + '"', path_.empty() ? ENOENT : EISDIR);
  lock_directory();
  remove_files();
  file_ = ::open(staging_path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (file_ < 0) {
    const int error = errno;
    release();
    fail_file("create", staging_path_, error);
  }
}

staged_file::~staged_file() {
  ::close(file_);
  release();
}

void staged_file::lock_directory() {
  const bool created = ::mkdir(directory_path_.c_str(), 0700) == 0;
  if (!created && errno != EEXIST)
    fail_file("create", directory_path_, errno);
  directory_ = ::open(directory_path_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (directory_ < 0 && (errno == ENOTDIR || errno == ELOOP))
    refuse_existing(directory_path_);
  if (directory_ < 0)
    fail_file("open", directory_path_, errno);
  struct stat status{};
  if (!created && (::fstat(directory_, &status) < 0 || status.st_uid != ::geteuid())) {
    ::close(directory_);
    refuse_existing(directory_path_);
  }
  // A file system that cannot lock a directory, such as NFS, is used without the lock.
  if (::flock(directory_, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK) {
    ::close(directory_);
    throw storage::storage_error{errc::data_locked, "another process is writing " + path_};
  }
}

void staged_file::remove_files() const {
  std::error_code ignored;
  std::filesystem::remove(staging_path_, ignored);
  std::filesystem::remove_all(scratch_path_, ignored);
}

void staged_file::release() {
  remove_files();
  ::rmdir(directory_path_.c_str());
  ::close(directory_);
}

void staged_file::commit() {
  if (!publish_file({.descriptor = file_, .from = staging_path_, .to = path_, .fail = fail_file}))
    refuse_existing(path_);
}

} // namespace troupe::etcd
