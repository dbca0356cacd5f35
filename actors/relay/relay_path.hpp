#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

/// A relay path lists the ids of the relays that a call has passed, separated by commas.
namespace troupe::relays {

/// The gRPC metadata that carries the path.
inline constexpr std::string_view relay_path_key = "troupe-relay-path";

/// The most relays that a call may pass.
inline constexpr std::size_t max_relay_hops = 8;

/// Begins the text of every error that a relay itself creates.
inline constexpr std::string_view relay_error_prefix = "relay: ";

/// Returns 16 hexadecimal digits.
std::string make_relay_id(std::uint64_t random);

/// Returns why the relay `id` refuses a call with this path, or an empty string if it does not.
std::string check_relay_path(std::string_view path, std::string_view id);

/// Returns whether a refusal says that a call of the relay `id` came back to it, or passed too many
/// relays.
bool reports_cycle(std::string_view refusal, std::string_view id);

} // namespace troupe::relays
