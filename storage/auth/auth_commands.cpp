#include "storage/auth/auth_commands.hpp"

#include "messages/ensure.hpp"
#include "messages/feature_commands.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace troupe::auth {

namespace {

/// The proof, the token's revision and the length of the user name.
constexpr std::size_t caller_header_bytes = 3 * sizeof(std::uint64_t);

} // namespace

blob encode_with_caller(const caller& sender, command_kind kind, std::string_view body) {
  std::string bytes;
  bytes.reserve(2 + caller_header_bytes + sender.user.size() + body.size());
  bytes.push_back(static_cast<char>(command_kind::with_caller));
  append_number(bytes, static_cast<std::uint64_t>(sender.proven_by));
  append_number(bytes, sender.token_revision);
  append_number(bytes, sender.user.size());
  bytes.append(sender.user);
  bytes.push_back(static_cast<char>(kind));
  bytes.append(body);
  return blob{std::move(bytes)};
}

void unwrap_with_caller(command& what, caller& sender) {
  const auto bytes = what.body.view();
  const auto name_bytes = number_at(bytes, 2);
  ensure(name_bytes < bytes.size() - caller_header_bytes, "a command follows the user name");
  sender.proven_by = static_cast<caller::proof>(number_at(bytes, 0));
  sender.token_revision = number_at(bytes, 1);
  sender.user = bytes.substr(caller_header_bytes, name_bytes);
  const auto kind_at = caller_header_bytes + name_bytes;
  what = {static_cast<command_kind>(bytes[kind_at]), what.body.slice(kind_at + 1)};
}

} // namespace troupe::auth
