"""Clusters on several addresses of one machine, in namespaces of their own. Usage: cluster_test.py TROUPE TROUPECTL"""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[1:1] = [str(TESTS / each) for each in ("support", "faults")]

import namespaces
import pki
from deadlines import LONG_TIMEOUTS
from server_process import Cluster, Server, founding, free_port, wait_until

TROUPE, TROUPECTL = (os.path.abspath(each) for each in sys.argv[1:3])
FAST_ELECTIONS = ("--heartbeat-interval=30", "--election-timeout=300")


def troupectl(server, *arguments):
    return subprocess.check_output([TROUPECTL, f"--endpoints={server.url}", *LONG_TIMEOUTS, *arguments],
                                   text=True)


def wait_logged(server, text):
    wait_until(lambda: text in server.log_path.read_text(), server.log_tail)


class InDirectory(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(dir="/run")))


class LocalAddress(InDirectory):
    def test_members_found_and_join_from_their_advertised_addresses(self):
        ca = pki.Authority(self.directory / "ca")
        members = []
        for address in ("10.0.0.10", "10.0.0.11", "10.0.0.12"):
            subprocess.run(["ip", "address", "add", f"{address}/32", "dev", "lo"], check=True)
            member = Server(TROUPE, self.directory / address, [
                *ca.issue(address, hosts=[address]).peer_flags(), *FAST_ELECTIONS, "--strict-reconfig-check=false",
                "--feature-gates=SetMemberLocalAddr=true"])
            member.name, member.peer_scheme, member.peer_address = address, "https", f"{address}:{free_port()}"
            members.append(member)
        *founders, joiner = members
        for member in members:
            listed = members if member is joiner else founders
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in listed)
        joiner.arguments.append("--initial-cluster-state=existing")
        with Cluster(founders):
            troupectl(founders[0], "member", "add", joiner.name, f"--peer-urls={joiner.peer_url}")
            with joiner:
                self.assertEqual(troupectl(joiner, "put", "a", "b"), "OK\n")
        for member in members:
            self.assertNotIn("where it comes from", member.log_path.read_text())


class StartScripts(InDirectory):
    """Bitnami's script waits for one of these texts in a member's log. After the last two it deletes the data."""

    ACCEPTED = "established TCP streaming connection with remote peer"
    REMOVED = "the member has been permanently removed from the cluster"
    OTHER_CLUSTER = '"error":"cluster ID mismatch"'

    def test_only_the_member_concerned_logs_each_text(self):
        with founding(3, TROUPE, self.directory, [*FAST_ELECTIONS, "--strict-reconfig-check=false"]) as members:
            leader, other, restarted = members.leader_first()

            def restart():
                restarted.kill()
                restarted.log_path.unlink()
                restarted.start()

            restart()
            wait_logged(restarted, self.ACCEPTED)
            restarted.kill()
            (row,) = (each for each in troupectl(leader, "member", "list").splitlines() if restarted.peer_url in each)
            troupectl(leader, "member", "remove", row.split(",")[0])
            troupectl(other, "get", "a")  # waits until it has applied the removal
            restart()
            wait_logged(restarted, self.REMOVED)

            stranger = Server(TROUPE, self.directory / "stranger", FAST_ELECTIONS)
            with stranger:
                troupectl(stranger, "member", "add", "m2", "--learner", f"--peer-urls={leader.peer_url}")
                wait_logged(stranger, self.OTHER_CLUSTER)
                wait_logged(leader, "cluster ID mismatch")
            self.assertNotIn(self.ACCEPTED, restarted.log_path.read_text() + stranger.log_path.read_text())
            for text in (self.REMOVED, self.OTHER_CLUSTER):
                self.assertNotIn(text, leader.log_path.read_text() + other.log_path.read_text())


if __name__ == "__main__":
    namespaces.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
