"""Tokens, users and roles on a cluster of three: followers, restarts, snapshots and backups."""

import os
import signal
import subprocess
import time

from auth_case import AuthCase, main
from auth_client import (
    BAD_TOKEN,
    DENIED,
    LOGIN_FAILED,
    NO_USER,
    OK,
    OLD_TOKEN,
    Caller,
    jwt_flag,
    new_request,
    password_of,
    prefix,
)
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from server_process import Server, wait_until

TOO_MANY = "UNAVAILABLE login failed, try again: etcdserver: too many requests"
SNAPSHOTS_RECEIVED = "etcd_network_snapshot_receive_success"
# Requests for a key.
LINEARIZABLE = [("KV/Put", lambda key: {"key": key}), ("KV/Range", lambda key: {"key": key})]
LOCAL = [
    ("KV/Range", lambda key: {"key": key, "serializable": True}),
    ("Watch/Watch", lambda key: {"create_request": {"key": key}}),
    ("Lease/LeaseKeepAlive", lambda _: {"ID": 1}),
    ("Maintenance/Status", lambda _: {}),
]


class Cluster(AuthCase):
    def found(self, *flags):
        """Starts `self.cluster`, leader first, with `self.root` and `self.alice` connected to the leader."""
        self.cluster = self.start(self.members(3, *flags)).leader_first()
        root = self.connect(self.cluster[0]).enable_auth()
        self.alice = root.add_user("alice", prefix("READWRITE", b"a/"))
        self.root = root.login("root")
        self.cluster.settle()

    def everywhere(self, token, method="KV/Range", **fields):
        """The set of statuses of one request on all members."""
        statuses = set()
        for member in self.cluster:
            with Caller(member, token) as caller:
                statuses.add(caller.status(method, **(fields or {"key": b"a/k"})))
        return statuses

    def restart(self, how):
        for member in self.cluster:
            member.signal(how)
        for member in self.cluster:
            self.assertEqual(member.wait_end(), 0 if how == signal.SIGTERM else -how)
        self.cluster = self.start(self.cluster).leader_first()
        self.root = self.connect(self.cluster[0]).login("root")


class Followers(Cluster):
    def check_lagging_follower(self, requests, *flags, log_in):
        """Grants alice a new key for each request, and sends that to a follower that has not seen the grant."""
        self.found("--election-timeout=3000", *flags)  # the paused follower must not lose its leader
        follower = self.connect(self.cluster[1])
        follower.call("Health/Check")  # connects
        for number, (method, fields) in enumerate(requests * 4):
            key = b"granted/%d" % number
            self.cluster[1].signal(signal.SIGSTOP)
            self.root.call("KV/Put", key=b"delay", value=os.urandom(200_000))
            self.root.call("Auth/RoleGrantPermission", name="alice", perm={"permType": "READWRITE", "key": key})
            self.root = self.root.login("root")
            token = self.alice.login("alice").token if log_in else self.alice.token
            call = follower.with_token(token).begin(method, new_request(method, **fields(key)).SerializeToString())
            self.cluster[1].signal(signal.SIGCONT)
            status, response = follower.finish(method, call)
            self.assertEqual((status, getattr(response, "cancel_reason", "")), (OK, ""), method)

    def test_a_fresh_grant_works_on_a_lagging_follower(self):
        self.check_lagging_follower(LINEARIZABLE + LOCAL[:2], log_in=False)

    def test_a_fresh_simple_token_works_on_a_lagging_follower(self):
        self.check_lagging_follower(LINEARIZABLE + LOCAL, log_in=True)

    def test_a_fresh_jwt_works_on_a_lagging_follower(self):
        self.check_lagging_follower(LINEARIZABLE + LOCAL, jwt_flag(self.directory), log_in=True)


class SharedCluster(Cluster):
    @classmethod
    def setUpClass(cls):
        owner = cls()
        cls.addClassCleanup(owner.doCleanups)
        owner.setUp()
        owner.found()
        cls.cluster, cls.root, cls.alice = owner.cluster, owner.root, owner.alice

    def test_a_revocation_holds_at_once_on_all_members(self):
        for member in self.cluster * 3:
            root = self.connect(member, self.root.token)
            root.call("Auth/UserRevokeRole", name="alice", role="alice")
            for method in "KV/Range", "KV/Put":
                self.assertEqual(self.everywhere(self.alice.token, method), {DENIED})
            root.call("Auth/UserGrantRole", user="alice", role="alice")
            self.assertEqual(self.everywhere(self.alice.token), {OK})

    def test_health_and_metrics_need_no_credentials(self):
        for member in self.cluster:
            anonymous = self.connect(member)
            self.assertEqual(anonymous.status("KV/Range", key=b"k"), NO_USER)
            for page in "/health", "/health?serializable=true", "/readyz", "/livez", "/version", "/metrics":
                self.assertEqual(anonymous.page(page)[0], 200, page)

    def test_leases_expire_with_auth_on(self):
        self.alice.call("Lease/LeaseGrant", ID=1, TTL=2)
        self.alice.send("KV/Put", key=b"a/leased", lease=1)
        wait_until(lambda: not self.root.call("Lease/LeaseLeases").leases, "the lease to expire")
        self.assertEqual(self.root.call("KV/Range", key=b"a/leased").count, 0)


class Tokens(Cluster):
    def check_invalidation(self, dead):
        """`dead`: the status of an invalidated token. Returns the invalidated tokens."""
        old = []

        def assert_dies(*changes):
            token = self.root.login("alice").token
            self.assertEqual(self.everywhere(token), {OK})
            for method, fields in changes:
                self.root.call(method, **fields)
            self.root = self.root.login("root")
            self.assertEqual(self.everywhere(token), {dead}, changes)
            self.assertEqual(self.everywhere(token, "Lease/LeaseGrant", TTL=3600), {dead}, changes)
            old.append(token)

        alice = {"name": "alice", "password": password_of("alice")}
        assert_dies(("Auth/UserChangePassword", alice))
        assert_dies(("Auth/UserDelete", {"name": "alice"}), ("Auth/UserAdd", alice),
                    ("Auth/UserGrantRole", {"user": "alice", "role": "alice"}))
        assert_dies(("Auth/AuthDisable", {}), ("Auth/AuthEnable", {}))
        return old

    def test_a_simple_token_dies_with_its_password_its_user_and_auth_and_log_replay_does_not_revive_it(self):
        self.found()
        old = self.check_invalidation(BAD_TOKEN)
        self.restart(signal.SIGKILL)
        for token in old:
            self.assertEqual(self.everywhere(token), {BAD_TOKEN})

    def test_a_jwt_dies_with_its_password_its_user_and_auth_and_otherwise_survives_restarts(self):
        self.found(jwt_flag(self.directory))
        old = self.check_invalidation(OLD_TOKEN)
        current = self.root.login("alice").token
        self.restart(signal.SIGTERM)
        self.assertEqual(self.everywhere(current), {OK})
        for token in old:
            self.assertEqual(self.everywhere(token, "Lease/LeaseGrant", TTL=3600), {OLD_TOKEN})

    def test_the_old_jwt_of_root_cannot_manage_users_after_a_password_change(self):
        self.found(jwt_flag(self.directory))
        self.root.call("Auth/UserChangePassword", name="root", password="new")
        for method in "Auth/UserAdd", "Auth/UserChangePassword":
            self.assertEqual(self.everywhere(self.root.token, method, name="root", password="p"), {OLD_TOKEN})
        self.assertEqual(self.everywhere(self.root.token, "Auth/UserGet", name="root"), {OLD_TOKEN})
        self.assertEqual(self.everywhere(self.root.login("root", "new").token, "Auth/UserGet", name="root"), {OK})

    def test_an_older_jwt_revokes_a_lease_only_if_that_has_no_keys(self):
        self.found(jwt_flag(self.directory))
        with_key, without_key = (self.alice.call("Lease/LeaseGrant", TTL=3600).ID for _ in range(2))
        self.alice.call("KV/Put", key=b"a/k", lease=with_key)
        self.root.call("Auth/RoleAdd", name="unrelated")
        self.assertEqual(self.alice.status("Lease/LeaseRevoke", ID=with_key), OLD_TOKEN)
        self.assertEqual(self.alice.status("Lease/LeaseRevoke", ID=without_key), OK)

    def test_a_simple_token_survives_the_loss_of_the_leader_but_not_a_clean_restart(self):
        self.found()
        self.assertEqual(self.everywhere(self.alice.token), {OK})
        self.cluster[0].kill()
        survivor = self.connect(self.cluster[1], self.alice.token)
        wait_until(lambda: survivor.status("KV/Put", key=b"a/k") == OK, "a put under the next leader")
        self.start(self.cluster[:1])
        self.connect(self.cluster[0]).login("alice")  # waits until this member has caught up
        self.restart(signal.SIGTERM)
        self.assertEqual(self.everywhere(self.alice.token), {BAD_TOKEN})
        self.assertEqual(self.everywhere(self.root.login("alice").token), {OK})

    def test_an_idle_simple_token_expires_and_a_used_one_does_not(self):
        self.found("--auth-token-ttl=4")
        # Using a token renews it, so each of these is tried once, a second after the previous one.
        idle = [self.root.login("alice") for _ in range(60)]
        busy = self.root.login("alice")
        start = time.monotonic()

        def an_idle_token_has_expired():
            busy.call("KV/Range", key=b"a/k")
            if time.monotonic() - start < 61 - len(idle):
                return False
            return idle.pop().status("KV/Range", key=b"a/k") == BAD_TOKEN

        wait_until(an_idle_token_has_expired, "an idle token to expire", 55)
        self.assertEqual(busy.status("KV/Range", key=b"a/k"), OK)

    def test_a_new_member_does_not_revive_an_expired_token(self):
        flags = ["--auth-token-ttl=2"]
        old = self.single(*flags)
        logged_in = time.time()
        # Trying the token would renew it. Its time is in whole seconds.
        wait_until(lambda: time.time() > logged_in + 3.2, "the token's TTL")
        self.assertEqual(old.status("KV/Range", key=b"k"), BAD_TOKEN)
        learner = Server(self.troupe, self.directory / "learner", [*flags, "--initial-cluster-state=existing"])
        self.addCleanup(learner.kill)
        learner.name = "learner"
        learner.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in (self.server, learner))
        old.login("root").call("Cluster/MemberAdd", peerURLs=[learner.peer_url], isLearner=True)
        learner.start()
        wait_until(lambda: learner.polled_metric("etcd_server_has_leader"), learner.log_tail)
        caller = self.connect(learner)

        def read(token):
            return caller.with_token(token).status("KV/Range", key=b"k", serializable=True)

        wait_until(lambda: read(old.login("root").token) == OK, "the learner to accept a new token")
        self.assertEqual(read(old.token), BAD_TOKEN)

    def test_a_flood_of_logins_is_bounded_and_other_calls_are_served(self):
        self.found("--bcrypt-cost=11")
        method = "Auth/Authenticate"
        login = new_request(method, name="alice", password="wrong").SerializeToString()
        flooder = Client(self.cluster[0].address)
        self.addCleanup(flooder.close)
        calls = []

        def overflows():
            calls.extend(flooder.begin(method, login, 120) for _ in range(1_000))
            self.assertLess(len(calls), 19_000, "the queue of logins has no bound")
            return any(call.done() and f"{call.code().name} {call.details()}" == TOO_MANY for call in calls)

        wait_until(overflows, "a login to be refused")
        for _ in range(10):
            self.alice.call("KV/Put", key=b"a/k")
            self.alice.call("KV/Range", key=b"a/k")
        self.assertFalse(all(call.done() for call in calls), "the other calls waited for the logins")
        statuses = {f"{call.code().name} {call.details()}" for call in calls if call.done()}
        self.assertEqual(statuses - {LOGIN_FAILED}, {TOO_MANY})
        for call in calls:
            call.cancel()
        wait_until(lambda: self.alice.status(method, name="alice", password=password_of("alice")) == OK, "a login")


class State(Cluster):
    def change_accounts(self):
        """Makes one change of each kind, and returns all accounts."""
        root = self.root
        root.add_user("bob", prefix("READ", b"b/"), {"permType": "WRITE", "key": b"\0\xff", "range_end": b"\0"})
        root.add_user("deleted")
        root.call("Auth/UserDelete", name="deleted")
        root.call("Auth/RoleDelete", role="deleted")
        root.call("Auth/UserAdd", name="robot", options={"no_password": True})
        root.call("Auth/UserChangePassword", name="alice", password="new")
        root.call("Auth/RoleRevokePermission", role="alice", key=b"a/", range_end=b"a0")
        root.call("Auth/UserGrantRole", user="alice", role="bob")
        return root.accounts()

    def assert_accounts(self, expected):
        for member in self.cluster:
            anonymous = self.connect(member)
            self.assertEqual(anonymous.login("root").accounts(), expected)
            self.assertEqual(anonymous.status("KV/Range", key=b"b/k", serializable=True), NO_USER)
            self.assertEqual(anonymous.status("Auth/Authenticate", name="alice", password=password_of("alice")),
                             LOGIN_FAILED)
            alice = anonymous.login("alice", "new")
            self.assertEqual([alice.status("KV/Range", key=key) for key in (b"a/k", b"b/k")], [DENIED, OK])
        self.assert_equal_hashes()

    def assert_equal_hashes(self):
        root = self.connect(self.cluster[0]).login("root")
        callers = [self.connect(member, root.token) for member in self.cluster]
        wait_until(lambda: len({caller.call("Maintenance/Hash").hash for caller in callers}) == 1, "equal hashes")

    def await_snapshot(self, member):
        caller = self.connect(member)

        def installed():
            try:
                return member.metric(SNAPSHOTS_RECEIVED) > 0 and caller.page("/readyz")[0] == 200
            except OSError:  # it restarts to install the snapshot
                return False

        wait_until(installed, member.log_tail)

    def test_accounts_survive_kill_9_and_a_clean_restart(self):
        self.found("--feature-gates=InitialCorruptCheck=true")
        expected = self.change_accounts()
        for how in signal.SIGKILL, signal.SIGTERM:
            self.restart(how)
            self.assert_accounts(expected)

    def test_a_lagging_member_gets_the_accounts_in_a_snapshot(self):
        self.found(f"--quota-backend-bytes={256 << 20}")  # members keep a sixteenth of it as log
        *running, lagging = self.cluster
        self.assertEqual(self.everywhere(self.alice.token), {OK})
        lagging.kill()
        expected = self.change_accounts()
        needed = [max(member.data_dir.glob("log/*.seg")) for member in running]

        def log_is_released():
            for _ in range(20):
                self.root.call("KV/Txn", failure=[{"request_put": {"key": b"filler", "value": os.urandom(1 << 20)}}])
            for member in running:
                self.connect(member, self.root.token).call("Maintenance/Defragment")
            return not any(path.exists() for path in needed)

        wait_until(log_is_released, "the log to be released", 2 * PATIENCE_SECONDS)
        self.start([lagging])
        self.await_snapshot(lagging)
        self.assert_accounts(expected)
        self.assertEqual(self.everywhere(self.alice.token), {BAD_TOKEN})

    def test_a_backup_restores_the_accounts(self):
        self.found()
        expected = self.change_accounts()
        backup = self.directory / "backup.db"
        subprocess.run([self.troupectl, "--endpoints", self.cluster[0].address, "--user", f"root:{password_of('root')}",
                        "snapshot", "save", backup], check=True, capture_output=True)
        for member in self.cluster:
            member.kill()
        self.cluster = self.members(3, "--feature-gates=InitialCorruptCheck=true", directory="restored")
        for member in self.cluster:
            subprocess.run([self.troupectl, "snapshot", "restore", backup, f"--data-dir={member.data_dir}",
                            f"--name={member.name}", f"--initial-cluster={member.initial_cluster}",
                            f"--initial-advertise-peer-urls={member.peer_url}"], check=True, capture_output=True)
        self.start(self.cluster)
        self.assert_accounts(expected)
        self.assertEqual(self.everywhere(self.root.token), {BAD_TOKEN})

    def test_the_state_hash_finds_a_missing_user_and_the_member_is_repaired(self):
        self.found()
        expected = self.change_accounts()
        self.assert_accounts(expected)
        member = self.cluster[2]
        member.signal(signal.SIGTERM)
        member.wait_end()
        subprocess.run([self.spoil_state, member.data_dir, "user", "alice"], check=True)
        self.start([member])
        self.await_snapshot(member)
        self.assertIn("detected state corruption", member.log_path.read_text())
        self.assert_accounts(expected)


if __name__ == "__main__":
    main(programs=3)
