"""A test suite that starts `etcd` from the PATH, as those of many projects do. It knows nothing of the lab."""

import base64
import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from pki import Authority
from server_process import wait_until


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def call(url, path, **fields):
    with urllib.request.urlopen(f"{url}/v3/{path}", json.dumps(fields).encode()) as response:
        return json.load(response)


def count(url):
    return int(call(url, "kv/range", key="AA==", range_end="AA==").get("count", 0))


class Suite(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))

    def start(self, name, *flags, listen="http://127.0.0.1:0", env=None):
        """Returns the process and its URL."""
        process = self.enterContext(subprocess.Popen(
            ["etcd", "-name", name, "-data-dir", name, f"--listen-client-urls={listen}",
             f"--advertise-client-urls={listen}", *flags],
            stderr=subprocess.PIPE, text=True, env={"PATH": os.environ["PATH"]} | (env or {})))
        self.addCleanup(process.kill)
        seen = []
        for line in process.stderr:
            seen.append(line)
            if "serving client traffic" in line:
                return process, listen.split("//")[0] + "//" + json.loads(line)["address"]
        return self.fail("".join(seen))

    def etcdctl(self, endpoint, *arguments):
        return subprocess.check_output(["etcdctl", "--endpoints", endpoint, *arguments], text=True,
                                       env={"PATH": os.environ["PATH"]})


class Calm(Suite):
    def test_stores_are_separate_and_a_restart_keeps_the_data(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            (process, first), (_, second) = pool.map(self.start, ["a b", "c"])
        call(first, "kv/put", key=encoded("k"))
        self.assertEqual((count(first), count(second)), (1, 0))
        process.kill()
        process.wait()
        self.assertRaises(OSError, count, first)
        process, again = self.start("a b", "--max-request-bytes=100", listen=first)
        self.assertEqual((again, count(again)), (first, 1))
        self.assertRaises(OSError, call, again, "kv/put", key=encoded("k" * 200))
        process.terminate()
        self.assertEqual(process.wait(), -signal.SIGTERM)
        subprocess.run(["rm", "-r", "a b"], check=True)
        self.assertEqual(count(self.start("a b")[1]), 0)

    def start_pair(self):
        peers = {name: f"http://127.0.0.1:{port}" for name, port in (("a", 1), ("b", 2))}
        cluster = f"--initial-cluster=a={peers['a']},b={peers['b']}"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(
                lambda name, host: self.start(name, f"--initial-advertise-peer-urls={peers[name]}", cluster,
                                              listen=f"http://{host}:0"), peers, ["127.0.0.1", "127.0.0.2"]))

    def test_members_share_a_store_that_the_next_cluster_does_not_get(self):
        (a, first), (b, second) = self.start_pair()
        call(first, "kv/put", key=encoded("k"))
        self.assertEqual(count(second), 1)
        listed = {url for member in call(first, "cluster/member/list")["members"] for url in member["clientURLs"]}
        self.assertLessEqual(listed, {"http://127.0.0.1:0", "http://127.0.0.2:0"})
        for process in (a, b):
            process.kill()
            process.wait()
        subprocess.run(["rm", "-r", "a", "b"], check=True)
        self.assertEqual(count(self.start_pair()[0][1]), 0)

    def test_a_socket_and_variables(self):
        self.start("a", listen="unix://client.sock:0", env={"ETCD_MAX_REQUEST_BYTES": "1000"})
        self.assertEqual(self.etcdctl("unix://client.sock:0", "put", "k", "v"), "OK\n")
        self.assertRaises(subprocess.CalledProcessError, self.etcdctl, "unix://client.sock:0", "put", "k", "v" * 2000)

    def test_tls_with_relative_paths(self):
        identity = Authority(pathlib.Path("pki")).issue("server")
        certificate, key, ca = map(os.path.relpath, (identity.certificate, identity.key, identity.ca))
        _, url = self.start("a", "--cert-file", certificate, "--key-file", key, listen="https://127.0.0.1:0")
        self.assertEqual(self.etcdctl(url, "--cacert", ca, "put", "k", "v"), "OK\n")

    def test_v2(self):
        with urllib.request.urlopen(self.start("a", "--enable-v2")[1] + "/v2/keys/") as response:
            self.assertEqual(json.load(response)["action"], "get")

    def test_refusals(self):
        pathlib.Path("old/member").mkdir(parents=True)
        taken = self.start("a")[1]
        subprocess.run(["cp", "-r", "a", "copy"], check=True)
        socket = ["--listen-client-urls=unix://s:0", "--advertise-client-urls=unix://s:0"]
        for status, flags, text in [
            (0, ["--version"], "^etcd Version: 3"),
            (2, ["--no-such-flag"], "no-such-flag"),
            (1, [f"--listen-client-urls={taken}", f"--advertise-client-urls={taken}"], "in use"),
            (1, ["--data-dir=old", *socket], "cannot open copied or restored data"),
            (1, ["--data-dir=copy", *socket], "cannot open copied or restored data"),
            (1, ["--data-dir=a", *socket], "another etcd is running"),
        ]:
            done = subprocess.run(["etcd", *flags], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, status, done.stderr)
            self.assertRegex(done.stdout + done.stderr, text)


class Naive(Suite):
    def test_history_stays(self):
        """Fails after a compaction."""
        url = self.start("a")[1]
        revision = call(url, "kv/put", key=encoded("k"))["header"]["revision"]
        end = time.monotonic() + 4
        wait_until(lambda: call(url, "kv/range", key=encoded("k"), revision=revision) and time.monotonic() > end,
                   "the end of the test")


if __name__ == "__main__":
    unittest.main()
