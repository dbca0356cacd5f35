#include "apps/troupectl/target/directory_target.hpp"

#include "apps/troupectl/system/output_path.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/publish_file.hpp"
#include "storage/fs/write_all.hpp"

#include <algorithm>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/stat.h>
#include <tuple>
#include <unistd.h>
#include <utility>

namespace troupe::ctl {

namespace {

namespace fs = std::filesystem;

const std::string partial_prefix = ".troupe-partial-";

[[noreturn]] void fail_path(std::string_view action, const fs::path& path, int error = errno) {
  throw target_error("cannot " + std::string{action} + " " + path.string() + ": "
                     + std::generic_category().message(error));
}

/// Owns the result of open(2), which is negative after a failure.
struct open_file {
  explicit open_file(int opened) : descriptor(opened) {}
  explicit open_file(const fs::path& path)
      : open_file(::open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}
  open_file(const open_file&) = delete;

  ~open_file() {
    if (descriptor >= 0)
      ::close(descriptor);
  }

  const int descriptor;
};

void make_directories(const fs::path& path) {
  if (::access(path.c_str(), F_OK) == 0 || path == path.parent_path())
    return;
  make_directories(path.parent_path());
  if (::mkdir(path.c_str(), 0700) < 0 && errno != EEXIST)
    fail_path("create", path);
  if (const int error = storage::sync_parent_directory(path))
    fail_path("sync the directory of", path, error);
}

/// Includes hidden files. A missing directory is empty.
std::vector<target_entry> entries_of(const fs::path& directory) {
  std::vector<target_entry> entries;
  std::error_code error;
  for (fs::directory_iterator at{directory, error}, end; !error && at != end; at.increment(error)) {
    const auto name = at->path().filename().string();
    struct stat status{};
    if (::stat(at->path().c_str(), &status) < 0 && errno != ENOENT)
      fail_path("read", at->path());
    if (S_ISDIR(status.st_mode))
      entries.push_back({name + "/"});
    else if (S_ISREG(status.st_mode))
      entries.push_back({name, static_cast<std::uint64_t>(status.st_size)});
  }
  if (error && error.value() != ENOENT)
    fail_path("list", directory, error.value());
  return entries;
}

/// A writer locks its partial file before the first byte, so an unlocked one with data is
/// abandoned.
void remove_abandoned_files(const fs::path& root) {
  for (const auto& entry : entries_of(root))
    if (entry.name.starts_with(partial_prefix) && entry.size_bytes > 0
        && ::flock(open_file{root / entry.name}.descriptor, LOCK_SH | LOCK_NB) == 0)
      ::unlink((root / entry.name).c_str());
}

/// For root: returns the status of a folder of another user who owns the backup, and must be able
/// to read what root adds. `root` may be a shared mount point, so its first folder decides.
std::optional<struct stat> other_owner(const fs::path& root) {
  if (::geteuid() != 0)
    return std::nullopt;
  auto entries = entries_of(root);
  std::ranges::sort(entries, {}, &target_entry::name);
  const auto folder = std::ranges::find_if(entries, [](const target_entry& entry) {
    return entry.name.ends_with('/') && !entry.name.starts_with('.');
  });
  struct stat status{};
  if (::stat((folder == entries.end() ? root : root / folder->name).c_str(), &status) < 0
      || status.st_uid == 0)
    return std::nullopt;
  return status;
}

class directory_writer final : public target_writer {
public:
  directory_writer(const fs::path& root, const std::string& name)
      : root_(root), name_(name), path_(root / name), owner_(other_owner(root)),
        partial_((root / (partial_prefix + "XXXXXX")).string()),
        file_(::mkostemp(partial_.data(), O_CLOEXEC)) {
    if (file_.descriptor < 0)
      fail_path("create a file in", root);
    // On a file system without locks, no partial file counts as abandoned.
    ::flock(file_.descriptor, LOCK_EX);
    give_to_owner(file_);
  }

  ~directory_writer() override {
    ::unlink(partial_.c_str());
  }

  void write(std::string_view bytes) override {
    if (!write_all(file_.descriptor, bytes))
      fail_path("write", path_);
  }

  bool commit() override {
    return publish(false);
  }

  bool publish(bool replace) {
    return publish_file(
      {file_.descriptor, partial_, path_, replace, fail_path, [this] { prepare_rename(); }});
  }

private:
  void prepare_rename() {
    if (::access(partial_.c_str(), F_OK) < 0)
      fail_path("write", path_);
    make_directories(path_.parent_path());
    if (!owner_)
      return;
    // The owner can plant symbolic links, so none is followed.
    auto folder = std::make_unique<open_file>(root_);
    for (const auto& part : name_.parent_path()) {
      folder = std::make_unique<open_file>(::openat(
        folder->descriptor, part.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
      give_to_owner(*folder);
    }
  }

  /// Ignores a failure: some file systems have no owners, and NFS may deny root.
  void give_to_owner(const open_file& file) const {
    if (owner_)
      std::ignore = ::fchown(file.descriptor, owner_->st_uid, owner_->st_gid);
  }

  fs::path root_;
  fs::path name_;
  fs::path path_;
  std::optional<struct stat> owner_;
  std::string partial_;
  open_file file_;
};

class directory_target final : public backup_target {
public:
  explicit directory_target(const fs::path& root) : root_(root.is_absolute() ? root : "." / root) {}

  std::unique_ptr<target_writer> create(const std::string& name) override {
    make_root();
    return std::make_unique<directory_writer>(root_, name);
  }

  void overwrite(const std::string& name, std::string_view bytes) override {
    make_root();
    directory_writer writer{root_, name};
    writer.write(bytes);
    writer.publish(true);
  }

  std::optional<std::string> read(const std::string& name, std::uint64_t offset,
                                  std::size_t max_bytes) override {
    const auto path = root_ / name;
    const open_file file{path};
    if (file.descriptor < 0 && errno == ENOENT) {
      check_root();
      return std::nullopt;
    }
    struct stat status{};
    if (file.descriptor < 0 || ::fstat(file.descriptor, &status) < 0)
      fail_path("read", path);
    has_root_ = true;
    const auto size = static_cast<std::uint64_t>(status.st_size);
    std::string bytes(std::min<std::uint64_t>(max_bytes, size - std::min(size, offset)), '\0');
    for (std::size_t done = 0; done < bytes.size();) {
      const auto count = ::pread(file.descriptor, bytes.data() + done, bytes.size() - done,
                                 static_cast<off_t>(offset + done));
      if (count <= 0)
        fail_path("read", path, count < 0 ? errno : EIO);
      done += static_cast<std::size_t>(count);
    }
    return bytes;
  }

  std::vector<target_entry> list(const std::string& folder) override {
    auto entries = entries_of(root_ / folder);
    check_root();
    std::erase_if(entries, [](const target_entry& entry) { return entry.name.starts_with('.'); });
    std::ranges::sort(entries, {}, &target_entry::name);
    return entries;
  }

  void remove(const std::string& name) override {
    const auto path = root_ / name;
    if (::unlink(path.c_str()) < 0 && errno != ENOENT)
      fail_path("remove", path);
    check_root();
    auto folder = fs::path{name}.parent_path();
    while (!folder.empty() && ::rmdir((root_ / folder).c_str()) == 0)
      folder = folder.parent_path();
  }

private:
  void make_root() {
    if (!has_root_)
      make_directories(root_);
    has_root_ = true;
    if (!std::exchange(has_written_, true))
      remove_abandoned_files(root_);
  }

  void check_root() const {
    if (has_root_ && ::access(root_.c_str(), F_OK) < 0)
      fail_path("open", root_);
  }

  fs::path root_;
  bool has_root_ = false;
  bool has_written_ = false;
};

} // namespace

std::string expand_home(const std::string& path) {
  if (!path.starts_with('~'))
    return path;
  const char* home = std::getenv("HOME");
  if (home == nullptr || *home == '\0' || (path.size() > 1 && path[1] != '/'))
    throw command_failed(exit_bad_arguments,
                         "cannot expand the ~ in " + path + "; use an absolute path");
  return home + path.substr(1);
}

std::unique_ptr<backup_target> open_directory_target(const std::string& path) {
  refuse_member_files(expand_home(path));
  return std::make_unique<directory_target>(expand_home(path));
}

} // namespace troupe::ctl
