"""troupectl as etcdutl, and --snapshot-format etcd. If ETCD_BIN is 3.6 or later, it is compared with that etcdutl."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from migration_case import (
    ENVIRONMENT,
    TIMEOUT_SECONDS,
    TROUPE,
    TROUPECTL,
    MigrationCase,
    etcd_restore_tool,
    main,
    member_flags,
)

# isort: split
from random_history import RandomHistory, observe, revision_of
from deadlines import LONG_TIMEOUTS
from server_process import ETCD, Server, wait_until

ETCD_FORMAT = "--snapshot-format=etcd"


class Case(MigrationCase):
    def setUp(self):
        super().setUp()
        self.link = self.home / "etcdutl"
        self.link.symlink_to(TROUPECTL)

    def attempt(self, *command, **variables):
        return subprocess.run(command, env=ENVIRONMENT | variables, cwd=self.home, capture_output=True, text=True,
                              timeout=TIMEOUT_SECONDS, check=False)

    def output(self, *command, **variables):
        done = self.attempt(*command, **variables)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def assert_fails(self, text, *arguments):
        done = self.attempt(self.link, *arguments)
        self.assertEqual(done.returncode, 1, done)
        self.assertIn(text, done.stderr)

    def running(self, *flags, program=TROUPE):
        (member,) = self.cluster(program, "source", 1, *flags)
        self.start(member)
        return member, self.caller(member)

    def disconnect_and_stop(self, member, caller):
        caller.__exit__()  # an idle connection delays the shutdown
        self.stop(member)

    def save(self, member, name="b.db"):
        self.output("etcdctl", f"--endpoints={member.url}", *LONG_TIMEOUTS, "snapshot", "save", name)

    @staticmethod
    def write_history(caller):
        """Returns the compaction revision."""
        history = RandomHistory(caller, 1)
        history.write(40)
        compacted = revision_of(caller)
        history.write(30)
        caller.call("KV/Compact", revision=compacted, physical=True)
        return compacted

    @staticmethod
    def write_megabytes(caller, count):
        for _ in range(count):
            caller.call("KV/Put", key=b"large", value=os.urandom(1 << 20))


class Etcdutl(Case):
    def test_has_only_its_own_commands_and_flags(self):
        self.assertRegex(self.output(self.link, "version", ETCDCTL_API="2"), r"^etcdutl version: 3\.7\.\d+\nAPI")
        for arguments in ["--help"], ["completion", "bash"]:
            text = self.output(self.link, *arguments)
            self.assertIn("hashkv", text)
            self.assertNotIn("--endpoints", text)
        self.assert_fails('unknown command "put"', "put", "a", "b")

    def test_shows_no_progress_on_a_terminal(self):
        self.save(self.running()[0])
        shown = self.output("script", "-qec", "./etcdutl -w json snapshot status b.db </dev/null", "/dev/null")
        self.assertEqual(json.loads(shown)["revision"], 1)

    def test_hashkv_equals_the_hash_of_the_member(self):
        member, caller = self.running()
        compacted, last = self.write_history(caller), revision_of(caller)
        hashes = {at: caller.call("Maintenance/HashKV", revision=at).hash for at in (0, compacted, compacted + 5)}
        self.save(member)
        self.assert_fails("locked by another process", "hashkv", member.data_dir)
        self.disconnect_and_stop(member, caller)
        for path in "b.db", member.data_dir / "member/snap/db":
            for at, expected in hashes.items():
                self.assertEqual(self.output(self.link, "hashkv", path, f"--rev={at}", ETCDCTL_WRITE_OUT="table"),
                                 f"{expected}, {at or last}, {compacted}\n")
            self.assert_fails("has been compacted", "hashkv", path, f"--rev={compacted - 1}")
            self.assert_fails("is a future revision", "hashkv", path, f"--rev={last + 1}")
        os.truncate(self.home / "b.db", 1000)
        self.assert_fails("b.db", "hashkv", "b.db")

    def test_reads_files_of_etcd_as_its_own_tool_does(self):
        etcd, caller = self.running(program=ETCD)
        compacted = self.write_history(caller)
        self.save(etcd)
        self.assertEqual(json.loads(self.output(self.link, "hashkv", "b.db", "-w", "json")),
                         {"hash": caller.call("Maintenance/HashKV").hash, "hashRevision": revision_of(caller),
                          "compactRevision": compacted})
        self.assert_fails("troupectl migrate", "defrag", "--data-dir", etcd.data_dir)
        if caller.call("Maintenance/Status").version.startswith(("3.4.", "3.5.")):
            return
        lines = [f"{command} b.db -w {form}" for command in ("snapshot status", "hashkv")
                 for form in ("simple", "json", "fields", "table", "protobuf", "other")]
        lines += [f"hashkv b.db --rev={at}" for at in (1, compacted, compacted + 1, 9999)]
        lines += ["hashkv", "hashkv missing", "snapshot status", "snapshot status missing", "snapshot restore",
                  "snapshot restore b.db --mark-compacted", "defrag", "defrag --data-dir=missing", "other"]
        saved = (self.home / "b.db").read_bytes()
        for line in lines:
            with self.subTest(line):
                (self.home / "b.db").write_bytes(saved)  # etcd's hashkv writes to the file
                ours, theirs = (self.attempt(tool, *line.split()) for tool in (self.link, etcd_restore_tool()))
                self.assertEqual((ours.returncode, ours.stdout), (theirs.returncode, theirs.stdout))

    def test_defrag_waits_for_the_member_and_keeps_its_data_and_owner(self):
        member, caller = self.running()
        self.write_megabytes(caller, 4)
        caller.call("KV/Compact", revision=caller.call("KV/Put", key=b"large", value=b"small").header.revision)
        self.disconnect_and_stop(member, caller)
        self.start(member)
        self.caller(member).call("KV/Put", key=b"only in the log")
        state = member.data_dir / "state"
        owner = os.geteuid() or 1
        os.chown(state, owner, -1)
        with subprocess.Popen([self.link, "defrag", "--data-dir", member.data_dir], stderr=subprocess.PIPE) as defrag:
            first_line = defrag.stderr.readline()
            member.kill()
            self.assertIn(b"waiting for the member to stop", first_line)
            self.assertEqual(defrag.wait(TIMEOUT_SECONDS), 0)
        self.assertLess(sum(file.stat().st_size for file in state.iterdir()), 1 << 20)
        self.assertEqual({file.stat().st_uid for file in state.iterdir()}, {owner})
        self.ctl("defrag", "--data-dir", member.data_dir)
        self.start(member)
        self.assertEqual(self.caller(member).call("KV/Range", key=b"a", range_end=b"z").count, 2)
        self.assert_fails("holds no member's data", "defrag", "--data-dir=missing")
        self.assertFalse((self.home / "missing").exists())

    def test_the_server_finds_the_default_directory_of_a_restore(self):
        member, caller = self.running()
        caller.call("KV/Put", key=b"k")
        self.save(member)
        restore = ["snapshot", "restore", "b.db", "--name=m1", "--initial-memory-map-size=1024"]
        (self.home / "m1.troupe").mkdir()
        self.assert_fails("the server would use it instead", *restore)
        (self.home / "m1.troupe").rmdir()
        self.assertEqual(self.output(self.link, *restore), "")
        self.assertTrue((self.home / "m1.etcd/member").is_dir())
        with Server(TROUPE, self.home, ["--data-dir="]) as restored:
            self.assertEqual(self.caller(restored).call("KV/Range", key=b"k").count, 1)


class EtcdFormat(Case):
    def test_the_tools_of_etcd_check_and_restore_concurrent_backups(self):
        member, caller = self.running(ETCD_FORMAT)
        self.save(member, "empty.db")
        self.write_megabytes(caller, 1)
        caller.call("KV/DeleteRange", key=b"large")
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda name: self.save(member, name), ("1.db", "2.db")))
        compacted = self.write_history(caller)
        self.save(member)
        self.assertFalse(list(member.data_dir.glob("etcd-snapshot*")))
        for name in "empty.db", "1.db", "2.db":
            self.output(etcd_restore_tool(), "snapshot", "restore", name, f"--data-dir={name}.etcd")
        self.output(etcd_restore_tool(), "snapshot", "status", "b.db")

        (etcd,), restored, migrated = self.cluster(ETCD, "etcd", 1), self.troupe("restored"), self.troupe("migrated")
        self.output(etcd_restore_tool(), "snapshot", "restore", "b.db", *member_flags(etcd))
        self.output(self.link, "snapshot", "restore", "b.db", *member_flags(restored))
        self.ctl("migrate", etcd.data_dir, *member_flags(migrated))
        self.start(etcd, restored, migrated)
        expected = observe(caller, compacted)
        for each in etcd, restored, migrated:
            self.assertEqual(observe(self.caller(each), compacted), expected)

    def test_canceled_calls_and_a_shutdown_leave_no_files(self):
        member, caller = self.running(ETCD_FORMAT)
        self.write_megabytes(caller, 8)
        calls = [caller.begin("Maintenance/Snapshot", b"") for _ in range(8)]
        wait_until(lambda: member.log_path.read_text().count("sending database snapshot") == 8, member.log_tail)
        for call in calls:
            call.cancel()
        self.disconnect_and_stop(member, caller)
        self.assertEqual(member.wait_end(), 0)
        leftover = member.data_dir / "etcd-snapshot.part"
        leftover.mkdir()
        self.start(member)
        wait_until(lambda: not leftover.exists(), "the start removes the files of a crash")

    def test_a_lack_of_space_fails_the_backup_and_not_the_member(self):
        mounted = ["unshare", "-Urm", "sh", "-c", 'mkdir data; mount -t tmpfs -o size=8m none data && exec "$@"', "sh"]
        member, caller = self.running(ETCD_FORMAT, "--wal-dir=wal", program=[*mounted, TROUPE])
        filler = Path(f"/proc/{member.pid}/cwd/data/filler")
        filler.write_bytes(bytes(6 << 20))
        self.assertIn("too little free space", caller.status("Maintenance/Snapshot"))
        filler.unlink()
        self.save(member)


if __name__ == "__main__":
    main()
