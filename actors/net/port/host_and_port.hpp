// Parses, formats and classifies "host:port" addresses. Nothing here resolves a name.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe {

/// An IP address or a name, with a port.
struct host_and_port {
  /// Without brackets. A listener binds every interface if `is_wildcard(host)`.
  std::string host;
  /// For a listener, 0 lets the system choose.
  std::uint16_t port = 0;

  friend bool operator==(const host_and_port&, const host_and_port&) = default;
};

/// Views of the text on both sides of the last colon, not validated.
struct host_port_parts {
  /// Without the enclosing brackets.
  std::string_view host;
  std::string_view port;
  bool bracketed = false;

  /// Whether the host is bracketed or has none of `characters`.
  bool is_bracketed_or_lacks(std::string_view characters) const {
    return bracketed || host.find_first_of(characters) == std::string_view::npos;
  }

  bool has_valid_host() const {
    return !host.empty() && is_bracketed_or_lacks("[]:/ ");
  }
};

/// Returns nothing if `text` has no colon.
std::optional<host_port_parts> split_host_port(std::string_view text);

/// Returns "::1" for "[::1]", and a host without enclosing brackets unchanged.
std::string_view without_brackets(std::string_view host);

/// Parses a decimal number from 0 to 65535, without a sign.
std::optional<std::uint16_t> parse_port(std::string_view text);

/// Parses an address to connect to: "host:port" or "[host]:port", with a port other than 0.
std::optional<host_and_port> parse_host_port(std::string_view text);

/// Returns `host`, in brackets if it has a colon.
std::string bracket_ipv6(const std::string& host);

/// Returns "10.0.0.1:2380" or "[::1]:2380".
std::string to_string(const host_and_port& where);

/// Whether `host` is an IPv4 or IPv6 address, without brackets or a zone.
bool is_ip_literal(const std::string& host);

/// Whether `host` is an IP literal in 127.0.0.0/8, also IPv4-mapped, or ::1. False for "localhost".
bool is_loopback(const std::string& host);

/// Whether `host` is "0.0.0.0", "::" or empty.
bool is_wildcard(std::string_view host);

} // namespace troupe
