#pragma once

#include <chrono>
#include <cstdint>
#include <iosfwd>
#include <string>

namespace troupe::cli {

/// A status line on a terminal that is redrawn in place. The destructor erases it. Not thread-safe.
class progress_bar {
public:
  /// Draws on standard error, if that is a terminal.
  progress_bar();
  /// Draws on `out`, if `visible`.
  progress_bar(std::ostream& out, bool visible) : out_{out}, visible_{visible} {}
  progress_bar(const progress_bar&) = delete;
  progress_bar& operator=(const progress_bar&) = delete;
  ~progress_bar();

  bool visible() const {
    return visible_;
  }

  /// Whether `show` would draw now. It draws at most ten times per second.
  bool due() const;

  /// The time since construction.
  double seconds() const;

  /// Replaces the line if that is `due`.
  void show(const std::string& text);

  /// Shows the `progress_line` for the time since construction.
  void show(std::uint64_t done, std::uint64_t total);

  /// Erases the line. Call it before writing anything else to the terminal.
  void hide();

private:
  using clock = std::chrono::steady_clock;

  std::ostream& out_;
  bool visible_;
  bool drawn_ = false;
  clock::time_point begin_ = clock::now();
  clock::time_point next_draw_ = begin_;
};

/// "[#####     ]", with `width` columns between the brackets.
std::string filled_bar(std::uint64_t done, std::uint64_t total, std::uint64_t width, char fill);

/// "[#####     ]  50 %  500 of 1000  3.2/s"
std::string progress_line(std::uint64_t done, std::uint64_t total, double seconds,
                          int rate_decimals = 1);

} // namespace troupe::cli
