#include "actors/diagnostics/metrics/tls_families.hpp"

#include <string>

namespace troupe::metrics {

void write_tls(const tls::tls_context& from, tls::port which, family_writer& to) {
  const std::string port{tls::name_of(which)};
  const auto prefix = "troupe_" + port + "_";
  to.begin(prefix + "certificate_expiry_timestamp_seconds",
           "Unix time of the earliest expiry in each loaded certificate file of the " + port
             + " port.",
           prometheus::MetricType::Gauge);
  for (const auto& each : from.expiries())
    to.sample({{"file", each.kind}}, static_cast<double>(each.unix_seconds));
  const auto reloads = from.reloads();
  to.begin(prefix + "certificate_reloads_total",
           "Reloads of changed TLS files of the " + port + " port, by result.",
           prometheus::MetricType::Counter);
  to.sample({{"result", "loaded"}}, static_cast<double>(reloads.loaded));
  to.sample({{"result", "refused"}}, static_cast<double>(reloads.refused));
  to.gauge(prefix + "certificate_reload_failing",
           "1 while a TLS file of the " + port
             + " port is invalid and its last good version is in use.",
           reloads.failing ? 1 : 0);
  to.counter(prefix + "tls_handshake_failures_total",
             "Failed TLS handshakes of connections to the " + port + " port.",
             from.failed_handshakes());
}

} // namespace troupe::metrics
