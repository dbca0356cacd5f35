#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe::tls {

/// Whether `--cipher-suites` accepts this IANA name. The accepted names are the same as etcd's.
bool is_cipher_suite(std::string_view name);

/// Translates IANA names to an OpenSSL cipher list for TLS 1.2, in the given order. Leaves out the
/// TLS 1.3 suites, which are always enabled, and RC4 and 3DES, which never are; so the result may
/// be empty. No names select the AEAD suites with forward secrecy.
/// @throws tls_error for an unknown name.
std::string cipher_list(const std::vector<std::string>& names);

} // namespace troupe::tls
