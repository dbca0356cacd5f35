"""Watches that resume from old revisions, on a member and on a new relay: their events, headers and cost.

Usage: resume_test.py TROUPE [unittest arguments]. SEED selects another random history.
"""

import contextlib
import os
import random
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from relay_case import RelayCase

# isort: split
from auth_client import API, CHEAP_HASHES, password_of, prefix
from etcd_api import Client
from server_process import ETCD, Server, wait_until

MB = 1_000_000
SENT = "etcd_network_client_grpc_sent_bytes_total"
DENIED = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"


def under(key):
    return {"key": key + b"/", "range_end": key + b"0"}


def put_all(caller, keys, size=1000):
    """One transaction. Returns its revision."""
    puts = [{"request_put": {"key": key, "value": os.urandom(size)}} for key in keys]
    return caller.call("KV/Txn", success=puts).header.revision


def write_history(caller, megabytes, per_revision=100):
    """Returns the last revision."""
    for first in range(0, megabytes * 1000, per_revision):
        revision = put_all(caller, [b"busy/%d" % (first + i) for i in range(per_revision)])
    return revision


def reads_files(member):
    before = member.read_bytes()
    time.sleep(0.5)
    return member.read_bytes() - before > MB // 10


class ResumeCase(RelayCase):
    def resume(self, server, watches, token=None):
        """Creates the watches on one stream, and reads until it is current. Returns each watch's events, or why it
        was canceled. Fails if a header names a revision before that revision's events have arrived.
        """
        done = threading.Event()
        # A stream needs a running watch to report progress.
        watches = [*watches, {"key": b"a/unused"}]

        def requests():
            for number, fields in enumerate(watches, 1):
                yield API.WatchRequest(create_request={"watch_id": number, **fields}).SerializeToString()
            while not done.wait(0.02):
                yield API.WatchRequest(progress_request={}).SerializeToString()

        results, headers = [], {}
        with contextlib.closing(Client(server.address)) as client, contextlib.ExitStack() as stack:
            stack.callback(done.set)
            for message in client.stream("Watch/Watch", requests(), [("token", token)] if token else [], 240):
                response = API.WatchResponse.FromString(message)
                if response.created:
                    results.append(response.cancel_reason or [])
                elif response.canceled:
                    results[response.watch_id - 1] = f"compacted at {response.compact_revision}"
                elif response.events:
                    self.assertGreater(response.events[0].kv.mod_revision, headers.get(response.watch_id, 0))
                    headers[response.watch_id] = response.header.revision
                    results[response.watch_id - 1] += response.events
                else:
                    return results[:-1]
        self.fail("the stream ended")

    def counts(self, server, watches):
        return [len(events) for events in self.resume(server, watches)]


class Events(ResumeCase):
    def test_no_header_is_ahead_of_the_events(self):
        member = self.member()
        with_ring = self.ready_relay("ring", [member])
        caller = self.connect(member)
        for number in range(200):
            put_all(caller, [b"k/%d" % number], 2000)
        for server in (member, with_ring, self.ready_relay("new", [member])):
            self.assertEqual(self.counts(server, [{**under(b"k"), "start_revision": 2}]), [200])

    def test_random_watches_of_a_limited_user_match_a_model_of_the_history(self):
        draw = random.Random(int(os.environ.get("SEED", "1")))
        member = self.member(CHEAP_HASHES)
        root = self.connect(member).enable_auth()
        token = root.add_user("alice", prefix("READ", b"a/")).token
        login = ["--user=root", f"--password={password_of('root')}"]

        def keys():
            """Low keys are busy, and high ones quiet."""
            first = draw.randrange(draw.randint(1, 80))
            folder = b"b" if draw.random() < 0.1 else b"a"
            end = b"%s/%03d" % (folder, first + draw.choice([2, 5, 99])) if draw.random() < 0.3 else b""
            return {"key": b"%s/%03d" % (folder, first), "range_end": end}

        def has(fields, key):
            return key == fields["key"] or fields["key"] <= key < fields["range_end"]

        def expected(fields):
            if not fields["key"].startswith(b"a/"):
                return DENIED
            if fields["start_revision"] < floor:
                return f"compacted at {floor}"
            return [(at, key, value, before if fields["prev_kv"] else b"") for at, key, value, before in history
                    if at >= fields["start_revision"] and has(fields, key)
                    and ("NOPUT" if value else "NODELETE") not in fields["filters"]]

        live, history, floor, relays = {}, [], 1, []
        for number in range(3):
            for _ in range(200):
                fields = keys()
                if draw.random() < 0.3:
                    at = root.call("KV/DeleteRange", **fields).header.revision
                    history += [(at, key, b"", live.pop(key)) for key in sorted(live) if has(fields, key)]
                else:
                    key, value = fields["key"], draw.randbytes(draw.choice([8] * 30 + [20_000]))
                    at = root.call("KV/Put", key=key, value=value).header.revision
                    history.append((at, key, value, live.get(key, b"")))
                    live[key] = value
            if number == 1:
                floor = draw.choice([at for at, _, value, _ in history if not value])
                self.connect(relays[0], token=root.token).call("KV/Compact", revision=floor, physical=True)
                root.call("Maintenance/Defragment")
            # The third relay stands behind the second.
            relays.append(self.ready_relay(f"relay{number}", relays[1:] or [member], *login))
            for server in (member, *relays):
                starts = [draw.choice([floor, draw.randint(1, at), draw.randint(floor, at)]) for _ in range(100)]
                watches = [{**keys(), "start_revision": start, "prev_kv": start > floor and draw.random() < 0.5,
                            "filters": draw.choice([[], [], ["NOPUT"], ["NODELETE"]])} for start in starts]
                for fields, result in zip(watches, self.resume(server, watches, token), strict=True):
                    found = result if isinstance(result, str) else [
                        (x.kv.mod_revision, x.kv.key, x.kv.value, x.prev_kv.value) for x in result]
                    self.assertEqual(found, expected(fields), (server.name, fields))


class Cost(ResumeCase):
    def test_a_member_reads_no_values_of_other_keys(self):
        member = self.member("--memory-budget-bytes=64M")
        caller = self.connect(member)
        # These ranges are too large for a search of their versions.
        for number in range(20):
            put_all(caller, [b"large%d/%d" % (number, i) for i in range(128)], 1)
        last = write_history(caller, 30)
        folders = [b"%s%d" % (kind, number) for kind in (b"small", b"large") for number in range(20)]
        put_all(caller, [folder + b"/new" for folder in folders])
        caller.call("Maintenance/Defragment")
        wait_until(lambda: not reads_files(member), "the end of RocksDB's compactions")
        before = member.read_bytes()
        watches = [{**under(folder), "start_revision": last - 7 * i} for i, folder in enumerate(folders)]
        self.assertEqual(self.counts(member, watches), [1] * len(folders))
        self.assertLess(member.read_bytes() - before, 10 * MB)

    def test_quiet_keys_pull_no_history_through_relays(self):
        member = self.member()
        caller = self.connect(member)
        write_history(caller, 6)
        put_all(caller, [b"quiet/%d" % i for i in range(100)], 10)
        first = self.ready_relay("first", [member])
        second = self.ready_relay("second", [first])
        before = member.metric(SENT)
        watches = [{"key": b"quiet/%d" % i, "start_revision": 2} for i in range(200)]
        self.assertEqual(self.counts(second, watches), [1] * 100 + [0] * 100)
        self.assertLess(member.metric(SENT) - before, MB / 2)

    def check_one_transfer(self, member):
        last = write_history(self.connect(member), 6, per_revision=20)
        relay = self.ready_relay("relay", [member])
        before = member.metric(SENT)

        def client(start):
            watches = [{**under(b"busy"), "start_revision": start}, {"key": b"busy/5999", "start_revision": start}]
            self.assertEqual(self.counts(relay, watches), [(last - start + 1) * 20, 1])

        client(2)
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(client, range(last, 2, -30)))
        return member.metric(SENT) - before

    def test_a_history_that_fits_crosses_the_network_once(self):
        self.assertLess(self.check_one_transfer(self.member()), 7 * MB)

    def test_in_front_of_etcd(self):
        """An etcd with unordered progress is recognized only after the first catch-up has begun."""
        self.assertLess(self.check_one_transfer(self.enterContext(Server(ETCD, self.directory / "etcd"))), 20 * MB)


if __name__ == "__main__":
    unittest.main()
