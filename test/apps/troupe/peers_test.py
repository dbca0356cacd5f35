"""Who is let in among members, by certificates and by what a data directory still knows: real
processes. Usage: peers_test.py TROUPE
"""

import os
import pathlib
import shutil
import signal
import sys
import unittest
import urllib.request
from datetime import timedelta

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS  # noqa: E402
from etcd_api import Client, EtcdApi  # noqa: E402
from pki import Authority, Identity  # noqa: E402
from running_cluster import Running, until  # noqa: E402
from server_process import Server, founding  # noqa: E402

PROGRAM = os.path.abspath(sys.argv.pop(1))
API = EtcdApi()
FAST = ["--heartbeat-interval=50", "--election-timeout=500"]


def certificate_flags(signed, authority):
    return [*FAST, *Identity(authority.root, signed.certificate, signed.key).peer_flags()]


class Peers(Running):
    def found(self, peer_scheme="http"):
        self.members = founding(3, PROGRAM, self.directory, FAST, peer_scheme)
        self.addCleanup(self.members.kill)
        return self.members

    def wait_listening(self, member):
        """Ready it is only once it has waited in vain for a leader."""
        def answers():
            try:
                return self.metrics(member)
            except OSError:
                return False

        until(answers, f"{member.name} listens")

    def put(self, member, timeout=PATIENCE_SECONDS):
        """Whether this member took a write."""
        client = Client(member.address)
        request = API.PutRequest(key=b"k", value=member.name.encode())
        answer = client.call("KV/Put", request.SerializeToString(), timeout)
        client.close()
        return answer.ok

    def metrics(self, member):
        with urllib.request.urlopen(f"http://{member.address}/metrics", timeout=PATIENCE_SECONDS) as page:
            return page.read().decode()

    def log_of(self, member):
        return member.log_path.read_text()

    def test_a_certificate_of_nobody_is_kept_out(self):
        ours, theirs = Authority(self.directory / "ours"), Authority(self.directory / "theirs")
        first, second, third = self.found("https")
        for member in (first, second):
            member.arguments = certificate_flags(ours.issue(member.name), ours)
        good = certificate_flags(ours.issue(third.name), ours)
        third.arguments = certificate_flags(theirs.issue(third.name), ours)
        for member in self.members:
            member.start()
        for member in (first, second):
            member.wait_ready()
            self.assertTrue(self.put(member))
            until(lambda m=member: m.metric("etcd_network_active_peers") == 1, f"{member.name} has one peer")
        self.wait_listening(third)
        self.assertFalse(self.put(third, 1.0), "who proves nothing takes no writes")
        self.assertEqual(third.metric("etcd_network_active_peers"), 0)
        for member in (first, second):
            until(lambda m=member: "unknown authority" in self.log_of(m), member.log_tail)

        third.kill()
        third.arguments = good
        self.start([third])
        # On a busy machine the leader may be changing just now.
        until(lambda: self.put(third), "who proves itself takes writes")
        for member in self.members:
            until(lambda: member.metric("etcd_network_active_peers") == 2, f"{member.name} reaches all")
        page = self.metrics(first)
        for family in ("etcd_network_known_peers", "etcd_network_peer_sent_bytes_total",
                       "etcd_network_peer_received_bytes_total",
                       "etcd_network_peer_round_trip_time_seconds_bucket",
                       "troupe_peer_certificate_reloads_total"):
            self.assertIn(f"\n{family}{{", page)

    def test_a_plain_member_is_kept_out(self):
        ours = Authority(self.directory / "ours")
        first, second, third = self.found("https")
        for member in (first, second):
            member.arguments = certificate_flags(ours.issue(member.name), ours)
        self.start([first, second])
        third.peer_scheme = "http"
        third.initial_cluster = third.initial_cluster.replace("https://", "http://")
        third.start()
        self.wait_listening(third)
        self.assertFalse(self.put(third, 1.0))
        self.assertTrue(self.put(first))

    def test_who_joins_proves_who_it_is(self):
        ours, theirs = Authority(self.directory / "ours"), Authority(self.directory / "theirs")
        first, = founding(1, PROGRAM, self.directory, certificate_flags(ours.issue("m1"), ours), "https")
        self.addCleanup(first.kill)
        self.start([first])

        def joiner(name, certificate):
            result = Server(PROGRAM, self.directory / name,
                            ["--initial-cluster-state=existing", *certificate_flags(certificate, ours)])
            self.addCleanup(result.kill)
            result.name, result.peer_scheme = name, "https"
            result.initial_cluster = f"{first.initial_cluster},{name}=https://{result.peer_address}"
            return result

        refused = {
            joiner("foreign", theirs.issue("foreign")): "certificate signed by unknown authority",
            joiner("expired", ours.issue("expired", lifetime=timedelta(hours=-1))): "certificate has expired",
            joiner("elsewhere", ours.issue("elsewhere", hosts=["10.9.9.9"])): "is not for 127.0.0.1",
        }
        for member in refused:
            member.start()
        for member, why in refused.items():
            with self.subTest(member.name):
                self.assertEqual(member.wait_end(), 1)
                self.assertIn("may have rejected this member's certificate", self.log_of(member))
                self.assertIn(why, self.log_of(first))

        second = joiner("m2", ours.issue("m2"))
        client = Client(first.address)
        self.addCleanup(client.close)
        request = API.MemberAddRequest(peerURLs=[f"https://{second.peer_address}"])
        self.assertTrue(client.call("Cluster/MemberAdd", request.SerializeToString()).ok)
        self.start([second])
        self.assertTrue(self.put(second))
        for member in (first, second):
            until(lambda: member.metric("etcd_network_active_peers") == 1, f"{member.name} reaches the other")

    def test_a_missing_certificate_file_is_named(self):
        member = self.found("https")[0]
        member.arguments = [*FAST, "--peer-cert-file=nowhere.pem", "--peer-key-file=k",
                            "--peer-trusted-ca-file=a"]
        member.start()
        self.assertEqual(member.wait_end(), 1)
        self.assertIn("nowhere.pem", self.log_of(member))

    def test_an_emptied_directory_ends_its_member_though_all_others_have_restarted(self):
        first, second, third = self.found()
        self.start(self.members)
        third.kill()
        self.start([third])  # its second boot: nothing is forgotten
        until(lambda: self.put(third), "the third serves")
        for member in (first, second):
            member.kill()
        self.start([first, second])
        third.kill()
        shutil.rmtree(third.data_dir)
        third.start()
        self.assertEqual(third.wait_end(), 1)
        self.assertIn("holds no data: its log and votes are lost", self.log_of(third))
        self.assertTrue(self.put(first))

    def assert_given_up(self, member, why):
        """It ends, and nobody who starts it again and again brings it back."""
        self.assertEqual(member.wait_end(), 1)
        self.assertIn(why, self.log_of(member))
        for _ in range(3):
            member.log_path.unlink()
            member.start()
            self.assertEqual(member.wait_end(), 1)
            self.assertIn("is an old copy, and can no longer be used", self.log_of(member))

    def test_a_directory_that_is_emptied_after_its_first_start_ends_its_member(self):
        first, second, third = self.found()
        self.start(self.members)
        for member in self.members:
            self.assertTrue(self.put(member))
        for member in self.members:
            member.kill()
        shutil.rmtree(third.data_dir)
        third.start()  # nobody is there to tell
        self.wait_listening(third)
        self.start([first, second])
        self.assert_given_up(third, "was emptied or is a copy that is also running elsewhere")
        self.assertTrue(self.put(first))

    def test_a_copy_of_the_present_run_ends_its_member(self):
        """Its leader, which is the same all the time, tells it what it has confirmed."""
        for member in self.found():
            member.arguments = ["--election-timeout=3000"]
        self.start(self.members)
        victim = next(each for each in self.members if each.metric("etcd_server_is_leader") == 0)
        rest = [each for each in self.members if each is not victim]
        self.assertTrue(self.put(rest[0]))
        victim.signal(signal.SIGSTOP)
        copy = self.directory / "copy"
        shutil.copytree(victim.data_dir, copy)
        victim.signal(signal.SIGCONT)
        for _ in range(20):
            self.assertTrue(self.put(victim))
        victim.kill()
        shutil.rmtree(victim.data_dir)
        copy.rename(victim.data_dir)
        victim.start()
        self.assert_given_up(victim, "lacks entries that this member has acknowledged")
        self.assertTrue(self.put(rest[0]))

    def test_a_member_of_another_cluster_is_told_what_to_compare(self):
        first, second, third = self.found()
        self.start([first, second])
        third.arguments = [*FAST, "--initial-cluster-token=other"]
        third.start()
        self.wait_listening(third)
        until(lambda: "compare --initial-cluster and" in self.log_of(third), "advice in the log")
        self.assertTrue(self.put(first))


if __name__ == "__main__":
    unittest.main()
