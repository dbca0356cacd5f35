#pragma once

#include <cstddef>
#include <istream>
#include <string>

namespace troupe::ctl {

/// Reads standard input, and fails as soon as it is longer than any request can be.
class bounded_input {
public:
  /// @param max_request_bytes of --max-request-bytes, or 0.
  explicit bounded_input(std::istream& in, long max_request_bytes = 0);

  /// Like `std::getline`. Returns false if the input ends before `delimiter`.
  /// @throws command_failed if all calls together have read too much.
  bool read_until(std::string& text, int delimiter = '\n');

private:
  std::istream* in_;
  std::size_t max_mib_;
  std::size_t bytes_ = 0;
};

} // namespace troupe::ctl
