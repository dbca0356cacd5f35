"""Tests `troupe --check`."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from pki import Authority
from server_process import ETCD, Server

PROGRAM = os.path.abspath(sys.argv.pop(1))


class Preflight(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check(self, *flags, **variables):
        """Returns the findings by label, and asserts that the exit status agrees with them."""
        result = subprocess.run([PROGRAM, *flags, "--check"], capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                                cwd=self.directory, env=os.environ | variables, check=False)
        found = {"error": [], "warning": [], "migrate": [], "errors": []}
        for line in result.stdout.splitlines():
            label, text = line.split(": ", 1)
            found[label].append(text)
        self.assertEqual(result.returncode, int(bool(found["error"])), result)
        return found

    def check_like(self, server):
        return self.check(f"--data-dir={server.data_dir}", f"--listen-client-urls={server.url}",
                          f"--advertise-client-urls={server.url}", f"--listen-peer-urls={server.peer_url}",
                          *server.arguments)

    def assert_mentions(self, findings, *texts):
        self.assertEqual(len(findings), len(texts), findings)
        for finding, text in zip(findings, texts, strict=True):
            self.assertIn(text, finding)

    def files(self):
        return {path: path.stat().st_ctime_ns for path in self.directory.rglob("*")}

    def test_new_member_passes_and_creates_nothing(self):
        found = self.check("--wal-dir=a/wal", "--log-outputs=b/log", "--peer-auto-tls",
                           "--listen-peer-urls=https://127.0.0.1:1")
        self.assertEqual(found["error"], [])
        self.assertEqual(self.files(), {})

    def test_lists_all_problems_of_flags_variables_and_files(self):
        (self.directory / "data/log").mkdir(parents=True)
        (self.directory / "data/log/0000000000000001.seg").touch()
        found = self.check("--name=n", "--max-wal", "3", "--max-txn-ops=a\nb", "--election-timeout=1", "--enable-pprof",
                           "--listen-metrics-urls=https://127.0.0.1:1", "--listen-peer-urls=http://127.0.0.1:1",
                           "--auto-tls", "--trusted-ca-file=missing.crt", "--auth-token=jwt", "--log-outputs=data",
                           "--data-dir=data", ETCD_PRE_VOTE="maybe", ETCD_NMAE="n")
        self.assert_mentions(found["error"], "mean --max-wals", r"a\x0ab", "ETCD_PRE_VOTE", "--election-timeout",
                             "share the address", "missing.crt", "sign-method", "Is a directory", "no file `identity`")
        for ignored in ("enable-pprof", "ETCD_NMAE"):
            self.assertIn(ignored, str(found["warning"]))

    def test_lists_all_problems_of_a_configuration_file(self):
        (self.directory / "a.yml").write_text("name: n\nlog-level: loud\ncolour: red\nauth-token: jwt\n")
        found = self.check("--config-file=a.yml", "--typo", ETCD_NAME="m")
        self.assert_mentions(found["error"], "-typo", "line 2: unrecognized level", "sign-method")
        self.assert_mentions(found["warning"], "ETCD_NAME", "colour")
        self.assert_mentions(self.check("--config-file=missing.yml")["error"], "missing.yml")

    def test_warns_of_a_certificate_that_clients_would_refuse(self):
        authority, url = Authority(self.directory / "pki"), "https://localhost:2379"
        for options, texts in [({}, []), ({"hosts": []}, [f"no subject alternative name matches {url}"]),
                               ({"key_type": "ed448"}, ["its key is not RSA"])]:
            own = authority.issue("localhost", **options)
            found = self.check(f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                               f"--cert-file={own.certificate}", f"--key-file={own.key}")
            self.assert_mentions([each for each in found["warning"] if each.startswith("reissue")], *texts)

    def test_passes_beside_a_running_etcd_and_names_the_migration(self):
        with Server(ETCD, self.directory).secure(Authority(self.directory / "pki")) as etcd:
            found = self.check_like(etcd)
        self.assertEqual(found["error"], [])
        self.assert_mentions(found["migrate"], "troupectl migrate")
        before = self.files()
        self.assertEqual(self.check_like(etcd), found)
        self.assertEqual(self.files(), before)
        etcd.data_dir.rename(self.directory / "default.etcd")
        self.assert_mentions(self.check()["migrate"], "default.etcd")
        self.assert_mentions(self.check(f"--wal-dir={etcd.log_path}")["error"], "cannot write")

    def test_passes_beside_a_running_member_and_finds_a_lost_log(self):
        with Server(PROGRAM, self.directory) as member:
            found = self.check_like(member)
        self.assertEqual(found["error"] + found["migrate"], [])
        (member.data_dir / "log").rename(self.directory / "moved")
        before = self.files()
        self.assert_mentions(self.check_like(member)["error"], "is missing")
        self.assertEqual(self.files(), before)


if __name__ == "__main__":
    unittest.main()
