#pragma once

#include "actors/runtime/resources/thread_defaults.hpp"
#include "actors/runtime/tls/tls_options.hpp"
#include "messages/clock.hpp"
#include "messages/console_file.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe {

namespace storage {

class file_system;

} // namespace storage

/// Where a listener binds.
struct listen_address {
  /// An IP literal without brackets; empty means every interface.
  std::string host;
  /// 0 lets the system choose.
  std::uint16_t port = 0;
  /// Connections use TLS (`https`, `unixs`), with `node_config::client_tls`. An address that is
  /// listed twice, with and without it, accepts both. Peer listeners use `node_config::peer_tls`;
  /// if that is set and none of them has this flag, all of them get it.
  bool tls = false;
  /// If not empty, the path of a Unix domain socket, and `host` and `port` are not used.
  std::string unix_path = {};

  friend bool operator==(const listen_address&, const listen_address&) = default;
};

/// HTTP/2 PING rules of the client port.
struct keepalive_config {
  /// A client that pings more often gets GOAWAY.
  std::chrono::nanoseconds min_client_interval = std::chrono::seconds{5};
  /// How often we ping a quiet client; zero: never.
  std::chrono::nanoseconds interval = std::chrono::hours{2};
  /// How long a ping of ours may stay without answer before the connection closes.
  std::chrono::nanoseconds timeout = std::chrono::seconds{20};
};

/// Compaction that nobody has to ask for. At most one of the two is positive; both zero: off.
struct auto_compaction_config {
  /// Keep the history of this span.
  std::chrono::nanoseconds period{0};
  /// Keep this many revisions.
  std::int64_t revisions = 0;
};

/// One of the members that found a cluster together.
struct founding_member {
  std::string name;
  /// At least one; sorted. Its id is derived from them.
  std::vector<std::string> peer_urls;

  friend bool operator==(const founding_member&, const founding_member&) = default;
};

/// Who gets a thread of its own.
struct thread_config {
  /// Nobody, for a simulation: a detached actor has a thread even under the test scheduler.
  static thread_config none();

  bool detach_storage = true;
  bool detach_applier = true;
  bool detach_member = false;
  bool detach_history = true;
  /// Who sends snapshots and who takes them in.
  bool detach_snapshots = true;
  /// Large answers take long to write as JSON.
  bool detach_gateway = true;
  /// Threads for reads of single keys; 0 answers them on the scheduler.
  unsigned point_readers = default_threads().point_readers;
  /// Lists may take long.
  bool detach_list_readers = true;
  /// Workers of the core system's scheduler; 0 chooses the number from the available CPUs.
  unsigned scheduler_workers = 0;
  /// Actor systems on the client port, each with one multiplexer thread; at least 1.
  unsigned edge_systems = default_threads().client_io_threads;
  /// Threads for bcrypt and for signing JWTs; 0 runs them on the scheduler.
  unsigned password_workers = default_threads().password_workers;
  /// Runs an idle actor on the thread that sent it a message, which saves a thread wake-up. If
  /// false, every actor that is not detached runs on a scheduler.
  bool inline_actors = true;
};

inline thread_config thread_config::none() {
  return {.detach_storage = false,
          .detach_applier = false,
          .detach_member = false,
          .detach_history = false,
          .detach_snapshots = false,
          .detach_gateway = false,
          .point_readers = 0,
          .detach_list_readers = false,
          .edge_systems = 1,
          .password_workers = 0};
}

/// Which client listeners serve the web console.
enum class console_mode : std::uint8_t { loopback, on, off };

/// What a member records of the changes that it receives.
enum class author_recording : std::uint8_t { on, no_addresses, off };

/// A key in another Troupe or etcd cluster, with which two voters survive the loss of either. See
/// docs/operate/topologies.md.
struct witness_config {
  /// "https://host:port/key" or "http://host:port/key", for one or more members of that cluster.
  /// Empty: no witness.
  std::vector<std::string> urls = {};
  std::string user = {};
  /// Holds the user's password, in its first line.
  std::filesystem::path password_file = {};
  /// PEM files. Without `ca_file`, the system's CAs apply.
  std::filesystem::path ca_file = {};
  std::filesystem::path cert_file = {};
  std::filesystem::path key_file = {};
};

/// All that a node is told at launch. The daemon fills it from flags; a test or a program of its
/// own fills it directly. Every default is the daemon's.
struct node_config {
  /// Shown in the member list; not an identity.
  std::string name = "default";

  /// Holds everything this member must not lose; created with mode 0700, locked while the node
  /// runs.
  std::filesystem::path data_dir = "default.troupe";

  /// gRPC and plain HTTP on the same port. At least one.
  std::vector<listen_address> listen_client = {{"127.0.0.1", 2379}};
  /// Plain HTTP with metrics and health alone, which are on the client port too. None: not at all.
  std::vector<listen_address> listen_metrics = {};
  /// Open also while the cluster has one member: the next one has to find it.
  std::vector<listen_address> listen_peer = {{"127.0.0.1", 2380}};
  /// For the peer listeners with TLS, and for connections to peers. None: plaintext, for loopback
  /// or a network that is trusted like the machine itself.
  std::optional<tls::tls_options> peer_tls;
  /// Where programs watch as remote actors (actors/watch/remote_subscription.hpp): loopback
  /// addresses. None: not at all.
  std::vector<listen_address> listen_subscription = {};

  /// What MemberList shows; sorted. The peer URLs and the token also make up the ids of member and
  /// cluster, once, when the data directory is created.
  std::vector<std::string> advertise_client_urls = {"http://localhost:2379"};
  std::vector<std::string> advertise_peer_urls = {"http://localhost:2380"};
  std::string cluster_token = "etcd-cluster";
  /// Who founds the cluster when the data directory is created, the same on each of them; this
  /// member is the one with `advertise_peer_urls`. Empty: it alone.
  std::vector<founding_member> initial_cluster;
  /// The cluster runs already and this member was added to it: `initial_cluster` names whom to ask.
  /// Counts only until the data directory is founded and the log tells of this member.
  bool join_existing = false;
  /// What is in the data directory becomes a cluster of this member alone, whatever the others
  /// were; none of them may come back.
  bool force_new_cluster = false;

  /// A leader's heartbeat, and how long a follower waits for one before it campaigns (up to twice
  /// that, by chance). 5 * heartbeat_interval_ms <= election_timeout_ms <= 50000.
  std::uint32_t heartbeat_interval_ms = 100;
  std::uint32_t election_timeout_ms = 1000;
  /// Shortens the first election timeout after a start. Needs `pre_vote`.
  bool initial_election_tick_advance = true;

  /// Who would campaign first asks whether it could win: one that merely lost touch disturbs
  /// nobody.
  bool pre_vote = true;

  /// The leader answers linearizable reads without asking the others while a quorum of them has
  /// promised to elect nobody else (thesis 6.4.1). Right only while the clocks of members, as they
  /// count seconds, are wrong by at most a tenth; the setting is for all members.
  bool leader_lease_reads = false;

  /// Learners that the cluster may have.
  std::uint32_t max_learners = 1;

  /// Changes of the membership that endanger the quorum are refused.
  bool strict_reconfig_check = true;

  /// Size of the state at which the member raises NOSPACE; negative: no limit.
  std::int64_t quota_bytes = std::int64_t{2} << 30;

  /// Operations in one level of a transaction.
  std::uint32_t max_txn_ops = 128;

  /// Largest encoded proposal. A message of the client port may be 512 KiB larger.
  std::uint32_t max_request_bytes = 1'572'864;

  /// HTTP/2 streams that one connection may have open.
  std::uint32_t max_concurrent_streams = 4'294'967'295U;

  keepalive_config keepalive;
  auto_compaction_config auto_compaction;

  /// The JSON gateway is served (/v3/...).
  bool json_gateway = true;

  /// Origins besides the member's own whose pages may use the client port, as browsers send them
  /// ("http://host:port"). "*": every one, except where a client certificate is required.
  std::vector<std::string> cors = {};

  /// Names under which plaintext HTTP requests may address this member, without port; a request for
  /// another is refused, so that no page can reach it by a name of its own. "*" or none: every one.
  std::vector<std::string> host_whitelist = {"*"};

  /// How often a quiet watch that asks for it is told that it has missed nothing; at least 100 ms.
  std::chrono::nanoseconds watch_progress_notify_interval = std::chrono::minutes{10};

  /// Read all keys at the start, before anybody is served, and compare them with what was written;
  /// not right after they came from another member.
  bool check_state = false;
  /// The period of the scrub, which then also makes that comparison. 0: a day, without it.
  std::chrono::seconds check_state_interval{0};

  /// Metrics tell how long calls take, per method.
  bool extensive_metrics = false;

  /// Files of the Raft log (storage/raft_log/raft_log.hpp), and how far one is filled ahead; whole
  /// blocks.
  std::uint64_t log_segment_bytes = std::uint64_t{64} << 20;
  std::uint64_t log_fill_bytes = std::uint64_t{1} << 20;

  /// Applied entries that are kept in memory for members that lag behind; older ones are read from
  /// the files of the log, and who needs what is not there any more gets a snapshot.
  std::uint64_t log_tail_bytes = std::uint64_t{16} << 20;

  /// Files of the log that are kept on a leader's disk for members that catch up, beyond what it
  /// needs itself, take so much at most. 0: as much as the state may take (`quota_bytes`, or 64 GiB
  /// where that has no limit), and 1 GiB at least. Then a member that gets a snapshot finds the
  /// entries after it, as long as snapshots travel faster than writes arrive.
  std::uint64_t catch_up_log_bytes = 0;

  /// So much of the newest entries stays in the files of the log, on every member: who is away for
  /// a moment gets what it missed, also from a leader that was elected meanwhile. No more than a
  /// sixteenth of what the state may take.
  std::uint64_t newest_log_bytes = std::uint64_t{128} << 20;

  /// Snapshots travel in pieces of this size, at up to this rate to all members together. While
  /// writes take over 100 ms, the sender slows down, but not below 40 MiB/s.
  std::uint32_t snapshot_chunk_bytes = std::uint32_t{128} << 10;
  std::uint64_t snapshot_bytes_per_second = std::uint64_t{1} << 30;

  /// Between two ticks of Raft the pieces leave in so many steps; 1 at least. What leaves by the
  /// same connections waits for those of one step.
  unsigned snapshot_steps_per_tick = 10;

  /// The store's caches and write buffers, and the output not yet sent to clients, are shares of
  /// this, or of 16 MiB if it is less. It also sets the limit on requests in memory.
  std::uint64_t memory_budget_bytes = std::uint64_t{512} << 20;

  thread_config threads;

  /// Chance of this node (election timeouts); 0 draws a seed from the system.
  std::uint64_t random_seed = 0;

  /// Null: CLOCK_MONOTONIC.
  std::shared_ptr<clock> time;

  /// Null: the disk.
  std::shared_ptr<storage::file_system> files;

  /// Called at most once, when a broken invariant or a failed sync has stopped the node. See
  /// "Threads and callbacks" in docs/develop/library.md.
  std::function<void(const std::string& reason)> on_fatal;

  /// Called at most once, on any thread: the cluster has removed this member for good. It answers
  /// nothing any more that takes a leader, and its data directory is of no further use.
  std::function<void()> on_removed;

  // New fields go last, so that existing aggregate initializers keep compiling.

  /// Directory for the Raft log of a new data directory, which records it. Empty: `data_dir`/log.
  std::filesystem::path wal_dir = {};

  /// Largest response to one request. A write is applied even if its response is refused.
  std::uint32_t max_response_bytes = 2'147'483'647;

  /// Live keys, and their bytes, that the comparisons and ranges of one transaction may read. 0: no
  /// limit. The limits of the member that proposes a transaction apply on all members.
  std::uint64_t max_txn_read_keys = 5'000'000;
  std::uint64_t max_txn_read_bytes = std::uint64_t{4} << 30;

  /// A request that takes longer to apply or read is logged and counted as slow.
  std::chrono::nanoseconds warning_apply_duration = std::chrono::milliseconds{100};
  /// A unary call that takes longer from request to response is logged.
  std::chrono::nanoseconds warning_unary_request_duration = std::chrono::milliseconds{300};

  /// Listeners for HTTP alone. If there are any, `listen_client` serves gRPC alone.
  std::vector<listen_address> listen_client_http = {};
  /// For the client, HTTP and metrics listeners that have `listen_address::tls`.
  std::optional<tls::tls_options> client_tls = {};
  /// The common name of a verified client certificate is the user of calls without a token.
  bool client_cert_auth = false;

  /// "simple", or "jwt" and its options, as in `--auth-token`.
  std::string auth_token = "simple";
  /// A simple token expires on a member after it has not been used there for this long.
  std::chrono::seconds auth_token_ttl{300};
  /// The bcrypt cost of new password hashes, from 4 to 31.
  std::uint32_t bcrypt_cost = 10;

  /// Remote subscriptions that the node serves at a time. Further ones end with `loss::too_many`.
  std::uint32_t max_remote_subscriptions = 10'000;

  /// Serves etcd's v2 API under /v2/. Every member applies v2 writes, with or without it.
  bool enable_v2 = false;

  /// The console is served only with `json_gateway` and `console_files`.
  console_mode console = console_mode::loopback;
  /// The daemon sets these; the libraries do not contain them.
  std::vector<console_file> console_files = {};

  /// Uses RocksDB's own memtable, a skip list, instead of Troupe's. The files are the same.
  bool skiplist_memtable = false;

  /// A member whose data is lost, corrupt or outdated replaces itself under a new id, and lets the
  /// others do so. `node::launch` then blocks until a quorum admits it or, for a new cluster, until
  /// all of `initial_cluster` are being launched: give each its own thread.
  bool auto_rejoin = false;

  /// The IP address from which this member connects to its peers. Empty: the kernel chooses.
  std::string peer_local_address = {};

  /// Admits lease revocations up to twice the apply backlog at which other writes are refused. It
  /// must be set on the member that receives the request and on the leader.
  bool prioritize_revocations = false;

  /// The Snapshot call sends etcd's format instead of Troupe's. It is built in the data directory.
  bool etcd_snapshots = false;

  /// Shown to every client as `cmdline` in /debug/vars, so it must hold no credentials.
  std::vector<std::string> command_line = {};

  /// Leadership moves to the healthy voter with the highest priority. A member with 0 leads only
  /// until it can hand over. It replaces a priority set at run time only when it changes.
  std::uint32_t leader_priority = 100;

  witness_config witness = {};

  /// Stores the time, the user and the client's address with each change that this member receives.
  author_recording record_authors = author_recording::on;

  /// /metrics names the fullest folders with a quota, or, with auth or client certificates, only
  /// the quotas. Otherwise it shows only the highest usage.
  bool metrics_folder_names = true;
};

} // namespace troupe
