// Reads the fields of a certificate.

#pragma once

#include "actors/net/tls/openssl_ptr.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::tls {

/// The IP addresses and DNS names among the subject alternative names. An IPv4-mapped address is
/// written as IPv4.
struct certificate_names {
  std::vector<std::string> addresses;
  std::vector<std::string> hosts;

  friend bool operator==(const certificate_names&, const certificate_names&) = default;
};

certificate_names names_in(const X509& certificate);

/// Returns an IP literal as `certificate_names` spells it, and an empty string for a host name.
std::string canonical_address(const std::string& host);

/// The last common name of the subject, as in Go. Empty if there is none.
std::string common_name_of(const X509& certificate);

/// The subject in the format of RFC 2253, with non-ASCII and control characters escaped.
std::string subject_of(const X509& certificate);

/// Subject, serial number and issuer for an error message: printable, and of bounded length.
std::string describe(const X509& certificate);

/// The names for an error message: printable, and of bounded length.
std::string describe(const certificate_names& names);

/// The end of the validity period, in seconds since the Unix epoch.
std::int64_t expiry_of(const X509& certificate);

/// Empty for null.
std::string_view bytes_of(const ASN1_STRING* value);

std::string_view der_of(const X509_NAME* name);

/// Returns null if the extension is absent, repeated or malformed. `T` must be the type of `nid`.
template <class T>
openssl_ptr<T> extension_of(const X509& certificate, int nid) {
  return owned(static_cast<T*>(X509_get_ext_d2i(&certificate, nid, nullptr, nullptr)));
}

} // namespace troupe::tls
