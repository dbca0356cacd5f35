#pragma once

#include "apps/troupectl/changes/etcd_source.hpp"
#include "storage/fs/temporary_file.hpp"

#include <condition_variable>
#include <exception>
#include <fstream>
#include <mutex>
#include <thread>

namespace troupe::ctl {

/// The imported snapshot cannot be brought up to date, but a newer one may be.
class base_outdated : public command_failed {
public:
  explicit base_outdated(const std::string& reason) : command_failed(exit_error, reason) {}
};

/// Queues etcd's changes in a temporary file, so that a compaction during a long import loses none.
/// A thread of its own fills the queue. Only the disk bounds it; a full disk is an error of `next`.
class change_spool {
public:
  /// Starts at etcd's current revision. @param near see `temporary_file::unnamed`.
  change_spool(context& it, const std::filesystem::path& near);
  ~change_spool();

  /// Returns the next change, valid until the next call, or null if none arrives within 100 ms.
  /// @throws base_outdated, call_failed, command_failed
  const troupepb::Change* next();

private:
  void follow(troupepb::Position position);

  // These two require `mutex_`.
  void push(const std::string& page);
  std::string pop();

  etcd_source source_;
  const temporary_file storage_;
  troupepb::ChangesResponse page_;
  int consumed_ = 0;

  std::mutex mutex_; // guards the members below
  std::condition_variable changed_;
  /// Pages, each after its size. The file is reused from its start whenever the queue is empty.
  std::fstream file_;
  std::streamoff read_offset_ = 0;
  std::streamoff write_offset_ = 0;
  /// Makes the thread poll without delay.
  bool wanted_ = false;
  std::exception_ptr failure_;

  std::thread thread_;
};

} // namespace troupe::ctl
