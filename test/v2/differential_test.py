"""Sends the same seeded calls to /v2/keys of etcd 3.4 or 3.5 and of Troupe, and compares every response.

Usage: differential_test.py TROUPE MEMBERS [CALLS [SEED]]

Listings are sorted unless the call asks for that, and times are rounded. etcd's index counts its bootstrap, so the test
first offsets the lower index with writes to a hidden key.
"""

import collections
import contextlib
import html
import json
import pathlib
import sys
import tempfile
import unittest
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from call_generator import CallGenerator
from deadlines import PATIENCE_SECONDS
from server_process import ETCD, wait_until
from v2_client import Call, Client, cluster

# Later releases have no v2 API.
DEBIAN_ETCD = {"ETCD_BIN": "/usr/bin/etcd"}
COMPARED_HEADERS = ("Content-Type", "X-Etcd-Index", "Location", "Allow")
REQUIRED_HEADERS = ("X-Etcd-Cluster-Id", "X-Raft-Index", "X-Raft-Term")
OUTCOMES = {"get", "set", "create", "update", "compareAndSwap", "delete", "compareAndDelete", "live event",
            "event from history", 100, 101, 102, 104, 105, 107, 108, 201, 202, 203, 209, 211, 212, 401}


def normal_node(node, is_sorted):
    result = dict(node)
    if "expiration" in node:
        result["expiration"] = "set"
        result["ttl"] = round(node["ttl"], -4)
    if "nodes" in node:
        children = [normal_node(child, is_sorted) for child in node["nodes"]]
        result["nodes"] = children if is_sorted else sorted(children, key=lambda child: child[1]["key"])
    return list(result), result  # The order of the fields counts.


def normal(call, response):
    body = response.text
    if body.startswith("{"):
        is_sorted = call.query.get("sorted", "false") != "false"
        body = response.json()
        body |= {name: normal_node(body[name], is_sorted) for name in ("node", "prevNode") if name in body}
    else:
        body = html.unescape(body)
    return {"status": response.status, "body": body, **{name: response.headers[name] for name in COMPARED_HEADERS},
            **{name: name in response.headers for name in REQUIRED_HEADERS}}


def has_cluster_version(member):
    with urllib.request.urlopen(f"{member.url}/version", timeout=PATIENCE_SECONDS) as page:
        versions = json.load(page)
    return versions["etcdcluster"].split(".")[:2] == versions["etcdserver"].split(".")[:2]


class Differential(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.clusters = [self.enterContext(cluster(ETCD, directory / "etcd", MEMBERS, environment=DEBIAN_ETCD)),
                         self.enterContext(cluster(TROUPE, directory / "troupe", MEMBERS))]
        # Setting the cluster version is etcd's last write of its own.
        wait_until(lambda: all(map(has_cluster_version, self.clusters[0])), "etcd's cluster version")
        self.clients = [self.connect(members.leader_first()[-1].address) for members in self.clusters]
        self.generator = CallGenerator(SEED)
        self.recent = collections.deque(maxlen=8)
        self.outcomes = collections.Counter()
        self.calls = 0
        self.align_indexes()

    def connect(self, address):
        return self.enterContext(contextlib.closing(Client(address)))

    def align_indexes(self):
        self.index = self.first_index = max(client.put("/_offset", value="").index for client in self.clients) + 1
        for client in self.clients:
            while client.put("/_offset", value="").index < self.index:
                pass

    def compare(self, call, responses):
        self.calls += 1
        self.recent.append(f"{call} -> {responses[0].status} {responses[0].text[:300]}")
        self.assertEqual(*(normal(call, response) for response in responses),
                         f"\netcd (-) and Troupe (+) differ at call {self.calls} of seed {SEED}, the last of:\n"
                         + "\n".join(self.recent))
        response = responses[0]
        if response.text.startswith("{"):
            body = response.json()
            self.outcomes[body.get("errorCode") or body["action"]] += 1
            self.generator.observe(body.get("node", {}))
            self.index = max(self.index, response.index)
        return response

    def both(self, call):
        etcd, troupe = self.clients
        expected = etcd.call(call)
        if expected.status == 500 and "Not a file" in expected.text:
            return expected  # etcd 3.5 cannot update a directory, as 3.4 and Troupe can.
        return self.compare(call, [expected, troupe.call(call)])

    def change(self, path):
        """Makes sure that there is an event for `path`."""
        for call in (Call("PUT", path, {}, {"value": "1"}), Call("DELETE", path, {"recursive": "true"}, {})):
            if self.both(call).status < 300:
                return
        self.both(Call("DELETE", "/" + path.split("/")[1], {"recursive": "true"}, {}))
        self.assertEqual(self.both(Call("PUT", path, {}, {"value": "1"})).status, 201)

    def wait(self):
        """Compares a wait, from now or from history, with other calls in progress."""
        random = self.generator.random
        path = self.generator.path()
        query = {"wait": "true", "recursive": random.choice(["true", "false"])}
        if back := random.choice([0, 0, 1, 10, 100, 999, 1000, 1001, 1500]):
            query["waitIndex"] = str(max(self.index + 1 - back, self.first_index + 1))
        call, begin = Call("GET", path, query, {}), self.index
        with contextlib.ExitStack() as stack:
            started = [stack.enter_context(contextlib.closing(Client(client.address))).start(call)
                       for client in self.clients]
            for _ in range(random.randrange(10)):
                self.both(self.generator.next())
            self.change(path)
            event = self.compare(call, list(map(Client.finish, started))).json()
        if "node" in event:
            self.outcomes["live event" if event["node"]["modifiedIndex"] > begin else "event from history"] += 1

    def test_responses_are_equal(self):
        while self.calls < CALLS:
            if self.generator.chance(3):
                self.wait()
            else:
                self.both(self.generator.next())
        everything = Call("GET", "/", {"recursive": "true", "sorted": "true", "quorum": "true"}, {})
        for pair in zip(*self.clusters, strict=True):
            self.compare(everything, [self.connect(member.address).call(everything) for member in pair])
        print(f"{self.calls} calls: {dict(self.outcomes)}")
        self.assertEqual(OUTCOMES - set(self.outcomes), set(), "the calls never had these outcomes")


if __name__ == "__main__":
    TROUPE = sys.argv[1]
    MEMBERS, CALLS, SEED = [*map(int, sys.argv[2:]), *[10_000, 1][len(sys.argv) - 3:]]
    unittest.main(argv=sys.argv[:1])
