"""What scripts written for etcd rely on: member/ in the data directory, log lines and /debug/vars."""

import json
import resource
import shutil
import urllib.error
import urllib.request

from migration_case import MigrationCase, main, member_flags

# isort: split
from deadlines import PATIENCE_SECONDS
from server_process import free_port, wait_until


class MemberDirectory(MigrationCase):
    def setUp(self):
        super().setUp()
        self.member = self.troupe()
        self.inner = self.member.data_dir / "member"
        self.start(self.member)
        self.caller(self.member).call("KV/Put", key=b"k")
        self.ctl("snapshot", "save", "b.db", f"--endpoints={self.member.url}")
        self.member.kill()

    def assert_stops(self, text):
        for flags in ["--check"], ["--auto-rejoin"], []:
            self.member.log_path.unlink()
            self.member.arguments = flags
            self.member.start()
            self.assertEqual(self.member.wait_end(), 1)
            self.assertIn(text, self.member.log_tail())

    def assert_serves(self):
        with self.member:
            self.assertEqual(self.caller(self.member).call("KV/Range", key=b"k").count, 1)

    def test_its_removal_stops_the_start_until_the_stamp_is_deleted(self):
        (self.inner / "snap").unlink()
        self.assert_stops("member was removed or emptied")
        self.inner.rmdir()
        self.assert_stops("member was removed or emptied")
        (self.member.data_dir / "member-stamp").unlink()
        self.assert_serves()
        self.assertTrue(self.inner.is_dir())

    def test_an_old_copy_of_it_stops_the_start(self):
        copy = shutil.copytree(self.inner, self.home / "copy")
        self.assert_serves()
        shutil.copytree(copy, self.inner, dirs_exist_ok=True)
        self.assert_stops("member was replaced")

    def test_a_copy_or_a_removal_while_the_member_runs_is_noticed(self):
        self.start(self.member)
        copy = shutil.copytree(self.inner, self.home / "copy")
        self.stop(self.member)
        shutil.copytree(copy, self.inner, dirs_exist_ok=True)
        self.assert_stops("member was replaced")
        (self.member.data_dir / "member-stamp").unlink()
        self.start(self.member)
        shutil.rmtree(self.inner)
        self.stop(self.member)
        self.assert_stops("member was removed")

    def test_a_restore_must_be_moved_as_a_whole(self):
        self.ctl("snapshot", "restore", "b.db", *member_flags(self.member), "--data-dir=new")
        for removed, text in (self.inner, "was replaced"), (self.member.data_dir, "without the rest of its data"):
            shutil.rmtree(removed)
            shutil.copytree(self.home / "new/member", self.inner)
            self.assert_stops(text)
        shutil.copytree(self.home / "new", self.member.data_dir, dirs_exist_ok=True)
        self.assert_serves()


class RunningMember(MigrationCase):
    def test_logs_the_lines_that_scripts_wait_for(self):
        with self.troupe() as member:
            wait_until(lambda: "successfully notified init daemon" in member.log_path.read_text(), member.log_tail)
        for text in ('"status":"SERVING"', "published local member to cluster through raft", "serving peer traffic",
                     "now serving peer/client/metrics", "serving client traffic", "elected leader"):
            self.assertIn(text, member.log_path.read_text())

    def test_debug_vars_has_the_status_and_no_credentials(self):
        member, metrics = self.troupe(), f"http://127.0.0.1:{free_port()}"
        member.arguments += [f"--listen-metrics-urls={metrics}", '--host-whitelist=*,"\udcff',
                             "--discovery-password", "-secret=", "-discovery-user=me:secret",
                             "--initial-cluster-token", "secret", "--discovery-proxy", "http://me:secret@127.0.0.1:1"]
        self.start(member)
        caller = self.caller(member)
        status, body = caller.page("/debug/vars")
        self.assertEqual(status, 200)
        self.assertNotIn(b"secret", body)
        page, header = json.loads(body), caller.call("Maintenance/Status").header
        self.assertEqual(page["cmdline"][1:3], ["--name", "m1"])
        self.assertIn("-discovery-user=***", page["cmdline"])
        self.assertEqual(page["file_descriptor_limit"], resource.prlimit(member.pid, resource.RLIMIT_NOFILE)[0])
        self.assertEqual([page["raft.status"][name] for name in ("id", "lead", "term", "raftState")],
                         [f"{header.member_id:x}", f"{header.member_id:x}", header.raft_term, "StateLeader"])
        for path in "/debug/vars", "/debug/%76ars", "//debug/vars":
            with self.assertRaisesRegex(urllib.error.HTTPError, "404"):
                urllib.request.urlopen(metrics + path, timeout=PATIENCE_SECONDS)


if __name__ == "__main__":
    main()
