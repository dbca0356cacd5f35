"""`top` names the clients that load a cluster. Usage: top_test.py TROUPECTL TROUPE"""

import json
import os
import pty
import subprocess
import sys
import termios
import urllib.request

from command_case import ENVIRONMENT, TIMEOUT_SECONDS, CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, Caller, new_request, new_response, password_of, prefix
from server_process import ETCD, Server, founding, wait_until

PODS = {"key": b"/registry/pods/", "range_end": b"/registry/pods0"}
HOSTILE = "quiet\x1b[2J\n"
# A loaded machine must not cause an election, which would fail a write.
PATIENT = "--election-timeout=3000"


def heaviest(table, measure):
    return max(table, key=lambda entry: entry.get(measure, 0))


def named(table, name):
    return next(entry for entry in table if entry.get("name") == name)


class Top(CommandCase):
    def report(self, server, *flags):
        return json.loads(self.ctl("top", "--once", "-o", "json", *flags, endpoints=server.address)[0])

    def stage_runaways(self, cluster):
        """Each runaway client has its own member, user and connection."""
        root = self.enterContext(Caller(cluster[0])).enable_auth()
        clients = []
        for number, name in enumerate(("lister", "writer", "watcher", "quiet", HOSTILE)):
            root.add_user(name, prefix("READWRITE", b"/"))
            clients.append(self.enterContext(Caller(cluster[number % 3])).login(name))
        lister, writer, watcher, *quiet = clients
        pods = root.call("KV/Txn", success=[{"request_put": {"key": b"/registry/pods/%d/web" % n}} for n in range(100)])

        # Without a revision, a watch starts at that of its member, which may not have applied the pods yet.
        after_pods = {"key": b"/", "range_end": b"0", "start_revision": pods.header.revision + 1}
        create = new_request("Watch/Watch", create_request=after_pods).SerializeToString()
        watches = [watcher.begin("Watch/Watch", create) for _ in range(8)]
        for watch in watches:
            next(watch)
        quiet[0].call("KV/Txn", success=[{"request_put": {"key": b"/config/%d" % n}} for n in range(30)])
        for watch in watches:
            self.assertEqual(len(new_response("Watch/Watch").FromString(next(watch)).events), 30)
            watch.cancel()
        wait_until(lambda: cluster[2].metric("etcd_debugging_mvcc_watcher_total") == 0, "the end of the watches")
        for number in range(40):
            writer.call("KV/Put", key=b"/jobs/%d/state" % number, value=b"secret" * 500)
        for _ in range(10):
            lister.call("KV/Range", **PODS, min_mod_revision=1_000_000)
        for client in quiet:
            client.call("KV/Range", key=b"/\xff\x1b[2J/key")

    def test_names_a_runaway_lister_writer_and_watcher_among_quiet_clients(self):
        cluster = self.enterContext(founding(3, sys.argv[2], self.home / "cluster", [CHEAP_HASHES, PATIENT]))
        self.stage_runaways(cluster)
        as_root = f"--user=root:{password_of('root')}"
        load = wait_until(lambda: "missing" not in (r := self.report(cluster[0], as_root)) and r, "all members")["load"]
        connections = set()
        for measure, user, key_prefix, least in (
            ("keys_scanned", "lister", "/registry/pods/", 1000),
            ("bytes", "writer", "/jobs/", 120_000),
            ("watch_events", "watcher", "/config/", 240),
        ):
            with self.subTest(user):
                self.assertEqual(heaviest(load["users"], measure)["name"], user)
                self.assertEqual(heaviest(load["prefixes"], measure)["name"], key_prefix)
                connection = heaviest(load["connections"], measure)
                self.assertTrue(least <= connection[measure] < 1.1 * least, connection)
                connections.add(connection["name"])
        self.assertEqual(len(connections), 3)
        self.assertEqual({entry["name"] for entry in load["users"][:3]}, {"lister", "writer", "watcher"})
        self.assertEqual(named(load["users"], "writer")["calls"], 40)
        self.assertEqual(load["clients"], [{"name": "127.0.0.1", **load["total"]}])
        self.assertNotRegex(json.dumps(load), "secret|password")

        text, _ = self.ctl("top", "--once", "--sort=calls", "--limit=20", as_root, endpoints=cluster[1].address)
        self.assertRegex(text, r"USER\n +40 .* writer\n")
        self.assertRegex(text, r"SLOWEST REQUESTS\n.* ms .* from .*127\.0\.0\.1:\d+ on m\d\n")
        self.assertIn(r"quiet\x1b[2J\n", text)
        self.assertIn(r"/\xff\x1b[2J/", text)
        self.assertNotIn("\x1b", text)

        as_lister = f"--user=lister:{password_of('lister')}"
        self.assertIn("root role", self.ctl("top", as_lister, code=1, endpoints=cluster[0].address)[1])
        self.assertIn("user name is empty", self.ctl("top", code=1, endpoints=cluster[0].address)[1])
        leader, follower, _ = cluster.leader_first()
        follower.kill()
        text, _ = self.ctl("top", "--once", as_root, endpoints=leader.address)
        self.assertRegex(text, f"Not included .*{follower.name}")

    def test_counts_the_gateway_streamed_ranges_and_v2(self):
        server = self.enterContext(Server(sys.argv[2], self.home / "v2", ["--enable-v2"]))
        caller = self.enterContext(Caller(server))
        for number in range(3):
            caller.call("KV/Put", key=b"/large/%d" % number, value=bytes(1_100_000))
        request = new_request("KV/RangeStream", key=b"/l", range_end=b"/m").SerializeToString()
        self.assertGreater(len(list(caller.begin("KV/RangeStream", request))), 1)
        caller.over_gateway().call("KV/Range", key=b"/la", range_end=b"/large/1")
        url = f"{server.url}/v2/keys/old"
        with urllib.request.urlopen(f"{url}?wait=true", timeout=TIMEOUT_SECONDS) as wait:
            urllib.request.urlopen(urllib.request.Request(url, b"value=1", method="PUT"), None, TIMEOUT_SECONDS).close()
            wait.read()

        load = self.report(server)["load"]
        streamed, gateway, v2 = (named(load["prefixes"], name) for name in ("/l", "/la", "/old"))
        self.assertGreater(streamed["bytes"], 3_300_000)
        self.assertGreaterEqual(streamed["keys_scanned"], 3)
        self.assertGreater(gateway["bytes"], 1_100_000)
        self.assertEqual((v2["calls"], v2["watch_events"]), (2, 1))
        slowest = {(call["method"], call.get("key")) for call in load["slowest"]}
        self.assertLessEqual({("Put", "/large/0"), ("Range", "/la"), ("V2Write", "/old")}, slowest)

    def test_redraws_a_terminal_within_its_height(self):
        for number in range(4):
            self.ctl("get", f"/{number}/key")
        reader, terminal = pty.openpty()
        self.addCleanup(os.close, reader)
        termios.tcsetwinsize(terminal, (24, 80))
        command = [self.troupectl, f"--endpoints={self.server.address}", "top", "--interval=100ms"]
        top = self.enterContext(subprocess.Popen(command, env=ENVIRONMENT, stdout=terminal))
        self.addCleanup(top.kill)
        os.close(terminal)
        output = b""
        while len(screens := output.split(b"\x1b[H\x1b[J")) < 3:
            output += os.read(reader, 4096)
        self.assertIn(b"KEY PREFIX", screens[1])
        self.assertLess(screens[1].count(b"\n"), 24)

    def test_rejects_bad_flags_and_etcd(self):
        self.assertIn("expecting one of", self.ctl("top", "--sort=size", code=4)[1])
        for flag in "--limit=0", "--interval=0s":
            self.assertIn(flag.split("=")[0] + " must be", self.ctl("top", flag, code=128)[1])
        with Server(ETCD, self.home / "etcd") as etcd:
            self.assertIn("does not record its load", self.ctl("top", code=4, endpoints=etcd.address)[1])


if __name__ == "__main__":
    main()
