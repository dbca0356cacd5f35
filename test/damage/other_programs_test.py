"""Other programs share the machine and the data directory. Usage: other_programs_test.py TROUPE TROUPECTL"""

import os
import shutil
import signal
import subprocess

from damage_case import API, REPLACED, TROUPE, Cluster, DamageCase, Server, ctl, founding, logged, main, wait_until

FOREIGN = (".DS_Store", "snapshot.db", "state/CURRENT.bak", "state/.snapshot/CURRENT", "state/old.sst",
           "log/.snapshot/x", "incoming/snapshot.db", "outgoing/snapshot.db")


def plant(directory, names):
    for name in names:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(name)


def find(member, *expression):
    subprocess.run(["find", member.data_dir, "-ignore_readdir_race", *expression], check=True)


def files_with(member, value):
    def holds(path):
        try:
            return value in path.read_bytes()
        except (FileNotFoundError, IsADirectoryError):
            return False

    return [path for path in member.data_dir.rglob("*") if holds(path)]


class OtherPrograms(DamageCase):
    def expect_kept(self, directory, names):
        self.assertEqual([(directory / name).read_text() for name in names], list(names))

    def expect_survival(self, members):
        self.put(members[0], "after")
        members.kill()
        members.start()
        self.expect_all_keys(members)

    def test_no_file_has_a_name_that_cleanup_jobs_look_for(self):
        [member] = members = self.found(1)
        self.put(member, "before")
        self.flush(members)
        patterns = ("*.log", "*.tmp", "*.lock", "*.old", "*.bak", "LOG*")
        self.assertEqual([path for pattern in patterns for path in member.data_dir.rglob(pattern)], [])

    def test_members_survive_the_removal_of_their_segments_and_of_empty_files(self):
        members = self.found(3)
        self.put(members[0], "before")
        for member in members:
            find(member, "-empty", "-delete")
            find(member, "-name", "*.seg", "-delete")
        self.put(members[0], "between")
        for member in members:
            self.await_log(member, "restored Raft log segments")
            self.assertIn("the member is running", ctl("verify", member.data_dir).stderr)
        self.flush(members)
        self.expect_survival(members)

    def test_a_member_whose_log_directory_is_gone_acknowledges_nothing_and_saves_its_state(self):
        [member] = members = self.found(1)
        self.put(member, "before")
        (member.data_dir / "log").rename(self.home / "gone")
        self.assertFalse(self.call(member, "KV/Put", API.PutRequest(key=b"after")).ok)
        self.assertEqual(member.wait_end(), 1)
        self.assertEqual(self.content_of(self.salvage(members)[0]), self.written)

    def test_a_running_member_has_no_old_files(self):
        [member] = members = self.found(1)
        self.put(member, "before")
        self.flush(members)
        plant(member.data_dir, ["old.txt"])
        find(member, "-depth", "-exec", "touch", "-c", "-d", "30 days ago", "{}", "+")
        os.utime(member.data_dir / "identity", (0, 0))
        wait_until(lambda: {path.name for path in member.data_dir.rglob("*")
                            if path.stat().st_mtime < member.log_path.stat().st_mtime - 3600} <= {"old.txt", "LOCK"},
                   "recent times")
        find(member, "-type", "f", "-mtime", "+7", "-delete")
        self.assertFalse((member.data_dir / "old.txt").exists())
        self.expect_survival(members)

    def test_closed_standard_streams_reach_no_file(self):
        member = Server(["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh", TROUPE], self.home / "closed")
        self.addCleanup(member.kill)
        member.start()
        self.put(member, "before")
        self.assertEqual([os.readlink(f"/proc/{member.pid}/fd/{number}") for number in range(3)], ["/dev/null"] * 3)
        member.use([TROUPE])
        self.expect_survival(Cluster([member]))

    def test_a_member_and_a_relay_ignore_the_signals_that_etcd_ignores(self):
        [member] = self.found(1)
        relay = Server(TROUPE, self.home / "relay")
        relay._flags = lambda: ["relay", "--endpoints", member.address, "--listen-client-urls", relay.url]
        self.addCleanup(relay.kill)
        relay.start()
        self.put(relay, "before")
        for number in signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGPWR, signal.SIGRTMIN + 3:
            for process in member, relay:
                process.signal(number)
        self.put(relay, "after")
        self.assertEqual((relay.stop(), member.stop()), (0, 0))

    def test_foreign_files_stay_through_starts_and_a_snapshot_transfer(self):
        members = founding(1, TROUPE, self.home)
        joiner_dir = self.home / "m2/data"
        for directory in members[0].data_dir, joiner_dir:
            plant(directory, FOREIGN)
        self.enterContext(members)
        self.put(members[0], "before")
        self.flush(members)
        # Otherwise the leader has all entries in memory.
        self.expect_survival(members)
        joiner = self.joiner("m2", members, is_learner=False)
        self.await_log(joiner, REPLACED)
        members.append(joiner)
        self.expect_survival(members)
        for member in members:
            self.expect_kept(member.data_dir, FOREIGN)

    def test_the_servers_log_may_be_in_the_data_directory(self):
        for number, name in enumerate(("log", "log/etcd.log")):
            self.written = {}
            [member] = members = founding(1, TROUPE, self.home / str(number))
            path = member.data_dir / name
            path.parent.mkdir(parents=True)
            member.arguments.append(f"--log-outputs=stderr,{path}")
            self.enterContext(members)
            self.put(member, "before")
            self.expect_survival(members)
            self.assertEqual(member.stop(), 0)
            self.assertIn("ready to serve", path.read_text())
            self.assertIn("no damage", ctl("verify", member.data_dir).stdout)
            subprocess.run(["rm", "-r", member.data_dir / "log"], check=True)
            path.parent.mkdir(exist_ok=True)
            members.start()
            self.expect_all_keys(members)

    def test_a_new_wal_dir_may_have_foreign_files(self):
        wal = self.home / "wal"
        plant(wal, [".snapshot/x", "README"])
        self.expect_survival(self.found(1, [f"--wal-dir={wal}"]))
        self.expect_kept(wal, [".snapshot/x", "README"])

    def test_a_restore_that_was_copied_over_the_old_directory_names_the_leftovers(self):
        [member] = self.found(1)
        self.put(member, "before")
        self.assertEqual(ctl("--endpoints", member.address, "snapshot", "save", self.home / "db").returncode, 0)
        self.assertEqual(member.stop(), 0)
        self.assertEqual(ctl("snapshot", "restore", self.home / "db", "--data-dir", self.home / "new").returncode, 0)
        shutil.copytree(self.home / "new", member.data_dir, dirs_exist_ok=True)
        self.expect_refusal(member, "leftover files", member.data_dir / "members", "log/0000000000000001.seg")
        self.assertNotIn("corrupt", logged(member))


class RemovedSecret(DamageCase):
    def remove_secret(self, member):
        self.put(member, "secret", 100)
        secret, self.written["secret"] = self.written["secret"], None
        self.do(member, "KV/DeleteRange", API.DeleteRangeRequest(key=b"secret"))
        self.put(member, "other")
        header = API.RangeResponse.FromString(self.call(member, "KV/Range", API.RangeRequest(key=b"x")).payload).header
        self.do(member, "KV/Compact", API.CompactionRequest(revision=header.revision, physical=True))
        self.assertTrue(files_with(member, secret))
        return secret

    def test_is_in_no_file_after_a_defragmentation(self):
        for count in 1, 3:
            members = self.found(count, name=f"of{count}")
            secret = self.remove_secret(members[0])
            self.flush(members)
            self.assertEqual([path for member in members for path in files_with(member, secret)], [])
            members.kill()
            members.start()
            self.expect_all_keys(members)

    def test_is_in_no_file_after_an_offline_defragmentation(self):
        [member] = members = self.found(1)
        secret = self.remove_secret(member)
        self.assertEqual(member.stop(), 0)
        done = ctl("defrag", "--data-dir", member.data_dir)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(files_with(member, secret), [])
        members.start()
        self.expect_all_keys(members)

    def test_stays_in_the_leaders_log_until_a_stopped_member_has_caught_up(self):
        leader, _, stopped = members = self.found(3).leader_first()
        stopped.kill()
        secret = self.remove_secret(leader)
        self.flush([leader])
        members[2].start()
        self.expect_all_keys(members)
        self.assertNotIn(REPLACED, logged(stopped))
        wait_until(lambda: not files_with(leader, secret), "the removal of the old segment")


if __name__ == "__main__":
    main()
