"""etcdctl and plain gRPC clients use a relay as they would a member. Usage: clients_test.py TROUPE MEMBER_PROGRAM"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path[1:1] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("support", "judge")]
from auth_client import API, OK, Caller
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from pki import Authority
from relay_process import Relay
from server_process import DIE_WITH_PARENT, Server, founding, wait_until
from watch_stream import GrpcWatch

NO_LEADER = "UNAVAILABLE etcdserver: no leader"
REQUIRE_LEADER = (("hasleader", "true"),)


class RelayCase(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def watch(self, relay, metadata=(), **fields):
        client = Client(relay.address)
        self.addCleanup(client.close)
        stream = GrpcWatch(API, client, lambda message: message, metadata)
        self.addCleanup(stream.close)
        stream.create([API.WatchCreateRequest(**fields)])
        return stream

    def await_created(self, stream):
        self.assertTrue(stream.wait(lambda: stream.inbox.created, PATIENCE_SECONDS), stream.end)

    def await_event(self, stream, revision):
        records = stream.inbox.records
        arrived = stream.wait(lambda: records and revision in dict(records[0].events), PATIENCE_SECONDS)
        self.assertTrue(arrived, stream.end)


class Etcdctl(RelayCase):
    def setUp(self):
        super().setUp()
        self.member = Server(MEMBER, self.directory / "m1")
        self.relay = Relay(TROUPE, self.directory / "relay", [self.member])
        self.configure()
        self.enterContext(self.member)

    def configure(self):
        pass

    def command(self, *words, server=None):
        server = server or self.relay
        tls = server.tls.ctl_flags() if server.tls else []
        return [*DIE_WITH_PARENT, "etcdctl", f"--endpoints={server.url}", f"--command-timeout={PATIENCE_SECONDS}s",
                f"--dial-timeout={PATIENCE_SECONDS}s", *tls, *words]

    def run_ctl(self, *words, server=None, stdin=""):
        return subprocess.run(self.command(*words, server=server), input=stdin, capture_output=True, text=True,
                              timeout=2 * PATIENCE_SECONDS, check=False)

    def ctl(self, *words, **options):
        done = self.run_ctl(*words, **options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.split()

    def background(self, *words):
        """Returns a function that reads so many lines of the command's output."""
        process = self.enterContext(subprocess.Popen(self.command(*words), stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return lambda count: [process.stdout.readline().strip() for _ in range(count)]

    def test_watch_continues_from_history_into_new_events(self):
        self.ctl("put", "k/1", "before the relay", server=self.member)
        self.enterContext(self.relay)
        self.ctl("put", "k/1", "in the ring")
        read = self.background("watch", "--prefix", "k/", "--rev=2", "--prev-kv")
        self.assertEqual(read(3), ["PUT", "k/1", "before the relay"])
        self.assertEqual(read(5), ["PUT", "k/1", "before the relay", "k/1", "in the ring"])
        self.ctl("put", "other", "1")
        self.ctl("del", "k/1")
        self.assertEqual(read(5), ["DELETE", "k/1", "in the ring", "k/1", ""])

    def test_watch_of_compacted_revision_fails(self):
        for value in "123":
            self.ctl("put", "k", value, server=self.member)
        self.ctl("compaction", "--physical", "4", server=self.member)
        self.enterContext(self.relay)
        self.assertIn("required revision has been compacted", self.run_ctl("watch", "k", "--rev=2").stderr)

    def test_other_commands_are_forwarded(self):
        self.enterContext(self.relay)
        lease = self.ctl("lease", "grant", "600")[1]
        self.assertEqual(self.ctl("put", "k", "1", f"--lease={lease}"), ["OK"])
        self.assertEqual(self.ctl("lease", "keep-alive", "--once", lease)[-1], "TTL(600)")
        self.assertEqual(self.ctl("txn", stdin='value("k") = "1"\n\nget k\n\n\n'), ["SUCCESS", "k", "1"])
        self.ctl("lease", "revoke", lease)
        self.assertEqual(self.ctl("get", "k"), [])
        self.assertIn("future revision", self.run_ctl("get", "k", "--rev=99").stderr)
        self.assertEqual(self.ctl("lock", "mutex", "echo", "held"), ["held"])
        self.assertEqual(self.background("elect", "vote", "me")(2)[1], "me")
        self.assertEqual(self.background("elect", "--listen", "vote")(2)[1], "me")
        self.assertEqual(self.ctl("member", "list"), self.ctl("member", "list", server=self.member))
        self.assertTrue(json.loads("".join(self.ctl("endpoint", "health", "--write-out=json")))[0]["health"])
        self.ctl("snapshot", "save", str(self.directory / "backup"))
        self.assertGreater((self.directory / "backup").stat().st_size, 0)


class EtcdctlOverTls(Etcdctl):
    def configure(self):
        authority = Authority(self.directory / "pki")
        self.member.secure(authority, peers=False)
        self.relay.secure(authority)
        self.relay.arguments += self.member.tls.ctl_flags()


class Outages(RelayCase):
    def test_relay_starts_before_its_upstream(self):
        member = Server(MEMBER, self.directory / "m1")
        relay = Relay(TROUPE, self.directory / "relay", [member])
        self.addCleanup(relay.kill)
        relay.start()
        relay.wait_listening()
        self.assertEqual(relay.health(), 503)
        self.enterContext(member)
        relay.wait_ready()
        stream = self.watch(relay, key=b"k")
        self.await_created(stream)
        self.await_event(stream, self.enterContext(Caller(relay)).call("KV/Put", key=b"k").header.revision)

    def test_no_leader_passes_through_stacked_relays(self):
        members = founding(2, MEMBER, self.directory, ["--heartbeat-interval=50", "--election-timeout=500"])
        self.enterContext(members)
        inner = self.enterContext(Relay(TROUPE, self.directory / "inner", members[:1]))
        outer = self.enterContext(Relay(TROUPE, self.directory / "outer", [inner]))
        strict, patient = (self.watch(outer, metadata, key=b"k") for metadata in (REQUIRE_LEADER, ()))
        self.await_created(strict)
        self.await_created(patient)

        members[1].kill()
        strict.wait(lambda: False, PATIENCE_SECONDS)
        self.assertEqual(strict.end, NO_LEADER)
        refused = self.watch(outer, REQUIRE_LEADER, key=b"k")
        refused.wait(lambda: False, PATIENCE_SECONDS)
        self.assertEqual(refused.end, NO_LEADER)
        wait_until(lambda: outer.health() == 503, "the relay is unhealthy")

        members[1].start()
        writer = self.enterContext(Caller(outer))
        wait_until(lambda: writer.status("KV/Put", key=b"other") == OK, "a write succeeds")
        self.await_event(patient, writer.call("KV/Put", key=b"k").header.revision)
        outer.wait_ready()
        self.await_created(self.watch(outer, REQUIRE_LEADER, key=b"k"))


if __name__ == "__main__":
    TROUPE, MEMBER = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
