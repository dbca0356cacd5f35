#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>

namespace troupe::etcd {

/// The passes over an etcd database, in the order in which an import makes them.
enum class phase : std::uint8_t {
  /// Computes the SHA-256 of a snapshot.
  checksum,
  /// Checks the pages and indexes the keys. Restarts from 0 for each further pass that it needs.
  scan,
  /// Writes the new store.
  write,
  /// Compares the new store with the file.
  verify,
};

/// Called on the caller's thread, about once per MiB, with the progress of the current phase in
/// bytes. To cancel, throw: the exception propagates to the caller. May be empty.
using progress_callback = std::function<void(phase, std::uint64_t done, std::uint64_t total)>;

/// Limits how often a callback is called during one phase.
class progress_meter {
public:
  /// Reports the start of the phase. @param callback outlives this.
  progress_meter(const progress_callback& callback, phase current, std::uint64_t total)
      : callback_(callback), phase_(current), total_(total) {
    report(0);
  }

  void update(std::uint64_t done) {
    if (done >= reported_ + (1 << 20))
      report(done);
  }

  void finish() {
    report(total_);
  }

private:
  void report(std::uint64_t done) {
    reported_ = done;
    if (callback_)
      callback_(phase_, std::min(done, total_), total_);
  }

  const progress_callback& callback_;
  const phase phase_;
  const std::uint64_t total_;
  std::uint64_t reported_ = 0;
};

} // namespace troupe::etcd
