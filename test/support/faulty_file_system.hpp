#pragma once

#include "storage/fs/posix_file_system.hpp"
#include "storage/storage_error.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>

namespace troupe {

/// The real disk. Writes block while `stalled` is set, and fail while `failing` is.
class faulty_file_system : public storage::file_system {
public:
  std::unique_ptr<storage::file> open(const std::string& path, storage::open_mode mode) override {
    return std::make_unique<faulty_file>(disk_.open(path, mode), *this);
  }

  void rename(const std::string& from, const std::string& to) override {
    disk_.rename(from, to);
  }

  void remove(const std::string& path) override {
    disk_.remove(path);
  }

  std::vector<std::string> list(const std::string& directory) const override {
    return disk_.list(directory);
  }

  void sync_directory(const std::string& directory) override {
    disk_.sync_directory(directory);
  }

  void make_directory(const std::string& path) override {
    disk_.make_directory(path);
  }

  std::unique_ptr<storage::directory_lock> lock_directory(const std::string& directory) override {
    return disk_.lock_directory(directory);
  }

  std::atomic<bool> stalled = false;
  std::atomic<bool> failing = false;

private:
  struct faulty_file : storage::file {
    faulty_file(std::unique_ptr<storage::file> real, faulty_file_system& owner)
        : real(std::move(real)), owner(owner) {}

    std::size_t read(std::uint64_t offset, std::span<std::byte> bytes) const override {
      return real->read(offset, bytes);
    }

    void write_durable(std::uint64_t offset, std::span<const std::byte> bytes) override {
      while (owner.stalled)
        std::this_thread::sleep_for(std::chrono::milliseconds{1});
      if (owner.failing)
        throw storage::storage_error{errc::io_error, "the disk is gone"};
      real->write_durable(offset, bytes);
    }

    std::uint64_t size() const override {
      return real->size();
    }

    std::unique_ptr<storage::file> real;
    faulty_file_system& owner;
  };

  storage::posix_file_system disk_;
};

} // namespace troupe
