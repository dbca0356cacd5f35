"""Starts the program from configuration files, and with log rotation."""

import gzip
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from auth_client import OK, Caller
from deadlines import PATIENCE_SECONDS  # noqa: E402
from etcd_api import Client  # noqa: E402
from server_process import Server, free_port, wait_until  # noqa: E402

PROGRAM = os.path.abspath(sys.argv.pop(1))


class Configuration(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)
        self.file = self.directory / "troupe.yml"

    def grpc_status(self, address):
        client = Client(address)
        self.addCleanup(client.close)
        return client.call("Maintenance/Status", b"", 20.0).code

    def test_generated_file_separates_http_from_grpc(self):
        server = Server(PROGRAM, self.directory, ["--config-file", str(self.file)])
        http = f"127.0.0.1:{free_port()}"
        self.file.write_text(f"""\
advertise-client-urls: {server.url}
auto-compaction-retention: ""
client-transport-security: {{}}
discovery-fallback: proxy
experimental-initial-corrupt-check: yes
experimental-watch-progress-notify-interval: 3e+09
initial-advertise-peer-urls: {server.peer_url}
initial-cluster: >
  node={server.peer_url}
listen-client-http-urls: http://{http}
listen-client-urls: {server.url}
listen-peer-urls: {server.peer_url}
log-outputs:
- stderr
name: node
quota-backend-bytes: 4.294967296e+09
socket-options:
  reuse-port: true
""")
        with server:
            self.assertEqual(self.grpc_status(server.address), "OK")
            self.assertEqual(self.grpc_status(http), "UNAVAILABLE")
            with urllib.request.urlopen(f"http://{http}/metrics", timeout=PATIENCE_SECONDS) as page:
                self.assertRegex(page.read().decode(), r"(?m)^etcd_server_quota_backend_bytes 4\.?294967296")
            with self.assertRaises((urllib.error.URLError, ConnectionError)):
                urllib.request.urlopen(f"{server.url}/health", timeout=PATIENCE_SECONDS)

    def test_each_error_of_a_file_is_a_log_line(self):
        self.file.write_text("log-level: loud\n" + "pre-vote: 2\n" * 30)
        result = subprocess.run(
            [PROGRAM, "--config-file", self.file], capture_output=True, timeout=PATIENCE_SECONDS, cwd=self.directory,
            check=False
        )
        self.assertEqual(result.returncode, 1)
        places = [json.loads(line)["error"].split(":")[0] for line in result.stderr.splitlines()]
        self.assertEqual(places, [f"configuration file, line {line}" for line in range(1, 32)])

    def test_small_quota_admits_small_data(self):
        with Server(PROGRAM, self.directory, ["--quota-backend-bytes=100000"]) as server, Caller(server) as caller:
            caller.call("KV/Put", key=b"a")
            self.assertLess(caller.call("Maintenance/Status").dbSize, 50_000)
            wait_until(lambda: "space exceeded" in caller.status("KV/Put", key=b"a", value=os.urandom(8000)), "NOSPACE")
            caller.call("KV/Compact", revision=caller.call("KV/DeleteRange", key=b"a").header.revision)
            wait_until(lambda: caller.status("KV/Put", key=b"a") == OK, "free space")

    def rotating_server(self, log, **settings):
        rotation = json.dumps({"maxsize": 1, **settings})
        flags = [f"--log-outputs=stderr,{log}", "--enable-log-rotation", f"--log-rotation-config-json={rotation}"]
        return Server(PROGRAM, self.directory, flags)

    def test_rotated_files_hold_every_line(self):
        log = self.directory / "troupe.log"
        # Random text, so that the compressed file is larger than a buffer. The start fills the rest of the MiB.
        earlier = os.urandom((1 << 19) - 500).hex().encode() + b"\n"
        log.write_bytes(earlier)
        with self.rotating_server(log, compress=True) as server:
            wait_until(lambda: [path.suffix for path in self.directory.glob("troupe-*")] == [".gz"], "compression")
            server.signal(signal.SIGTERM)
            self.assertEqual(server.wait_end(), 0)
        (backup,) = self.directory.glob("troupe-*.log.gz")
        rotated = gzip.decompress(backup.read_bytes())
        self.assertLessEqual(len(rotated), 1 << 20)
        self.assertTrue(rotated.startswith(earlier) and rotated.endswith(b"\n"))
        self.assertCountEqual(
            (rotated[len(earlier) :] + log.read_bytes()).splitlines(), server.log_path.read_bytes().splitlines()
        )

    def test_member_serves_when_rotation_fails(self):
        log = self.directory / ("x" * 250)  # The name of a backup exceeds NAME_MAX.
        log.write_bytes(b"\n" * (1 << 20))
        with self.rotating_server(log) as server:
            wait_until(lambda: b"log rotation failed" in log.read_bytes(), "the warning")
            self.assertEqual(self.grpc_status(server.address), "OK")
            self.assertIn(b"starting Troupe", log.read_bytes())


if __name__ == "__main__":
    unittest.main()
