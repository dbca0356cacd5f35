"""Plain HTTP over HTTP/2 with curl and h2load, with and without TLS. Usage: http2_test.py TROUPE"""

import base64
import json
import os
import pathlib
import select
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
import pki
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from server_process import Server, free_port, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))


def b64(text):
    return base64.b64encode(text.encode()).decode()


class Plaintext(unittest.TestCase):
    scheme = "http"
    foreign_host_status = 421
    grpc_refusal = "UNAVAILABLE"

    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-http2-")))
        cls.metrics_address = f"127.0.0.1:{free_port()}"
        flags = [f"--listen-metrics-urls={cls.scheme}://{cls.metrics_address}", "--host-whitelist=127.0.0.1",
                 "--cors=http://listed:80", "--log-level=debug"]
        cls.server = Server(BINARY, cls.directory, flags)
        cls.curl = ["curl", "--silent", "--show-error", "--noproxy", "*", "--max-time", "60"]
        if cls.scheme == "https":
            cls.server.secure(pki.Authority(cls.directory / "pki"), mutual=False, peers=False)
            cls.curl += ["--http2", *cls.server.tls.ctl_flags()]
        else:
            cls.curl += ["--http2-prior-knowledge"]
        cls.enterClassContext(cls.server)

    def fetch(self, path, *options, body=None, address=None):
        """Returns the status, the header fields and the body of an HTTP/2 response."""
        if body is not None:
            options = [*options, "--data-binary", "@-"]
        url = f"{self.scheme}://{address or self.server.address}{path}"
        done = subprocess.run([*self.curl, "--include", *options, url], input=body, capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        head, text = done.stdout.split("\n\n", 1)
        status, *fields = head.split("\n")
        self.assertEqual(status.split()[0], "HTTP/2")
        return int(status.split()[1]), dict(field.split(": ", 1) for field in fields), text

    def call(self, path, **request):
        status, _, text = self.fetch(f"/v3/{path}", body=json.dumps(request))
        self.assertEqual(status, 200, text)
        return json.loads(text)

    def stream(self, path, *options):
        """Starts curl on a streaming route."""
        process = self.enterContext(subprocess.Popen(
            [*self.curl, "--no-buffer", *options, f"{self.server.url}/v3/{path}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        self.addCleanup(process.kill)
        return process

    def next_result(self, process):
        self.assertTrue(select.select([process.stdout], [], [], PATIENCE_SECONDS)[0], "no response")
        return json.loads(process.stdout.readline())["result"]

    def test_serves_the_pages_on_both_ports(self):
        for path, expected in (("/health", '"health":"true"'), ("/livez", "ok"), ("/readyz?verbose", "[+]"),
                               ("/metrics", "etcd_server_has_leader 1")):
            for address in (self.server.address, self.metrics_address):
                status, _, text = self.fetch(path, address=address)
                self.assertEqual(status, 200, path)
                self.assertIn(expected, text)
        self.assertIn("etcdserver", json.loads(self.fetch("/version")[2]))
        self.assertEqual(self.fetch("/nothing")[0], 404)

    def test_the_metrics_port_refuses_grpc_and_the_gateway(self):
        self.assertEqual(self.fetch("/v3/kv/range", body="{}", address=self.metrics_address)[0], 404)
        client = Client(self.metrics_address, tls=self.server.tls)
        self.addCleanup(client.close)
        self.assertEqual(client.call("KV/Range", b"").code, self.grpc_refusal)

    def test_head_and_options(self):
        status, fields, text = self.fetch("/metrics", "--head")
        self.assertEqual((status, text), (200, ""))
        self.assertGreater(int(fields["content-length"]), 0)
        status, fields, _ = self.fetch("/v3/kv/put", "-X", "OPTIONS", "-H", "Origin: http://listed:80")
        self.assertEqual((status, fields["access-control-allow-origin"]), (200, "http://listed:80"))

    def test_a_large_value_passes_and_an_oversized_body_does_not(self):
        value = b64("v" * 1_500_000)
        self.call("kv/put", key=b64("large"), value=value)
        self.assertEqual(self.call("kv/range", key=b64("large"))["kvs"][0]["value"], value)
        self.assertEqual(self.fetch("/v3/kv/put", body=" " * 6_000_000)[0], 413)

    def test_a_watch_streams_events_until_its_client_leaves(self):
        watch = self.stream("watch", "-d", json.dumps({"create_request": {"key": b64("watched")}}))
        self.assertTrue(self.next_result(watch)["created"])
        for value in ("1", "2"):
            self.call("kv/put", key=b64("watched"), value=b64(value))
            self.assertEqual(self.next_result(watch)["events"][0]["kv"]["value"], b64(value))
        watch.kill()
        wait_until(lambda: self.server.metric("etcd_debugging_mvcc_watcher_total") == 0, "the watch is canceled")

    def test_keep_alive_responds_while_the_request_is_open(self):
        lease = self.call("lease/grant", TTL=600)["ID"]
        keep_alive = self.stream("lease/keepalive", "-X", "POST", "-T", "-")

        def has_response():
            keep_alive.stdin.write(b" ")  # curl reads its socket only between blocking reads of stdin
            return select.select([keep_alive.stdout], [], [], 0)[0]

        for _ in range(3):
            keep_alive.stdin.write(json.dumps({"ID": lease}).encode())
            wait_until(has_response, "a keep-alive response")
            self.assertEqual(self.next_result(keep_alive)["TTL"], "600")
        keep_alive.stdin.close()
        self.assertEqual(keep_alive.wait(PATIENCE_SECONDS), 0)

    def test_observe_streams_each_leader_value(self):
        lease = self.call("lease/grant", TTL=600)["ID"]
        leader = self.call("election/campaign", name=b64("e"), lease=lease, value=b64("1"))["leader"]
        observer = self.stream("election/observe", "-d", json.dumps({"name": b64("e")}))
        self.assertEqual(self.next_result(observer)["kv"]["value"], b64("1"))
        self.call("election/proclaim", leader=leader, value=b64("2"))
        self.assertEqual(self.next_result(observer)["kv"]["value"], b64("2"))

    def test_a_snapshot_streams_to_its_end(self):
        self.call("kv/put", key=b64("random"), value=base64.b64encode(os.urandom(1_000_000)).decode())
        status, _, text = self.fetch("/v3/maintenance/snapshot", body="{}")
        self.assertEqual(status, 200)
        parts = [json.loads(line)["result"] for line in text.splitlines()]
        self.assertGreater(sum(len(base64.b64decode(part.get("blob", ""))) for part in parts), 1_000_000)

    def test_serves_concurrent_requests_on_one_connection(self):
        body = self.directory / "put.json"
        body.write_text(json.dumps({"key": b64("load")}))
        for path, options in (("/v3/kv/put", ["-d", body]), ("/health", [])):
            report = subprocess.check_output(["h2load", "-n300", "-c1", "-m100", *options, self.server.url + path],
                                             text=True, timeout=2 * PATIENCE_SECONDS)
            self.assertIn("status codes: 300 2xx", report)
        self.assertEqual(self.call("kv/range", key=b64("load"))["kvs"][0]["version"], "300")

    def test_cve_2018_1099_the_host_whitelist_applies_without_tls(self):
        self.assertEqual(self.fetch("/version", "-H", "Host: other.example")[0], self.foreign_host_status)

    def test_cve_2018_1098_a_foreign_page_cannot_write(self):
        put = json.dumps({"key": b64("forged")})
        self.assertEqual(self.fetch("/v2/keys/forged", "-H", "Origin: http://other", body="value=1")[0], 404)
        self.assertEqual(self.fetch("/v3/kv/put", "-H", "Origin: http://other", body=put)[0], 403)
        self.assertNotIn("kvs", self.call("kv/range", key=b64("forged")))
        self.assertEqual(self.fetch("/v3/kv/put", "-H", "Origin: http://listed:80", body=put)[0], 200)

    def test_a_malformed_login_is_not_logged(self):
        for body in ('{"name":"u","password":"s3cret', '{"password":["s3cret"]}', "password=s3cret"):
            self.assertEqual(self.fetch("/v3/auth/authenticate?password=s3cret", body=body)[0], 400)
        self.assertNotIn("s3cret", self.server.log_path.read_text())


class OverTls(Plaintext):
    scheme = "https"
    foreign_host_status = 200
    grpc_refusal = "UNIMPLEMENTED"


if __name__ == "__main__":
    unittest.main()
