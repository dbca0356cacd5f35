"""Includes point one way: apps -> actors -> storage -> messages; raft/core sees only messages and pure queues.

The folders of storage/ and actors/ are in the order of FOLDERS, and no folders at any depth form a cycle.
Also: no CAF in what must stay free of it, not even by a detour; RocksDB in storage only; Boost.Program_options in
actors/cli only. A public header, <troupe/...>, may be included from actors/client on, and counts as the headers that it
includes.

Usage: arrows_test.py ROOT
"""

import graphlib
import pathlib
import re
import sys
import tempfile
import unittest

LAYERS = ["messages", "storage", "actors", "apps"]
# Lowest first: a folder may include only those before it. Files directly in storage/ are below all of its folders.
FOLDERS = {
    "storage": ["fs", "raft_log", "checkpoint", "engine", "mvcc", "backup", "repair", "changes", "auth", "v2",
                "requests", "quota", "etcd"],
    "actors": ["runtime", "scheduler", "admission", "net", "grpc", "auth", "raft", "peer", "snapshot", "storage",
               "lease", "watch", "read", "apply", "edge", "api", "diagnostics", "client", "mesh", "node", "relay",
               "cluster", "include", "cli", "sim", "lab"],
}
RELEASED_HEADERS = ["actors/node/node.hpp", "actors/node/node_config.hpp", "actors/watch/subscription.hpp",
                    "actors/watch/remote_subscription.hpp", "messages/subscription.hpp",
                    "actors/runtime/tls/tls_options.hpp", "actors/runtime/resources/thread_defaults.hpp"]
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', re.MULTILINE)
PUBLIC = "actors/include/"
# The one source below actors/client that implements a public header.
HOST_LOG = ("actors/runtime/log/host_log.cpp", "troupe/log.hpp")
CORE = "actors/raft/core/"
# The rule for the core holds for these queues too, so nothing else reaches the core through them.
CORE_QUEUES = "actors/admission/fairness/"
CAF_IN_MESSAGES = "messages/type_ids."
# The lab needs only the general simulator, except for the store that it offers to protocols: a simulated Troupe cluster.
GENERAL_SIMULATOR = ("actors/sim/core/", "actors/sim/chart/")
LAB_STORE = ("actors/lab/store/", "actors/sim/cluster/")
ONLY_IN = {"rocksdb/": ("storage/",), "boost/program_options": ("actors/cli/",)}
# What CAF's manual does not document. General uses belong in actors/scheduler. Check these files too when CAF changes.
CAF_INTERNALS = re.compile(r"<caf/(detail|intrusive|policy|scheduler|io/network|io/basp)/|<caf/mailbox_element|"
                           r"caf::(resumable|mailbox_element)\b|caf::(detail|policy|scheduler|io::network)::|mailbox\(\)")
USES_CAF_INTERNALS = {
    "actors/edge/sockets/client_doorman", "actors/edge/sockets/client_sockets",
    "actors/edge/sockets/edge_rounds", "actors/include/troupe/lab/fields", "actors/include/troupe/lab/node_type",
    "actors/lab/core/link_table", "actors/lab/core/node", "actors/lab/core/simulated_node",
    "actors/lab/core/simulation", "actors/lab/exhaustive/stepped_node",
    "actors/lab/network/node_scheduler", "actors/node/wiring/core_actors",
    "actors/peer/peer_link", "actors/peer/peer_network", "actors/peer/peer_scribe", "actors/peer/peer_system",
    "actors/sim/cluster/cluster_checks", "actors/sim/core/stage",
    "actors/watch/watcher/job_train", "actors/include/troupe/mesh/interface", "actors/mesh/codec",
    "actors/include/troupe/mesh/std_inspect", "actors/mesh/delivery", "actors/watch/remote/remote_port",
    "actors/node/wiring/embedded_edge", "actors/peer/peer_manager", "actors/peer/raft_codec", "actors/raft/forward",
    "actors/include/troupe/lab/node", "actors/include/troupe/mesh/layout",
}


def includes(root):
    """{file: [(is_quoted, included path)]} of every source below the layers."""
    return {str(file.relative_to(root)): [(mark == '"', path) for mark, path in INCLUDE.findall(file.read_text())]
            for layer in LAYERS for file in sorted((root / layer).rglob("*")) if file.suffix in (".hpp", ".cpp", ".h")}


def through_public_headers(included, graph, seen):
    """The includes of a file, with each public header replaced by its own includes."""
    for is_quoted, path in included:
        if not path.startswith("troupe/"):
            yield is_quoted, path
        elif path not in seen:
            seen.add(path)
            yield from through_public_headers(graph.get(PUBLIC + path, []), graph, seen)


def public_header_violations(name, included):
    below_client = not name.startswith("apps/") and not (name.startswith("actors/") and (
        rank(name) is None or rank(name) >= FOLDERS["actors"].index("client")))
    for _, path in included:
        if path.startswith(PUBLIC):
            yield f"{name}: write {path} as <{path.removeprefix(PUBLIC)}>"
        elif path.startswith("troupe/") and below_client and (name, path) != HOST_LOG:
            yield f"{name}: <{path}> is for actors/client and later folders"
        elif name.startswith("apps/examples/") and path.startswith(tuple(f"{layer}/" for layer in LAYERS)):
            yield f"{name}: an example must use the public headers, not {path}"


def must_not_see_caf(name):
    return name.startswith(("storage/", CORE)) or (name.startswith("messages/")
                                                   and not name.startswith(CAF_IN_MESSAGES))


def way_to_caf(name, graph, seen):
    """The chain of includes from `name` to CAF; empty if there is none."""
    seen.add(name)
    for _, path in graph.get(name, []):
        if path.startswith("caf/"):
            return [name, path]
        if path in graph and path not in seen:
            rest = way_to_caf(path, graph, seen)
            if rest:
                return [name, *rest]
    return []


def rank(name):
    """Position of a file's folder within its layer; None for a folder that FOLDERS lacks."""
    layer, *rest = name.split("/")
    if layer not in FOLDERS or len(rest) == 1:
        return -1
    return FOLDERS[layer].index(rest[0]) if rest[0] in FOLDERS[layer] else None


def order_violations(name, included):
    if rank(name) is None:
        yield f"{name}: add its folder to FOLDERS"
        return
    for is_quoted, path in included:
        same_layer = is_quoted and path.split("/")[0] == name.split("/")[0]
        if same_layer and rank(path) is not None and rank(path) > rank(name):
            yield f"{name}: {path} is in a higher folder"


def folder_cycle(graph):
    """Folders that include each other, directly or not; empty if there are none."""
    folders = {}
    for name, included in graph.items():
        folder = name.rpartition("/")[0]
        targets = {path.rpartition("/")[0] for _, path in included if path in graph}
        folders.setdefault(folder, set()).update(targets - {folder})
    try:
        graphlib.TopologicalSorter(folders).prepare()
    except graphlib.CycleError as error:
        return error.args[1]
    return []


def direct_violations(name, included):
    layer = name.split("/")[0]
    for is_quoted, path in included:
        target = path.split("/")[0]
        if is_quoted and name.startswith("apps/examples/") and "/" not in path:
            continue  # The examples also build outside the tree.
        if is_quoted and target not in LAYERS:
            yield f'{name}: "{path}" is not written from the root of the tree'
        elif is_quoted and LAYERS.index(target) > LAYERS.index(layer):
            yield f"{name}: {layer} must not see {path}"
        elif is_quoted and name.startswith((CORE, CORE_QUEUES)) and not path.startswith(("messages/", CORE, CORE_QUEUES)):
            yield f"{name}: raft/core must not see {path}"
        elif (name.startswith(("actors/lab/", PUBLIC, *GENERAL_SIMULATOR)) and path.startswith("actors/sim/")
              and not path.startswith(GENERAL_SIMULATOR)
              and not (name.startswith(LAB_STORE[0]) and path.startswith(LAB_STORE[1]))):
            yield f"{name}: {path} is not part of the general simulator"
        for library, homes in ONLY_IN.items():
            if path.startswith(library) and not name.startswith(homes):
                yield f"{name}: <{path}> belongs to {' and '.join(homes)} alone"


def defined_types(text):
    """The qualified names of the types with external linkage that a formatted source defines at namespace scope."""
    scope, previous = [], ""
    for line in text.splitlines():
        if opened := re.fullmatch(r"(?:inline )?namespace ?([\w:]*) \{", line):
            scope.append(opened[1])
        elif line.startswith("} // namespace") or (line == "}" and re.match(r"\w.*;", previous)):
            scope.pop()
        elif "" not in scope and (name := re.match(r"(?:struct|class|enum class) ([\w:]+)(?: final)? [:{].*(?<!\w;)$", line)):
            yield "::".join([*scope, name[1]])
        previous = line


def duplicate_types(root, files):
    """The linker silently merges the inline functions of two types with one name, such as their destructors."""
    first = {}
    for file in files:
        for name in defined_types((root / file).read_text()):
            if name.startswith("troupe::") and first.setdefault(name, file) != file:
                yield f"{file}: {name} is also defined in {first[name]}"


def users_of_caf_internals(root):
    """The files outside actors/scheduler, without their suffixes."""
    return {name.rpartition(".")[0] for name in includes(root)
            if not name.startswith("actors/scheduler/") and CAF_INTERNALS.search((root / name).read_text())}


def violations(root):
    graph = includes(root)
    result = list(duplicate_types(root, graph))
    for name, included in graph.items():
        result += direct_violations(name, included)
        result += public_header_violations(name, included)
        result += order_violations(name, through_public_headers(included, graph, set()))
        way = way_to_caf(name, graph, set()) if must_not_see_caf(name) else []
        if way:
            result.append(f"{name}: CAF by way of {' -> '.join(way[1:])}")
    if cycle := folder_cycle(graph):
        result.append(f"include cycle between {', '.join(sorted(set(cycle)))}")
    return result


class Arrows(unittest.TestCase):
    def test_this_tree(self):
        self.assertGreater(len(includes(ROOT)), 50, "the tree was not found")
        self.assertEqual(violations(ROOT), [])

    def test_uses_of_caf_internals_are_listed(self):
        self.assertEqual(users_of_caf_internals(ROOT), USES_CAF_INTERNALS)

    def test_released_headers_keep_their_paths(self):
        self.assertEqual([name for name in RELEASED_HEADERS if not (ROOT / name).is_file()], [])


class CanFail(unittest.TestCase):
    """Each rule, broken in a tree of its own."""

    def broken(self, **files):
        with tempfile.TemporaryDirectory() as directory:
            root = pathlib.Path(directory)
            for name, text in files.items():
                file = root / (name.replace("__", "/") + ".hpp")
                file.parent.mkdir(parents=True, exist_ok=True)
                file.write_text(text + "\n")
            return violations(root)

    def test_good_arrows(self):
        self.assertEqual(self.broken(apps__a='#include "actors/a.hpp"',
                                     actors__a='#include "storage/a.hpp"\n#include <caf/all.hpp>',
                                     storage__a='#include "messages/a.hpp"\n#include <rocksdb/db.h>',
                                     messages__type_ids='#include <caf/type_id.hpp>',
                                     messages__a="#include <vector>"), [])

    def test_against_the_arrows(self):
        self.assertEqual(self.broken(messages__a='#include "storage/a.hpp"'),
                         ["messages/a.hpp: messages must not see storage/a.hpp"])
        self.assertEqual(self.broken(storage__mvcc__a='# include "actors/a.hpp"'),
                         ["storage/mvcc/a.hpp: storage must not see actors/a.hpp"])
        self.assertEqual(self.broken(actors__a='  #include "apps/a.hpp"'),
                         ["actors/a.hpp: actors must not see apps/a.hpp"])

    def test_folder_order(self):
        self.assertEqual(self.broken(actors__apply__a='#include "actors/read/a.hpp"'), [])
        self.assertEqual(self.broken(actors__read__a='#include "actors/apply/compare/a.hpp"'),
                         ["actors/read/a.hpp: actors/apply/compare/a.hpp is in a higher folder"])
        self.assertEqual(self.broken(storage__a='#include "storage/fs/a.hpp"'),
                         ["storage/a.hpp: storage/fs/a.hpp is in a higher folder"])
        self.assertEqual(self.broken(actors__unlisted__a=""), ["actors/unlisted/a.hpp: add its folder to FOLDERS"])

    def test_cycle_between_subfolders(self):
        self.assertEqual(self.broken(actors__api__edge__a='#include "actors/api/metrics/a.hpp"',
                                     actors__api__metrics__a="",
                                     actors__api__metrics__b='#include "actors/api/edge/a.hpp"'),
                         ["include cycle between actors/api/edge, actors/api/metrics"])

    def test_core_sees_messages_alone(self):
        self.assertEqual(len(self.broken(actors__raft__core__a='#include "storage/a.hpp"\n#include "actors/raft/b.hpp"'
                                                               '\n#include "actors/raft/core/c.hpp"')), 2)

    def test_lab_sees_only_the_general_simulator(self):
        self.assertEqual(len(self.broken(actors__lab__core__a='#include "actors/sim/cluster/a.hpp"',
                                         actors__lab__store__a='#include "actors/sim/checks/a.hpp"')), 2)

    def test_caf(self):
        for name in ("storage__a", "messages__a", "actors__raft__core__a"):
            self.assertEqual(len(self.broken(**{name: "#include <caf/all.hpp>"})), 1, name)

    def test_caf_by_a_detour(self):
        self.assertEqual(self.broken(storage__a='#include "messages/type_ids.hpp"',
                                     messages__type_ids="#include <caf/type_id.hpp>"),
                         ["storage/a.hpp: CAF by way of messages/type_ids.hpp -> caf/type_id.hpp"])

    def test_libraries_stay_at_home(self):
        self.assertEqual(len(self.broken(actors__a='#include <rocksdb/db.h>')), 1)
        self.assertEqual(len(self.broken(actors__a='#include <boost/program_options.hpp>')), 1)
        self.assertEqual(len(self.broken(apps__a='#include <boost/program_options.hpp>')), 1)
        self.assertEqual(self.broken(actors__cli__a='#include <boost/program_options.hpp>'), [])
        self.assertEqual(len(self.broken(storage__a='#include <boost/program_options/cmdline.hpp>')), 1)

    def test_public_headers_start_at_the_client(self):
        include = "#include <troupe/kv.hpp>"
        self.assertEqual(self.broken(actors__client__api__a=include, actors__node__a=include, apps__a=include), [])
        for name in ("messages__a", "storage__auth__a", "actors__api__a"):
            self.assertEqual(len(self.broken(**{name: include})), 1, name)
        self.assertEqual(self.broken(apps__a='#include "actors/include/troupe/kv.hpp"'),
                         ["apps/a.hpp: write actors/include/troupe/kv.hpp as <troupe/kv.hpp>"])

    def test_public_header_counts_as_its_includes(self):
        self.assertEqual(self.broken(actors__include__troupe__all="#include <troupe/cluster.hpp>",
                                     actors__include__troupe__cluster='#include "actors/node/node.hpp"',
                                     actors__relay__a="#include <troupe/all.hpp>",
                                     actors__client__a="#include <troupe/all.hpp>"),
                         ["actors/client/a.hpp: actors/node/node.hpp is in a higher folder"])

    def test_examples_use_public_headers_only(self):
        self.assertEqual(len(self.broken(apps__examples__a='#include "actors/node/node.hpp"')), 1)

    def test_type_names_are_unique(self):
        text = "namespace troupe {\nnamespace tls {\nclass stream;\n}\nstruct client {\n};\n} // namespace troupe"
        self.assertEqual(self.broken(apps__a=text, apps__b=text),
                         ["apps/b.hpp: troupe::client is also defined in apps/a.hpp"])

    def test_paths_start_at_the_root(self):
        self.assertEqual(len(self.broken(actors__a='#include "b.hpp"')), 1)


if __name__ == "__main__":
    ROOT = pathlib.Path(sys.argv.pop(1)).resolve()
    unittest.main()
