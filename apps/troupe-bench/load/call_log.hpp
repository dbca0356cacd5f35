#pragma once

#include "apps/troupe-bench/figures/pace.hpp"

#include <cstdio>
#include <memory>
#include <string>

namespace troupe::bench {

/// A file with a line per call, for who asks what calls took while something else went on:
///
///   5012345678901 1437210
///
/// When the call was due, in nanoseconds of CLOCK_MONOTONIC, and the nanoseconds it took from
/// there. In the order in which calls end. May be used from several threads.
class call_log {
public:
  /// @throws run_failed
  explicit call_log(const std::string& path);

  void record(instant due, nanoseconds took);

  /// @throws run_failed if anything is missing in the file
  void close();

private:
  struct closer {
    void operator()(std::FILE* file) const {
      std::fclose(file);
    }
  };

  std::string path_;
  std::unique_ptr<std::FILE, closer> file_;
};

} // namespace troupe::bench
