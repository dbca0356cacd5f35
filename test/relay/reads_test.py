"""A relay answers Range calls from its cache exactly as the cluster would, in front of Troupe and of etcd."""

import random
import shutil
import unittest

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import BAD_TOKEN, CHEAP_HASHES, DENIED, NO_USER, OK, new_request, password_of, prefix
from server_process import ETCD, Server, wait_until

HITS = "troupe_relay_cache_hits_total"
FOLDER = {"key": b"s/", "range_end": b"s0"}
KEYS = [b"s/%d" % number for number in range(10)]


class Reads(RelayCase):
    upstream = TROUPE

    def setUp(self):
        super().setUp()
        flags = [CHEAP_HASHES, "--heartbeat-interval=10", "--election-timeout=100"]
        self.cluster = self.enterContext(Server(self.upstream, self.directory / "member", flags))
        self.direct = self.connect(self.cluster)
        self.direct.call("KV/Txn", success=[{"request_put": {"key": key, "value": b"first"}} for key in KEYS])

    def start(self, *flags, behind=None):
        self.subject = self.ready_relay("relay", [behind or self.cluster], *flags)
        self.relayed = self.connect(self.subject).with_token(self.direct.token)
        self.compare(cached=True, **FOLDER)

    def put(self, key, value=b"", **fields):
        return self.direct.call("KV/Put", key=key, value=value, **fields).header.revision

    def compare(self, cached=None, **fields):
        hits = cached is not None and self.subject.metric(HITS)
        reply = self.relayed.send("KV/Range", **fields)
        self.assertEqual(reply, self.direct.send("KV/Range", **fields), fields)
        if cached is not None:
            self.assertEqual(self.subject.metric(HITS) - hits, cached, fields)
        return reply.response

    def test_responses_equal_the_clusters_with_every_option(self):
        self.start()
        self.direct.call("Lease/LeaseGrant", ID=1, TTL=3600)
        draw, reads = random.Random(1), 300
        for step in range(reads):
            if step % 10 == 0:
                self.direct.call("KV/DeleteRange", key=draw.choice(KEYS))
                newest = self.put(draw.choice(KEYS), draw.randbytes(draw.randrange(3)), lease=draw.randrange(4) // 3)
            if step == reads // 2:
                self.direct.call("KV/Compact", revision=newest - 10)
            options = {
                "key": draw.choice([*KEYS, b""]), "range_end": draw.choice([*KEYS, b"", b"", b"", b"\0"]),
                "limit": draw.randrange(-1, 5), "sort_order": draw.randrange(3), "sort_target": draw.randrange(5),
                "serializable": True, "keys_only": True, "count_only": True,
                **{f"{kind}revision": draw.randrange(-1, newest + 3)
                   for kind in ("", "min_mod_", "max_mod_", "min_create_", "max_create_")},
            }
            self.compare(**FOLDER | {name: value for name, value in options.items() if draw.random() < 0.2})
        hits = self.subject.metric(HITS)
        self.assertGreater(hits, reads / 2)
        unknown_option = new_request("KV/Range", **FOLDER).SerializeToString() + b"\xf8\x07\x01"
        self.assertEqual(self.relayed.send_bytes("KV/Range", unknown_option).status, OK)
        self.assertEqual(self.subject.metric(HITS), hits)
        self.relayed = self.relayed.over_gateway()
        self.compare(cached=True, **FOLDER)

    def test_pages_keep_their_revision_until_it_is_compacted(self):
        self.start()
        page = self.compare(cached=True, **FOLDER, limit=4)
        revision = page.header.revision
        while page.more:
            newest = self.put(KEYS[-1], b"changed")
            page = self.compare(cached=True, key=page.kvs[-1].key + b"\0", range_end=b"s0", limit=4, revision=revision)
        self.assertEqual(page.kvs[-1].value, b"first")
        self.direct.call("KV/Compact", revision=newest)
        self.assertIsNone(self.compare(**FOLDER, revision=revision))

    def test_revision_outside_the_prefixes_needs_ordered_progress(self):
        self.start("--prefixes=s/")
        self.put(b"elsewhere")
        version = tuple(map(int, self.direct.call("Maintenance/Status").version.split(".")))
        self.compare(cached=version >= (3, 5, 13) or (3, 4, 31) <= version < (3, 5), **FOLDER)

    def test_each_read_needs_its_callers_permission(self):
        self.direct = self.direct.enable_auth()
        token = self.direct.add_user("alice", prefix("READ", b"s/1")).token
        password = self.directory / "password"
        password.write_text(password_of("root"))
        self.start("--user=root", f"--password-file={password}")
        alice, own = self.relayed.with_token(token), {"key": b"s/1", "range_end": b"s/2"}
        for serializable in False, True:
            self.assertEqual(alice.status("KV/Range", **own, serializable=serializable), OK)
            for other, status in (token, DENIED), (None, NO_USER), ("x", BAD_TOKEN):
                caller = alice.with_token(other)
                self.assertEqual(caller.status("KV/Range", **FOLDER, serializable=serializable), status)
        self.assertEqual(self.subject.metric(HITS), 3)
        self.direct.call("Auth/UserRevokeRole", name="alice", role="alice")
        self.assertEqual(alice.status("KV/Range", **own), DENIED)

    def test_range_that_does_not_fit_is_forwarded(self):
        for number in range(3):
            self.put(b"t/%d" % number, bytes(900_000))
        self.start("--memory-budget-bytes=16M")
        for _ in range(2):
            self.compare(cached=False, key=b"s/", range_end=b"u")
        self.compare(cached=True, **FOLDER)
        self.assertEqual(self.subject.metric("troupe_relay_cache_loads_total"), 2)

    def test_cluster_with_the_same_id_and_revision_but_other_keys_is_loaded_again_by_stacked_relays(self):
        self.start(behind=self.ready_relay("upper", [self.cluster]))
        self.cluster.kill()
        shutil.rmtree(self.cluster.data_dir)
        self.cluster.start()
        self.cluster.wait_ready()
        self.direct = self.connect(self.cluster)
        wait_until(lambda: self.direct.status("KV/Put", key=b"s/new") == OK, "the new cluster serves")
        wait_until(lambda: self.relayed.status("KV/Range", key=b"other") == OK, "the relay has reconnected")
        wait_until(lambda: self.compare(**FOLDER) and self.subject.metric(HITS) > 1, "the cache serves again")


class ReadsFromEtcd(Reads):
    upstream = ETCD


if __name__ == "__main__":
    unittest.main()
