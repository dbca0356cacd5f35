#pragma once

#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/net/tls/tls_context.hpp"

namespace troupe::metrics {

/// Writes certificate expiry, reloads and failed handshakes of one port.
void write_tls(const tls::tls_context& from, tls::port which, family_writer& to);

} // namespace troupe::metrics
