"""nginx and HAProxy in front of three members, with the configurations of docs/operate/proxies.md.

Only addresses and the directory of the certificates are replaced. NGINX_BIN and HAPROXY_BIN name other programs.

Usage: proxies_test.py TROUPE TROUPECTL
"""

import http.client
import json
import os
import queue
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

import websocket

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import pki
from auth_client import API, CHEAP_HASHES, DENIED, OK, Caller, prefix
from deadlines import PATIENCE_SECONDS
from etcd_api import SOURCE_ROOT, Client
from relay_process import GrpcProxy
from server_process import DIE_WITH_PARENT, founding, free_port, wait_until
from tcp_forwarder import forwarder

# What Debian's nginx.conf provides, for one process that writes only to its own directory.
NGINX_FRAME = """
daemon off; master_process off; user nobody nogroup; pid nginx.pid; error_log stderr;
events {}
http {
    access_log off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    include proxy.conf;
}
"""
JSON_WATCH = '{"create_request":{"key":"aw=="}}'


def program(name):
    found = os.environ.get(f"{name.upper()}_BIN") or shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin")
    if not found:
        raise RuntimeError(f"{name} is not installed; see test/packages-long.txt")
    return found


class BehindProxy:
    """The cases for every proxy. `address` and `tls` make the test case usable in place of a server."""

    language = None  # of the manual's code block

    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-proxies-")))
        ca = pki.Authority(self.directory / "ca")
        self.tls = ca.anonymous()
        own, shared = ca.issue("proxy"), ca.issue("member", hosts=("troupe.example", *pki.LOOPBACK))
        pki.install(self.directory / "proxy.pem", own.certificate, own.key)
        pki.install(self.directory / "ca.crt", ca.certificate)
        self.members = founding(3, TROUPE, self.directory, [CHEAP_HASHES, *shared.server_flags(mutual=False)])
        for member in self.members:
            member.client_scheme, member.tls = "https", self.tls
        self.enterContext(self.members)
        self.start_proxy([member.address for member in self.members])

    def is_ready(self):
        """Asks over HTTP, because grpcio waits for many seconds after a refused connection."""
        with suppress(OSError):
            return self.caller.page("/readyz")[0] == 200
        return False

    def start_proxy(self, upstreams):
        manual = (SOURCE_ROOT / "docs/operate/proxies.md").read_text()
        (config,) = re.findall(rf"(?s)```{self.language}\n(.*?)```", manual)
        addresses = {f"10.0.0.{number}:2379": upstream for number, upstream in enumerate(upstreams, 1)}
        self.address = addresses["10.0.0.10:2379"] = f"127.0.0.1:{free_port()}"
        config = re.sub(r"\d+\.\d+\.\d+\.\d+:\d+", lambda found: addresses[found[0]], config)
        (self.directory / "proxy.conf").write_text(config.replace("/etc/troupe", str(self.directory)))
        with open(self.directory / "log", "wb") as log:
            process = subprocess.Popen([*DIE_WITH_PARENT, *self.command()], cwd=self.directory, stdout=log, stderr=log)
        self.enterContext(process)
        self.addCleanup(process.kill)
        self.caller = self.enterContext(Caller(self))
        wait_until(self.is_ready, (self.directory / "log").read_text)

    def troupectl(self, *arguments, status=0):
        done = subprocess.run([TROUPECTL, f"--endpoints=https://{self.address}", *self.tls.ctl_flags(), *arguments],
                              capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, check=False,
                              cwd=self.directory)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout

    def grpc_stream(self, method):
        """Returns a function that sends a request, and the call, which yields the responses."""
        requests = queue.Queue()
        client = self.enterContext(closing(Client(self.address, tls=self.tls)))
        self.addCleanup(requests.put, None)
        call = client.stream(method, iter(requests.get, None), timeout=2 * PATIENCE_SECONDS)
        return lambda request: requests.put(request.SerializeToString()), call

    def test_calls_large_values_and_tokens(self):
        value = b"v" * 1_500_000
        self.caller.call("KV/Put", key=b"large", value=value)
        self.caller.over_gateway().call("KV/Put", key=b"large", value=value)
        for caller in (self.caller, self.caller.over_gateway()):
            self.assertTrue(caller.call("KV/Range", key=b"large").kvs[0].value == value)
        self.assertEqual(self.troupectl("put", "k", "v"), "OK\n")
        self.troupectl("snapshot", "save", "snapshot.db")
        self.assertEqual(self.caller.page("/health")[0], 200)
        self.caller.call("Lock/Lock", name=b"lock")
        alice = self.caller.enable_auth().add_user("alice", prefix("READWRITE", b"a/"))
        for caller in (alice, alice.over_gateway()) * 3:
            self.assertEqual((caller.status("KV/Put", key=b"a/1"), caller.status("KV/Put", key=b"b")), (OK, DENIED))

    def test_watches_and_lease_renewals(self):
        send, responses = self.grpc_stream("Watch/Watch")
        send(API.WatchRequest(create_request={"key": b"k"}))
        self.assertTrue(API.WatchResponse.FromString(next(responses)).created)
        connection = http.client.HTTPSConnection(self.address, timeout=PATIENCE_SECONDS, context=self.tls.context())
        self.enterContext(closing(connection)).request("POST", "/v3/watch", JSON_WATCH)
        lines = connection.getresponse()
        host, port = self.address.split(":")
        secured = self.tls.context().wrap_socket(socket.create_connection((host, int(port)), PATIENCE_SECONDS),
                                                 server_hostname=host)
        messages = websocket.create_connection(f"ws://{self.address}/v3/watch", PATIENCE_SECONDS,
                                               socket=self.enterContext(secured))
        messages.send(JSON_WATCH)
        for read in (lines.readline, messages.recv):
            self.assertTrue(json.loads(read())["result"]["created"])
        for _ in range(3):
            revision = self.caller.call("KV/Put", key=b"k").header.revision
            self.assertEqual(API.WatchResponse.FromString(next(responses)).header.revision, revision)
            for read in (lines.readline, messages.recv):
                self.assertEqual(json.loads(read())["result"]["header"]["revision"], str(revision))
        send(API.WatchRequest(cancel_request={}))
        self.assertTrue(API.WatchResponse.FromString(next(responses)).canceled)
        lease = self.caller.call("Lease/LeaseGrant", TTL=600).ID
        send, responses = self.grpc_stream("Lease/LeaseKeepAlive")
        for _ in range(3):
            send(API.LeaseKeepAliveRequest(ID=lease))
            self.assertEqual(API.LeaseKeepAliveResponse.FromString(next(responses)).TTL, 600)

    def test_a_write_whose_response_is_lost_is_not_repeated(self):
        lost = []

        def is_first_large(data):
            # Under TLS, only its size identifies the put.
            if len(data) > 5000 and not lost:
                lost.append(data)
                return True
            return False

        self.start_proxy([self.enterContext(forwarder(member.address, loses_response=is_first_large))
                          for member in self.members])
        self.troupectl("put", "k", "v" * 12_000, status=1)
        self.assertTrue(lost)
        self.assertIn([kv.version for kv in self.caller.call("KV/Range", key=b"k").kvs], ([], [1]))

    def test_clients_continue_after_the_loss_of_the_leader(self):
        self.members.leader().kill()
        wait_until(lambda: self.caller.status("KV/Put", key=b"k", value=b"after") == OK, "a write")
        wait_until(lambda: all(self.caller.status("KV/Range", key=b"k") == OK for _ in range(6)), "reads")
        self.assertEqual(self.troupectl("get", "k"), "k\nafter\n")


class Nginx(BehindProxy, unittest.TestCase):
    language = "nginx"

    def command(self):
        (self.directory / "nginx.conf").write_text(NGINX_FRAME)
        return [program("nginx"), "-e", "stderr", "-p", str(self.directory), "-c", "nginx.conf"]

    def test_a_client_with_one_endpoint_loses_no_call_and_repeats_no_write(self):
        """nginx sends GOAWAY after 1,000 calls, and refuses those that are under way."""
        relay = GrpcProxy(TROUPE, self.directory / "relay", [f"https://{self.address}"], [f"--cacert={self.tls.ca}"])
        caller = self.enterContext(Caller(self.enterContext(relay)))
        with ThreadPoolExecutor(16) as pool:
            for method in ("KV/Put", "KV/Range"):
                statuses = pool.map(lambda _, method=method: caller.status(method, key=b"k"), range(2600))
                self.assertEqual([status for status in statuses if status != OK], [])
        self.assertEqual(caller.call("KV/Range", key=b"k").kvs[0].version, 2600)


class Haproxy(BehindProxy, unittest.TestCase):
    language = "haproxy"

    def command(self):
        # Without -n, HAProxy sizes its tables by the limit of open files.
        return [program("haproxy"), "-db", "-n", "1000", "-f", "proxy.conf"]


if __name__ == "__main__":
    TROUPE, TROUPECTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
