#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/fs/pinned_paths.hpp"

#include <memory>
#include <utility>

namespace troupe::storage {

/// Forwards to another file system, and checks `pins` before it opens or changes anything by path.
class guarded_file_system : public file_system {
public:
  guarded_file_system(std::shared_ptr<file_system> inner, std::shared_ptr<const pinned_paths> pins)
      : inner_(std::move(inner)), pins_(std::move(pins)) {}

  std::unique_ptr<file> open(const std::string& path, open_mode mode) override {
    return checked().open(path, mode);
  }

  void rename(const std::string& from, const std::string& to) override {
    checked().rename(from, to);
  }

  void remove(const std::string& path) override {
    checked().remove(path);
  }

  std::vector<std::string> list(const std::string& directory) const override {
    return checked().list(directory);
  }

  void sync_directory(const std::string& directory) override {
    checked().sync_directory(directory);
  }

  void make_directory(const std::string& path) override {
    checked().make_directory(path);
  }

  std::unique_ptr<directory_lock> lock_directory(const std::string& directory) override {
    return checked().lock_directory(directory);
  }

private:
  file_system& checked() const {
    pins_->check();
    return *inner_;
  }

  std::shared_ptr<file_system> inner_;
  std::shared_ptr<const pinned_paths> pins_;
};

} // namespace troupe::storage
