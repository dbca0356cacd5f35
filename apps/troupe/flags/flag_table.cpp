#include "apps/troupe/flags/flag_table.hpp"

#include "actors/node/node_config.hpp"
#include "apps/troupe/flags/deprecated_flags.hpp"
#include "apps/troupe/flags/flag_field.hpp"

namespace troupe::options {

namespace {

using flag_kind::boolean, flag_kind::integer, flag_kind::count, flag_kind::duration,
  flag_kind::bytes, flag_kind::text, flag_kind::list, flag_kind::urls;
using treatment::honoured, treatment::no_effect, treatment::refused;

constexpr server_flag member[] = {
  {"name", text, field<&node_config::name>,
   "Human-readable name of this member. --initial-cluster refers to the member by this name."},
  {"data-dir", text, "${name}.troupe", honoured,
   "Path to the data directory. It is created if it does not exist."},
  {"wal-dir", text, field<&node_config::wal_dir>,
   "Path to a separate directory for the Raft log, chosen when the data directory is created. If "
   "empty, log/ in the data directory."},
  {"snapshot-count", count, "10000", no_effect,
   "Number of applied entries between Raft snapshots."},
  {"snapshot-catchup-entries", count, "5000", no_effect,
   "Number of Raft entries kept for slow followers after a snapshot."},
  {"heartbeat-interval", count, field<&node_config::heartbeat_interval_ms>,
   "Time in milliseconds between the leader's heartbeats."},
  {"election-timeout", count, field<&node_config::election_timeout_ms>,
   "Time in milliseconds that a follower waits for a heartbeat before it starts an election. At "
   "least 5 times --heartbeat-interval, at most 50000."},
  {"initial-election-tick-advance", boolean, field<&node_config::initial_election_tick_advance>,
   "Shorten the first election timeout after startup. Has no effect with --pre-vote=false."},
  {"listen-peer-urls", urls, "http://localhost:2380", honoured,
   "Comma-separated URLs to listen on for traffic from other members. The host must be an IP "
   "address or localhost. The scheme is http, https, unix or unixs."},
  {"listen-client-urls", urls, "http://localhost:2379", honoured,
   "Comma-separated URLs to listen on for gRPC and HTTP clients. The host must be an IP address or "
   "localhost. The scheme is http, https, unix or unixs. Requires --advertise-client-urls."},
  {"listen-client-http-urls", urls, "", honoured,
   "Comma-separated URLs to listen on for HTTP clients only. If set, --listen-client-urls serve "
   "only gRPC."},
  {"max-snapshots", count, "5", no_effect, "Maximum number of snapshot files to keep."},
  {"max-wals", count, "5", no_effect, "Maximum number of WAL files to keep."},
  {"memory-mlock", boolean, "false", no_effect, "Lock the process's memory in RAM."},
  {"quota-backend-bytes", flag_kind::signed_bytes, field<&node_config::quota_bytes>,
   "Database size in bytes at which the NOSPACE alarm is raised and puts are rejected. 0 means 2 "
   "GiB; a negative value disables the quota.",
   "0"},
  {"backend-bbolt-freelist-type", text, "map", no_effect,
   "Freelist type of etcd's bbolt database: 'array' or 'map'."},
  {"backend-batch-interval", duration, "0s", no_effect,
   "Maximum time before a storage batch is committed."},
  {"backend-batch-limit", integer, "0", no_effect,
   "Maximum number of operations in a storage batch."},
  {"max-txn-ops", count, field<&node_config::max_txn_ops>,
   "Maximum number of compares in a transaction, and of operations in each of its branches."},
  {"max-request-bytes", bytes, field<&node_config::max_request_bytes>.within(1, 128 << 20),
   "Maximum size of a write request in bytes, up to 134217728 (128 MiB)."},
  {"max-concurrent-streams", count, field<&node_config::max_concurrent_streams>,
   "Maximum number of concurrent HTTP/2 streams on one client connection. 0 selects the default."},
  {"grpc-keepalive-min-time", duration,
   field<&node_config::keepalive, &keepalive_config::min_client_interval>,
   "Minimum time between a client's keepalive pings. A client that pings more often is "
   "disconnected."},
  {"grpc-keepalive-interval", duration, field<&node_config::keepalive, &keepalive_config::interval>,
   "Idle time after which the server pings a client connection. 0 disables pings."},
  {"grpc-keepalive-timeout", duration, field<&node_config::keepalive, &keepalive_config::timeout>,
   "Time to wait for the response to a keepalive ping before closing the client connection. 0 "
   "disables pings."},
  {"socket-reuse-port", boolean, "false", no_effect, "Set SO_REUSEPORT on listeners."},
  {"socket-reuse-address", boolean, "false", no_effect, "Set SO_REUSEADDR on listeners."},
  {"enable-grpc-gateway", boolean, field<&node_config::json_gateway>,
   "Serve the v3 API as JSON over HTTP, under /v3/ on the client port."},
  {"enable-v2", boolean, field<&node_config::enable_v2>,
   "Serve etcd's v2 API under /v2/ on the client port."},
  {"raft-read-timeout", duration, "5s", no_effect, "Read timeout on peer connections."},
  {"raft-write-timeout", duration, "5s", no_effect, "Write timeout on peer connections."},
  {"feature-gates", list, "", honoured,
   "Comma-separated feature gates, as Name=true or Name=false. InitialCorruptCheck=true checks all "
   "stored keys for corruption at startup, SetMemberLocalAddr=true connects to peers from the "
   "advertised address, and PriorityRequest=true admits lease revocations under overload. etcd's "
   "other gates have no effect."},
};

constexpr server_flag clustering[] = {
  {"initial-advertise-peer-urls", urls, field<&node_config::advertise_peer_urls>,
   "Comma-separated URLs at which the other members reach this member."},
  {"initial-cluster", list, "${name}=${initial-advertise-peer-urls}", honoured,
   "Members of the initial cluster, as comma-separated name=peer-url pairs. Used only on the first "
   "start."},
  {"initial-cluster-state", text, "new", honoured,
   "On the first start, 'new' bootstraps a cluster and 'existing' joins a running cluster after "
   "'member add'."},
  {"initial-cluster-token", text, field<&node_config::cluster_token>,
   "Token from which the cluster and member IDs are derived at bootstrap. Use a different token "
   "for each cluster."},
  {"advertise-client-urls", urls, field<&node_config::advertise_client_urls>,
   "Comma-separated URLs at which clients reach this member. The member list shows them."},
  {"strict-reconfig-check", boolean, field<&node_config::strict_reconfig_check>,
   "Reject membership changes that would cause a loss of quorum."},
  {"pre-vote", boolean, field<&node_config::pre_vote>,
   "Enable Raft Pre-Vote, so that a partitioned member cannot force an election when it rejoins."},
  {"auto-compaction-mode", text, "periodic", honoured,
   "Unit of --auto-compaction-retention: 'periodic' for a time, 'revision' for a number of "
   "revisions."},
  {"auto-compaction-retention", text, "0", honoured,
   "History that automatic compaction keeps. In periodic mode, a number of hours or a duration "
   "such as 5m; in revision mode, a number of revisions. 0 disables automatic compaction."},
  {"max-learners", integer, field<&node_config::max_learners>,
   "Maximum number of learners (non-voting members) in the cluster."},
  {"discovery-srv", text, "", honoured, "DNS domain whose SRV records list the initial members."},
  {"discovery-srv-name", text, "", honoured,
   "Suffix of the SRV record names that DNS discovery queries."},
  {"discovery-token", text, "", honoured,
   "Token that identifies the new cluster to the v3 discovery service."},
  {"discovery-endpoints", list, "", honoured,
   "Comma-separated gRPC endpoints of the v3 discovery service."},
  {"discovery-dial-timeout", duration, "2s", honoured,
   "Timeout for connecting to the v3 discovery service."},
  {"discovery-request-timeout", duration, "5s", honoured,
   "Timeout for a request to the v3 discovery service."},
  {"discovery-keepalive-time", duration, "2s", honoured,
   "Time between keepalive pings to the v3 discovery service. At least 10s is used."},
  {"discovery-keepalive-timeout", duration, "6s", honoured,
   "Timeout for a keepalive ping to the v3 discovery service."},
  {"discovery-insecure-transport", boolean, "true", honoured,
   "Connect to the v3 discovery service without TLS, unless the endpoint is https or a certificate "
   "flag is set."},
  {"discovery-insecure-skip-tls-verify", boolean, "false", honoured,
   "Do not verify the certificate of the v3 discovery service."},
  {"discovery-cert", text, "", honoured,
   "Path to the TLS client certificate for the v3 discovery service."},
  {"discovery-key", text, "", honoured, "Path to the private key for --discovery-cert."},
  {"discovery-cacert", text, "", honoured,
   "Path to the CA certificates that verify the v3 discovery service."},
  {"discovery-user", text, "", honoured, "User for the v3 discovery service, as name[:password]."},
  {"discovery-password", text, "", honoured, "Password for --discovery-user."},
};

constexpr server_flag security[] = {
  {"cert-file", text, "", honoured,
   "Path to the TLS certificate for https and unixs client and metrics URLs."},
  {"key-file", text, "", honoured, "Path to the private key for --cert-file."},
  {"client-cert-auth", boolean, "false", honoured,
   "Use the common name of a client's certificate as its user name. Requires --trusted-ca-file."},
  {"trusted-ca-file", text, "", honoured,
   "Path to the CA certificates that verify client certificates. If set, every TLS client must "
   "present a certificate."},
  {"auto-tls", boolean, "false", honoured,
   "Use a generated, self-signed certificate on the client port, unless --cert-file is set."},
  {"client-cert-file", text, "", no_effect,
   "Path to the TLS certificate with which etcd's gateway connects to its own client port."},
  {"client-key-file", text, "", no_effect, "Path to the private key for --client-cert-file."},
  {"client-crl-file", text, "", honoured,
   "Path to the revocation list for client certificates, in DER or PEM."},
  {"client-cert-allowed-cn", list, "", honoured,
   "Comma-separated common names; a client's certificate must have one of them. If empty, any "
   "name is allowed."},
  {"client-cert-allowed-hostname", list, "", honoured,
   "Comma-separated host names or IP addresses; a client's certificate must be valid for one of "
   "them. If empty, any name is allowed."},
  {"peer-cert-file", text, "", honoured,
   "Path to the TLS certificate for https and unixs peer URLs."},
  {"peer-key-file", text, "", honoured, "Path to the private key for --peer-cert-file."},
  {"peer-client-cert-auth", boolean, "false", honoured,
   "Require connecting peers to present a certificate. Requires --peer-trusted-ca-file, which has "
   "this effect by itself."},
  {"peer-trusted-ca-file", text, "", honoured,
   "Path to the CA certificates that verify peer certificates. If empty, connecting peers are not "
   "authenticated, and the system's CA certificates verify outgoing connections."},
  {"peer-auto-tls", boolean, "false", honoured,
   "Use a generated, self-signed certificate on the peer port, unless --peer-cert-file is set. "
   "Peers are then not authenticated."},
  {"peer-client-cert-file", text, "", honoured,
   "Path to the TLS certificate for outgoing peer connections. If empty, --peer-cert-file."},
  {"peer-client-key-file", text, "", honoured,
   "Path to the private key for --peer-client-cert-file."},
  {"peer-crl-file", text, "", honoured,
   "Path to the revocation list for peer certificates, in DER or PEM."},
  {"peer-cert-allowed-cn", list, "", honoured,
   "Comma-separated common names; a peer's certificate must have one of them. If empty, any name "
   "is allowed."},
  {"peer-cert-allowed-hostname", list, "", honoured,
   "Comma-separated host names or IP addresses; a peer's certificate must be valid for one of "
   "them. If empty, any name is allowed."},
  {"peer-skip-client-san-verification", boolean, "false", honoured,
   "Do not check that a connecting peer's certificate is valid for the address it connects from."},
  {"self-signed-cert-validity", count, "1", honoured,
   "Validity of generated, self-signed certificates in years."},
  {"cipher-suites", list, "", honoured,
   "Comma-separated IANA names of the TLS 1.2 cipher suites to allow on both ports. If empty, "
   "ECDHE with AES-GCM or ChaCha20."},
  {"tls-min-version", text, "TLS1.2", honoured,
   "Minimum TLS version on both ports: TLS1.2 or TLS1.3."},
  {"tls-max-version", text, "", honoured,
   "Maximum TLS version on both ports: TLS1.2 or TLS1.3. If empty, TLS1.3."},
  {"cors", list, field<&node_config::cors>,
   "Comma-separated origins of other web pages that may use the client port, each as "
   "http://host:port. '*' allows any origin, except where a client certificate is required."},
  {"host-whitelist", list, field<&node_config::host_whitelist>,
   "Comma-separated host names accepted in the Host header of plaintext HTTP requests. '*' accepts "
   "any name."},
};

constexpr server_flag auth[] = {
  {"auth-token", text, field<&node_config::auth_token>,
   "Type of authentication token: 'simple', or 'jwt' with options, as in "
   "jwt,sign-method=ES256,priv-key=FILE,pub-key=FILE,ttl=10m."},
  {"auth-token-ttl", count, field<&node_config::auth_token_ttl>,
   "Time in seconds after which an unused simple authentication token expires. 0 means 300."},
  {"bcrypt-cost", count, field<&node_config::bcrypt_cost>,
   "Cost factor of new bcrypt password hashes, from 4 to 31. Any other value means 10."},
};

constexpr server_flag monitoring[] = {
  {"enable-pprof", boolean, "false", no_effect, "Serve Go runtime profiles under /debug/pprof/."},
  {"metrics", text, "basic", honoured,
   "Level of detail of /metrics: 'basic', or 'extensive' to add gRPC latency histograms."},
  {"listen-metrics-urls", urls, "", honoured,
   "Comma-separated additional URLs that serve only the metrics and health endpoints. The client "
   "port serves those too."},
};

constexpr server_flag logging[] = {
  {"logger", text, "zap", honoured,
   "Logger type. The only value is 'zap': structured log lines with etcd's field names."},
  {"log-level", text, "info", honoured,
   "Minimum level to log: debug, info, warn, error, panic or fatal."},
  {"log-outputs", list, "default", honoured,
   "Comma-separated log destinations: stderr, stdout, systemd/journal or file paths. 'default' "
   "means stderr."},
  {"log-format", text, "", honoured,
   "Log format: 'json' or 'console'. If empty, console on a terminal and json elsewhere."},
  {"enable-log-rotation", boolean, "false", honoured,
   "Rotate the log file, which must be the only file in --log-outputs."},
  {"log-rotation-config-json", text,
   R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false})",
   honoured,
   "Settings for --enable-log-rotation, as JSON: the size of a file in MiB, the days and the "
   "number of rotated files to keep (0 keeps all), whether their names have local time, and "
   "whether to compress them with gzip."},
  {"warning-apply-duration", duration, field<&node_config::warning_apply_duration>,
   "Log a warning when applying a request takes longer than this."},
  {"warning-unary-request-duration", duration, field<&node_config::warning_unary_request_duration>,
   "Log a warning when a unary request takes longer than this from request to response."},
};

constexpr server_flag tracing[] = {
  {"enable-distributed-tracing", boolean, "false", no_effect, "Send OpenTelemetry traces."},
  {"distributed-tracing-address", text, "localhost:4317", no_effect,
   "Address of the OpenTelemetry trace collector."},
  {"distributed-tracing-service-name", text, "etcd", no_effect,
   "Service name in OpenTelemetry traces."},
  {"distributed-tracing-instance-id", text, "", no_effect,
   "Instance ID of this member in OpenTelemetry traces."},
  {"distributed-tracing-sampling-rate", integer, "0", no_effect,
   "Number of OpenTelemetry spans sampled per million."},
};

constexpr server_flag features[] = {
  {"watch-progress-notify-interval", duration, field<&node_config::watch_progress_notify_interval>,
   "Time between progress notifications to idle watches that request them. At least 100ms."},
  {"corrupt-check-time", duration, field<&node_config::check_state_interval>,
   "Time between the scrub's passes over all files. If set, each pass also compares all keys with "
   "the state hash. 0 means a day, without that comparison."},
  {"compact-hash-check-time", duration, "1m", no_effect,
   "Time between comparisons of the members' hashes. Troupe compares them continuously."},
  {"compaction-batch-limit", integer, "1000", no_effect,
   "Maximum number of revisions removed in one compaction batch."},
  {"compaction-sleep-interval", duration, "10ms", no_effect, "Pause between compaction batches."},
  {"downgrade-check-time", duration, "5s", no_effect,
   "Time between checks of the downgrade status."},
  {"bootstrap-defrag-threshold-megabytes", count, "0", no_effect,
   "Defragment at startup if that would free at least this many megabytes."},
};

constexpr server_flag unsafe[] = {
  {"force-new-cluster", boolean, field<&node_config::force_new_cluster>,
   "Start a one-member cluster from this member's data, dropping all other members. Never restart "
   "those members with their old data."},
  {"unsafe-no-fsync", boolean, "false", no_effect,
   "Acknowledge writes without fsync. Troupe always syncs."},
};

constexpr server_flag own[] = {
  {"auto-rejoin", boolean, field<&node_config::auto_rejoin>,
   "If this member's data is lost, corrupt or outdated, replace it in the cluster under a new ID. "
   "Set it on every member. A new cluster then forms only once all initial members have started."},
  {"leader-lease-reads", boolean, field<&node_config::leader_lease_reads>,
   "Let the leader serve linearizable reads under a lease, without a ReadIndex round trip. Set it "
   "on every member. Reads can be stale if a member's clock runs more than 10% fast or slow."},
  {"leader-priority", count, field<&node_config::leader_priority>,
   "Leadership moves to the healthy voter with the highest priority. A member with 0 leads only "
   "until it can hand over."},
  {"witness", list, field<&node_config::witness, &witness_config::urls>,
   "Comma-separated URLs of one key in another Troupe or etcd cluster, such as "
   "https://host:2379/pairs/a for the key /pairs/a. With it, a cluster of two voters survives the "
   "loss of either. Set it on both."},
  {"witness-user", text, field<&node_config::witness, &witness_config::user>,
   "User to log in as at the witness. It must be allowed to read and write the key."},
  {"witness-password-file", text, field<&node_config::witness, &witness_config::password_file>,
   "Path to a file whose first line is the password of --witness-user."},
  {"witness-trusted-ca-file", text, field<&node_config::witness, &witness_config::ca_file>,
   "Path to the CA certificates that verify the witness. If empty, the system's CAs."},
  {"witness-cert-file", text, field<&node_config::witness, &witness_config::cert_file>,
   "Path to the client certificate for the witness."},
  {"witness-key-file", text, field<&node_config::witness, &witness_config::key_file>,
   "Path to the private key for --witness-cert-file."},
  {"memory-budget-bytes", bytes, field<&node_config::memory_budget_bytes>,
   "Memory for caches, write buffers and unsent responses, at least 64M. If the flag is not set, "
   "the default is lowered until three times the budget plus 256 MiB fits the cgroup limit."},
  {"snapshot-bytes-per-second", bytes,
   field<&node_config::snapshot_bytes_per_second>.within(1 << 20, INT64_C(1) << 40),
   "Highest rate at which this member sends snapshots to all other members together, at least 1M. "
   "Lower it for a link that is shared with other traffic."},
  {"max-response-bytes", bytes, field<&node_config::max_response_bytes>.within(1024, INT32_MAX),
   "Maximum size of one response, from 1k to 2147483647."},
  {"max-txn-read-keys", count, field<&node_config::max_txn_read_keys>,
   "Maximum number of keys that the compares and ranges of one transaction may read. 0 means no "
   "limit."},
  {"max-txn-read-bytes", bytes, field<&node_config::max_txn_read_bytes>,
   "Maximum number of bytes that the compares and ranges of one transaction may read. 0 means no "
   "limit."},
  {"client-io-threads", count,
   field<&node_config::threads, &thread_config::edge_systems>.within(1, 64),
   "Number of I/O threads for the client port, from 1 to 64. If the flag is not set, the default "
   "is raised on 8 or more available CPUs, as far as the memory budget allows.",
   "1"},
  {"inline-actors", boolean, field<&node_config::threads, &thread_config::inline_actors>,
   "Run an idle actor on the thread that sent it a message, which saves thread wake-ups. If false, "
   "all such actors run on the scheduler."},
  {"skiplist-memtable", boolean, field<&node_config::skiplist_memtable>,
   "Use RocksDB's own memtable, a skip list, instead of Troupe's B+-tree. The files are the same."},
  {"snapshot-format", text, "troupe", honoured,
   "Format of the backups that the Snapshot call sends: troupe, or etcd for jobs that use etcd's "
   "own tools."},
  {"metrics-folder-names", boolean, "true", honoured,
   "Name the fullest folders with a quota in /metrics, or, with auth or client certificates, only "
   "the quotas. With false, it shows only the highest usage."},
  {"record-authors", text, "on", honoured,
   "Store the time, user and client address of each change that this member receives: on, "
   "no-addresses or off."},
  {"console", text, "loopback", honoured,
   "Where to serve the web console at /console/: loopback (client listeners on loopback "
   "addresses), on (all client listeners that serve HTTP) or off. It needs --enable-grpc-gateway."},
  {"listen-subscription-urls", urls, "", honoured,
   "Comma-separated loopback URLs at which local C++ programs subscribe to changes as remote CAF "
   "actors. If empty, the subscription port is disabled."},
  {"max-remote-subscriptions", count, field<&node_config::max_remote_subscriptions>.at_least(1),
   "Maximum number of subscriptions on the subscription port."},
  {"config-file", text, "", honoured,
   "Path to a YAML configuration file whose keys are flag names. All other flags and environment "
   "variables are then ignored."},
  {"check", boolean, "false", honoured,
   "Check the settings, certificates and data directory, list all problems and ignored settings, "
   "and exit. Binds no port and writes no file, so etcd or a member may be running."},
  {"version", boolean, "false", honoured,
   "Print the versions of Troupe and its libraries, and exit."},
  {"help", boolean, "false", honoured, "Print this help and exit. Same as -h."},
};

} // namespace

flag_section::flag_section(std::string_view title, std::span<const server_flag> rows,
                           bool is_deprecated)
    : title{title}, flags{rows.begin(), rows.end()}, is_deprecated{is_deprecated} {
  for (auto& one : flags)
    if (one.preset.empty() && one.field.preset != nullptr)
      one.preset = one.field.preset(one.kind);
}

std::span<const flag_section> flag_sections() {
  static const flag_section sections[] = {
    {"Member", member},
    {"Clustering", clustering},
    {"Security", security},
    {"Auth", auth},
    {"Profiling and Monitoring", monitoring},
    {"Logging", logging},
    {"Distributed tracing", tracing},
    {"Features", features},
    {"Unsafe feature", unsafe},
    {"Troupe", own},
    {"Deprecated etcd flags", deprecated_flags(), true},
  };
  return sections;
}

} // namespace troupe::options
