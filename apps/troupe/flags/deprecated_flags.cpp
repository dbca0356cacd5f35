#include "apps/troupe/flags/deprecated_flags.hpp"

#include "apps/troupe/flags/settings.hpp"

#include <algorithm>
#include <array>

namespace troupe::options {

namespace {

// `ignored` is a name of both and is written out.
using flag_kind::boolean, flag_kind::count, flag_kind::integer, flag_kind::duration,
  flag_kind::text, flag_kind::list;
using treatment::refused, treatment::old;

constexpr std::string_view no_v2_discovery =
  "the v2 discovery protocol is not supported; use --discovery-token with --discovery-endpoints, "
  "--discovery-srv, or --initial-cluster";

constexpr server_flag old_flags[] = {
  {"discovery", text, "", refused, "URL of the v2 discovery service.", no_v2_discovery},
  {"discovery-proxy", text, "", old, "HTTP proxy for the v2 discovery service. Ignored."},
  {"discovery-fallback", text, "exit", old, "Action when v2 discovery fails. Ignored."},
  {"v2-deprecation", text, "write-only", old, "Deprecation stage of etcd's v2 store. Ignored."},
  {"proxy", text, "off", refused, "Run as a proxy for etcd's v2 API.",
   "the v2 proxy is not supported"},
  {"proxy-failure-wait", count, "5000", old,
   "Time in milliseconds that the v2 proxy avoids a failed endpoint. Ignored."},
  {"proxy-refresh-interval", count, "30000", old,
   "Time in milliseconds between the v2 proxy's endpoint refreshes. Ignored."},
  {"proxy-dial-timeout", count, "1000", old,
   "Dial timeout of the v2 proxy in milliseconds. Ignored."},
  {"proxy-write-timeout", count, "5000", old,
   "Write timeout of the v2 proxy in milliseconds. Ignored."},
  {"proxy-read-timeout", count, "0", old, "Read timeout of the v2 proxy in milliseconds. Ignored."},
  {"next-cluster-version-compatible", boolean, "false", old,
   "Lets etcd 3.4 join a 3.5 cluster. Ignored."},
  {"debug", boolean, "false", old, "Ignored; use --log-level debug."},
  {"log-package-levels", text, "", old, "Ignored; use --log-level."},
  {"log-output", list, "default", old, "Deprecated name of --log-outputs.", "", "log-outputs"},
  {"experimental-backend-bbolt-freelist-type", text, "array", old,
   "Deprecated name of --backend-bbolt-freelist-type.", "", "backend-bbolt-freelist-type"},
  {"experimental-bootstrap-defrag-threshold-megabytes", count, "0", old,
   "Deprecated name of --bootstrap-defrag-threshold-megabytes.", "",
   "bootstrap-defrag-threshold-megabytes"},
  {"experimental-compact-hash-check-enabled", boolean, "false", old,
   "Deprecated form of --feature-gates CompactHashCheck=true."},
  {"experimental-compact-hash-check-time", duration, "1m", old,
   "Deprecated name of --compact-hash-check-time.", "", "compact-hash-check-time"},
  {"experimental-compaction-batch-limit", integer, "1000", old,
   "Deprecated name of --compaction-batch-limit.", "", "compaction-batch-limit"},
  {"experimental-compaction-sleep-interval", duration, "10ms", old,
   "Deprecated name of --compaction-sleep-interval.", "", "compaction-sleep-interval"},
  {"experimental-corrupt-check-time", duration, "0s", old,
   "Deprecated name of --corrupt-check-time.", "", "corrupt-check-time"},
  {"experimental-distributed-tracing-address", text, "localhost:4317", old,
   "Deprecated name of --distributed-tracing-address.", "", "distributed-tracing-address"},
  {"experimental-distributed-tracing-instance-id", text, "", old,
   "Deprecated name of --distributed-tracing-instance-id.", "", "distributed-tracing-instance-id"},
  {"experimental-distributed-tracing-sampling-rate", integer, "0", old,
   "Deprecated name of --distributed-tracing-sampling-rate.", "",
   "distributed-tracing-sampling-rate"},
  {"experimental-distributed-tracing-service-name", text, "etcd", old,
   "Deprecated name of --distributed-tracing-service-name.", "",
   "distributed-tracing-service-name"},
  {"experimental-downgrade-check-time", duration, "5s", old,
   "Deprecated name of --downgrade-check-time.", "", "downgrade-check-time"},
  {"experimental-enable-distributed-tracing", boolean, "false", old,
   "Deprecated name of --enable-distributed-tracing.", "", "enable-distributed-tracing"},
  {"experimental-enable-lease-checkpoint", boolean, "false", old,
   "Deprecated form of --feature-gates LeaseCheckpoint=true."},
  {"experimental-enable-lease-checkpoint-persist", boolean, "false", old,
   "Deprecated form of --feature-gates LeaseCheckpointPersist=true."},
  {"experimental-enable-v2v3", text, "", refused,
   "Key prefix under which etcd's v2 API is emulated on the v3 store.",
   "v2 on the v3 store is not supported: use --enable-v2"},
  {"experimental-initial-corrupt-check", boolean, "false", old,
   "Deprecated form of --feature-gates InitialCorruptCheck=true."},
  {"experimental-max-learners", integer, "1", old, "Deprecated name of --max-learners.", "",
   "max-learners"},
  {"experimental-memory-mlock", boolean, "false", old, "Deprecated name of --memory-mlock.", "",
   "memory-mlock"},
  {"experimental-peer-skip-client-san-verification", boolean, "false", old,
   "Deprecated name of --peer-skip-client-san-verification.", "",
   "peer-skip-client-san-verification"},
  {"experimental-snapshot-catchup-entries", count, "5000", old,
   "Deprecated name of --snapshot-catchup-entries.", "", "snapshot-catchup-entries"},
  {"experimental-stop-grpc-service-on-defrag", boolean, "false", old,
   "Deprecated form of --feature-gates StopGRPCServiceOnDefrag=true."},
  {"experimental-txn-mode-write-with-shared-buffer", boolean, "true", old,
   "Deprecated form of --feature-gates TxnModeWriteWithSharedBuffer=true."},
  {"experimental-warning-apply-duration", duration, "100ms", old,
   "Deprecated name of --warning-apply-duration.", "", "warning-apply-duration"},
  {"experimental-warning-unary-request-duration", duration, "300ms", old,
   "Deprecated name of --warning-unary-request-duration.", "", "warning-unary-request-duration"},
  {"experimental-watch-progress-notify-interval", duration, "10m", old,
   "Deprecated name of --watch-progress-notify-interval.", "", "watch-progress-notify-interval"},
  {"cluster-active-size", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"cluster-remove-delay", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"cluster-sync-interval", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"config", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
  {"force", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
  {"max-result-buffer", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"max-retry-attempts", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"peer-heartbeat-interval", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"peer-election-timeout", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"retry-interval", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
  {"snapshot", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
  {"test.coverprofile", flag_kind::ignored, "", treatment::ignored,
   "Obsolete. Ignored, as in etcd."},
  {"test.outputdir", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
  {"v", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
  {"vv", flag_kind::ignored, "", treatment::ignored, "Obsolete. Ignored, as in etcd."},
};

} // namespace

std::span<const server_flag> deprecated_flags() {
  return old_flags;
}

bool is_ignored_leftover(const server_flag& which, std::optional<std::string_view> value) {
  constexpr std::array removed{"debug",
                               "enable-v2",
                               "experimental-backend-bbolt-freelist-type",
                               "experimental-enable-v2v3",
                               "experimental-max-learners",
                               "log-output",
                               "log-package-levels",
                               "next-cluster-version-compatible"};
  const bool is_removed =
    find_flag(which.name) == &which
    && (which.name.starts_with("proxy") || std::ranges::count(removed, which.name) > 0);
  return is_removed
         && (!value || !problem_with(which, *value).empty()
             || (which.treated == refused && *value != which.preset));
}

} // namespace troupe::options
