#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace troupe::sim {

/// A status line on standard error, drawn only if that is a terminal. The destructor erases it. Not
/// thread-safe.
class progress_bar {
public:
  progress_bar();
  progress_bar(const progress_bar&) = delete;
  progress_bar& operator=(const progress_bar&) = delete;
  ~progress_bar();

  /// Replaces the line, at most ten times per second.
  void show(const std::string& text);

  /// Shows the `progress_line` for the time since construction.
  void show(std::uint64_t done, std::uint64_t total);

private:
  using clock = std::chrono::steady_clock;

  bool visible_;
  clock::time_point begin_ = clock::now();
  clock::time_point next_draw_ = begin_;
};

/// "[#####     ]  50 %  500 of 1000  3.2/s"
std::string progress_line(std::uint64_t done, std::uint64_t total, double seconds);

} // namespace troupe::sim
