"""The routes under /console/ as an HTTP client sees them: real processes. Usage: console_routes_test.py TROUPE"""

import gzip
import http.client
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import Caller  # noqa: E402
from deadlines import PATIENCE_SECONDS  # noqa: E402
from pki import Authority  # noqa: E402
from relay_process import Relay  # noqa: E402
from running_cluster import Running, etcdctl  # noqa: E402
from server_process import Server, free_port, wait_until  # noqa: E402

Running.program = os.path.abspath(sys.argv.pop(1))
FAST = ["--heartbeat-interval=50", "--election-timeout=500"]
CLUSTER = "/console/api/cluster"


def fetch(target, path="/console/", method="GET", **headers):
    """Returns the response with its `body`. `target` is a Server, "host:port" or a socket file."""
    if isinstance(target, pathlib.Path):
        connection = http.client.HTTPConnection("localhost", timeout=PATIENCE_SECONDS)
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(str(target))
    elif getattr(target, "tls", None):
        connection = http.client.HTTPSConnection(target.address, timeout=PATIENCE_SECONDS, context=target.tls.context())
    else:
        connection = http.client.HTTPConnection(getattr(target, "address", target), timeout=PATIENCE_SECONDS)
    try:
        connection.request(method, path, headers={name.replace("_", "-"): value for name, value in headers.items()})
        response = connection.getresponse()
        response.body = response.read()
        return response
    finally:
        connection.close()


def view(server, **headers):
    return json.loads(fetch(server, CLUSTER, **headers).body)


def view_when(server, condition, **headers):
    """Returns the first complete view that meets `condition`."""
    seen = []
    wait_until(lambda: seen.append(view(server, **headers)) or (seen[-1].get("membersKnown") and condition(seen[-1])),
               lambda: json.dumps(seen[-1]))
    return seen[-1]


def states(cluster):
    return {member["name"]: member["state"] for member in cluster["members"]}


def roles(cluster):
    return {member["name"]: member["status"]["role"] for member in cluster["members"] if member["status"]}


class Console(Running):
    def server(self, *arguments, name="m1"):
        result = Server(self.program, self.directory / name, arguments)
        self.start([result])
        return result

    def test_serves_the_files_compressed_and_revalidates_them(self):
        server = self.server()
        wait_until(lambda: f'"url":"{server.url}/console/"' in server.log_tail(), server.log_tail)
        kinds = {"": "text/html", "main.js": "text/javascript", "style.css": "text/css", "icon.svg": "image/svg+xml"}
        compressed = 0
        for name, kind in kinds.items():
            plain = fetch(server, f"/console/{name}")
            packed = fetch(server, f"/console/{name}", Accept_Encoding="gzip")
            self.assertEqual((plain.status, plain.headers.get_content_type()), (200, kind))
            self.assertEqual(gzip.decompress(packed.body), plain.body)
            compressed += len(packed.body)
            again = fetch(server, f"/console/{name}", If_None_Match=plain.headers["ETag"])
            self.assertEqual((again.status, again.body), (304, b""))
        self.assertLess(compressed, 300_000)
        self.assertEqual(fetch(server, "/console").headers["Location"], "/console/")
        self.assertEqual(fetch(server, "/", Accept="text/html,*/*").headers["Location"], "/console/")
        self.assertEqual(fetch(server, "/", Accept="*/*").body, b"404 page not found\n")

    def test_every_response_has_the_security_headers_and_no_cors(self):
        server = self.server("--cors=*", "--host-whitelist=*,proxy.example")
        origin = {"Origin": "http://other.example"}
        self.assertEqual(fetch(server, "/version", **origin).headers["Access-Control-Allow-Origin"], "*")
        etag = fetch(server).headers["ETag"]
        for status, method, path, headers in [
            (200, "GET", "/console/", {}), (200, "HEAD", "/console/main.js", {}), (200, "GET", CLUSTER, {}),
            (200, "GET", "/%63onsole/", {}), (200, "GET", "/console/", {"Host": "proxy.example"}),
            (304, "GET", "/console/", {"If-None-Match": etag}), (307, "GET", "/console", {}),
            (307, "GET", "/console//main.js", {}), (404, "GET", "/console/missing", {}),
            (405, "OPTIONS", CLUSTER, {}), (405, "POST", "/console/", {}),
            (421, "GET", "/console/", {"Host": "other.example"}), (421, "GET", CLUSTER, {"Host": "other.example"}),
        ]:
            with self.subTest(method=method, path=path, headers=headers):
                response = fetch(server, path, method, **origin, **headers)
                self.assertEqual(response.status, status)
                policy = response.headers["Content-Security-Policy"]
                self.assertRegex(policy, "default-src 'none'.*frame-ancestors 'none'")
                self.assertNotIn("unsafe", policy)
                self.assertEqual(response.headers.get_all("X-Content-Type-Options"), ["nosniff"])
                self.assertEqual(response.headers["Referrer-Policy"], "no-referrer")
                self.assertNotRegex(str(response.headers), "(?i)access-control|cookie")

    def test_flags_select_the_listeners(self):
        local = self.directory / "socket"
        for index, (flags, on_loopback, on_unix) in enumerate([
            ([], 200, 404), (["--console=on"], 200, 200), (["--console=off"], 404, 404),
            (["--enable-grpc-gateway=false"], 404, 404),
        ]):
            with self.subTest(flags=flags):
                pages, metrics = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
                server = self.server(f"--listen-client-http-urls=http://{pages},unix://{local}",
                                     f"--listen-metrics-urls=http://{metrics}", *flags, name=f"m{index}")
                for path in ("/console/", CLUSTER):
                    self.assertEqual([fetch(each, path).status for each in (pages, local, metrics)],
                                     [on_loopback, on_unix, 404])
                server.kill()

    def test_a_relay_does_not_serve_it(self):
        relay = Relay(self.program, self.directory / "relay", [self.server()])
        self.start([relay])
        self.assertEqual([fetch(relay, path).status for path in ("/version", "/console/", CLUSTER)], [200, 404, 404])

    def test_data_needs_a_login_and_events_need_root(self):
        server = self.server("--bcrypt-cost=4", "--warning-unary-request-duration=1ns")
        with Caller(server) as anonymous:
            root = anonymous.enable_auth()
            guest = root.add_user("guest")
            root.call("KV/Put", key=b"secret-key", value=b"secret-value")
            root.over_gateway().call("KV/Range", key=b"secret-key")
            self.assertEqual(fetch(server).status, 200)
            self.assertEqual(view(server), {"code": 3, "message": "etcdserver: user name is empty"})
            self.assertEqual(fetch(server, CLUSTER, Authorization="wrong.1").status, 401)

            seen = view_when(server, bool, Authorization=guest.token)
            self.assertEqual(seen["auth"], {"enabled": True, "user": "guest", "root": False})
            self.assertEqual((roles(seen), seen["elections"], seen["slowRequests"]), ({"m1": "leader"}, None, None))

            wanted = {"etcdserverpb.KV/Put", "etcdserverpb.KV/Range", "etcdserverpb.Auth/Authenticate"}
            seen = view_when(server, lambda each: wanted <= {row["method"] for row in each["slowRequests"]},
                             Authorization=root.token)
            self.assertEqual(seen["elections"][0]["leader"], seen["memberId"])
            self.assertNotIn("secret", json.dumps(seen))

            root.call("Auth/UserDelete", name="guest")
            self.assertEqual(fetch(server, CLUSTER, Authorization=guest.token).status, 401)

    def test_a_client_certificate_names_no_user_as_on_the_gateway(self):
        server = Server(self.program, self.directory / "m1", ["--bcrypt-cost=4"])
        self.start([server.secure(Authority(self.directory / "pki"), peers=False)])
        self.assertEqual(fetch(server, CLUSTER).status, 200)
        self.assertEqual(fetch(server, Host="other.example").status, 421)
        over_http2 = subprocess.run(
            ["curl", "-sf", "--http2", "--noproxy", "*", "--cacert", server.tls.ca, "--cert", server.tls.certificate,
             "--key", server.tls.key, "-w", "%{http_version}", f"{server.url}/console/"],
            capture_output=True, check=True, timeout=PATIENCE_SECONDS)
        self.assertEqual(over_http2.stdout, fetch(server).body + b"2")
        with Caller(server, tls=server.tls) as client:
            root = client.enable_auth()
        self.assertEqual(fetch(server, CLUSTER, Authorization=root.token).status, 200)
        self.assertIn(b"user name is empty", fetch(server, CLUSTER).body)

    def test_a_follower_shows_all_members_through_failures(self):
        members = self.found(3, FAST)
        leader = self.leader(members)
        serving, other = (each for each in members if each is not leader)
        etcdctl([serving], "put", "key", "value")
        before = view_when(serving, lambda each: [member["status"] and member["status"]["lag"]
                                                  for member in each["members"]] == [0, 0, 0])
        self.assertEqual(roles(before), {leader.name: "leader", serving.name: "follower", other.name: "follower"})
        for member in before["members"]:
            self.assertGreater(member["status"]["dbSize"], 0)
            self.assertEqual(member["status"]["quota"], 2 << 30)
        self.assertGreater(before["counters"]["fsync"]["count"], 0)
        self.assertGreater(before["counters"]["latency"]["count"], 0)

        with Caller(leader) as client:
            client.call("Maintenance/Alarm", action="ACTIVATE", memberID=0xabc, alarm="NOSPACE")
        killed_ms = time.time() * 1000
        leader.kill()
        after = view_when(serving, lambda each: states(each)[leader.name] == "unreachable" and each["alarms"]
                          and each["elections"][0]["term"] > before["elections"][0]["term"])
        self.assertEqual(after["alarms"], [{"member": "abc", "type": "NOSPACE"}])
        self.assertEqual(after["elections"][0]["previousLeader"], before["elections"][0]["leader"])
        self.assertAlmostEqual(after["elections"][0]["time"], killed_ms, delta=60_000)

        other.kill()
        alone = view_when(serving, lambda each: list(roles(each)) == [serving.name]
                          and roles(each)[serving.name] != "leader")
        self.assertEqual(len(alone["members"]), 3)
        self.assertEqual(alone["alarms"], after["alarms"])

    def test_a_learner_serves_it_and_a_member_without_it_reports_to_others(self):
        (first,) = self.found(1, ["--console=off"])
        learner = self.joiner("learner", [first])
        etcdctl([first], "member", "add", "learner", "--learner", f"--peer-urls={learner.peer_url}")
        self.start([learner])
        view_when(learner, lambda each: roles(each) == {"m1": "leader", "learner": "learner"})


if __name__ == "__main__":
    unittest.main()
