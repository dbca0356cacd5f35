#include "apps/troupectl/commands/added.hpp"

namespace troupe::ctl {

// As the table in command_table.cpp.
std::span<const command> added_commands() {
  static const std::vector<command> table{
    {"ls", "[options] [prefix]",
     "Lists the keys and prefixes one level below a prefix, with counts and sizes", ls, ls_flags,
     "ls\n"
     "ls /services/\n"
     "ls /services/ -o json",
     "Keys are split at '/'. A name that ends in '/' stands for all keys below it; pass it as the\n"
     "prefix to list them. Sizes are the total bytes of keys and values."},
    {"tree", "[options] [prefix]",
     "Prints the keys below a prefix as a tree, with counts and sizes", tree, tree_flags,
     "tree\n"
     "tree /services/ --depth=2\n"
     "tree /services/ --width=0 -o json",
     "Keys are split at '/'. Keys beyond --depth or --width are counted but not listed."},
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
  };
  return table;
}

} // namespace troupe::ctl
