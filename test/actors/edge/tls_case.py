"""The base class of the process tests of TLS and listeners. Their first argument is the server program."""

import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
import pki
from deadlines import PATIENCE_SECONDS
from etcd_api import Client, EtcdApi
from server_process import Server, free_port, wait_until

BINARY = os.path.abspath(sys.argv.pop(1))
API = EtcdApi()
REJECTED = "rejected connection on client endpoint"


def free_address() -> str:
    return f"127.0.0.1:{free_port()}"


def read_to_end(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(65536), b""))


class TlsCase(unittest.TestCase):
    """`ca` has issued `own` for the server and `alice` for a client."""

    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-tls-")))
        self.ca = pki.Authority(self.directory / "ca")
        self.own = self.ca.issue("server")
        self.alice = self.ca.issue("alice", hosts=(), usage=pki.CLIENT)
        self.server = Server(BINARY, self.directory / "server")
        self.addCleanup(self.server.kill)

    def start(self, *flags: str, mutual: bool = True) -> None:
        """Starts the server with an https client URL, unless `flags` name other URLs."""
        self.server.kill()
        self.server.client_scheme = "https"
        self.server.tls = self.alice
        self.server.arguments = [*self.own.server_flags(mutual), *flags]
        self.server.start()
        self.server.wait_ready()

    def connect(self, address: str | None = None) -> socket.socket:
        host, port = (address or self.server.address).split(":")
        return self.enterContext(socket.create_connection((host, int(port)), PATIENCE_SECONDS))

    def connect_tls(self, identity: pki.Identity | None = None, address: str | None = None,
                    protocols: tuple[str, ...] = ()) -> ssl.SSLSocket:
        """Reading raises an error if the server closes the connection without close_notify."""
        context = (identity or self.alice).context()
        context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
        context.set_alpn_protocols(protocols)
        return self.enterContext(
            context.wrap_socket(self.connect(address), server_hostname="127.0.0.1", suppress_ragged_eofs=False))

    def accepts(self, identity: pki.Identity, address: str | None = None) -> bool:
        """Whether a new connection with this identity gets /health."""
        try:
            connection = self.connect_tls(identity, address)
            connection.sendall(b"GET /health HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n")
            return read_to_end(connection).startswith(b"HTTP/1.1 200")
        except (ssl.SSLError, ConnectionError):
            return False

    def client(self, address: str | None = None, identity: pki.Identity | None = None) -> Client:
        client = Client(address or self.server.address, tls=identity or self.alice)
        self.addCleanup(client.close)
        return client

    def put(self, client: Client, key: bytes = b"k", value: bytes = b"v") -> bool:
        return bool(client.call("KV/Put", API.PutRequest(key=key, value=value).SerializeToString()).ok)

    def run_program(self, name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        if not shutil.which(name):
            self.fail(f"{name} is not installed; run deploy/setup test/packages.txt test/packages-all.txt")
        return subprocess.run([name, *arguments], capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False,
                              stdin=subprocess.DEVNULL, cwd=self.server.directory)

    def curl(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return self.run_program("curl", "--silent", "--show-error", "--noproxy", "*", *arguments)

    def peak_kib(self) -> int:
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.server.pid}/status").read_text())[1])

    def log_lines(self, *texts: str) -> list[dict[str, Any]]:
        """The complete log lines that contain all of `texts`."""
        lines = self.server.log_path.read_text().split("\n")[:-1]
        return [json.loads(line) for line in lines if all(text in line for text in texts)]

    def logged(self, *texts: str) -> dict[str, Any]:
        """Waits for a line that contains all of `texts`, and returns its fields."""
        wait_until(lambda: self.log_lines(*texts), lambda: f"{texts} in\n{self.server.log_tail()}")
        return self.log_lines(*texts)[0]
