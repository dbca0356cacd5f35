"""Host names in peer URLs, with a fake resolver. Usage: dns_test.py TROUPE TROUPECTL FAKE_DNS_LIBRARY"""

import hashlib
import os
import shutil
import subprocess
import sys
import unittest

from running_cluster import Running, attempt, etcdctl, until
from server_process import Server, founding

PROGRAM, TROUPECTL, FAKE_DNS = (os.path.abspath(path) for path in sys.argv[1:4])
del sys.argv[1:4]
SLOW_MS = 1500


def dns(delay_ms=0):
    return {"LD_PRELOAD": FAKE_DNS, "FAKE_DNS_DELAY_MS": str(delay_ms)}


def named_url(member):
    return f"http://{member.name}.test:{member.peer_address.split(':')[1]}"


def named_cluster(members):
    return ",".join(f"{each.name}={named_url(each)}" for each in members)


class Names(Running):
    program = PROGRAM

    def found_by_name(self, count, delay_ms=0):
        """Names in --initial-cluster, addresses in the advertised URLs."""
        members = founding(count, PROGRAM, self.directory)
        for member in members:
            member.initial_cluster = named_cluster(members)
            member.environment = dns(delay_ms)
        self.start(members)
        return members

    def test_bootstrap_resolves_names_and_derives_ids_from_the_initial_cluster(self):
        members = self.found_by_name(2, SLOW_MS)
        until(lambda: attempt("etcdctl", members, "put", "k", "v").returncode == 0, "the peers connect")
        for member in members:
            expected = hashlib.sha1(f"{named_url(member)}etcd-cluster".encode()).digest()[:8]
            self.assertEqual(self.id_of(member), f"{int.from_bytes(expected, 'big'):x}")

    def test_bootstrap_refuses_a_name_of_another_address(self):
        member = Server(PROGRAM, self.directory, environment=dns())
        self.addCleanup(member.kill)
        member.name = "elsewhere"
        member.initial_cluster = named_cluster([member])
        member.start()
        self.assertEqual(member.wait_end(), 1)
        self.assertIn("must resolve to the same addresses", member.log_tail())
        self.assertEqual(os.listdir(member.data_dir), [])

    def join(self, first, added_url, initial_cluster):
        etcdctl([first], "put", "k", "v")
        joiner = self.joiner("m2", [first])
        joiner.environment = dns(SLOW_MS)
        joiner.initial_cluster = initial_cluster(joiner)
        etcdctl([first], "member", "add", "m2", "--peer-urls", added_url(joiner))
        self.start([joiner])
        until(lambda: attempt("etcdctl", [joiner], "get", "k").stdout == "k\nv\n", "the new member serves")

    def test_join_with_slow_names_for_members_that_were_added_by_address(self):
        (first,) = self.found(1)
        self.join(first, lambda joiner: f"http://{joiner.peer_address}", lambda joiner: named_cluster([first, joiner]))

    def test_join_with_addresses_for_members_that_were_added_by_slow_names(self):
        (first,) = self.found_by_name(1)
        self.join(first, named_url, lambda joiner: joiner.initial_cluster)

    def found_with_advertised_names(self, count):
        members = founding(count, PROGRAM, self.directory)
        for member in members:
            member.initial_cluster = named_cluster(members)
            member.arguments = ["--initial-advertise-peer-urls", named_url(member)]
            member.environment = dns()
        self.start(members)
        etcdctl(members[:1], "put", "k", "v")
        return members

    def test_slow_dns_does_not_skip_the_check_of_a_forced_start(self):
        forced, *_ = self.found_with_advertised_names(3)
        forced.kill()
        forced.environment = dns(SLOW_MS)
        forced.arguments.append("--force-new-cluster")
        forced.start()
        self.assertEqual(forced.wait_end(), 1)
        self.assertIn("a quorum that still runs", forced.log_tail())

    def test_slow_dns_does_not_skip_the_check_for_a_second_bootstrap(self):
        members = self.found_with_advertised_names(2)
        members[1].kill()
        shutil.rmtree(members[1].data_dir)
        members[1].environment = dns(SLOW_MS)
        members[1].start()
        self.assertEqual(members[1].wait_end(), 1)
        self.assertIn("has already been bootstrapped", members[1].log_tail())

    def test_restore_resolves_names(self):
        backup = self.directory / "backup"
        etcdctl(self.found(1), "snapshot", "save", backup)
        for host, code in (("elsewhere.test", 1), ("m.test", 0)):
            done = subprocess.run([TROUPECTL, "snapshot", "restore", backup, "--data-dir", self.directory / host,
                                   "--name=m", f"--initial-cluster=m=http://{host}:2380",
                                   "--initial-advertise-peer-urls=http://127.0.0.1:2380"],
                                  env=dns(), capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, code, done.stderr)


if __name__ == "__main__":
    unittest.main()
