"""Runs Kubernetes' API server for a test."""

import http.client
import json
import os
import shutil
import subprocess
import sys

from ci import SKIPPED
from deadlines import PATIENCE_SECONDS
from pki import CLIENT, SERVER
from server_process import DIE_WITH_PARENT, free_port, wait_until


def find():
    """Returns the program from KUBE_APISERVER or PATH, or ends the test as skipped."""
    if program := os.environ.get("KUBE_APISERVER") or shutil.which("kube-apiserver"):
        return program
    print("skipped: needs kube-apiserver in PATH or in KUBE_APISERVER. To get it, run: "
          "micromamba create -y -p build/kubernetes-server -c conda-forge kubernetes-server")
    sys.exit(SKIPPED)


class ApiServer:
    """kube-apiserver on a loopback port, with its data in `members`."""

    def __init__(self, program, directory, ca, members, flags=()):
        self._port, self._log = free_port(), directory / "kube-apiserver.log"
        self.url, self.admin = f"https://127.0.0.1:{self._port}", ca.issue("admin", hosts=(), usage=CLIENT)
        self._context = self.admin.context()
        storage = ca.issue("kube-apiserver-etcd-client", hosts=(), usage=CLIENT)
        serving, accounts = ca.issue("kube-apiserver", usage=SERVER), ca.issue("accounts", key_type="rsa")
        with self._log.open("wb") as log:
            self._process = subprocess.Popen([
                *DIE_WITH_PARENT, program,
                f"--etcd-servers={','.join(member.url for member in members)}",
                f"--etcd-cafile={ca.root}", f"--etcd-certfile={storage.certificate}", f"--etcd-keyfile={storage.key}",
                "--bind-address=127.0.0.1", f"--secure-port={self._port}",
                "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
                f"--tls-cert-file={serving.certificate}", f"--tls-private-key-file={serving.key}",
                f"--client-ca-file={ca.root}", "--authorization-mode=AlwaysAllow", "--anonymous-auth=false",
                f"--service-account-key-file={accounts.key}", f"--service-account-signing-key-file={accounts.key}",
                "--service-account-issuer=test", "--service-cluster-ip-range=10.96.0.0/24", *flags,
            ], stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=directory)

    def wait_ready(self):
        for path in "/readyz", "/api/v1/namespaces/default":
            wait_until(lambda path=path: self.request("GET", path)[0] == 200, self.log_tail, 5 * PATIENCE_SECONDS)

    def kill(self):
        self._process.kill()
        self._process.wait()

    def log_tail(self):
        return "\n".join(self._log.read_text().splitlines()[-20:])

    def connect(self):
        return http.client.HTTPSConnection("127.0.0.1", self._port, timeout=2 * PATIENCE_SECONDS, context=self._context)

    def request(self, method, path, body=None):
        """Returns the HTTP status, 0 without a response, and the body."""
        if self._process.poll() is not None:
            raise AssertionError(f"kube-apiserver ended with {self._process.returncode}\n{self.log_tail()}")
        connection = self.connect()
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read()
        except OSError:
            return 0, b""
        finally:
            connection.close()
