#pragma once

#include "actors/client/transport/call_of.hpp"
#include "apps/troupectl/command_line/flags.hpp"
#include "apps/troupectl/text/key_range.hpp"

#include <functional>
#include <string>
#include <vector>

/// What the flags and arguments of `put`, `get` and `del` ask for: the commands themselves, and the
/// lines of a `txn`.
namespace troupe::ctl {

namespace pb = clients::pb;

extern const std::vector<flag> put_flags;
extern const std::vector<flag> get_flags;
/// Also has the flags that a `get` inside `txn` does not take.
extern const std::vector<flag> get_command_flags;
extern const std::vector<flag> del_flags;         // also within a txn
extern const std::vector<flag> del_command_flags; // these and ours

/// What is right where a put has more than a key and a value.
inline constexpr std::string_view surplus_of_put =
  "a value of several words needs quotes: put greeting \"good day\"";

/// `read_value` is called where the value is no argument. @throws command_failed
pb::PutRequest put_request(const flag_values& flags, const std::vector<std::string>& arguments,
                           const std::function<std::string()>& read_value);

/// @throws command_failed
pb::RangeRequest get_request(const flag_values& flags, const std::vector<std::string>& arguments);

/// @throws command_failed
pb::DeleteRangeRequest del_request(const flag_values& flags,
                                   const std::vector<std::string>& arguments);

/// Whether --consistency says serializable. @throws command_failed if it says neither.
bool serializable(const flag_values& flags);

} // namespace troupe::ctl
