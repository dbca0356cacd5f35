#include "apps/troupe-bench/options/flag_table.hpp"

#include <algorithm>
#include <array>

namespace troupe::bench {

namespace {

constexpr std::array all_flags{
  // clang-format off
  bench_flag{"connections", &settings::connections, 1, "N", "Number of connections, spread evenly over the endpoints."},
  bench_flag{"streams", &settings::streams, 1, "N", "Total number of HTTP/2 streams, spread over the connections. For unary calls, the number of calls in flight."},
  bench_flag{"threads", &settings::threads, 1, "N", "Number of client threads; at most --connections."},
  bench_flag{"total", &settings::total, 0, "N", "Number of calls. With 0, or with only --duration given, calls continue until --duration has passed."},
  bench_flag{"duration", &settings::duration_seconds, 0, "SECONDS", "Stop starting calls after this many seconds. 0 means no time limit."},
  bench_flag{"rate", &settings::rate, 0, "PER_SECOND", "Start this many calls per second (open loop) and measure latency from each call's scheduled start. With 0, a stream starts its next call when the last one completes (closed loop)."},
  bench_flag{"key-space", &settings::keys, 1, "N", "Number of distinct keys. Call i uses key number (--first + i) modulo N. Key order is pseudo-random."},
  bench_flag{"keys", &settings::keys, 0, "N", "Number of distinct keys to watch. 1 puts all watchers on one key; 0 gives each watcher its own key."},
  bench_flag{"first", &settings::first, 0, "N", "Number of the key that the first call uses."},
  bench_flag{"key-size", &settings::key_size, 1, "BYTES", "Key length in bytes, not counting --prefix."},
  bench_flag{"value-size", &settings::value_size, 0, "BYTES", "Value length in bytes. Values are incompressible, except in kubernetes-nodes and kubernetes-scale."},
  bench_flag{"prefix", &settings::prefix, 0, "TEXT", "Prefix of every key."},
  bench_flag{"seed", &settings::seed, 0, "N", "Seed from which keys and values are generated."},
  bench_flag{"serializable", &settings::serializable, 0, "", "Use serializable reads, which a member serves locally, instead of linearizable reads."},
  bench_flag{"keys-per-range", &settings::keys_per_range, 1, "N", "Keys to read per call. Above 1, each call is a range read with this limit, within --prefix."},
  bench_flag{"from-prefix", &settings::from_prefix, 0, "", "Make every call a range read of the first --keys-per-range keys of --prefix."},
  bench_flag{"verify", &settings::verify, 0, "N", "Check that the first N responses contain the values that 'put' writes with the same key and value flags."},
  bench_flag{"watchers", &settings::watchers, 1, "N", "Number of watchers to create."},
  bench_flag{"pipeline", &settings::pipeline, 1, "N", "Number of watch create requests in flight on each stream."},
  bench_flag{"on-key", &settings::on_key, 0, "N", "Number of watchers on the key that is written; the others watch unrelated keys. 0 means all watchers."},
  bench_flag{"puts", &settings::puts, 1, "N", "Number of puts. Each starts after the previous event has reached every watcher of the key. Not used with --steady."},
  bench_flag{"steady", &settings::steady, 0, "", "Write the key continuously for --duration, at --rate or in a closed loop, instead of making --puts single puts."},
  bench_flag{"stall", &settings::stall, 0, "N", "Number of streams that watch the key but stop reading, to simulate slow clients. Requires --steady."},
  bench_flag{"hold", &settings::hold_seconds, 0, "SECONDS", "Keep the watchers open for this many seconds before the final measurement."},
  bench_flag{"leases", &settings::leases, 1, "N", "Number of leases to grant."},
  bench_flag{"ttl", &settings::ttl_seconds, 1, "SECONDS", "Time to live of each lease in seconds."},
  bench_flag{"together", &settings::together, 0, "", "Shorten the TTL of later grants so that all leases expire within the same second."},
  bench_flag{"attach", &settings::attach, 0, "", "Attach a key to each lease and detect expiry by watching for its deletion, instead of polling the lease list."},
  bench_flag{"renewal-rate", &settings::renewal_rate, 0, "PER_SECOND", "Lease renewals per second."},
  bench_flag{"page-rate", &settings::page_rate, 0, "PER_SECOND", "List pages per second. A page has up to --keys-per-range keys."},
  bench_flag{"nodes", &settings::nodes, 1, "N", "Number of Kubernetes nodes. Each has a node lease and pods of --value-size bytes: 30 in kubernetes-nodes, 9 in kubernetes-scale. The call rates grow with this number."},
  bench_flag{"churn", &settings::churn, 0, "FACTOR", "Factor for the rates of pods and events. At 1, 100,000 nodes start 500 pods and create 2,500 events per second."},
  bench_flag{"speed", &settings::speed, 0, "FACTOR", "Factor for all rates. At 1, a node renews its lease every 10 s, and compactions and each API server's lists of all objects are 5 minutes apart."},
  bench_flag{"random-values", &settings::random_values, 0, "", "Write incompressible values, as with encryption at rest."},
  bench_flag{"compact-other-keys", &settings::compact_other_keys, 0, "", "Run on a store that has other keys, although the compactions discard their history."},
  bench_flag{"items", &settings::total, 1, "N", "Number of items to pass through the queue. Each takes three calls."},
  bench_flag{"backlog", &settings::keys, 1, "N", "Number of items that wait in the queue."},
  bench_flag{"clients", &settings::clients, 1, "N", "Number of clients. Each has its own connection, lease and watch stream."},
  bench_flag{"quiet-watches", &settings::quiet_watches, 1, "N", "Watches per client on its own keys and prefixes, which last changed at random points of the history. At least 1."},
  bench_flag{"busy-watches", &settings::busy_watches, 0, "N", "Watches per client on the 100 shared keys and prefixes that get most of the steady writes."},
  bench_flag{"history", &settings::history_megabytes, 0, "MEGABYTES", "Total size of the unwatched values that are written before the measured phase."},
  bench_flag{"write-rate", &settings::rate, 0, "PER_SECOND", "Steady writes per second. Every tenth changes a quiet key. 0 disables them."},
  bench_flag{"writer-endpoints", &settings::writer_endpoint_list, 0, "HOST:PORT[,...]", "Endpoints for the writes and lease grants, such as the members behind a relay. The default is --endpoints."},
  bench_flag{"disconnect", &settings::disconnect, 0, "", "Close all client connections at once, instead of waiting up to --timeout for a server to fail."},
  bench_flag{"calls-to", &settings::calls_to, 0, "FILE", "Write one line per call to FILE: its scheduled start (CLOCK_MONOTONIC) and its latency, both in nanoseconds."},
  bench_flag{"endpoints", &settings::endpoint_list, 0, "HOST:PORT[,...]", "Comma-separated client addresses of the members, as host:port or as http, https, unix or unixs URLs. Any TLS flag turns TLS on for host:port and unix."},
  bench_flag{"cacert", &settings::ca_file, 0, "FILE", "Path to the CA certificates that verify the server's TLS certificate. The default is the system's CAs."},
  bench_flag{"cert", &settings::certificate_file, 0, "FILE", "Path to the TLS client certificate."},
  bench_flag{"key", &settings::key_file, 0, "FILE", "Path to the private key for --cert."},
  bench_flag{"insecure-skip-tls-verify", &settings::skip_verify, 0, "", "Do not verify the server's TLS certificate."},
  bench_flag{"user", &settings::user, 0, "NAME[:PASSWORD]", "Log in as this user, and again whenever the token expires."},
  bench_flag{"password", &settings::password, 0, "TEXT", "Password for --user, if that does not include one."},
  bench_flag{"server-pid", &settings::server_pid, 0, "PID", "Also report the CPU time and resident memory of this local process. 0 disables the report."},
  bench_flag{"handshake", &settings::handshake, 0, "", "Print 'begin' before the measured phase and 'end' after it, and each time wait for a line on standard input, so that a script can sample the servers."},
  bench_flag{"timeout", &settings::timeout_seconds, 0, "SECONDS", "Fail if no response arrives for this many seconds, or if an event is this late."},
  bench_flag{"output", &settings::output, 0, "text|json", "Output format: a text report, or one line of JSON."},
  // clang-format on
};

constexpr std::array common{
  preset{"endpoints", "127.0.0.1:2379"},
  preset{"cacert", ""},
  preset{"cert", ""},
  preset{"key", ""},
  preset{"insecure-skip-tls-verify", ""},
  preset{"user", ""},
  preset{"password", ""},
  preset{"server-pid", "0"},
  preset{"handshake", ""},
  preset{"timeout", "30"},
  preset{"output", "text"},
};

constexpr std::array put_flags{
  preset{"connections", "20"},  preset{"streams", "1000"}, preset{"threads", "1"},
  preset{"total", "100000"},    preset{"duration", "0"},   preset{"rate", "0"},
  preset{"key-space", "10000"}, preset{"first", "0"},      preset{"key-size", "32"},
  preset{"value-size", "256"},  preset{"prefix", ""},      preset{"seed", "0"},
  preset{"calls-to", ""},
};

constexpr std::array range_flags{
  preset{"connections", "20"},  preset{"streams", "1000"}, preset{"threads", "1"},
  preset{"total", "100000"},    preset{"duration", "0"},   preset{"rate", "0"},
  preset{"key-space", "10000"}, preset{"first", "0"},      preset{"key-size", "32"},
  preset{"value-size", "256"},  preset{"prefix", ""},      preset{"seed", "0"},
  preset{"serializable", ""},   preset{"verify", "0"},     preset{"keys-per-range", "1"},
  preset{"from-prefix", ""},    preset{"calls-to", ""},
};

constexpr std::array watch_create_flags{
  preset{"connections", "50"}, preset{"streams", "1000"}, preset{"watchers", "100000"},
  preset{"keys", "0"},         preset{"pipeline", "10"},  preset{"prefix", "watched/"},
  preset{"seed", "0"},         preset{"hold", "0"},
};

constexpr std::array watch_fanout_flags{
  preset{"connections", "50"}, preset{"streams", "1000"},   preset{"watchers", "10000"},
  preset{"on-key", "0"},       preset{"pipeline", "10"},    preset{"prefix", "watched/"},
  preset{"seed", "0"},         preset{"value-size", "256"}, preset{"puts", "10"},
  preset{"steady", ""},        preset{"rate", "0"},         preset{"duration", "10"},
  preset{"stall", "0"},
};

constexpr std::array lease_grant_flags{
  preset{"connections", "20"}, preset{"streams", "1000"}, preset{"threads", "1"},
  preset{"total", "100000"},   preset{"duration", "0"},   preset{"rate", "0"},
  preset{"ttl", "3600"},       preset{"calls-to", ""},
};

constexpr std::array lease_keepalive_flags{
  preset{"connections", "20"}, preset{"streams", "1000"}, preset{"leases", "1000"},
  preset{"ttl", "60"},         preset{"total", "100000"}, preset{"duration", "0"},
  preset{"rate", "0"},
};

constexpr std::array lease_expire_flags{
  preset{"connections", "20"}, preset{"streams", "1000"}, preset{"leases", "10000"},
  preset{"ttl", "10"},         preset{"together", ""},    preset{"attach", ""},
  preset{"prefix", "leased/"},
};

constexpr std::array kubernetes_flags{
  preset{"connections", "1"},  preset{"streams", "32"},      preset{"duration", "10"},
  preset{"rate", "500"},       preset{"renewal-rate", "50"}, preset{"page-rate", "4"},
  preset{"key-space", "2000"}, preset{"value-size", "2048"}, preset{"keys-per-range", "500"},
  preset{"leases", "100"},     preset{"ttl", "60"},          preset{"prefix", "bench/objects/"},
};

constexpr std::array kubernetes_nodes_flags{
  preset{"nodes", "5000"},          preset{"duration", "300"},
  preset{"value-size", "5000"},     preset{"prefix", "bench/registry/"},
  preset{"compact-other-keys", ""},
};

constexpr std::array kubernetes_scale_flags{
  preset{"nodes", "5000"},
  preset{"duration", "1800"},
  preset{"churn", "1"},
  preset{"speed", "1"},
  preset{"value-size", "10000"},
  preset{"random-values", ""},
  preset{"prefix", "bench/registry/"},
  preset{"compact-other-keys", ""},
};

constexpr std::array queue_flags{
  preset{"items", "5000"},
  preset{"backlog", "100"},
  preset{"value-size", "256"},
  preset{"prefix", "bench/queue/"},
};

constexpr std::array fleet_flags{
  preset{"clients", "200"},    preset{"quiet-watches", "2"},
  preset{"busy-watches", "2"}, preset{"ttl", "10"},
  preset{"history", "50"},     preset{"value-size", "1000"},
  preset{"write-rate", "20"},  preset{"writer-endpoints", ""},
  preset{"disconnect", ""},    preset{"prefix", "bench/fleet/"},
  preset{"seed", "0"},
};

constexpr std::array all_commands{
  command_entry{command::put, "put", "Measures put throughput and latency.", put_flags,
                "  troupe-bench put --total 1000000 --key-space 1000000\n"
                "  troupe-bench put --rate 5000 --duration 30 --server-pid $(pidof troupe)\n"},
  command_entry{command::range, "range",
                "Measures read throughput and latency on keys that 'put' has written.", range_flags,
                "  troupe-bench range --serializable\n"
                "  troupe-bench range --keys-per-range 100 --duration 10\n"},
  command_entry{command::watch_create, "watch-create",
                "Measures the rate of watch creation and the server's memory per watcher.",
                watch_create_flags,
                "  troupe-bench watch-create --watchers 100000 --server-pid $(pidof troupe)\n"
                "  troupe-bench watch-create --keys 1\n"},
  command_entry{
    command::watch_fanout, "watch-fanout",
    "Measures event latency to many watchers of one key, and checks delivery.", watch_fanout_flags,
    "  troupe-bench watch-fanout --watchers 10000 --puts 20\n"
    "  troupe-bench watch-fanout --watchers 1000 --on-key 10 --steady --rate 1000 --stall 1\n"},
  command_entry{command::lease_grant, "lease-grant", "Measures lease grant throughput and latency.",
                lease_grant_flags, "  troupe-bench lease-grant --total 1000000\n"},
  command_entry{command::lease_keepalive, "lease-keepalive",
                "Measures lease renewals, with one renewal in flight per stream.",
                lease_keepalive_flags,
                "  troupe-bench lease-keepalive --leases 10000 --rate 5000 --duration 30\n"},
  command_entry{command::lease_expire, "lease-expire",
                "Measures how long after their TTL leases expire.", lease_expire_flags,
                "  troupe-bench lease-expire --leases 100000 --ttl 20 --together --attach\n"},
  command_entry{command::kubernetes, "kubernetes",
                "Measures a mix of watched compare-and-puts, lease renewals and paged lists.",
                kubernetes_flags, "  troupe-bench kubernetes --rate 1000 --duration 30\n"},
  command_entry{command::kubernetes_nodes, "kubernetes-nodes",
                "Measures a model of a Kubernetes cluster.", kubernetes_nodes_flags,
                "  troupe-bench kubernetes-nodes --nodes 500 --duration 60\n"},
  command_entry{command::kubernetes_scale, "kubernetes-scale",
                "Measures a large Kubernetes cluster with its events: 170 KB per node.",
                kubernetes_scale_flags,
                "  troupe-bench kubernetes-scale --nodes 1000 --duration 60 --speed 10\n"},
  command_entry{command::queue, "queue",
                "Measures a queue: one client appends a key, gets the first key and deletes it.",
                queue_flags, "  troupe-bench queue --items 20000\n"},
  command_entry{
    command::fleet, "fleet",
    "Measures how clients with leases and watches recover when you kill or restart a server.",
    fleet_flags,
    "  troupe-bench fleet --clients 2000 --endpoints 10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379\n"
    "  troupe-bench fleet --disconnect --prefix unused/ --history 1000 --server-pid $(pidof "
    "troupe)\n"},
};

} // namespace

std::span<const command_entry> commands() {
  return all_commands;
}

std::span<const preset> common_flags() {
  return common;
}

const bench_flag* find_flag(std::string_view name) {
  const auto* found = std::find_if(all_flags.begin(), all_flags.end(),
                                   [&](const bench_flag& each) { return each.name == name; });
  return found == all_flags.end() ? nullptr : found;
}

const command_entry* find_command(std::string_view name) {
  const auto* found = std::find_if(all_commands.begin(), all_commands.end(),
                                   [&](const command_entry& each) { return each.name == name; });
  return found == all_commands.end() ? nullptr : found;
}

} // namespace troupe::bench
