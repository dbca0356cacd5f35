"""`troupe relay` and `troupe grpc-proxy start` as programs: help, health, metrics, signals and systemd."""

import signal
import socket
import subprocess
import unittest
import urllib.request

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import API, OK, new_request, new_response
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from relay_process import GrpcProxy
from server_process import Server, free_port, wait_until

SERVING, NOT_SERVING = 1, 2


def run(*arguments):
    return subprocess.run([TROUPE, *arguments], capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)


class Command(RelayCase):
    def test_help_and_wrong_flags(self):
        for text in "troupe relay", "troupe grpc-proxy start":
            self.assertIn(text, run("--help").stdout)
        self.assertIn("--max-catch-ups", run("relay", "--help").stdout)
        self.assertIn("--listen-addr", run("grpc-proxy", "start", "--help").stdout)
        for arguments, code, text in [
            (["relay", "--prefix=a"], 2, "did you mean --prefixes?"),
            (["relay", "--endpoints=nowhere"], 1, "malformed endpoint"),
            (["grpc-proxy"], 2, 'needs the command "start"'),
            (["grpc-proxy", "start", "--namespace=a/"], 1, "--namespace is not supported"),
        ]:
            done = run(*arguments)
            self.assertEqual(done.returncode, code)
            self.assertIn(text, done.stderr)

    def test_health_follows_the_upstream(self):
        member = Server(TROUPE, self.directory / "member")
        self.addCleanup(member.kill)
        relay = self.relay("relay", [member])
        relay.start()
        relay.wait_listening()
        caller = self.connect(relay)
        updates = caller.begin("Health/Watch", new_request("Health/Watch").SerializeToString())

        def expect(status):
            self.assertEqual(new_response("Health/Watch").FromString(next(updates)).status, status)
            self.assertEqual(caller.call("Health/Check").status, status)
            page = 200 if status == SERVING else 503
            self.assertEqual([caller.page(path)[0] for path in ("/health", "/readyz", "/livez")], [page, page, 200])
            self.assertEqual(relay.metric("troupe_relay_upstream_connected"), status == SERVING)

        expect(NOT_SERVING)
        member.start()
        expect(SERVING)
        self.assertEqual(caller.page("/version"), self.connect(member).page("/version"))
        member.kill()
        expect(NOT_SERVING)

    def test_an_endpoint_without_a_scheme_uses_tls_after_an_http_one(self):
        first, second = (self.enterContext(socket.create_server(("127.0.0.1", 0))) for _ in range(2))
        endpoints = [f"http://127.0.0.1:{first.getsockname()[1]}", f"127.0.0.1:{second.getsockname()[1]}"]
        self.relay("relay", endpoints, "--insecure-skip-tls-verify").start()
        http2_preface, tls_handshake = b"P", b"\x16"
        for listener, first_byte in (first, http2_preface), (second, tls_handshake):
            listener.settimeout(PATIENCE_SECONDS)
            with listener.accept()[0] as connection:
                connection.settimeout(PATIENCE_SECONDS)
                self.assertEqual(connection.recv(1), first_byte)

    def test_metrics_listener_shows_the_relay_and_no_raft(self):
        url = f"http://127.0.0.1:{free_port()}"
        relay = self.ready_relay("relay", [self.member()], f"--listen-metrics-urls={url}")
        revision = self.connect(relay).call("KV/Put", key=b"k").header.revision
        wait_until(lambda: relay.metric("troupe_relay_revision") == revision, "the relay has the event")
        with urllib.request.urlopen(f"{url}/metrics", timeout=PATIENCE_SECONDS) as page:
            text = page.read().decode()
        for line in "troupe_relay_lag_revisions 0", "troupe_relay_forwarded_calls_total 1", "process_open_fds ":
            self.assertIn("\n" + line, text)
        self.assertNotIn("etcd_server_has_leader", text)

    def test_watches_end_for_good_when_the_upstream_is_another_cluster(self):
        member = self.member()
        relay = self.ready_relay("relay", [member])
        caller = self.connect(relay)
        watch = caller.begin("Watch/Watch", API.WatchRequest(create_request={"key": b"k"}).SerializeToString())
        self.assertTrue(API.WatchResponse.FromString(next(watch)).created)
        member.kill()
        member.data_dir = self.directory / "other"
        member.arguments.append("--initial-cluster-token=other")
        member.start()
        self.assertRegex(caller.finish("Watch/Watch", watch).status, "^FAILED_PRECONDITION relay: ")
        relay.wait_ready()
        self.assertTrue(caller.call("Watch/Watch", create_request={"key": b"k"}).created)

    def test_notifies_systemd_drains_on_a_signal_and_writes_no_file(self):
        manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.settimeout(PATIENCE_SECONDS)
        manager.bind(str(self.directory / "notify"))
        member = self.member()
        relay = self.relay("relay", [member], environment={"NOTIFY_SOCKET": self.directory / "notify"})
        relay.start()
        self.assertEqual(manager.recv(4096), b"READY=1")
        direct = self.connect(member)
        for lease in 1, 2:
            direct.call("Lease/LeaseGrant", ID=lease, TTL=3600)
        direct.call("Lock/Lock", name=b"lock", lease=1)
        caller = self.connect(relay)
        waiting = caller.begin("Lock/Lock", new_request("Lock/Lock", name=b"lock", lease=2).SerializeToString())
        wait_until(lambda: relay.metric("troupe_relay_forwarded_calls") == 1, "the lock call is open")
        relay.signal(signal.SIGTERM)
        self.assertEqual(manager.recv(4096), b"STOPPING=1")
        direct.call("Lease/LeaseRevoke", ID=1)
        self.assertEqual(caller.finish("Lock/Lock", waiting).status, OK)
        self.assertEqual(relay.wait_end(), 0)
        self.assertEqual(list(relay.directory.iterdir()), [relay.log_path])

    def test_grpc_proxy_start_serves_and_advertises_itself(self):
        proxy = self.enterContext(GrpcProxy(TROUPE, self.directory / "proxy", [self.member().address]))
        client = Client(proxy.address)
        self.addCleanup(client.close)
        members = API.MemberListResponse.FromString(client.call("Cluster/MemberList", b"").payload).members
        self.assertEqual(members[0].clientURLs, [proxy.address])


if __name__ == "__main__":
    unittest.main()
