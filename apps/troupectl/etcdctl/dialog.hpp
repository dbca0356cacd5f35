#pragma once

#include "actors/client/transport/call_of.hpp"
#include "apps/troupectl/bounded_input.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// The lines that `txn` and `watch -i` read. What cannot be understood throws command_failed with
/// exit_invalid_input and etcdctl's text. `strict`: so does what etcdctl drops, a quote without its
/// counterpart and surplus words.
namespace troupe::ctl {

namespace pb = clients::pb;

/// Splits at blanks; "..." is a Go literal, '...' stands for itself.
std::vector<std::string> split_words(std::string_view line, bool strict = false);

/// `mod("key") > "0"`: ver(sion), c(reate), m(od), val(ue) or lease, and one of = != < >.
/// A lease is given in hexadecimal, as everywhere else.
pb::Compare parse_compare(const std::string& line, bool strict = false);

/// `put`, `get` or `del` with the flags and arguments of the command of this name; the value of a
/// put must be there.
pb::RequestOp parse_operation(const std::string& line, bool strict = false);

/// Without blanks at both ends; nothing at the end of input.
std::optional<std::string> read_trimmed_line(bounded_input& in);

} // namespace troupe::ctl
