"""From a continuous backup to etcd, and from a distant learner to a new cluster. ETCD_BIN selects the etcd."""

import json
import re
import subprocess
import urllib.request

from backup_case import ENVIRONMENT, TROUPE, BackupCase, main, member_flags

# isort: split
from auth_client import DENIED, OK, password_of, prefix
from migration_case import etcd_restore_tool
from server_process import ETCD, Cluster, wait_until

ALL_KEYS = {"key": b"\0", "range_end": b"\0"}
ROOT = f"--user=root:{password_of('root')}"


class WayOut(BackupCase):
    def fill(self, member):
        """Writes a history, a lease and a user, and returns root."""
        root = self.caller(member).enable_auth()
        root.add_user("alice", prefix("READWRITE", b"a/"))
        root.call("Lease/LeaseGrant", ID=7, TTL=3600)
        root.call("KV/Put", key=b"a/leased", lease=7)
        for value in (b"1", b"2"):
            root.call("KV/Put", key=b"a/key", value=value)
        return root

    def assert_serves(self, member, expected):
        """Checks the state of `fill`, whose keys are those of the range response `expected`. Returns root."""
        root, alice = (self.caller(member).login(user) for user in ("root", "alice"))
        self.assertEqual(list(root.call("KV/Range", **ALL_KEYS).kvs), list(expected.kvs))
        self.assertEqual(root.call("Lease/LeaseTimeToLive", ID=7, keys=True).keys, [b"a/leased"])
        self.assertEqual([alice.status("KV/Range", key=key) for key in (b"a/key", b"b")], [OK, DENIED])
        return root


class Export(WayOut):
    def test_v2_keys_are_left_out_only_on_request(self):
        member = self.running_troupe("--enable-v2")
        urllib.request.urlopen(urllib.request.Request(f"{member.url}/v2/keys/k", b"value=v", method="PUT")).close()
        self.record([member]).stop()
        self.assertIn("--drop-v2", self.backup("export", "--to=etcd.db", code=1))
        self.assertEqual(list(self.home.glob("etcd.db*")), [])
        self.backup("export", "--to=etcd.db", "--drop-v2")

    def test_etcd_serves_a_moment_of_an_encrypted_backup_without_a_running_troupe(self):
        subprocess.run(["age-keygen", "-o", self.home / "key"], check=True, capture_output=True)
        public_key = re.search(r"age1\w+", (self.home / "key").read_text())[0]
        member = self.running_troupe()
        self.caller(member).call("KV/Put", key=b"in the base")
        recorder = self.record([member], ROOT, f"--encrypt-to={public_key}")
        recorder.sync()
        root = self.fill(member)
        expected = root.call("KV/Range", **ALL_KEYS)
        revision = expected.header.revision
        root.call("KV/DeleteRange", **ALL_KEYS)
        recorder.stop()
        member.kill()

        export = ("export", "--identity=key", "--to=etcd.db")
        self.assertIn("is not in the backup", self.backup(*export, "--revision=99", code=1))
        output = self.backup(*export, f"--revision={revision}")
        self.assertIn("--bump-revision=1000000001 --mark-compacted", output)
        self.assertIn("already exists", self.backup(*export, code=1))
        self.assertIn("expected --to=FILE", self.backup("export", code=128))
        newest = self.backup("export", "--identity=key", "--to=newest.db", "-o", "json").splitlines()[0]
        self.assertEqual([json.loads(newest)[name] for name in ("revision", "keys")], [revision + 1, 0])
        self.assertEqual([*self.home.glob("*.part"), *self.home.glob("*troupectl-*")], [])

        (etcd,) = self.cluster(ETCD, "etcd", 1)
        subprocess.run([etcd_restore_tool(), "snapshot", "restore", self.home / "etcd.db", *member_flags(etcd)],
                       env=ENVIRONMENT, check=True, capture_output=True)
        self.start(etcd)
        root = self.assert_serves(etcd, expected)
        self.assertIn(f"HashKV at revision {revision}: {root.call('Maintenance/HashKV').hash}\n", output)
        self.assertEqual(root.call("KV/Range", key=b"a/key", revision=revision - 1).kvs[0].value, b"1")
        self.assertEqual(root.call("KV/Put", key=b"next").header.revision, revision + 1)


class LostRegion(WayOut):
    """The procedure of docs/operate/topologies.md."""

    def test_learner_becomes_a_cluster_that_the_old_voters_cannot_join(self):
        voters = Cluster(self.cluster(TROUPE, "near", 3))
        voters.start()
        learner, *others = self.cluster(TROUPE, "far", 3)
        learner.name, new_cluster = "standby", learner.initial_cluster.replace("m1=", "standby=")
        learner.initial_cluster = f"{voters[0].initial_cluster},standby={learner.peer_url}"
        learner.arguments.append("--initial-cluster-state=existing")
        wait_until(lambda: self.caller(voters[0]).status("Cluster/MemberAdd", peerURLs=[learner.peer_url],
                                                         isLearner=True) == OK, voters.log_tail)
        self.start(learner)
        root = self.fill(voters[0])
        expected = root.call("KV/Range", **ALL_KEYS)
        wait_until(lambda: learner.metric("etcd_debugging_mvcc_current_revision") == expected.header.revision,
                   learner.log_tail)
        learner.kill()
        missed = root.call("KV/Put", key=b"missed").header.revision
        voters.kill()

        learner.arguments.append("--force-new-cluster")
        self.start(learner)
        self.assertIn("compacted", self.assert_serves(learner, expected).status("KV/Range", key=b"a", revision=missed))
        self.ctl("snapshot", "save", "standby.db", f"--endpoints={learner.address}", ROOT)
        self.stop(learner)
        learner.arguments.remove("--force-new-cluster")
        learner.data_dir = self.home / "restored"
        members = Cluster([learner, *others])
        for member in members:
            member.initial_cluster = new_cluster
            self.ctl("snapshot", "restore", "standby.db", *member_flags(member))
        members.start()
        root = self.assert_serves(others[0], expected)
        self.assertIn("compacted", root.status("KV/Range", key=b"missed", revision=missed))

        voters.start()
        self.caller(voters[0]).login("root").call("KV/Put", key=b"in the old region")
        learner.kill()
        members.leader()
        self.start(learner)
        root = self.assert_serves(learner, expected)
        self.assertGreater(root.call("KV/Put", key=b"next").header.revision, 1_000_000_000)


if __name__ == "__main__":
    main()
