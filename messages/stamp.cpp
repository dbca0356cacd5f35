#include "messages/stamp.hpp"

#include "messages/ensure.hpp"
#include "messages/varint.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <utility>

namespace troupe {

namespace {

/// The numbers are on disk.
enum address_kind : std::uint8_t { no_address, ipv4, ipv6, unix_socket, embedded };

constexpr std::array<std::size_t, 5> address_bytes{0, 4, 16, 0, 0};
constexpr std::array<std::string_view, 5> address_names{"", "", "", "unix", "embedded"};

/// Writes an IP address to `packed`.
address_kind pack_address(std::string_view remote, char* packed) {
  for (const auto kind : {unix_socket, embedded})
    if (remote == address_names.at(kind))
      return kind;
  const bool is_ipv6 = remote.starts_with('[');
  const std::string host{is_ipv6 ? remote.substr(1, remote.find_first_of("%]") - 1)
                                 : remote.substr(0, remote.find(':'))};
  if (inet_pton(is_ipv6 ? AF_INET6 : AF_INET, host.c_str(), packed) != 1)
    return no_address;
  return is_ipv6 ? ipv6 : ipv4;
}

} // namespace

std::string encode_stamp(std::int64_t time_ms, stamp::cause why, std::string_view name,
                         std::string_view remote) {
  std::array<char, 16> packed{};
  const auto kind = pack_address(remote, packed.data());
  std::string bytes;
  append_varint(static_cast<std::uint64_t>(std::max<std::int64_t>(time_ms, 0)), bytes);
  bytes.push_back(static_cast<char>((kind << 2) | static_cast<int>(why)));
  bytes.append(packed.data(), address_bytes.at(kind)).append(name.substr(0, stamp::max_name_bytes));
  return bytes;
}

std::optional<stamp> decode_stamp(std::string_view bytes) {
  std::uint64_t time_ms = 0;
  if (!take_varint(bytes, time_ms) || bytes.empty() || time_ms >> 62 != 0)
    return std::nullopt;
  const auto flags = static_cast<std::uint8_t>(bytes.front());
  const std::size_t kind = flags >> 2;
  if (kind >= address_bytes.size() || (flags & 3) == 3 || bytes.size() <= address_bytes.at(kind))
    return std::nullopt;
  stamp result{static_cast<std::int64_t>(time_ms), static_cast<stamp::cause>(flags & 3),
               std::string{bytes.substr(1 + address_bytes.at(kind))},
               std::string{address_names.at(kind)}};
  if (std::array<char, INET6_ADDRSTRLEN> text{}; address_bytes.at(kind) > 0)
    result.address =
      inet_ntop(kind == ipv6 ? AF_INET6 : AF_INET, &bytes[1], text.data(), text.size());
  return result;
}

blob encode_with_stamp(std::string_view encoded_stamp, const blob& payload) {
  std::string bytes;
  bytes.reserve(3 + encoded_stamp.size() + payload.size());
  bytes.push_back(static_cast<char>(command_kind::with_stamp));
  append_varint(encoded_stamp.size(), bytes);
  bytes.append(encoded_stamp).append(payload.view());
  return blob{std::move(bytes)};
}

blob unwrap_with_stamp(command& what) {
  auto rest = what.body.view();
  std::uint64_t size = 0;
  ensure(take_varint(rest, size) && size < rest.size(), "a command follows the stamp");
  const auto start = what.body.size() - rest.size();
  auto encoded = what.body.slice(start, size);
  what = {static_cast<command_kind>(rest[size]), what.body.slice(start + size + 1)};
  return encoded;
}

} // namespace troupe
