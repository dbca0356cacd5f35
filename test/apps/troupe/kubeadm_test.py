"""The flags and probes of the etcd manifest that kubeadm 1.34 writes. Usage: kubeadm_test.py TROUPE"""

import os
import pathlib
import sys
import unittest
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from pki import CLIENT, Authority
from running_cluster import API, Running, ctl, until
from server_process import Server, free_port

PROGRAM = os.path.abspath(sys.argv.pop(1))
# Stands for the address of the control plane node.
HOST = "127.0.0.2"


class Kubeadm(Running):
    def test_the_manifest_starts_a_node_that_passes_its_probes_and_demands_certificates(self):
        ca = Authority(self.directory / "pki")
        hosts = ("cp1", "localhost", HOST, "127.0.0.1", "::1")
        server, peer = (ca.issue(name, common_name="cp1", hosts=hosts, key_type="rsa") for name in ("server", "peer"))
        apiserver = ca.issue("kube-apiserver-etcd-client", hosts=(), usage=CLIENT, key_type="rsa")
        client_port, peer_port, metrics_port = free_port(), free_port(), free_port()
        # The last value of a flag counts, so these replace all of Server's own.
        node = Server(PROGRAM, self.directory, [
            f"--advertise-client-urls=https://{HOST}:{client_port}",
            f"--cert-file={server.certificate}",
            "--client-cert-auth=true",
            f"--data-dir={self.directory}/etcd",
            "--feature-gates=InitialCorruptCheck=true",
            f"--initial-advertise-peer-urls=https://{HOST}:{peer_port}",
            f"--initial-cluster=cp1=https://{HOST}:{peer_port}",
            f"--key-file={server.key}",
            f"--listen-client-urls=https://127.0.0.1:{client_port},https://{HOST}:{client_port}",
            f"--listen-metrics-urls=http://127.0.0.1:{metrics_port}",
            f"--listen-peer-urls=https://{HOST}:{peer_port}",
            "--name=cp1",
            f"--peer-cert-file={peer.certificate}",
            "--peer-client-cert-auth=true",
            f"--peer-key-file={peer.key}",
            f"--peer-trusted-ca-file={ca.certificate}",
            "--snapshot-count=10000",
            f"--trusted-ca-file={ca.certificate}",
            "--watch-progress-notify-interval=5s",
        ])
        self.start([node])

        def probe(path):
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{metrics_port}{path}", timeout=PATIENCE_SECONDS) as page:
                    return page.status == 200
            except OSError:
                return False

        # Older releases of kubeadm probe /health.
        for path in ("/livez", "/readyz", "/health?serializable=false", "/health?exclude=NOSPACE&serializable=true"):
            until(lambda path=path: probe(path), path)

        put = API.PutRequest(key=b"/registry/k", value=b"v").SerializeToString()
        for host in (HOST, "127.0.0.1"):
            for identity, code in ((apiserver, "OK"), (ca.anonymous(), "UNAVAILABLE"), (None, "UNAVAILABLE")):
                client = Client(f"{host}:{client_port}", tls=identity)
                self.addCleanup(client.close)
                self.assertEqual(client.call("KV/Put", put).code, code)
        node.address = f"https://127.0.0.1:{client_port}"
        self.assertIn(f"cp1, https://{HOST}:{peer_port}, https://{HOST}:{client_port}",
                      ctl("etcdctl", [node], *apiserver.ctl_flags(), "member", "list"))


if __name__ == "__main__":
    unittest.main()
