"""troupectl migrate --live on a real etcd. Usage: live_test.py TROUPECTL TROUPE [CLASS...]"""

import itertools
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

from live_case import QUESTION, Background
from migration_case import TIMEOUT_SECONDS, TROUPE, TROUPECTL, MigrationCase, main, member_flags

# isort: split
from auth_client import OK, password_of
from pausing_proxy import pausing_proxy
from random_history import ALL_KEYS, RandomHistory, observe, revision_of
from server_process import ETCD, ServerFailed, wait_until

ROOT = f"--user=root:{password_of('root')}"
FENCED = "DATA_LOSS etcdserver: corrupt cluster"
INTERRUPTED, BAD_ARGUMENTS = 5, 128


class Load:
    """Writes, deletes, compacts, and grants and revokes leases, until the fence stops it."""

    def __init__(self, case, root):
        self.acknowledged, self.compacted, self.compacts = {}, 0, False
        self._root, self._stop = root, threading.Event()
        self._done = case.enterContext(ThreadPoolExecutor()).submit(self._run)
        case.addCleanup(self._stop.set)

    def _run(self):
        history, revisions = RandomHistory(self._root, 2), []
        for number in itertools.takewhile(lambda _: not self._stop.is_set(), itertools.count()):
            history.write(5, auth=False)
            # These keys sort after all that the history deletes.
            key = b"\xff\xff/%d" % number
            revisions.append(self._root.call("KV/Put", key=key).header.revision)
            self.acknowledged[key] = revisions[-1]
            if number % 5 == 4 and self.compacts:
                self._root.call("KV/Compact", revision=revisions[-4])
                self.compacted = revisions[-4]

    def wait_for_compaction(self):
        self.compacts, before = True, self.compacted
        wait_until(lambda: self.compacted > before or self._done.done(), "a compaction")

    def error(self):
        return str(self._done.exception(TIMEOUT_SECONDS))


class Case(MigrationCase):
    def begin(self, target, endpoints, *flags):
        return Background(self, target.directory / "migrate.log", TROUPECTL, "migrate", "--live",
                          f"--endpoints={endpoints}", "--fence-timeout=100s", "--command-timeout=30s",
                          *member_flags(target), *flags)

    def assert_same(self, seen, expected):
        for name in seen.keys() | expected.keys():
            self.assertEqual(seen.get(name), expected.get(name), name)

    def migrate_under_load(self, sources, targets):
        self.start(*sources)
        root = self.caller(sources[0]).enable_auth()
        RandomHistory(root, 1).write(60)
        load, runs = Load(self, root), []
        for target in targets:
            # A watch that is still starting does not survive compactions this close to the current revision.
            load.compacts = False
            runs.append(self.begin(target, ",".join(each.url for each in sources), ROOT,
                                   *([] if target is targets[-1] else ["--yes"])))
            runs[-1].wait_for(QUESTION if target is targets[-1] else "Waiting for")
            # Each member starts from another revision and compaction revision.
            load.wait_for_compaction()
        for run in reversed(runs):
            output = run.finish("y\n" * 3)
            self.assertRegex(output, "1. Stop every etcd member.*kill -9")
            self.assertNotIn(password_of("root"), output)
        self.assertIn(FENCED, load.error())
        # The fence would hide the write permissions.
        self.ctl("alarm", "disarm", f"--endpoints={sources[0].url}", ROOT)
        # The short leases are those by which the processes found each other.
        expected = {name: value for name, value in observe(root, load.compacted).items()
                    if not (name.startswith("lease") and value[0] < 60)}
        for source in sources:
            source.kill()
        self.start(*targets)
        for target in targets:
            root = self.caller(target).login("root")
            self.assert_same(observe(root, load.compacted), expected)
            stored = {pair.key: pair.mod_revision for pair in root.call("KV/Range", **ALL_KEYS).kvs}
            self.assertLessEqual(load.acknowledged.items(), stored.items())
        self.assertEqual(root.call("KV/Put", key=b"new").header.revision, expected["revision"] + 1)


class Quick(Case):
    def test_three_members_keep_all_writes_revisions_leases_and_users(self):
        self.migrate_under_load(self.cluster(ETCD, "etcd", 1), self.cluster(TROUPE, "troupe", 3))

    def test_takes_its_member_from_etcd_and_prints_the_way_back(self):
        etcd = self.etcd()
        command = ("migrate", "--live", f"--endpoints={etcd.url}", "--fence-timeout=100s")
        self.assertIn("one of: m1", self.ctl(*command, "--name=other", code=BAD_ARGUMENTS))
        self.assertIn("did not fence etcd", self.ctl(*command, code=1))
        self.assertFalse((self.home / "default.troupe").exists())
        run = Background(self, self.home / "log", TROUPECTL, *command, "--yes", f"--data-dir={self.home}/new")
        self.assertIn(f"troupe --name=m1 --initial-advertise-peer-urls={etcd.peer_url} ", run.finish())
        self.assertIn("an earlier migration has fenced etcd", self.ctl(*command, "--yes", code=1))
        self.assertEqual(self.caller(etcd).status("KV/Put", key=b"k"), FENCED)
        self.ctl(*run.lift_arguments())
        self.assertEqual(self.caller(etcd).status("KV/Put", key=b"k"), OK)

    def test_rejects_conflicting_flags(self):
        for flags in (["--fence-timeout=1s"], ["--live", "directory"], ["--live", "--save-snapshot=file"],
                      ["--live", "--bump-revision=1", "--mark-compacted"], ["--live", "--fence-timeout=0s"]):
            self.assertRegex(self.ctl("migrate", *flags, code=BAD_ARGUMENTS), "--live|must be positive")


class Failures(Case):
    """The test stands in for a second member that becomes ready and then dies."""

    def setUp(self):
        super().setUp()
        self.source = self.etcd()
        self.client = self.caller(self.source)
        self.client.call("Auth/UserAdd", name="alice", password="old")
        self.target, other = self.cluster(TROUPE, "troupe", 2)
        run = self.begin(other, self.source.url, "--yes")
        (self.marker,) = wait_until(lambda: self.client.call("Lease/LeaseLeases").leases, run.output)
        run.process.terminate()
        self.assertIn("did not fence etcd", run.finish(code=INTERRUPTED))

    def fence(self, *flags, before=lambda: None):
        self.client.status("Lease/LeaseRevoke", ID=self.marker.ID)
        run = self.begin(self.target, self.source.url, "--yes", *flags)
        run.wait_for("Waiting for the migration of m2")
        before()
        self.client.call("Lease/LeaseGrant", ID=self.marker.ID, TTL=600)
        return run

    def wait_for_vote(self):
        run = self.fence()
        wait_until(lambda: len(self.client.call("Maintenance/Alarm").alarms) == 2, run.output)
        self.assertEqual(self.client.status("KV/Put", key=b"k"), FENCED)
        return run

    def assert_lifted(self, run, cause, code=1):
        self.assertRegex(run.finish(code=code), f"{cause}.*\nThe fence is lifted")
        self.assertFalse(self.target.data_dir.exists())
        self.assertEqual(self.client.status("KV/Put", key=b"k"), OK)

    def test_a_failure_lifts_the_fence(self):
        self.assert_lifted(self.fence("--fence-timeout=200ms"), "--fence-timeout has passed")
        run = self.wait_for_vote()
        run.process.terminate()
        self.assert_lifted(run, "interrupted", INTERRUPTED)
        run = self.wait_for_vote()
        self.ctl(*run.lift_arguments())
        self.assert_lifted(run, "the fence was lifted")
        run = self.fence(before=lambda: self.client.call("Auth/UserChangePassword", name="alice", password="new"))
        self.assert_lifted(run, "auth revision")

    def test_a_verified_directory_cannot_start_before_the_others(self):
        run = self.wait_for_vote()
        run.process.kill()
        run.finish(code=-signal.SIGKILL)
        with self.assertRaisesRegex(ServerFailed, "incomplete"):
            self.start(self.target)
        self.ctl(*run.lift_arguments())
        self.assertEqual(self.client.status("KV/Put", key=b"k"), OK)


class Thorough(Case):
    def test_one_member_under_load(self):
        self.migrate_under_load(self.cluster(ETCD, "etcd", 1), [self.troupe()])

    def test_three_etcd_members_under_load(self):
        self.migrate_under_load(self.cluster(ETCD, "etcd", 3), self.cluster(TROUPE, "troupe", 3))

    def test_follows_across_a_leader_kill(self):
        sources, target = self.cluster(ETCD, "etcd", 3), self.troupe()
        self.start(*sources)
        leader, *followers = sources.leader_first()
        run = self.begin(target, ",".join(each.url for each in [*followers, leader]))
        run.wait_for(QUESTION)
        leader.kill()
        client = self.caller(sources.leader())
        RandomHistory(client, 3).write(20, auth=False)
        run.finish("y\n")
        self.start(target)
        self.assert_same(observe(self.caller(target), 0), observe(client, 0))

    def test_spools_changes_that_are_compacted_during_the_download(self):
        etcd, target = self.etcd(), self.troupe()
        client = self.caller(etcd)

        def write():
            for number in range(8):
                client.call("KV/Put", key=b"large/%d" % number, value=bytes(1 << 20))
            client.call("KV/DeleteRange", key=b"large/0", range_end=b"large/3")
            client.call("Lease/LeaseGrant", ID=7, TTL=1)
            client.call("KV/Put", key=b"expires", lease=7)
            wait_until(lambda: client.call("KV/Range", key=b"expires").count == 0, "the expiry")
            client.call("KV/Compact", revision=revision_of(client), physical=True)

        with pausing_proxy(etcd.address, write) as address:
            self.assertNotIn("starting again", self.begin(target, address, "--yes").finish())
        self.start(target)
        self.assert_same(observe(self.caller(target), 12), observe(client, 12))

    def test_recovers_from_a_compaction_while_disconnected(self):
        # Without later writes, etcd 3.4.23 resumes the watch with the put and without the delete.
        for later_writes in (0, 2):
            etcd, target = self.etcd(name=f"etcd{later_writes}"), self.troupe(f"troupe{later_writes}")
            self.caller(etcd).call("KV/Put", key=b"deleted")
            run = self.begin(target, etcd.url)
            run.wait_for(QUESTION)
            run.process.send_signal(signal.SIGSTOP)
            etcd.kill()
            self.start(etcd)
            client = self.caller(etcd)
            client.call("KV/Txn", success=[{"request_put": {"key": b"k"}},
                                           {"request_delete_range": {"key": b"deleted"}}])
            for _ in range(later_writes):
                client.call("KV/Put", key=b"k")
            compacted = client.call("KV/Compact", revision=revision_of(client), physical=True).header.revision
            run.process.send_signal(signal.SIGCONT)
            run.finish("y\n" * 2)
            self.start(target)
            self.assert_same(observe(self.caller(target), compacted), observe(client, compacted))

    def test_starts_again_after_an_auth_change(self):
        etcd, target = self.etcd(), self.troupe()
        root = self.caller(etcd).enable_auth()
        run = self.begin(target, etcd.url, ROOT)
        run.wait_for(QUESTION)
        root.add_user("alice")
        self.assertIn("starting again", run.finish("y\n" * 2))
        self.start(target)
        self.assertTrue(self.caller(target).login("alice").token)

    def test_detects_an_auth_change_without_the_metrics_page(self):
        etcd, target = self.etcd(), self.troupe()
        root = self.caller(etcd).enable_auth()
        with pausing_proxy(etcd.address, lambda: root.add_user("alice"), grpc_only=True) as address:
            self.assertIn("starting again", self.begin(target, address, ROOT, "--yes").finish())
        self.start(target)
        self.assertTrue(self.caller(target).login("alice").token)

    def test_refuses_another_alarm_and_a_troupe_source(self):
        etcd, troupe, target = self.etcd(), self.troupe("source"), self.troupe()
        run = self.begin(target, etcd.url)
        run.wait_for(QUESTION)
        self.caller(etcd).call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
        self.assertRegex(run.finish("y\n", code=1), "has an alarm.*\n.*did not fence")
        self.start(troupe)
        self.assertIn("is not etcd", self.begin(target, troupe.url, "--yes").finish(code=1))

    def test_detects_an_endpoint_with_other_data(self):
        first, second = self.cluster(ETCD, "first", 1)[0], self.cluster(ETCD, "second", 1)[0]
        # Equal advertised peer URLs give equal cluster IDs.
        second.arguments += member_flags(first)[2:]
        for member in (first, second):
            self.start(member)
            self.caller(member).call("KV/Put", key=b"k", value=member.url.encode())
        output = self.begin(self.troupe(), f"{first.url},{second.url}", "--yes").finish(code=1)
        self.assertRegex(output, f"{second.url} differs.*\n.*did not fence")


if __name__ == "__main__":
    main()
