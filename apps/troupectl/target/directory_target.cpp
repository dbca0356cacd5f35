#include "apps/troupectl/target/directory_target.hpp"

#include "actors/runtime/files/write_all.hpp"
#include "storage/etcd/staged_file.hpp"

#include <algorithm>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/stat.h>

namespace troupe::ctl {

namespace {

namespace fs = std::filesystem;

const std::string partial_prefix = ".troupe-partial-";

[[noreturn]] void fail_path(const char* action, const fs::path& path, int error = errno) {
  throw target_error(std::string{"cannot "} + action + " " + path.string() + ": "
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

void sync_parent(const fs::path& path) {
  const open_file parent{path.parent_path()};
  if (parent.descriptor < 0 || ::fsync(parent.descriptor) < 0)
    fail_path("sync the directory of", path);
}

void make_directories(const fs::path& path) {
  if (::access(path.c_str(), F_OK) == 0 || path == path.parent_path())
    return;
  make_directories(path.parent_path());
  if (::mkdir(path.c_str(), 0700) < 0 && errno != EEXIST)
    fail_path("create", path);
  sync_parent(path);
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

class directory_writer final : public target_writer {
public:
  directory_writer(const fs::path& root, const std::string& name)
      : path_(root / name), partial_((root / (partial_prefix + "XXXXXX")).string()),
        file_(::mkostemp(partial_.data(), O_CLOEXEC)) {
    if (file_.descriptor < 0)
      fail_path("create a file in", root);
    // On a file system without locks, no partial file counts as abandoned.
    ::flock(file_.descriptor, LOCK_EX);
  }

  ~directory_writer() override {
    ::unlink(partial_.c_str());
  }

  void write(std::string_view bytes) override {
    if (!write_all(file_.descriptor, bytes))
      fail_path("write", path_);
  }

  bool commit() override {
    prepare_rename();
    const int error = etcd::rename_without_replacing(partial_, path_.string());
    if (error != 0 && error != EEXIST)
      fail_path("create", path_, error);
    sync_parent(path_);
    return error == 0;
  }

  void commit_replacing() {
    prepare_rename();
    if (::rename(partial_.c_str(), path_.c_str()) < 0)
      fail_path("replace", path_);
    sync_parent(path_);
  }

private:
  void prepare_rename() {
    if (::fsync(file_.descriptor) < 0 || ::access(partial_.c_str(), F_OK) < 0)
      fail_path("write", path_);
    make_directories(path_.parent_path());
  }

  fs::path path_;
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
    writer.commit_replacing();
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
    if (!has_root_) {
      make_directories(root_);
      remove_abandoned_files(root_);
      has_root_ = true;
    }
  }

  void check_root() const {
    if (has_root_ && ::access(root_.c_str(), F_OK) < 0)
      fail_path("open", root_);
  }

  fs::path root_;
  bool has_root_ = false;
};

} // namespace

std::unique_ptr<backup_target> open_directory_target(const std::string& path) {
  return std::make_unique<directory_target>(path);
}

} // namespace troupe::ctl
