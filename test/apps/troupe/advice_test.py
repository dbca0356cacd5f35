"""Follows the server's advice that deletes data, and checks that the keys survive.

Usage: advice_test.py TROUPE TROUPECTL
"""

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import unittest

from running_cluster import ENVIRONMENT, PATIENCE_SECONDS, Running, attempt, ctl, until

from auth_client import OK, Caller  # isort: skip
from server_process import Server, founding  # isort: skip

PROGRAM, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:3])
del sys.argv[1:3]


def eventually(member, *arguments):
    """Retries, because elections and recent connections make a cluster refuse calls for a while."""
    until(lambda: attempt(TROUPECTL, [member], *arguments).returncode == 0,
          lambda: f"troupectl {arguments}\n{member.log_tail()}")


def offline(*arguments):
    return subprocess.run([TROUPECTL, *arguments], capture_output=True, text=True, env=ENVIRONMENT,
                          timeout=PATIENCE_SECONDS, check=False)


def finding(member, kind):
    def find():
        status = json.loads(attempt(TROUPECTL, [member], "status", "-w", "json").stdout or "{}")
        return [each for each in status.get("findings", []) if each["kind"] == kind]

    return until(find, kind)[0]


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


class Case(Running):
    program = PROGRAM

    def cluster(self, count, *flags):
        """Returns the members with the leader first. DIR in a flag is each member's own directory."""
        members = founding(count, PROGRAM, self.directory)
        for member in members:
            member.arguments = [flag.replace("DIR", str(member.directory)) for flag in flags]
        self.start(members)
        eventually(members[0], "put", "key", "precious")
        members.settle()
        return members.leader_first()

    def advice(self, member, pattern):
        """Expects that the member refuses to start, and returns the match of `pattern` in its error."""
        member.log_path.unlink(missing_ok=True)
        member.start()
        self.assertNotEqual(member.wait_end(), 0)
        match = re.search(pattern, member.log_tail(2))
        self.assertTrue(match, member.log_tail())
        return match

    def assert_serves(self, member, key="key"):
        until(lambda: "precious" in attempt(TROUPECTL, [member], "get", key).stdout, member.log_tail)

    def assert_joins_empty(self, member):
        if member.data_dir.exists():
            shutil.rmtree(member.data_dir)
        member.arguments.append("--initial-cluster-state=existing")
        self.start([member])
        self.assert_serves(member)

    def restore(self, snapshot, member, cluster):
        done = offline("snapshot", "restore", snapshot, f"--data-dir={member.data_dir}", f"--name={member.name}",
                       f"--initial-cluster={cluster}", f"--initial-advertise-peer-urls={member.peer_url}")
        self.assertEqual(done.returncode, 0, done.stderr)

    def assert_salvages(self, directory):
        snapshot = self.directory / "salvaged.db"
        done = offline("salvage", directory, "--to", snapshot)
        self.assertTrue(snapshot.exists(), done.stderr)
        member = Server(PROGRAM, self.directory / "restored")
        self.restore(snapshot, member, f"{member.name}={member.peer_url}")
        self.assert_serves(*self.start([member]))


class LoneMember(Case):
    def stopped(self, *flags):
        (member,) = self.cluster(1, *flags)
        member.stop()
        return member

    def test_salvage_saves_the_state_of_a_member_without_its_log(self):
        member = self.stopped("--wal-dir=DIR/wal")
        shutil.rmtree(member.directory / "wal")
        self.advice(member, "is missing from .*`troupectl salvage`")
        self.assert_salvages(member.data_dir)

    def test_salvage_saves_a_directory_without_its_identity(self):
        member = self.stopped()
        (member.data_dir / "identity").unlink()
        self.advice(member, "`troupectl salvage`")
        self.assert_salvages(member.data_dir)

    def test_deleting_a_damaged_quarantine_file_keeps_the_keys(self):
        member = self.stopped()
        (member.data_dir / "quarantine").write_bytes(b"damaged" * 10)
        os.remove(self.advice(member, r"(/[^\s\"]+/quarantine)\b.*delete it and start again")[1])
        self.assert_serves(*self.start([member]))

    def test_deleting_the_stamp_keeps_the_keys(self):
        member = self.stopped()
        shutil.rmtree(member.data_dir / "member")
        os.remove(self.advice(member, r"To keep serving the data that is here, delete ([^\s\"]+)")[1])
        self.assert_serves(*self.start([member]))

    def test_deleting_live_keys_and_running_the_commands_frees_a_full_store(self):
        (member,) = self.cluster(1, "--quota-backend-bytes=2000000")
        caller = self.enterContext(Caller(member))
        until(lambda: caller.status("KV/Put", key=b"big/" + os.urandom(8), value=os.urandom(200_000)) != OK, "NOSPACE")
        found = finding(member, "alarm_nospace")
        ctl(TROUPECTL, [member], "del", "--prefix", "big/")
        # The printed revision is older than the deletion.
        self.assertIn("get the status again", found["advice"])
        for command in finding(member, "alarm_nospace")["commands"]:
            ctl(TROUPECTL, [member], *shlex.split(command)[1:])
        self.assertLess(caller.call("Maintenance/Status").dbSize, 1_000_000)
        eventually(member, "put", "later", "v")
        self.assert_serves(member)


class Members(Case):
    def test_a_member_without_its_log_or_its_directory_is_replaced(self):
        leader, member, _ = self.cluster(3)
        member.kill()
        shutil.rmtree(member.data_dir / "log")
        self.advice(member, "is missing from .*with an empty data directory")
        shutil.rmtree(member.data_dir)
        command = self.advice(member, r"already been bootstrapped.*\(troupectl (member replace \w+)\)")[1]
        eventually(leader, *command.split())
        self.assert_joins_empty(member)

    def test_a_member_with_a_damaged_log_is_replaced(self):
        leader, member, _ = self.cluster(3)
        member.kill()
        segment = min((member.data_dir / "log").glob("*.seg"))
        segment.write_bytes(bytes(512) + segment.read_bytes()[512:])
        command = self.advice(member, "`troupectl (member replace)")[1]
        eventually(leader, *command.split(), member.name)
        self.assert_joins_empty(member)

    def test_a_removed_member_is_added_again(self):
        member, other = self.cluster(2)
        eventually(other, "member", "remove", member.name)
        member.wait_end()
        member.start()
        # A member that has not stored its removal learns of it again, and stops with status 0.
        expected = "permanently removed.*member add" if member.wait_end() else "must be removed"
        self.assertRegex(member.log_tail(30), expected)
        eventually(other, "member", "add", member.name, f"--peer-urls={member.peer_url}")
        self.assert_joins_empty(member)

    def test_a_restore_as_a_lone_member_is_repeated_for_the_cluster(self):
        (source,) = self.cluster(1)
        snapshot = self.directory / "snapshot.db"
        ctl(TROUPECTL, [source], "snapshot", "save", snapshot)
        members = founding(2, PROGRAM, self.directory / "restored")
        self.addCleanup(members.kill)
        for member in members:
            self.restore(snapshot, member, f"{member.name}={member.peer_url}")
            shutil.rmtree(self.advice(member, r"(/[^\s\"]+) was restored or migrated.*delete the directory")[1])
            self.restore(snapshot, member, member.initial_cluster)
        self.assert_serves(self.start(members)[0])

    def test_members_that_were_all_copied_after_a_crash_start_without_the_marker(self):
        members = self.cluster(2, "--data-dir=DIR/data/member/troupe")
        members.kill()
        for member in members:
            shutil.copytree(member.data_dir.rename(member.directory / "original"), member.data_dir)
            member.start()
        for member in members:
            self.assertNotEqual(member.wait_end(), 0)
            pathlib.Path(re.search(r"last run, delete (\S+) and restart", member.log_tail())[1]).unlink()
        self.assert_serves(self.start(members)[0])

    def test_reading_the_writes_of_a_diverged_member_leaves_its_wal_unchanged(self):
        leader, victim, third = self.cluster(3, "--wal-dir=DIR/wal")
        third.kill()
        victim.signal(signal.SIGSTOP)
        old = shutil.copytree(victim.directory, self.directory / "old")
        victim.signal(signal.SIGCONT)
        eventually(leader, "put", "late", "precious")
        leader.signal(signal.SIGSTOP)
        victim.kill()
        shutil.rmtree(victim.directory)
        old.rename(victim.directory)
        eventually(self.start([victim, third])[0], "put", "other", "history")
        leader.signal(signal.SIGCONT)
        self.assertEqual(leader.wait_end(), 1)

        advice = self.advice(leader, "To read them.*--force-new-cluster.*")[0]
        before = contents(leader.directory)
        copy = Server(PROGRAM, self.directory / "copy", ["--force-new-cluster"])
        shutil.copytree(leader.data_dir, copy.data_dir)
        self.assertIn("--wal-dir", advice)
        copy.start()
        self.assertEqual(copy.wait_end(), 1)
        self.advice(copy, "copy the log too")
        copy.arguments.append(f"--wal-dir={shutil.copytree(leader.directory / 'wal', copy.directory / 'wal')}")
        self.assert_serves(*self.start([copy]), "late")
        self.assertEqual([path for path, now in contents(leader.directory).items() if now != before.get(path)], [])


if __name__ == "__main__":
    unittest.main()
