#pragma once

#include "actors/cli/value_text.hpp"
#include "actors/runtime/text/go_duration.hpp"
#include "apps/troupe/flags/flag_table.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// Texts of flags as values, by the rules of Go's flag package. Nothing here throws.
namespace troupe::options {

using cli::parse_boolean, cli::parse_bytes, cli::parse_count, cli::parse_integer,
  cli::parse_signed_bytes, cli::split_list, troupe::parse_duration;

/// Base 10 only.
std::optional<std::int64_t> parse_decimal(std::string_view text);

/// An address in etcd's form.
struct url {
  std::string scheme; // http, https, unix or unixs
  std::string host;   // an IPv6 literal has no brackets here; for unix(s): the whole path
  std::uint16_t port = 0;
  /// Written as unix:PATH. The spelling is kept because member ids derive from it.
  bool omits_slashes = false;

  bool is_unix() const {
    return scheme == "unix" || scheme == "unixs";
  }

  bool uses_tls() const {
    return scheme == "https" || scheme == "unixs";
  }

  std::string to_string() const;

  friend auto operator<=>(const url&, const url&) = default;
};

std::vector<std::string> url_texts(const std::vector<url>& urls);

/// `problem` is in etcd's words where etcd has them.
struct url_list {
  std::vector<url> urls; // sorted by text, no two equal
  std::string problem;   // empty if all of them could be read
};

/// At least one URL of the form scheme://host:port without a path, or unix(s)://PATH.
url_list parse_urls(std::string_view text);

/// What is wrong with `text` as a value of this kind, in Go's words; empty if nothing is.
std::string problem_of(flag_kind kind, std::string_view text);

} // namespace troupe::options
