#pragma once

#include <stdexcept>
#include <string>
#include <utility>

namespace troupe::ctl {

/// What the process ends with; etcdctl's numbers.
enum exit_code : int {
  exit_success = 0,
  exit_error = 1,
  exit_bad_connection = 2,
  exit_invalid_input = 3, // what was typed into txn or watch
  exit_bad_feature = 4,   // a known flag with a value that is not supported
  exit_interrupted = 5,
  exit_io = 6,
  exit_bad_arguments = 128,
};

/// Ends the command: `Error: text` on standard error, then this code. An empty text says nothing.
class command_failed : public std::runtime_error {
public:
  command_failed(int code, const std::string& text, std::string detail = {})
      : std::runtime_error(text), code(code), detail(std::move(detail)) {}

  int code;
  std::string detail; // why there is no connection, if that is what failed
};

/// Ends the command because its arguments or flags are wrong.
[[noreturn]] inline void refuse_usage(const std::string& problem) {
  throw command_failed(exit_bad_arguments, problem);
}

inline void require_usage(bool is_valid, const std::string& problem) {
  if (!is_valid)
    refuse_usage(problem);
}

} // namespace troupe::ctl
