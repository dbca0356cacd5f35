#include "apps/troupectl/added.hpp"

namespace troupe::ctl {

// As the table in command_table.cpp.
std::span<const command> added_commands() {
  static const std::vector<command> table{
    {"status",
     "",
     "Shows the health of the whole cluster, and how to fix what is wrong",
     cluster_status,
     {},
     "status\n"
     "status -w json",
     "One endpoint is enough, and no quorum is needed. The exit status is 1 if the cluster is\n"
     "degraded or does not respond, and 0 if it is healthy or has only warnings. Of etcd, it "
     "shows\n"
     "what the members' client URLs and metrics provide."},
    {"ls", "[options] [prefix]",
     "Lists the keys and prefixes one level below a prefix, with counts and sizes", ls, ls_flags,
     "ls\n"
     "ls /services/\n"
     "ls /services/ --no-sizes\n"
     "ls /services/ -o json",
     "Keys are split at '/'. A name that ends in '/' stands for all keys below it; pass it as the\n"
     "prefix to list them. Sizes are the total bytes of keys and values."},
    {"tree", "[options] [prefix]",
     "Prints the keys below a prefix as a tree, with counts and sizes", tree, tree_flags,
     "tree\n"
     "tree /services/ --depth=2\n"
     "tree /services/ --width=0 -o json",
     "Keys are split at '/'. Keys beyond --depth or --width are counted but not listed."},
    {"du", "[options] [prefix]", "Shows the folders and keys that take the most space", du,
     du_flags,
     "du\n"
     "du /registry/ --depth=1\n"
     "du --limit=100 -o json",
     "Sizes are uncompressed bytes of keys and values. History is the overwritten and deleted\n"
     "versions that a compaction would remove. A folder includes the entries below it. Only keys\n"
     "that the user may read are counted. There is no timeout unless --command-timeout is set."},
    {"top", "[options]", "Shows the last minute's load by client, user and key prefix", show_top,
     top_flags,
     "top\n"
     "top --once --sort=scanned --limit=10\n"
     "top --once -o json",
     "Covers all members, and updates until it is interrupted. With authentication, it needs the\n"
     "root role. JSON has one report per line, and ignores --limit."},
    {"history",
     "<key>",
     "Prints every retained version of a key",
     history,
     {},
     "history greeting\n"
     "history greeting -o json",
     "Prints the oldest version first and includes deletions. The first version may be older than\n"
     "the compacted revision, because compaction keeps the value that was current then."},
    {"diff", "[options] <revision> [revision]", "Prints the keys that differ between two revisions",
     diff, diff_flags,
     "diff 100 200\n"
     "diff 100 --prefix=/services/\n"
     "diff 100 200 --keys-only -o json",
     "'+' marks an added key, '-' a deleted key, and '~' a changed value or lease. The second\n"
     "revision defaults to the latest. The exit status is 0 if no key differs, 1 if any key\n"
     "differs, and 2 on an error.",
     "", true, 2},
    {"undo", "[options] <key or prefixes>",
     "Returns keys to their state at an earlier revision or time", undo, undo_flags,
     "undo greeting --to-revision=100\n"
     "undo /services/ --prefix --to-revision=100 --dry-run\n"
     "undo /services/ /config/ --prefix --from=/var/backups/troupe --to-time='10m ago'",
     "Previews the changes, asks for confirmation, and prints the command that reverts them.\n"
     "Newer keys are deleted. Locks and the keys of ended leases are skipped. So is a key that\n"
     "changes after the preview, and the exit status is then 1. An undo that needs several\n"
     "transactions is not atomic; it saves its plan in $TMPDIR or /var/tmp for --resume."},
    {"export", "[options] [prefix]", "Writes keys to standard output as JSON lines", export_keys,
     export_flags,
     "export > all.jsonl\n"
     "export /services/ --rev=1000 > services.jsonl",
     "Writes the keys of one revision in key order. Text is written as strings, and binary data "
     "as\n"
     "{\"base64\":\"...\"}; --base64 encodes everything. A key with a lease includes the lease's\n"
     "granted TTL."},
    {"import", "[options] [file]", "Puts the keys from the output of 'export'", import_keys,
     import_flags,
     "import all.jsonl\n"
     "import --with-leases < all.jsonl\n"
     "import all.jsonl --from-line=5001\n"
     "import --base64 etcdctl-records.jsonl",
     "Reads standard input if no file is given. Each line is a JSON object with a \"key\", and "
     "may\n"
     "have a \"value\" and a \"lease\" with its \"ttl\". A field that 'export' does not write is "
     "an\n"
     "error. A file is checked whole before the first put; a pipe is imported up to the bad line.\n"
     "A failed import prints the line to resume from; importing a line twice is harmless.\n"
     "Leases are ignored without --with-leases.\n"
     "--base64 reads the output of: etcdctl get --prefix '' -w json | jq -c '.kvs[]'"},
    {"backup", "<subcommand>", "Continuous backup and point-in-time restore"},
    {"backup run", "--to <location> [options]",
     "Stores a base, and then the changes of every second", backup_run, backup_run_flags,
     "backup run --to=/var/backups/troupe\n"
     "backup run --to=s3://backups/prod --keep=30d --listen-metrics=127.0.0.1:2382",
     "Runs until it is interrupted, and resumes an existing backup. With authentication, it needs\n"
     "the root role. S3 is configured by the AWS_* variables. A base passes through $TMPDIR, or\n"
     "/var/tmp. From etcd, users and roles are stored only with each base, and v2 keys never."},
    {"backup list", "--from <location>", "Lists the restorable spans of a backup, and their pauses",
     backup_list, backup_read_flags,
     "backup list --from=/var/backups/troupe\n"
     "backup list --from=s3://backups/prod -o json",
     "Reads only a few files; 'backup verify' reads all."},
    {"backup prune", "--from <location> --keep <duration> [options]",
     "Removes the expired files of a backup", backup_prune, backup_prune_flags,
     "backup prune --from=/var/backups/troupe --keep=2d --dry-run",
     "'backup run' does this by itself. The newest base and its changes are always kept. Needs no\n"
     "cluster, private key or free space, and is safe while the backup runs."},
    {"backup verify", "--from <location>",
     "Checks a backup by restoring it to a temporary directory", backup_verify, backup_verify_flags,
     "backup verify --from=/var/backups/troupe",
     "Restores each base with its changes in $TMPDIR, or /var/tmp, and compares the keys with the\n"
     "hashes that were recorded from the cluster."},
    {"backup restore", "--from <location> [options]",
     "Makes a data directory from any revision or time in a backup", backup_restore,
     backup_restore_flags(),
     "backup restore --from=/var/backups/troupe --data-dir=/var/lib/troupe\n"
     "backup restore --from=/var/backups/troupe --revision=1200 --data-dir=/var/lib/troupe\n"
     "backup restore --from=s3://backups/prod --time=14:05 --kubernetes --data-dir=/var/lib/troupe",
     "The directory belongs to a member of a new cluster, as after 'snapshot restore'. Restore\n"
     "every member to the same moment: the first restore prints the flags for the others."},
    {"member replace",
     "<name or ID>",
     "Replaces a member that has lost its data with a new one at the same peer URLs",
     member_replace,
     {},
     "member replace n2",
     "Removes the member and adds it again under a new ID. Then start it with an empty data\n"
     "directory. It votes once it has caught up; a learner stays a learner. The command needs a\n"
     "quorum, and refuses while the member answers at its client URLs or at --endpoints."},
    {"statefulset", "<subcommand>", "Commands that the pods of the Helm chart run"},
    {"statefulset control", "--peer-urls <URLs> [options] <name>",
     "Keeps the membership equal to the replica count of a StatefulSet", statefulset_control,
     statefulset_control_flags,
     "statefulset control troupe --peer-urls=http://a:2380,http://b:2380,http://c:2380",
     "Adds one learner at a time and promotes it, and removes the members of surplus pods. The\n"
     "first three pods always stay members. Records the members in the ConfigMap NAME-bootstrap."},
    {"statefulset before-start", "[options] <pod>", "Waits until a pod has been added as a member",
     statefulset_before_start, statefulset_before_start_flags, "statefulset before-start troupe-3"},
    {"statefulset before-stop", "[options] <pod>",
     "Waits until the cluster keeps its quorum without a pod", statefulset_before_stop,
     statefulset_before_stop_flags, "statefulset before-stop troupe-2",
     "A pod beyond the replica count waits until its member is removed. No pod waits if the\n"
     "StatefulSet is deleted or scaled to 0."},
    {"migrate", "[options] [etcd-data-dir]",
     "Makes a Troupe data directory from a running etcd cluster or a stopped member", migrate,
     migrate_flags,
     "migrate --live --endpoints=10.0.0.1:2379 --data-dir=/var/lib/troupe\n"
     "migrate --endpoints=10.0.0.1:2379 --data-dir=/var/lib/troupe\n"
     "migrate /var/lib/etcd --data-dir=/var/lib/troupe\n"
     "migrate /var/lib/etcd --data-dir=/var/lib/troupe --name=m1 "
     "--initial-cluster=m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380 "
     "--initial-advertise-peer-urls=http://10.0.0.1:2380",
     "Imports the keys with their revisions and history, the leases, users and roles of etcd 3.4\n"
     "to 3.7, but not v2 data. etcd's keys are never modified, and a failure leaves nothing "
     "behind.\n"
     "Without an argument, the source is the cluster at --endpoints. Stop its writers first: the\n"
     "command fails if keys, leases, users or roles change before it ends. With authentication,\n"
     "it needs the root role. Only a --command-timeout that is set limits the long calls.\n"
     "With an argument, the source is the data directory of a member that was stopped cleanly.\n"
     "For a cluster, run the command for each member with the same --initial-cluster. Members\n"
     "get the same cluster ID only if they were made from the same state.\n"
     "With --live, writers keep running. The command follows etcd and, once confirmed, fences it\n"
     "with a CORRUPT alarm and finishes the directory. Run it for all members at the same time,\n"
     "with the same --endpoints. Names and peer URLs default to those of etcd's members."},
  };
  return table;
}

} // namespace troupe::ctl
