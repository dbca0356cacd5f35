// Name constraints (RFC 5280, 4.2.1.10) as Go applies them: only to alternative names, and only to
// DNS names, IP addresses, email addresses and URIs. A domain always includes its subdomains.

#pragma once

#include "actors/net/tls/certificate_fields.hpp"

namespace troupe::tls {

/// Whether the constraints of `ca` permit all alternative names of `certificate`.
bool permits_names_of(const X509& ca, const X509& certificate);

/// Whether Go can parse the alternative names and the constraints of a certificate, and knows the
/// kinds of names in those extensions that are critical.
bool has_supported_names(const X509& certificate);

} // namespace troupe::tls
