"""`troupectl backup run`: resuming, gaps, timelines, other writers, expiry and etcd."""

import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path

from backup_case import TROUPE, BackupCase, main

# isort: split
from auth_client import password_of
from random_history import ALL_KEYS, RandomHistory, observe
from deadlines import PATIENCE_SECONDS
from server_process import Cluster, Server, free_port, wait_until

sys.path.insert(1, str(Path(__file__).resolve().parents[1] / "upgrade"))
import previous_release

# test/upgrade/make_fixtures describes it.
FORMAT_1_FIXTURE = Path(__file__).resolve().parents[1] / "upgrade/fixtures/continuous.tar.xz"


def keys_and_leases(client):
    return {name: seen for name, seen in observe(client, 0).items() if name.startswith(("range", "lease"))}


class Run(BackupCase):
    def test_serves_metrics_on_both_address_families_beside_idle_connections(self):
        with socket.socket(socket.AF_INET6) as probe:
            try:
                probe.bind(("::1", 0))
            except OSError:
                self.skipTest("this machine has no IPv6 loopback address")
        port = free_port()
        recorder = self.record([self.running_troupe()], f"--listen-metrics=0.0.0.0:{port}")
        recorder.wait_for_log("base")
        for _ in range(70):
            self.enterContext(socket.create_connection(("127.0.0.1", port))).sendall(b"GET /met")
        for host in ("127.0.0.1", "[::1]"):
            with urllib.request.urlopen(f"http://{host}:{port}/metrics", timeout=PATIENCE_SECONDS) as page:
                self.assertIn(b"troupe_backup_revision", page.read())

    def test_stores_keys_leases_users_and_v2_across_a_kill_and_an_outage(self):
        member = self.running_troupe("--enable-v2")
        root = self.caller(member).enable_auth()
        root.add_user("guest1")
        for user in ("root:wrong password of root", f"guest1:{password_of('guest1')}"):
            refusal = self.ctl("backup", "run", f"--endpoints={member.address}", "--to=b", f"--user={user}", code=1)
            self.assertIn("needs a user with the role root", refusal)
            self.assertNotIn("password of", refusal)

        login = f"--user=root:{password_of('root')}"
        history = RandomHistory(root, 1)
        recorder = self.record([member], login)
        recorder.sync()
        history.write(20)
        recorder.kill()
        history.write(20)
        recorder = self.record([member], login)
        recorder.sync()
        away = self.location.rename(self.home / "away")
        history.write(20)
        wait_until(lambda: recorder.metric("failures_total") and recorder.metric("age_seconds") > 0.2, recorder.log)
        away.rename(self.location)
        root.call("Auth/AuthDisable")
        urllib.request.urlopen(urllib.request.Request(f"{member.url}/v2/keys/old", b"value=api", method="PUT")).close()
        recorder.stop()

        self.assertNotIn("password of", recorder.log())
        self.assertEqual([span["bases"] for span in self.spans()], [1])
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.location.rglob("*") if path.is_file()}, {0o600})
        restored = self.caller(self.restored("--as-is", server_flags=("--enable-v2",)))
        self.assertEqual(observe(restored, 0), observe(self.caller(member), 0))
        self.assertIn(b'"value":"api"', restored.page("/v2/keys/old")[1])

    def test_restored_cluster_starts_a_timeline_and_another_cluster_is_refused(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        repeated = self.put(member, b"first")
        recorder.stop()
        successor = self.restored(f"--revision={repeated - 1}", "--as-is")
        self.put(successor, b"second")
        self.record([successor]).stop()
        spans = self.spans()
        self.assertEqual([span["timeline"] for span in spans], [1, 2])
        self.assertIn("several timelines", self.backup("restore", f"--revision={repeated}", code=1))
        self.assertEqual(self.value(self.restored(f"--revision={repeated}", "--timeline=1")), b"first")

        refusal = self.ctl("backup", "run", f"--endpoints={member.address}", f"--to={self.location}", code=1)
        self.assertEqual(self.spans(), spans)
        self.record([member], re.search(r"--accept-cluster=\w+", refusal)[0]).stop()
        self.assertEqual([span["timeline"] for span in self.spans()], [1, 2, 3])

    def test_second_writer_stands_by_and_takes_over(self):
        member = self.running_troupe()
        recorders = [self.record([member]), self.record([member])]
        standby = wait_until(lambda: self.put(member, b"both") and [r for r in recorders if "standing by" in r.log()],
                             "a standby")[0]
        recorders[1 - recorders.index(standby)].kill()
        last = self.put(member, b"last")
        standby.stop()
        self.assertEqual([span["last_revision"] for span in self.spans()], [last])
        self.backup("verify")

    def test_follows_etcd_and_takes_a_new_base_after_a_gap(self):
        etcd = self.etcd()
        client = self.caller(etcd)
        recorder = self.record([etcd])
        recorder.sync()
        client.call("Lease/LeaseGrant", ID=7, TTL=5000)
        leased = client.call("KV/Put", key=b"leased", lease=7).header.revision
        recorder.stop()
        self.assertIn("users and roles are stored only with each base", recorder.log())
        lost = self.put(etcd, b"lost")
        client.call("KV/Compact", revision=self.put(etcd, b"after"))
        recorder = self.record([etcd])
        recorder.stop()
        self.assertIn("the backup has a gap", recorder.log())
        self.assertEqual([(span["timeline"], span["first_revision"], span["last_revision"]) for span in self.spans()],
                         [(1, 1, leased), (1, lost + 1, lost + 1)])
        self.assertIn("is not in the backup", self.backup("restore", f"--revision={lost}", code=1))
        lease = self.caller(self.restored(f"--revision={leased}")).call("Lease/LeaseTimeToLive", ID=7, keys=True)
        self.assertEqual((lease.grantedTTL, list(lease.keys)), (5000, [b"leased"]))

    def test_removes_expired_files_and_keeps_the_rest_restorable(self):
        member = self.running_troupe()
        recorder = self.record([member], "--base-interval=200ms", "--keep=200ms")
        recorder.sync()
        first_files = [*self.location.glob("bases/*"), *self.location.glob("changes/*/*")]
        wait_until(lambda: self.put(member, b"x") and not any(path.exists() for path in first_files), recorder.log)
        recorder.stop()
        self.assertIn("is not in the backup", self.backup("restore", "--revision=1", code=1))
        self.backup("verify")


class LongRun(BackupCase):
    def test_bases_taken_under_writes_leave_no_gap(self):
        for member in (self.running_troupe(), self.etcd()):
            self.location = member.directory / "backup"
            client = self.caller(member)
            history = RandomHistory(client, 2)
            recorder = self.record([member], "--base-interval=100ms")
            while recorder.log().count("stored a base") < 8:
                history.write(5)
            recorder.stop()
            self.assertEqual(len(self.spans()), 1)
            self.backup("verify")
            self.assertEqual(keys_and_leases(self.caller(self.restored("--as-is"))), keys_and_leases(client))

    def test_large_base_and_backlog_are_restored(self):
        member = self.running_troupe()
        client = self.caller(member)
        for batch in range(2):
            for number in range(20):
                client.call("KV/Put", key=bytes([1 + batch, number]), value=os.urandom(1 << 20))
            self.record([member]).stop()
        self.assertEqual([span["bases"] for span in self.spans()], [1])
        restored = self.caller(self.restored())
        self.assertEqual(restored.call("KV/Range", **ALL_KEYS, count_only=True).count, 40)
        self.assertEqual(restored.call("Maintenance/HashKV").hash, client.call("Maintenance/HashKV").hash)

    def test_cluster_that_lost_its_data_is_refused(self):
        member = self.running_troupe()
        self.put(member, b"precious")
        recorder = self.record([member])
        recorder.sync()
        member.kill()
        shutil.rmtree(member.data_dir)
        self.start(member)
        recorder.wait_for_log("bootstrapped again")
        self.assertEqual(self.value(self.restored()), b"precious")

    def test_trial_restore_does_not_take_a_running_backup(self):
        member = self.running_troupe()
        self.record([member], "--interval=1s").sync()
        self.record([self.restored()]).wait_for_log("standing by")
        self.assertEqual([span["timeline"] for span in self.spans()], [1])

    def test_forced_new_cluster_starts_a_timeline(self):
        members = self.cluster(TROUPE, "three", 3)
        self.start(*members)
        leader, other, survivor = Cluster(members).leader_first()
        recorder = self.record([leader])
        recorder.sync()
        survivor.kill()
        self.put(leader, b"lost")
        recorder.stop()
        Cluster([leader, other]).kill()
        survivor.arguments.append("--force-new-cluster")
        self.start(survivor)
        for _ in range(10):
            self.put(survivor, b"forked")
        self.record([survivor]).stop()
        self.assertEqual([span["timeline"] for span in self.spans()], [1, 2])
        self.assertEqual(self.value(self.restored("--timeline=1")), b"lost")

    def test_writer_suspended_past_the_expiry_of_its_files_resumes_at_the_end(self):
        member = self.running_troupe()
        suspended = self.record([member])
        suspended.sync()
        suspended.process.send_signal(signal.SIGSTOP)
        other = self.record([member], "--base-interval=200ms", "--keep=200ms")
        other.wait_for_log("stored a base", 8)
        other.stop()
        suspended.process.send_signal(signal.SIGCONT)
        self.put(member, b"resumed")
        suspended.stop()
        self.assertEqual(self.value(self.restored()), b"resumed")

    def test_unreadable_segments_do_not_expire_a_kept_base(self):
        member = self.running_troupe()
        self.record([member]).stop()
        self.put(member, b"later")
        recorder = self.record([member], "--base-interval=100ms")
        recorder.wait_for_log("stored a base", 2)
        recorder.stop()
        hidden = {path: path.rename(self.home / path.name) for path in sorted(self.location.glob("changes/*/*"))[:-1]}
        recorder = self.record([member])
        for _ in range(20):
            self.put(member, b"later")
            recorder.sync()
        recorder.stop()
        for path, moved in hidden.items():
            moved.rename(path)
        self.assertEqual(self.spans()[0]["first_revision"], 1)

    def test_takes_a_new_base_when_the_base_or_the_last_segment_is_lost(self):
        member = self.running_troupe()
        recorder = self.record([member])
        recorder.sync()
        max(self.location.glob("bases/*")).unlink()
        recorder.wait_for_log("stored a base", 2)
        self.put(member, b"kept")
        recorder.stop()
        max(self.location.glob("changes/*/*")).unlink()
        recorder = self.record([member])
        recorder.stop()
        self.assertIn("the backup has a gap", recorder.log())
        self.assertEqual(self.value(self.restored()), b"kept")


class Release(BackupCase):
    def test_follows_the_previous_release_through_its_upgrade(self):
        (member,) = self.cluster(str(previous_release.build() / "troupe"), "old", 1)
        self.start(member)
        recorder = self.record([member])
        for lease in (1, 2):
            client = self.caller(member)
            recorder.sync()
            client.call("Lease/LeaseGrant", ID=lease, TTL=5000)
            client.call("KV/Put", key=b"leased%d" % lease, lease=lease)
            recorder.sync()
            self.assertEqual(keys_and_leases(self.caller(self.restored("--as-is"))), keys_and_leases(client))
            member.kill()
            member._command = [TROUPE]
            self.start(member)
        recorder.stop()
        self.backup("verify")


class FormatOne(BackupCase):
    def test_continues_and_restores_a_backup_whose_clock_was_ahead(self):
        subprocess.run(["tar", "--no-same-owner", "-xJf", FORMAT_1_FIXTURE, "-C", self.home], check=True)
        written = json.loads((self.home / "contents.json").read_text())
        self.location = self.home / "member/backup"
        member = self.enterContext(Server(TROUPE, self.home / "member"))
        recorder = self.record([member], "--base-interval=300ms", "--keep=36500d")
        recorder.wait_for_log("stored a base")
        self.put(member, b"new")
        new = recorder.mark()
        RandomHistory(self.caller(member), 3).write(30, auth=False)
        recorder.stop()
        self.assertEqual([span["first_revision"] < written["ahead_revision"] for span in self.spans()], [True])
        self.backup("verify")
        self.assertEqual(observe(self.caller(self.restored("--as-is")), 0), observe(self.caller(member), 0))
        self.assertEqual(self.value(self.restored(f"--time={new}")), b"new")
        self.assertEqual(self.value(self.restored(f"--time={written['old_time']}")), b"old")


if __name__ == "__main__":
    main()
