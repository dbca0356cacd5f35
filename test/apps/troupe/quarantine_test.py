"""One member's state becomes wrong behind its back. Usage: quarantine_test.py TROUPE SPOIL_STATE TROUPECTL"""

import json
import os
import subprocess
import sys
import unittest
import urllib.error
import urllib.request

from running_cluster import Running, attempt, etcdctl
from deadlines import PATIENCE_SECONDS
from server_process import wait_until

PROGRAM, SPOIL_STATE, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:4])
del sys.argv[1:4]
REPLACED = "applying snapshot from another member"  # in its log


def page(member, path):
    try:
        with urllib.request.urlopen(f"http://{member.address}{path}", timeout=PATIENCE_SECONDS) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as refused:
        return refused.code, refused.read().decode()


def hashes(members):
    """By `endpoint hashkv --cluster`; None while somebody does not answer."""
    done = attempt("etcdctl", members[:1], "endpoint", "hashkv", "--cluster", "-w", "json")
    if done.returncode != 0:
        return None
    return [line["HashKV"]["hash"] for line in json.loads(done.stdout)]


def await_health(member):
    wait_until(lambda: attempt("etcdctl", [member], "endpoint", "health").returncode == 0, f"{member.name} is healthy")


def await_replacement(member):
    wait_until(lambda: REPLACED in member.log_path.read_text(), lambda: f"another state\n{member.log_tail()}")


def values(member):
    return etcdctl([member], "get", "k", "--prefix", "--consistency=s", "--print-value-only").split()


class Quarantine(Running):
    program = PROGRAM

    def found(self, count, arguments=()):
        members = super().found(count, arguments)
        for number in range(20):
            etcdctl(members[:1], "put", f"k{number:02}", f"v{number}")
        self.written = [f"v{number}" for number in range(20)]
        return members

    def spoil(self, member, *what):
        """While it is down; it runs again afterwards."""
        wait_until(lambda: values(member) == self.written, "everything is applied")
        member.signal(15)
        member.wait_end()
        subprocess.run([SPOIL_STATE, member.data_dir, *what], check=True)
        member.start()
        member.wait_ready()

    def rebuilt(self, member):
        log = member.log_path.read_text()
        return "detected state corruption" in log and REPLACED in log

    def expect_healed(self, members, spoiled):
        wait_until(lambda: self.rebuilt(spoiled), lambda: f"{spoiled.name} gets another state\n{spoiled.log_tail()}")
        await_health(spoiled)
        wait_until(lambda: len(set(hashes(members) or [0, 1])) == 1, "all hold the same")
        self.assertEqual(len(hashes(members)), len(members))
        self.assertEqual(values(spoiled), self.written)
        self.assertIn("troupe_state_quarantined 0", page(spoiled, "/metrics")[1])
        self.assertEqual([member.metric("troupe_state_quarantines_total") for member in members],
                         [int(member is spoiled) for member in members])
        self.assertEqual(etcdctl(members, "alarm", "list"), "")
        etcdctl([spoiled], "put", "later", "v")

    def test_a_changed_value_is_found_by_hashes_and_replaced(self):
        members = self.found(3)
        self.spoil(members[2], "key", "k07")
        self.assertIn("spoiled", values(members[2]), "the fault is there")
        hashes(members)
        self.expect_healed(members, members[2])

    def test_and_by_reading_all_keys_from_time_to_time(self):
        members = self.found(3, ["--corrupt-check-time=1s"])
        self.spoil(members[0], "key", "k07")
        self.expect_healed(members, members[0])

    def test_or_at_the_start_before_anybody_is_served(self):
        members = self.found(3, ["--experimental-initial-corrupt-check"])
        self.spoil(members[1], "key", "k07")
        await_replacement(members[1])
        await_health(members[1])
        self.assertEqual(values(members[1]), self.written)

    def test_a_state_that_fits_together_is_found_by_the_others(self):
        members = self.found(3)
        self.spoil(members[1], "record")
        self.expect_healed(members, members[1])

    def test_flipped_bits_on_the_disk_end_nobody(self):
        members = self.found(3)
        wait_until(lambda: values(members[2]) == self.written, "everything is applied")
        members[2].signal(15)
        members[2].wait_end()
        tables = list((members[2].data_dir / "state").glob("*.sst"))
        self.assertTrue(tables)
        for table in tables:
            content = bytearray(table.read_bytes())
            content[10] ^= 1
            table.write_bytes(content)
        members[2].start()
        members[2].wait_ready()
        # Whoever meets the damage first, at the start or by a call.
        attempt("etcdctl", [members[2]], "get", "k", "--prefix", "--consistency=s", "--command-timeout=1s")
        await_replacement(members[2])
        await_health(members[2])
        self.assertEqual(values(members[2]), self.written)

    def test_of_two_members_nobody_can_tell_which_is_right(self):
        members = self.found(2)
        self.spoil(members[1], "record")
        wait_until(lambda: "CORRUPT" in etcdctl(members, "alarm", "list"), "the alarm")
        self.assertIn("corrupt cluster", attempt("etcdctl", members, "put", "k", "v").stderr)
        self.assertEqual(values(members[0]), self.written)
        self.assertEqual(page(members[0], "/health")[0], 503)

    def test_a_member_that_spoils_every_state_stays_out_and_says_why(self):
        members = self.found(3)
        for _ in range(3):
            self.spoil(members[2], "record")
            self.expect_healed(members, members[2])
            etcdctl(members[:2], "del", "later")
            members[2].log_path.write_text("")
        self.spoil(members[2], "record")
        wait_until(lambda: "permanently quarantined" in members[2].log_path.read_text(), "it gives up")
        wait_until(lambda: page(members[2], "/health")[0] == 503, "it is not healthy")
        self.assertNotEqual(attempt("etcdctl", members[2:], "endpoint", "health").returncode, 0)
        self.assertIn("troupe_state_quarantined 1", page(members[2], "/metrics")[1])
        self.assertEqual(page(members[2], "/livez")[0], 200, "to restart it would not help")
        over_http2 = ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", f"{members[2].url}/metrics"]
        self.assertIn("troupe_state_quarantined 1", subprocess.check_output(over_http2, text=True,
                                                                            timeout=PATIENCE_SECONDS))
        # etcdctl is clientv3: it sends a write to any endpoint that accepts gRPC, and does not retry.
        for number in range(30):
            etcdctl(members[number % 3:] + members[:number % 3], "put", "later", "v")
        self.assertEqual(members[2].metric("etcd_network_client_grpc_sent_bytes_total"), 0)
        self.assertIn("this member is quarantined", members[2].log_path.read_text())
        status = attempt(TROUPECTL, members[2:], "status", "--command-timeout=1s")
        self.assertIn("found its data corrupt", status.stdout, status.stderr)
        self.assertEqual(status.returncode, 1)


if __name__ == "__main__":
    unittest.main()
