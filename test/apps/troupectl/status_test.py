"""Stages the findings of `troupectl status`, and runs their commands. Usage: status_test.py TROUPECTL TROUPE"""

import json
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from datetime import timedelta

from command_case import ENVIRONMENT, TIMEOUT_SECONDS, CommandCase, main

# isort: split
from auth_client import CHEAP_HASHES, NO_USER, OK, Caller, password_of, prefix
from peer_delay import delayed
from pki import Authority
from relay_process import Relay
from server_process import ETCD, Server, founding, wait_until

# A loaded machine can cause these at any time.
NOISE = {"slow_disk", "frequent_elections", "short_election_timeout"}


class StatusCase(CommandCase):
    def setUp(self):
        self.directory = self.home / self._testMethodName
        self.flags = []

    def cluster(self, count, *arguments, program=None):
        return self.enterContext(founding(count, program or sys.argv[2], self.directory, arguments)).leader_first()

    def command(self, server, *arguments):
        return [self.troupectl, f"--endpoints={server.url}", *self.flags, *arguments]

    def run_ctl(self, server, *arguments):
        return subprocess.run(self.command(server, *arguments), env=ENVIRONMENT, capture_output=True, text=True,
                              timeout=TIMEOUT_SECONDS)

    def expect(self, server, *kinds, code=0):
        """Waits for exactly these kinds of findings, and returns the status."""

        def matches():
            self.last = self.run_ctl(server, "status", "-w", "json")
            status = json.loads(self.last.stdout or "{}")
            self.findings = {each["kind"]: each for each in status.get("findings", [])}
            return set(kinds) <= set(self.findings) <= {*kinds, *NOISE} and status

        status = wait_until(matches, lambda: f"{kinds}: {self.last}")
        self.assertEqual(self.last.returncode, code)
        return status

    def commands(self, kind):
        self.assertTrue(self.findings[kind]["commands"])
        return [shlex.split(line) for line in self.findings[kind]["commands"]]

    def fix(self, server, kind):
        for _, *arguments in self.commands(kind):
            # A leader refuses membership changes until it has been connected for a while.
            def succeeds(arguments=arguments):
                self.last = self.run_ctl(server, *arguments)
                return self.last.returncode == 0

            wait_until(succeeds, lambda: self.last)


class Members(StatusCase):
    def test_a_healthy_cluster_loses_one_member_and_then_its_quorum(self):
        first, second, third = members = self.cluster(3, "--console=off")
        self.assertEqual(self.expect(second)["failures_tolerated"], 1)
        screen = self.run_ctl(second, "status").stdout
        self.assertRegex(screen, rf"\n{members.leader().name} +\w+ +leader +ok +\d+ +[\d.]+ ms .* of 2 GiB \(0%\)")
        third.kill()
        self.assertEqual(self.expect(second, "member_down", code=1)["failures_tolerated"], 0)
        self.assertRegex(self.run_ctl(second, "status").stdout,
                         rf"{third.name} is unreachable\n.*\n +troupectl --endpoints={second.url} member replace")
        first.kill()
        self.expect(second, "no_quorum", "member_down", code=1)
        second.kill()
        second.arguments += self.commands("no_quorum")[0][2:]
        self.expect(self.enterContext(second))

    def test_a_member_that_restarts_without_a_quorum_does_not_lag(self):
        survivor, *others = self.cluster(3)
        self.assertEqual(self.run_ctl(survivor, "put", "k", "v").returncode, 0)
        for member in others:
            member.kill()
        survivor.signal(signal.SIGTERM)
        self.assertEqual(survivor.wait_end(), 0)
        survivor.start()
        self.addCleanup(survivor.kill)
        status = self.expect(survivor, "no_quorum", "member_down", code=1)
        (own,) = [member for member in status["members"] if member["state"] == "OK"]
        self.assertGreater(int(own["applied_index"]), 0)
        self.assertEqual(own["lag"], "0")

    def test_with_all_endpoints_a_cut_off_member_does_not_speak_for_the_cluster(self):
        members = self.cluster(3)
        lonely = members[2]
        lonely.kill()
        # With only a TLS listener, it neither accepts nor dials plaintext peers.
        lonely.arguments += [f"--listen-peer-urls={lonely.peer_url.replace('http', 'https')}", "--peer-auto-tls"]
        lonely.start()
        self.addCleanup(lonely.kill)
        self.expect(lonely, "no_quorum", "member_down", code=1)
        self.expect(members[0], "member_down", code=1)
        self.flags = [f"--endpoints={member.url}" for member in members[:2]]
        for _ in range(10):  # the first endpoint is chosen at random
            self.assertNotIn("No quorum", (screen := self.run_ctl(lonely, "status").stdout))
            self.assertIn(f"{lonely.name} is unreachable", screen)

    def test_distant_members_need_a_longer_election_timeout(self):
        with delayed(founding(2, sys.argv[2], self.directory), 110) as members, members:
            own, other = self.expect(members[0], "short_election_timeout")["members"]
            self.assertEqual(int(own["round_trip_us"]), 0)
            self.assertGreaterEqual(int(other["round_trip_us"]), 110_000)
            self.assertRegex(self.run_ctl(members[0], "status").stdout, r"\nm2 .* \d{3,}\.\d ms ")

    def test_a_learner_is_unstarted_and_then_forgotten(self):
        (leader,) = self.cluster(1)
        learner = Server(sys.argv[2], self.directory / "learner", ["--initial-cluster-state=existing"])
        learner.name = "m\x1b[2J$(x)"
        learner.initial_cluster = f"m1={leader.peer_url},{learner.name}={learner.peer_url}"
        caller = self.enterContext(Caller(leader))
        caller.call("Cluster/MemberAdd", peerURLs=[learner.peer_url], isLearner=True)
        self.expect(leader, "member_unstarted")
        self.fix(leader, "member_unstarted")
        self.expect(leader)
        caller.call("Cluster/MemberAdd", peerURLs=[learner.peer_url], isLearner=True)
        self.expect(self.enterContext(learner), "forgotten_learner")
        screen = self.run_ctl(learner, "status").stdout
        self.assertIn(r"m\x1b[2J$(x) has caught up", screen)
        self.assertNotIn("\x1b", screen)
        self.assertIn(f"--endpoints={leader.url} member promote", screen)
        caller.enable_auth()
        wait_until(lambda: "user name is empty" in self.run_ctl(learner, "status").stderr, "a refusal")
        self.flags = [f"--user=root:{password_of('root')}"]
        self.fix(leader, "forgotten_learner")
        self.expect(learner)

    def test_with_auth_and_no_quorum_it_works_without_names(self):
        leader, follower = self.cluster(2, CHEAP_HASHES)
        anonymous = self.enterContext(Caller(leader))
        anonymous.enable_auth().add_user("guest")
        self.assertIn("user name is empty", self.run_ctl(leader, "status").stderr)
        self.assertIn("authentication failed", self.run_ctl(leader, "status", "--user=guest:wrong").stderr)
        self.flags = [f"--user=guest:{password_of('guest')}", "--command-timeout=1s", "--dial-timeout=1s"]
        self.assertEqual([each["name"] for each in self.expect(leader)["members"]], ["m1", "m2"])
        follower.kill()
        self.assertTrue(self.expect(leader, "no_quorum", "member_down", code=1)["restricted"])
        self.assertNotRegex(self.last.stdout, r"m1|m2|127\.0")
        self.assertEqual(anonymous.status("Diagnostics/Load"), NO_USER)


class Pair(StatusCase):
    def setUp(self):
        super().setUp()
        self.witness = self.enterContext(Server(sys.argv[2], self.directory / "witness"))
        self.leader, self.follower = self.cluster(2, f"--witness={self.witness.url}/pair")
        self.expect_healthy()

    def expect_healthy(self):
        wait_until(lambda: self.expect(self.follower)["failures_tolerated"] == 1, lambda: self.last)

    def test_a_member_commits_alone_and_locks_out_its_peer(self):
        self.assertRegex(self.run_ctl(self.leader, "status").stdout, r"STATE +WITNESS +LAG.*\n.* ok +ready ")
        self.follower.kill()
        self.assertEqual(self.expect(self.leader, "member_down", "single_copy", code=1)["failures_tolerated"], 0)
        self.assertEqual(self.leader.metric("troupe_witness_alone"), 1)
        self.assertGreater(self.leader.metric("troupe_witness_writes_total"), 0)
        self.leader.kill()
        self.follower.start()
        self.assertEqual(self.expect(self.follower, "member_down", "locked_out", code=1)["failures_tolerated"], -1)
        self.leader.start()
        self.expect_healthy()

    def test_the_witness_fails_and_then_a_member(self):
        self.witness.kill()
        self.assertEqual(self.expect(self.leader, "witness_unavailable")["failures_tolerated"], 0)
        self.assertIn("the next failure will stop the cluster", self.last.stdout)
        self.follower.kill()
        self.expect(self.leader, "no_quorum", "member_down", "witness_unavailable", code=1)
        shutil.rmtree(self.witness.data_dir)
        self.witness.start()
        self.expect(self.leader, "no_quorum", "member_down", "witness_missing", code=1)
        self.follower.start()
        self.expect_healthy()

    def test_a_foreign_value_stays_until_it_is_deleted(self):
        (key,) = self.run_ctl(self.witness, "get", "", "--prefix", "--keys-only").stdout.split()
        self.run_ctl(self.witness, "put", key, "other")
        self.expect(self.leader, "witness_foreign")
        self.assertIn("other", self.run_ctl(self.witness, "del", "--prev-kv", key).stdout)
        self.expect_healthy()

    def test_a_replaced_member_lacks_the_flag(self):
        self.follower.kill()
        self.expect(self.leader, "member_down", "single_copy", code=1)
        self.fix(self.leader, "member_down")
        shutil.rmtree(self.follower.data_dir)
        self.follower.arguments = ["--initial-cluster-state=existing"]
        self.follower.start()
        self.assertEqual(self.expect(self.leader, "witness_unset")["failures_tolerated"], 0)


class Store(StatusCase):
    def test_history_fills_the_quota(self):
        (member,) = self.cluster(1, "--quota-backend-bytes=4000000")
        caller = self.enterContext(Caller(member))

        def fill(size):
            while caller.call("Maintenance/Status").dbSize < size:
                if caller.status("KV/Put", key=b"k", value=os.urandom(200_000)) != OK:
                    break

        fill(2_200_000)
        self.expect(member, "no_compaction")
        self.fix(member, "no_compaction")
        caller.call("Maintenance/Defragment")
        self.expect(member)
        for size, kind, code in (3_300_000, "quota_nearly_full", 0), (9_000_000, "alarm_nospace", 1):
            fill(size)
            self.expect(member, kind, code=code)
            self.fix(member, kind)
            self.expect(member)

    def test_a_corrupt_alarm_is_seen_through_a_relay(self):
        relay = self.enterContext(Relay(sys.argv[2], self.directory, [self.server]))
        self.expect(relay)
        self.enterContext(Caller(self.server)).call("Maintenance/Alarm", action="ACTIVATE", alarm="CORRUPT", memberID=1)
        self.expect(relay, "alarm_corrupt", code=1)
        self.fix(self.server, "alarm_corrupt")
        self.ctl("alarm", "disarm")
        self.expect(relay)

    def test_a_stale_backup(self):
        caller = self.enterContext(Caller(self.server))
        caller.call("Changes/Read", after=caller.call("Changes/Read").next, stored_until=int(time.time()) - 3 * 3600)
        self.expect(self.server, "stale_backup")
        self.assertIn("3 hours", self.findings["stale_backup"]["title"])
        arguments = [word.replace("LOCATION", str(self.directory)) for word in self.commands("stale_backup")[0][1:]]
        backup = self.enterContext(subprocess.Popen(self.command(self.server, *arguments), env=ENVIRONMENT))
        self.addCleanup(backup.kill)
        self.expect(self.server)

    def test_a_certificate_about_to_expire(self):
        authority = Authority(self.directory / "pki")
        old, new = authority.issue("old", lifetime=timedelta(days=3, hours=1)), authority.issue("new")
        member = Server(sys.argv[2], self.directory, old.server_flags(mutual=False))
        member.client_scheme = "https"
        self.flags = authority.anonymous().ctl_flags()
        self.expect(self.enterContext(member), "certificate_expiry")
        self.assertIn("--cert-file that expires in 3 days", self.findings["certificate_expiry"]["title"])
        for files in (new.key, old.key), (new.certificate, old.certificate):
            subprocess.run([*self.commands("certificate_expiry")[0][:-2], *files], check=True)
        self.expect(member)

    def test_an_expired_automatic_certificate_is_only_a_warning(self):
        member = Server(sys.argv[2], self.directory, ["--peer-auto-tls"])
        member.peer_scheme = "https"
        self.enterContext(member).stop()
        old = Authority(self.directory / "pki").issue("old", lifetime=timedelta(days=-1))
        for source, name in (old.certificate, "cert.pem"), (old.key, "key.pem"):
            shutil.copy(source, member.data_dir / "fixtures/peer" / name)
        self.expect(self.enterContext(member), "certificate_expiry")
        self.assertIn("from --peer-auto-tls that has expired", self.findings["certificate_expiry"]["title"])
        self.assertIn("delete fixtures/", self.findings["certificate_expiry"]["advice"])
        member.stop()
        shutil.rmtree(member.data_dir / "fixtures")
        self.expect(self.enterContext(member))

    def test_a_role_with_two_grants_for_one_range_is_reported_to_root(self):
        with Server(ETCD, self.directory / "etcd", [CHEAP_HASHES]) as etcd, Caller(etcd) as caller:
            grants = {"permType": "READ", "key": b"cfg"}, prefix("READWRITE", b"cfg"), prefix("READ", b"cfg")
            caller.enable_auth().add_user("alice", *grants)
            etcd.stop()
        member = Server(sys.argv[2], self.directory / "troupe")
        subprocess.run([self.troupectl, "migrate", etcd.data_dir, f"--data-dir={member.data_dir}", "--name=m1",
                        f"--initial-cluster=m1={member.peer_url}", f"--initial-advertise-peer-urls={member.peer_url}"],
                       check=True, capture_output=True)
        self.enterContext(member).wait_for_feature_level()
        self.assertRegex(member.log_path.read_text(), "two grants for one range.*alice")
        self.flags = [f"--user=alice:{password_of('alice')}"]
        self.expect(member)
        self.flags = [f"--user=root:{password_of('root')}"]
        self.expect(member, "conflicting_grants")
        self.assertIn('"alice"', self.findings["conflicting_grants"]["title"])
        self.run_ctl(member, "role", "grant-permission", "alice", "read", "cfg", "--prefix")
        self.expect(member)


class Outages(StatusCase):
    def test_a_paused_leader_is_replaced(self):
        leader, follower, _ = self.cluster(3)
        self.expect(follower)
        leader.signal(signal.SIGSTOP)
        self.expect(follower, "member_down", code=1)
        caller = self.enterContext(Caller(follower))
        replaced = wait_until(lambda: json.loads(caller.page("/console/api/cluster")[1])["elections"][:-1], "a change")
        self.assertGreater(replaced[0]["leaderlessMs"], 500, "includes the election timeout")
        leader.kill()
        self.fix(follower, "member_down")
        shutil.rmtree(leader.data_dir)
        leader.arguments.append("--initial-cluster-state=existing")
        self.expect(self.enterContext(leader))

    def test_etcd(self):
        first, second, third = self.cluster(3, program=ETCD)
        for member in self.expect(second)["members"]:
            self.assertRegex(member["version"], r"^etcd 3\.")
            self.assertGreater(int(member["fsync_us"]), 0)
            self.assertEqual(int(member["quota_bytes"]), 2 << 30)
        self.enterContext(Caller(first)).call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
        self.expect(first, "alarm_nospace", code=1)
        self.fix(first, "alarm_nospace")
        third.kill()
        self.expect(first, "member_down", code=1)
        second.kill()
        self.expect(first, "no_quorum", "member_down", code=1)
        self.assertEqual(self.commands("no_quorum")[0][0], "etcd")

    def test_a_hung_disk(self):
        if not os.environ.get("LIBUNSYNCED"):
            self.skipTest("the preload library does not work with sanitizers")
        sick, other, _ = members = founding(3, sys.argv[2], self.directory)
        sick.data_dir.mkdir(mode=0o700)
        hold = self.directory / "hold"
        sick.environment = {"LD_PRELOAD": os.environ["LIBUNSYNCED"], "UNSYNCED_ROOT": sick.data_dir / "log",
                            "UNSYNCED_HOLD": hold}
        self.enterContext(members)
        self.expect(sick)
        hold.touch()
        self.run_ctl(other, "put", "k", "v")
        for member in sick, other:
            self.expect(member, "member_sick", code=1)
            self.assertIn("m1 is sick: an fsync", self.findings["member_sick"]["title"])
        self.fix(other, "member_sick")
        self.expect(other)


if __name__ == "__main__":
    main()
