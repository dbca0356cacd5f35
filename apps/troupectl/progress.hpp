#pragma once

#include "actors/cli/progress_bar.hpp"
#include "apps/troupectl/command.hpp"

/// How far a long command is, for somebody who waits for it.
namespace troupe::ctl {

/// One line on standard error that is written over and over; nothing unless that is a terminal and
/// we are not called as etcdctl or etcdutl. The line is gone when a command ends.
class progress : private cli::progress_bar {
public:
  /// `what`: the things that are counted.
  progress(context& it, std::string what);

  /// `total` 0: nobody knows how many there will be. Draws at most ten times in a second.
  void update(std::int64_t done, std::int64_t total);

  using progress_bar::hide;

private:
  std::string what_;
};

/// "[=====     ] 50 / 100 keys, 25 per second"; without a total "50 keys, 25 per second".
std::string progress_text(std::int64_t done, std::int64_t total, std::string_view what,
                          double seconds);

} // namespace troupe::ctl
