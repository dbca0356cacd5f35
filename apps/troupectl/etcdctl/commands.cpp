#include "apps/troupectl/etcdctl/commands.hpp"

#include "apps/troupectl/etcdctl/auth_commands.hpp"
#include "apps/troupectl/etcdctl/kv_requests.hpp"
#include "apps/troupectl/etcdctl/offline.hpp"
#include "apps/troupectl/etcdctl/watch_arguments.hpp"
#include "apps/troupectl/help.hpp"

namespace troupe::ctl {

namespace {

constexpr flag stopped_member_flag{"data-dir", flag_kind::text, "",
                                   "Path to the data directory of a stopped member"};

int defrag_online_or_offline(context& it) {
  return it.flags().given("data-dir") ? offline_defrag(it) : defrag(it);
}

} // namespace

std::vector<command> etcdctl_commands() {
  constexpr std::string_view by_name =
    "troupectl also accepts the member's name in place of its ID.";
  static const std::vector<flag> defrag_flags{cluster_flags.front(), stopped_member_flag};
  static const std::vector<flag> move_leader_flags{
    {"find-leader", flag_kind::boolean, "false",
     "Contact the leader even if it is not among the endpoints", 0, "", true}};
  std::vector<command> table{
    {"put", "[options] <key> <value> (<value> can also be given from stdin)",
     "Puts the given key into the store", put, put_flags,
     "put greeting hello\n"
     "put greeting --prev-kv 'good day'\n"
     "put session value --lease=1234abcd\n"
     "put config < config.yaml",
     "When <value> begins with '-', it is read as a flag; put '--' before it:\n"
     "put <key> -- <value>\n"
     "Without <value> and without --ignore-value it is read from standard input."},
    {"get", "[options] <key> [range_end]", "Gets the key or a range of keys", get,
     get_command_flags,
     "get greeting\n"
     "get --prefix /services/ --keys-only\n"
     "get a c\n"
     "get greeting --rev=2 -w json\n"
     "get '' --prefix --count-only -w fields"},
    {"del", "[options] <key> [range_end]",
     "Removes the specified key or range of keys [key, range_end)", del, del_command_flags,
     "del greeting\n"
     "del --prefix /services/old/ --prev-kv\n"
     "del --range a c"},
    {"compaction", "[options] <revision>", "Compacts the event history in etcd", compaction,
     compaction_flags,
     "compaction 1000\n"
     "compaction 1000 --physical",
     "", "compact"},
    {"txn", "[options]", "Runs requests atomically in one transaction", txn, txn_flags,
     "txn -i\n"
     "txn < transaction.txt",
     "Reads three sections from standard input, each ended by an empty line: compares, requests\n"
     "to run if all compares succeed, and requests to run otherwise. For example:\n"
     "\n"
     "value(\"greeting\") = \"hello\"\n"
     "mod(\"greeting\") > \"0\"\n"
     "\n"
     "put greeting \"good day\"\n"
     "get greeting\n"
     "\n"
     "del --prefix /greetings/\n"
     "\n"
     "A compare tests a key's ver(sion), c(reate), m(od), val(ue) or lease with =, !=, < or >."},
    {"watch", "[options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]",
     "Prints changes to a key, a prefix or a range as they happen", watch, watch_flags,
     "watch greeting\n"
     "watch --prefix /services/ --rev=1000 --prev-kv\n"
     "watch greeting -- sh -c 'echo $ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY'\n"
     "watch -i",
     "The key and the end of its range may also come from ETCDCTL_WATCH_KEY and\n"
     "ETCDCTL_WATCH_RANGE_END. The command after '--' runs for each event, with the event in\n"
     "ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE.\n"
     "With -i, lines of standard input are 'watch' with its flags and arguments, or 'progress'."},
    {"lease", "<subcommand>", "Lease related commands"},
    {"lease grant",
     "<ttl>",
     "Creates a lease with a TTL in seconds",
     lease_grant,
     {},
     "lease grant 60"},
    {"lease revoke",
     "<leaseID>",
     "Revokes a lease and deletes its keys",
     lease_revoke,
     {},
     "lease revoke 1234abcd"},
    {"lease timetolive", "<leaseID> [options]", "Prints the remaining TTL of a lease",
     lease_time_to_live, lease_time_to_live_flags, "lease timetolive 1234abcd --keys"},
    {"lease list", "", "Lists all active leases", lease_list, {}, "lease list"},
    {"lease keep-alive", "[options] <leaseID>", "Renews a lease until interrupted",
     lease_keep_alive, lease_keep_alive_flags,
     "lease keep-alive 1234abcd\nlease keep-alive 1234abcd --once"},
    {"lock", "<lockname> [exec-command arg1 arg2 ...]", "Acquires a named lock", lock, lock_flags,
     "lock backup\n"
     "lock backup --ttl=30 -- tar czf backup.tgz data",
     "Without a command, the lock is held until SIGINT or SIGTERM. A command runs with\n"
     "ETCD_LOCK_KEY and ETCD_LOCK_REV set, and its exit status is returned. If the lock is lost,\n"
     "troupectl ends the command and its descendants, and exits with 1."},
    {"elect", "<election-name> [proposal]", "Observes and participates in leader election", elect,
     elect_flags, "elect primary $(hostname)\nelect primary --listen"},
    {"member", "<subcommand>", "Membership related commands"},
    {"member add", "<memberName> [options]", "Adds a member into the cluster", member_add,
     member_add_flags,
     "member add m2 --peer-urls=http://10.0.0.2:2380\n"
     "member add m2 --peer-urls=http://10.0.0.2:2380 --learner"},
    {"member remove",
     "<memberID>",
     "Removes a member from the cluster",
     member_remove,
     {},
     "member remove 5c76a90ae78bcee7",
     by_name},
    {"member update", "<memberID> [options]", "Updates a member in the cluster", member_update,
     member_update_flags, "member update 5c76a90ae78bcee7 --peer-urls=http://10.0.0.2:2380",
     by_name},
    {"member list", "", "Lists all members in the cluster", member_list, member_list_flags,
     "member list -w table",
     "In the simple format: ID, status, name, peer URLs, client URLs, whether it is a learner."},
    {"member promote",
     "<memberID>",
     "Promotes a non-voting member in the cluster",
     member_promote,
     {},
     "member promote 5c76a90ae78bcee7",
     by_name},
    {"member replace",
     "<name or ID>",
     "Replaces a member that has lost its data with a new one at the same peer URLs",
     member_replace,
     {},
     "member replace n2",
     "Removes the member and adds it again under a new ID. Then start it with an empty data\n"
     "directory. It votes once it has caught up; a learner stays a learner. The command needs a\n"
     "quorum, and refuses while the member answers at its client URLs or at --endpoints.",
     "",
     true},
    {"endpoint", "<subcommand>", "Endpoint related commands", nullptr, cluster_flags},
    {"endpoint health",
     "",
     "Checks the health of each endpoint in --endpoints",
     endpoint_health_command,
     {},
     "endpoint health --cluster"},
    {"endpoint status",
     "",
     "Prints the status of each endpoint in --endpoints",
     endpoint_status_command,
     {},
     "endpoint status -w table",
     "In the simple format: endpoint, ID, version, storage version, db size, in use, percentage\n"
     "not in use, quota, is leader, is learner, raft term, raft index, raft applied index, "
     "errors,\n"
     "downgrade target version, downgrade enabled."},
    {"endpoint hashkv", "", "Prints the KV history hash for each endpoint in --endpoints",
     endpoint_hashkv, endpoint_hashkv_flags, "endpoint hashkv --rev=1000"},
    {"alarm", "<subcommand>", "Alarm related commands"},
    {"alarm disarm", "", "Disarms all alarms", alarm_disarm, {}, "alarm disarm"},
    {"alarm list", "", "Lists all alarms", alarm_list, {}, "alarm list"},
    {"defrag", "", "Defragments the storage of the etcd members with given endpoints",
     defrag_online_or_offline, defrag_flags, "defrag --cluster\ndefrag --data-dir=default.troupe"},
    {"snapshot", "<subcommand>", "Saves, inspects and restores backups"},
    {"snapshot save", "<filename>", "Saves a backup of a member's data to a file", snapshot_save,
     snapshot_save_flags, "snapshot save backup.db --endpoints=10.0.0.1:2379",
     "Of several endpoints, troupectl uses the first that serves a linearizable read. An existing\n"
     "file is replaced only after the new backup is complete and verified. There is no timeout\n"
     "unless --command-timeout is set."},
    {"snapshot status", "<filename>", "Verifies a backup file and prints its summary",
     snapshot_status_command, snapshot_status_flags, "snapshot status backup.db -w table",
     "Reads and verifies the whole file. The simple format prints hash, revision, total keys,\n"
     "total size and version. Total keys counts the v3 keys that exist at that revision.\n"
     "Backups of the same state have the same hash on every member. A snapshot of etcd\n"
     "is recognized too, and gets the hash that etcdutl prints."},
    {"snapshot restore", "<filename> [options]", "Restores a backup file to a new data directory",
     snapshot_restore, snapshot_restore_command_flags(),
     "snapshot restore backup.db --data-dir=new\n"
     "snapshot restore backup.db --name=m1 --data-dir=new "
     "--initial-cluster=m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380 "
     "--initial-advertise-peer-urls=http://10.0.0.1:2380",
     "The data directory must be absent or empty. A server started on it belongs to a new\n"
     "cluster. Restore the same file on each member, with the same --initial-cluster and token.\n"
     "The file may be a snapshot of etcd 3.4 to 3.7; see also 'migrate'.\n"
     "An interrupted restore leaves no usable data directory; run it again.\n"
     "At its first start, the cluster skips the revisions that clients may have seen, and ends\n"
     "locks and outdated leases. Under the names etcdctl and etcdutl, it does neither."},
    {"snapshot convert", "--to etcd <backup> <snapshot>",
     "Converts a backup file into a snapshot that etcd can restore", snapshot_convert,
     snapshot_convert_flags, "snapshot convert --to etcd backup.db etcd.db",
     "Keys keep their revisions and history. Leases, users and roles carry over; v2 data and\n"
     "alarms do not. The snapshot is for etcd 3.4 and later, and its file must not exist yet.\n"
     "It is built and verified in the directory <snapshot>.part, which needs up to twice the\n"
     "snapshot's size. An interrupted conversion leaves no snapshot; run it again.",
     "", true},
    {"move-leader", "<transferee-member-id>", "Transfers leadership to another member", move_leader,
     move_leader_flags, "move-leader 5c76a90ae78bcee7", by_name},
    {"downgrade",
     "<subcommand>",
     "Downgrades an etcd cluster to the previous minor version",
     nullptr,
     {},
     "",
     "Troupe only records a downgrade. Its data format and feature level do not change."},
    {"downgrade validate",
     "<TARGET_VERSION>",
     "Checks whether the cluster accepts a downgrade",
     downgrade_validate,
     {},
     "downgrade validate 3.6"},
    {"downgrade enable",
     "<TARGET_VERSION>",
     "Starts a downgrade of the cluster",
     downgrade_enable,
     {},
     "downgrade enable 3.6",
     "With etcd, wait until 'endpoint status' shows the target as each member's storage version,\n"
     "then replace one member at a time. Troupe only records the downgrade."},
    {"downgrade cancel",
     "",
     "Cancels the downgrade in progress",
     downgrade_cancel,
     {},
     "downgrade cancel"},
    {"make-mirror", "[options] <destination>", "Copies keys and their changes to another cluster",
     make_mirror, make_mirror_flags,
     "make-mirror 10.0.0.9:2379 --prefix /services/\n"
     "make-mirror 10.0.0.9:2379 --prefix a/ --dest-prefix b/",
     "Leases, quotas and the authors of changes are not copied."},
    {"check", "<subcommand>", "Load tests of a running cluster"},
    {"check perf", "[options]", "Checks write throughput and latency under a fixed load",
     check_perf, check_perf_flags, "check perf --load=m --auto-compact"},
    {"check datascale", "[options]", "Measures the server's memory use for a fixed amount of data",
     check_datascale, check_datascale_flags, "check datascale --load=s",
     "Reports the memory use of the first endpoint."},
    {"options", "", "Lists the global flags", list_global_flags, {}, "options"},
    {"version", "", "Prints the client, API and Troupe versions", version, {}, "version"},
    {"completion",
     "<bash|zsh|fish>",
     "Prints a shell completion script",
     completion,
     {},
     "completion bash\ncompletion fish",
     "bash: source <(troupectl completion bash)\n"
     "zsh: source <(troupectl completion zsh)\n"
     "fish: troupectl completion fish | source"},
  };
  table.insert(table.end(), auth_commands().begin(), auth_commands().end());
  return table;
}

std::vector<command> etcdutl_commands() {
  static constexpr flag rev{"rev", flag_kind::integer, "0", "Revision to hash; 0 means the latest"};
  std::vector<command> result{{"defrag",
                               "--data-dir <directory>",
                               "Defragments the store of a stopped member",
                               offline_defrag,
                               {&stopped_member_flag, 1},
                               "defrag --data-dir=default.troupe",
                               "Waits while the member runs."},
                              {"hashkv",
                               "<filename>",
                               "Prints the KV hash of a backup or of a stopped member",
                               offline_hashkv,
                               {&rev, 1},
                               "hashkv backup.db --rev=1000\nhashkv default.troupe",
                               "The hash equals that of 'endpoint hashkv' on Troupe or, for a file "
                               "in etcd's format, on etcd."}};
  for (const auto* path :
       {"snapshot", "snapshot restore", "snapshot status", "version", "completion"})
    result.push_back(*find_command(path));
  return result;
}

} // namespace troupe::ctl
