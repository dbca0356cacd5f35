"""deploy/cluster as somebody uses it at a terminal. Usage: cluster_script_test.py CLUSTER TROUPE TROUPECTL"""

import contextlib
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from deadlines import PATIENCE_SECONDS  # noqa: E402
from server_process import DIE_WITH_PARENT, free_port, wait_until  # noqa: E402

CLUSTER, PROGRAM, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:4])
del sys.argv[1:4]


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class ClusterScript(unittest.TestCase):
    def test_the_nodes_serve_until_the_terminal_closes(self):
        port = free_port()
        clients = [port + 10 * number for number in range(3)]
        with tempfile.TemporaryDirectory() as directory:
            environment = {**os.environ, "DIRECTORY": directory, "PORT": str(port), "PROGRAM": PROGRAM}
            script = subprocess.Popen([*DIE_WITH_PARENT, CLUSTER, "3"], stdout=subprocess.PIPE, text=True,
                                      env=environment)
            try:
                told = [script.stdout.readline() for _ in range(3)]
                self.assertEqual(told[2], "Ctrl-C stops them.\n")
                endpoints = re.search(r"ETCDCTL_ENDPOINTS=(\S+)", told[1])[1]
                wait_until(lambda: self.etcdctl(endpoints, "endpoint", "health") == 0, "health",
                           seconds=PATIENCE_SECONDS)
                second = subprocess.run([CLUSTER, "3"], env=environment, capture_output=True, text=True,
                                        timeout=PATIENCE_SECONDS,
                                        check=False)
                self.assertIn("a cluster is running", second.stderr)
                self.assertTrue(os.path.exists(f"{directory}/n1.pid"))
                self.assertEqual(self.etcdctl(endpoints, "put", "k", "v"), 0)
            finally:
                script.send_signal(signal.SIGHUP)
                self.assertEqual(script.wait(PATIENCE_SECONDS), 0)
                script.stdout.close()
            self.assertFalse([each for each in clients if listens(each)], "nodes that go on")

    def test_tls_prints_variables_for_both_clients_and_survives_a_restart(self):
        with tempfile.TemporaryDirectory(suffix=" with a blank") as directory:
            environment = {**os.environ, "DIRECTORY": directory, "PORT": str(free_port()), "PROGRAM": PROGRAM}
            with self.tls_cluster(environment) as shell:
                self.assertEqual(shell("etcdctl put k v").stdout, "OK\n")
                anonymous = shell("unset ETCDCTL_CERT ETCDCTL_KEY; etcdctl --command-timeout=1s get k")
                self.assertNotEqual(anonymous.returncode, 0)
            with self.tls_cluster(environment) as shell:
                self.assertEqual(shell('"$0" get k').stdout, "k\nv\n")
            plain = subprocess.run([CLUSTER, "3"], env=environment, capture_output=True, text=True,
                                   timeout=PATIENCE_SECONDS,
                                   check=False)
            self.assertEqual(plain.returncode, 2)
            self.assertIn("was created with --tls", plain.stderr)

    @contextlib.contextmanager
    def tls_cluster(self, environment):
        """Yields a function that runs a shell command after the printed exports. $0 is troupectl."""
        with subprocess.Popen([*DIE_WITH_PARENT, CLUSTER, "3", "--tls"], stdout=subprocess.PIPE, text=True,
                              env=environment) as script:
            try:
                exports = "".join([script.stdout.readline() for _ in range(4)][1:3])
                self.assertIn("ETCDCTL_ENDPOINTS=https://", exports)

                def shell(command):
                    return subprocess.run(["bash", "-c", exports + command, TROUPECTL], capture_output=True, text=True,
                                          check=False)

                wait_until(lambda: shell("etcdctl endpoint health").returncode == 0, "health")
                yield shell
            finally:
                script.send_signal(signal.SIGHUP)

    def etcdctl(self, endpoints, *arguments):
        environment = {**os.environ, "ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": endpoints}
        return subprocess.run(["etcdctl", *arguments], env=environment, capture_output=True, check=False).returncode


if __name__ == "__main__":
    unittest.main()
