#pragma once

#include <iosfwd>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::lab::detail {

/// Prints a served node's events as lines "TIME NODE KIND TEXT", with the time in UTC. Thread-safe.
class event_log {
public:
  event_log(std::ostream& out, std::string node) : out_{out}, node_{std::move(node)} {}

  /// Escapes control characters in `text`, and flushes the line.
  void print(std::string_view kind, std::string_view text);

private:
  std::mutex mutex_;
  std::ostream& out_;
  std::string node_;
};

/// Replaces each control character with \xNN.
std::string escape_control_characters(std::string_view text);

} // namespace troupe::lab::detail
