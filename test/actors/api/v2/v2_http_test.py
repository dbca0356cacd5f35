"""The HTTP side of the v2 API on real members: routes, waits, members, stats, TLS and auth.

Usage: v2_http_test.py TROUPE [unittest arguments]
"""

import base64
import http.client
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))
from auth_client import CHEAP_HASHES, Caller, password_of
from deadlines import PATIENCE_SECONDS
from pki import Authority
from relay_process import Relay
from server_process import Server, founding, free_port, wait_until

TROUPE = os.path.abspath(sys.argv.pop(1))
QUICK_ELECTION = ["--heartbeat-interval=20", "--election-timeout=200"]
ENVIRONMENT = {"PATH": os.environ["PATH"], "ETCDCTL_API": "2"}
JSON = {"Content-Type": "application/json"}
Reply = namedtuple("Reply", "status headers body")


class V2Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-v2-")))

    def new_server(self, *flags):
        return Server(TROUPE, self.directory / "m1", ["--enable-v2", CHEAP_HASHES, *QUICK_ELECTION, *flags])

    def start(self, *flags):
        self.server = self.enterContext(self.new_server(*flags))

    def start_cluster(self, *flags):
        """Returns three members, the leader first."""
        members = self.enterContext(founding(3, TROUPE, self.directory, ["--enable-v2", *flags]))
        members = members.leader_first()
        self.server = members[0]
        return members

    def send(self, method, target, form=None, *, body=None, headers=(), user=None, password=None, server=None):
        """Returns the response, of which only the header is read."""
        server = server or self.server
        if server.tls:
            connection = http.client.HTTPSConnection(server.address, timeout=PATIENCE_SECONDS,
                                                     context=server.tls.context())
        else:
            connection = http.client.HTTPConnection(server.address, timeout=PATIENCE_SECONDS)
        self.addCleanup(connection.close)
        headers = {"Connection": "close", **dict(headers)}
        if form is not None:
            body = urllib.parse.urlencode(form)
            headers["Content-Type"] = "application/x-www-form-urlencoded"
        if user:
            credentials = f"{user}:{password or password_of(user)}"
            headers["Authorization"] = "Basic " + base64.b64encode(credentials.encode()).decode()
        connection.request(method, target, body, headers)
        return self.enterContext(connection.getresponse())

    def fetch(self, *arguments, **options):
        response = self.send(*arguments, **options)
        body = response.read()
        is_json = body and response.headers["Content-Type"] == "application/json"
        return Reply(response.status, response.headers, json.loads(body) if is_json else body)

    def put(self, key, value, **options):
        """Returns the index of the write."""
        return self.fetch("PUT", "/v2/keys" + key, {"value": value}, **options).body["node"]["modifiedIndex"]

    def await_watchers(self, count):
        wait_until(lambda: self.fetch("GET", "/v2/stats/store").body["watchers"] == count, f"{count} watchers")

    def spawn(self, *command):
        process = self.enterContext(subprocess.Popen(command, env=ENVIRONMENT, text=True, stdout=subprocess.PIPE,
                                                     stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        return process

    def spawn_etcdctl(self, *arguments):
        return self.spawn("etcdctl", "--endpoints", self.server.url, "--timeout=30s", "--total-timeout=60s", *arguments)

    def etcdctl(self, *arguments):
        return self.spawn_etcdctl(*arguments).communicate(timeout=2 * PATIENCE_SECONDS)[0]


class Routes(V2Case):
    def test_stock_etcdctl(self):
        self.start()
        self.assertEqual(self.etcdctl("mk", "testkey", "testvalue"), "testvalue\n")
        self.assertIn("105: Key already exists (/testkey)", self.etcdctl("mk", "testkey", "again"))
        self.assertEqual(self.etcdctl("mkdir", "dir"), "")
        self.assertEqual(self.etcdctl("set", "dir/a b", "<1>"), "<1>\n")
        self.assertEqual(self.etcdctl("get", "dir/a b"), "<1>\n")
        self.assertEqual(self.etcdctl("ls", "--recursive"), "/dir\n/dir/a b\n/testkey\n")
        self.assertEqual(self.etcdctl("rm", "testkey"), "PrevNode.Value: testvalue\n")
        self.assertIn(f"name=m1 peerURLs={self.server.peer_url} clientURLs={self.server.url} isLeader=true",
                      self.etcdctl("member", "list"))
        self.assertIn("cluster is healthy", self.etcdctl("cluster-health"))

        watch = self.spawn_etcdctl("watch", "dir/w")
        script = self.spawn_etcdctl("exec-watch", "--recursive", "dir", "--", "printenv", "ETCD_WATCH_VALUE")
        self.await_watchers(2)
        self.put("/dir/w", "seen")
        self.assertEqual(watch.communicate(timeout=PATIENCE_SECONDS)[0], "seen\n")
        self.assertEqual(script.stdout.readline(), "seen\n")

    def test_headers_redirects_and_limits(self):
        self.start("--max-request-bytes=4096", "--cors=http://listed:80", "--host-whitelist=127.0.0.1")
        created = self.fetch("PUT", "/v2/keys/k?ttl=1000", {"value": "v"})
        self.assertEqual((created.status, created.body["node"]["ttl"]), (201, 1000))
        self.assertEqual(int(created.headers["X-Etcd-Index"]), created.body["node"]["modifiedIndex"])
        for name in ("X-Etcd-Cluster-Id", "X-Raft-Index", "X-Raft-Term"):
            self.assertGreater(int(created.headers[name], 16), 0)
        head = self.fetch("HEAD", "/v2/keys/k", headers={"Origin": "http://listed:80"})
        self.assertEqual((head.status, head.body), (200, b""))
        self.assertEqual(head.headers["Access-Control-Allow-Origin"], "http://listed:80")
        moved = self.fetch("GET", "/v2/keys//x/../k?quorum=true")
        self.assertEqual((moved.status, moved.headers["Location"]), (301, "/v2/keys/k?quorum=true"))
        large = self.fetch("PUT", "/v2/keys/k", {"value": "v" * 5000})
        self.assertEqual((large.status, large.body["cause"]), (400, "etcdserver: request is too large"))
        self.assertEqual(self.fetch("PUT", "/v2/keys" + "/a" * 65).body["errorCode"], 209)
        self.assertEqual(self.fetch("POST", "/v2/keys/q", headers={"Origin": "http://other"}).status, 403)
        self.assertEqual(self.fetch("GET", "/v2/keys/k", headers={"Host": "other.example"}).status, 421)
        self.assertEqual(self.fetch("GET", "/v2/keys/q").status, 404)
        self.assertEqual(self.fetch("GET", "/v2/auth/enable").status, 501)
        stats = self.fetch("GET", "/v2/stats/store").body
        self.assertEqual([stats[name] for name in ("setsSuccess", "getsSuccess", "getsFail")], [1, 1, 1])

    def test_404_names_the_flag_on_a_member_and_on_a_relay(self):
        self.start("--enable-v2=false")
        self.assertIn("start this member with --enable-v2", self.etcdctl("mk", "testkey", "testvalue"))
        relay = self.enterContext(Relay(TROUPE, self.directory / "relay", [self.server]))
        refusal = self.fetch("GET", "/v2/keys/", server=relay)
        self.assertEqual(refusal.status, 404)
        self.assertIn("a relay does not serve the v2 API", refusal.body["message"])

    def test_tls_and_http2(self):
        self.server = self.enterContext(self.new_server().secure(Authority(self.directory / "pki")))
        tls = self.server.tls
        flags = [f"--ca-file={tls.ca}", f"--cert-file={tls.certificate}", f"--key-file={tls.key}"]
        self.assertEqual(self.etcdctl(*flags, "set", "k", "1"), "1\n")
        curl = ["curl", "--silent", "--no-buffer", "--http2", "--include", *tls.ctl_flags()]
        stream = self.spawn(*curl, self.server.url + "/v2/keys/k?wait=true&stream=true&waitIndex=1")
        self.assertEqual(stream.stdout.readline().strip(), "HTTP/2 200")
        written = self.spawn(*curl, "-XPUT", "-d", "value=2",
                             self.server.url + "/v2/keys/k").communicate(timeout=PATIENCE_SECONDS)[0]
        self.assertIn('"prevNode":{"key":"/k","value":"1"', written)
        events = (json.loads(line) for line in stream.stdout if line.startswith("{"))
        self.assertEqual([next(events)["node"]["value"] for _ in range(2)], ["1", "2"])
        stream.kill()
        self.await_watchers(0)

        with Caller(self.server) as anonymous:
            anonymous.enable_auth()
        self.assertEqual(self.fetch("GET", "/v2/keys/k", user="root").status, 200)
        self.assertEqual(self.fetch("GET", "/v2/keys/k").status, 401)


class Waits(V2Case):
    def test_history_then_live_events(self):
        self.start()
        first = self.put("/d/a", "1")
        last = self.put("/d/b", "2")
        old = self.fetch("GET", f"/v2/keys/d/a?wait=true&waitIndex={first}")
        self.assertEqual((old.status, old.body["node"]["value"], int(old.headers["X-Etcd-Index"])), (200, "1", last))
        stream = self.send("GET", f"/v2/keys/d?wait=true&recursive=true&stream=true&waitIndex={first}")
        future = self.send("GET", f"/v2/keys/d/a?wait=true&waitIndex={last + 2}")
        child = self.send("GET", "/v2/keys/d/b?wait=true")
        self.put("/d/a", "3")
        self.put("/d/a", "4")
        self.fetch("DELETE", "/v2/keys/d?recursive=true")
        self.assertEqual(json.load(future)["node"]["value"], "4")
        self.assertEqual(json.load(child)["action"], "delete")
        values = [json.loads(stream.readline())["node"].get("value") for _ in range(5)]
        self.assertEqual(values, ["1", "2", "3", "4", None])

    def test_a_wait_ends_with_its_connection_and_at_shutdown(self):
        self.start()
        abandoned, kept = (self.send("GET", "/v2/keys/k?wait=true") for _ in range(2))
        self.await_watchers(2)
        abandoned.close()
        self.await_watchers(1)
        self.server.signal(signal.SIGTERM)
        self.assertEqual(kept.read(), b"")
        self.assertEqual(self.server.wait_end(), 0)

    def test_a_snapshot_install_clears_waits(self):
        *others, behind = self.start_cluster(f"--quota-backend-bytes={512 << 20}")
        # A member that waits two election timeouts for its snapshot ends the waits earlier, as degraded.
        behind.kill()
        behind.arguments.append("--election-timeout=30000")
        behind.start()
        behind.wait_ready()
        index = self.put("/k", "old", server=behind)
        target = f"/v2/keys/k?wait=true&waitIndex={index + 1}"
        wait = self.send("GET", target, server=behind)
        behind.signal(signal.SIGSTOP)
        with Caller(self.server) as caller:
            for number in range(100):
                caller.call("KV/Put", key=b"%d" % number, value=os.urandom(1 << 20))
        self.put("/k", "missed")
        for member in others:
            with Caller(member) as caller:
                caller.call("Maintenance/Defragment")
            first_file = member.data_dir / "log" / "0000000000000001.seg"
            wait_until(lambda path=first_file: not path.exists(), "the log is truncated")
        behind.signal(signal.SIGCONT)
        with self.assertRaises(http.client.IncompleteRead) as cut:
            wait.read()
        self.assertEqual(json.loads(cut.exception.partial)["errorCode"], 400)
        self.assertEqual(json.load(self.send_when_listening(behind, target))["node"]["value"], "missed")

    def send_when_listening(self, server, target):
        responses = []

        def accepted():
            try:
                responses.append(self.send("GET", target, server=server))
            except ConnectionError:
                return False
            return responses[-1].status == 200

        wait_until(accepted, "the member accepts a wait")
        return responses[-1]


class OutputBudget(V2Case):
    def setUp(self):
        super().setUp()
        self.start("--memory-budget-bytes=64M")

    def oversized_bytes(self):
        return self.server.metric("troupe_client_unsent_oversized_bytes")

    def test_a_listing_waits_until_a_stalled_client_is_evicted(self):
        for number in range(16):
            self.put(f"/d/{number}", "v" * 1_000_000)
        stalled = self.send("GET", "/v2/keys/d")
        wait_until(self.oversized_bytes, "the first listing is charged")
        second = self.send("GET", "/v2/keys/d")
        with self.assertRaises((http.client.IncompleteRead, ConnectionError)):
            stalled.read()
        self.assertEqual(len(json.load(second)["node"]["nodes"]), 16)

    def test_a_slow_client_gets_the_end_of_a_response_that_closes_the_connection(self):
        self.put("/k", "v" * 400_000)
        response = self.send("GET", "/v2/keys/k")
        time.sleep(3)  # longer than the member waits for a client to close its side
        self.assertEqual(len(json.load(response)["node"]["value"]), 400_000)

    def test_a_large_event_reaches_more_waits_than_fit_into_the_budget(self):
        waits = [self.send("GET", "/v2/keys/k?wait=true") for _ in range(40)]
        index = self.put("/other", "v") + 1

        def event_of(wait):
            try:
                return json.load(wait)
            except ConnectionResetError:
                # A busy machine can keep this reader from running for the second after which it is evicted.
                wait_until(lambda: "the client is not reading" in self.server.log_path.read_text(), "the eviction")
                return event_of(self.send("GET", f"/v2/keys/k?wait=true&waitIndex={index}"))

        with ThreadPoolExecutor(len(waits)) as pool:
            events = pool.map(event_of, waits)
            self.put("/k", "v" * 1_000_000)
            self.assertEqual([len(event["node"]["value"]) for event in events], [1_000_000] * len(waits))


class Cluster(V2Case):
    def test_a_cut_off_member_closes_the_connection_of_a_call_that_it_refuses(self):
        *others, alone = self.start_cluster()
        for member in others:
            member.signal(signal.SIGSTOP)
        wait_until(lambda: self.fetch("GET", "/readyz", server=alone).status != 200, "the member is degraded")
        with Caller(alone) as caller:
            wait_until(lambda: "no connection available" in caller.status("KV/Range", key=b"k"), "a refusal")
        for call in ("PUT", "/v2/keys/k", {"value": "v"}), ("GET", "/v2/keys/k?quorum=true"):
            with self.assertRaises(http.client.RemoteDisconnected):
                self.send(*call, server=alone, headers={"Connection": "keep-alive"})
        for member in others:
            member.signal(signal.SIGCONT)
        wait_until(lambda: self.fetch("GET", "/readyz", server=alone).status == 200, "the member is ready")
        self.assertEqual(self.fetch("GET", "/v2/keys/k?quorum=true", server=alone).status, 404)

    def test_members_and_stats(self):
        members = self.start_cluster("--strict-reconfig-check=false")
        leader, follower, _ = members
        listed = {member["name"]: member for member in self.fetch("GET", "/v2/members").body["members"]}
        self.assertEqual(listed[follower.name]["clientURLs"], [follower.url])
        self.assertEqual(self.fetch("GET", "/v2/members/leader", server=follower).body, listed[leader.name])
        self.assertEqual(self.fetch("GET", "/v2/machines").body.decode(), ", ".join(sorted(m.url for m in members)))

        own = self.fetch("GET", "/v2/stats/self", server=follower).body
        self.assertEqual((own["id"], own["state"], own["leaderInfo"]["leader"]),
                         (listed[follower.name]["id"], "StateFollower", listed[leader.name]["id"]))
        self.assertEqual(self.fetch("GET", "/v2/stats/leader", server=follower).status, 403)
        self.assertEqual(len(self.fetch("GET", "/v2/stats/leader").body["followers"]), 2)

        def change(method, target, url):
            return self.fetch(method, target, body=json.dumps({"peerURLs": [url]}), headers=JSON, server=follower)

        first, second = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        added = change("POST", "/v2/members", first)
        self.assertEqual((added.status, added.body["peerURLs"], added.body["clientURLs"]), (201, [first], []))
        target = "/v2/members/" + added.body["id"]
        self.assertEqual(change("POST", "/v2/members", first).status, 409)
        self.assertEqual(change("POST", "/v2/members", "no URL").status, 400)
        self.assertEqual(change("PUT", "/v2/members/1", second).status, 404)
        self.assertEqual(change("PUT", target, second).status, 204)
        self.assertIn({**added.body, "peerURLs": [second]},
                      self.fetch("GET", "/v2/members", server=follower).body["members"])
        self.assertEqual([self.fetch("DELETE", target, server=follower).status for _ in range(2)], [204, 410])


class Auth(V2Case):
    def setUp(self):
        super().setUp()
        self.start()
        self.root = self.enterContext(Caller(self.server)).enable_auth()
        self.root.call("Auth/RoleAdd", name="v2")
        for user in ("alice", "bob"):
            self.root.call("Auth/UserAdd", name=user, password=password_of(user))
        self.root.call("Auth/UserGrantRole", user="alice", role="v2")

    def test_needs_the_role_root_or_v2(self):
        for target in ("/v2/keys/", "/v2/members", "/v2/machines", "/v2/stats/self"):
            statuses = [self.fetch("GET", target, user=user).status for user in (None, "bob", "eve", "alice", "root")]
            self.assertEqual(statuses, [401, 401, 401, 200, 200], target)
        self.assertEqual(self.fetch("GET", "/v2/keys/k?wait=true", user="bob").status, 401)
        self.assertEqual(self.fetch("PUT", "/v2/keys/k", user="bob").body["errorCode"], 110)
        self.assertEqual(self.fetch("PUT", "/v2/keys/k", user="alice", password="guess").body["errorCode"], 110)
        self.assertEqual([self.fetch("DELETE", "/v2/members/1", user=user).status for user in ("alice", "root")],
                         [401, 404])
        self.assertIn("wrong password", self.server.log_path.read_text())

        output = self.etcdctl("--username", f"alice:{password_of('alice')}", "--debug", "mk", "k", "v")
        self.assertIn(f"got endpoints({self.server.url}) after sync", output)
        self.assertTrue(output.endswith("\nv\n"), output)
        self.assertIn("110: The request requires user authentication", self.etcdctl("get", "k"))

    def test_a_changed_password_invalidates_cached_credentials(self):
        self.put("/k", "1", user="alice")
        self.root.call("Auth/UserChangePassword", name="alice", password="new")
        self.assertEqual(self.fetch("GET", "/v2/keys/k", user="alice").status, 401)
        self.assertEqual(self.fetch("GET", "/v2/keys/k", user="alice", password="new").status, 200)

    def test_a_wait_ends_when_its_user_loses_the_role(self):
        revoked, kept = (self.send("GET", "/v2/keys/k?wait=true", user=user) for user in ("alice", "root"))
        self.root.call("Auth/UserRevokeRole", name="alice", role="v2")
        self.assertEqual(revoked.read(), b"")
        self.put("/k", "secret", user="root")
        self.assertEqual(json.load(kept)["node"]["value"], "secret")


if __name__ == "__main__":
    unittest.main()
