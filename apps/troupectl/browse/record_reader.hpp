#pragma once

#include "apps/troupectl/text/json_line.hpp"

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>

namespace troupe::ctl {

/// Reads the input of `import`: one JSON record per line. A line ends with LF, CRLF or CR. Blank
/// lines and UTF-8 byte order marks are skipped.
class record_reader {
public:
  /// Skips the lines before `first_line`, which counts from 1. `base64`: as in parse_json_line.
  record_reader(std::streambuf& input, std::int64_t first_line, bool base64)
      : input_(input), first_line_(first_line), base64_(base64) {}

  /// Returns the next record, or nothing at the end of the input.
  /// @throws bad_line, which names the input's format if the first record shows another one.
  std::optional<exported_key> next();

  /// The number of the line that was read last.
  std::int64_t line() const {
    return line_;
  }

  std::int64_t bytes_read() const {
    return bytes_read_;
  }

  /// Whether the records so far look like etcdctl's, but were not decoded as base64.
  bool suspects_base64() const {
    return all_base64_ && has_encoded_key_;
  }

private:
  bool read_line(std::string& text);
  void look_for_base64(const exported_key& record);

  std::streambuf& input_;
  const std::int64_t first_line_;
  const bool base64_;
  std::int64_t line_ = 0;
  std::int64_t bytes_read_ = 0;
  bool after_carriage_return_ = false;
  bool has_record_ = false;
  bool all_base64_ = true;
  bool has_encoded_key_ = false;
};

} // namespace troupe::ctl
