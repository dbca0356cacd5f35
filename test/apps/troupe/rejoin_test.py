"""Real processes that lose their data: --auto-rejoin, `troupectl member replace`, and old copies of a directory.

Usage: rejoin_test.py TROUPE TROUPECTL [CLASS ...]
"""

import json
import shutil
import signal
import sys
import unittest

from discovering_member import Member
from running_cluster import LONG_TIMEOUTS, Running, attempt, ctl, etcdctl, until

import pki  # isort: skip
from server_process import Server, founding, free_port  # isort: skip

FLAG = "--auto-rejoin"


def wipe(member):
    member.kill()
    shutil.rmtree(member.data_dir)


def segments(directory):
    """A member that has just joined has not renamed them yet."""
    return [path for path in directory.iterdir() if path.suffix in (".seg", ".log")]


def corrupt_log(member):
    """Destroys a segment's header, which no peer can replace. Returns the segment's name and its new content."""
    member.kill()
    segment = min(segments(member.data_dir / "log"))
    segment.write_bytes(bytes(512) + segment.read_bytes()[512:])
    return segment.name, segment.read_bytes()


def await_log(member, text):
    until(lambda: text in member.log_path.read_text(), member.log_tail)


def put(members, key, value="v"):
    until(lambda: attempt("etcdctl", members, "put", key, value).returncode == 0, members[0].log_tail)


class Case(Running):
    def fill(self, members):
        """Returns the members with the leader first."""
        for member in members:
            put([member], "key", "precious")
        put(members, "last")
        self.ids = {member: self.id_of(member) for member in members}
        return members.leader_first()

    def cluster(self, *flags):
        return self.fill(self.found(3, flags))

    def listed(self, member):
        return {f"{each['ID']:x}" for each in json.loads(etcdctl([member], "member", "list", "-w", "json"))["members"]}

    def assert_replaced(self, member):
        until(lambda: "precious" in attempt("etcdctl", [member], "get", "key").stdout
              and self.id_of(member) != self.ids[member], member.log_tail)
        self.ids[member] = self.id_of(member)
        await_log(member, f"{self.ids[member]} became follower")
        self.assertEqual(self.listed(member), set(self.ids.values()))

    def assert_stops(self, member, text):
        member.log_path.unlink(missing_ok=True)
        member.start()
        self.assertEqual(member.wait_end(), 1)
        self.assertIn(text, member.log_tail(2))

    def twin_of(self, member):
        """Returns a process with the member's name and advertised peer URL that listens elsewhere."""
        twin = Server(self.program, self.directory / "twin", [FLAG, f"--initial-advertise-peer-urls={member.peer_url}"])
        twin.name, twin.initial_cluster = member.name, member.initial_cluster
        self.addCleanup(twin.kill)
        return twin

    def copy(self, member):
        member.signal(signal.SIGSTOP)
        shutil.copytree(member.data_dir, self.directory / "copy")
        member.signal(signal.SIGCONT)

    def roll_back(self, member):
        wipe(member)
        shutil.copytree(self.directory / "copy", member.data_dir)


class Basic(Case):
    def test_members_rejoin_after_a_lost_volume_a_corrupt_log_and_an_old_copy(self):
        leader, second, third = self.cluster(FLAG)
        self.assertFalse([each for each in self.ids if "joining a cluster" in each.log_path.read_text()])
        self.copy(leader)
        wipe(leader)
        leader.start()
        self.assert_replaced(leader)

        name, content = corrupt_log(second)
        second.start()
        self.assert_replaced(second)
        self.assertEqual((second.data_dir / "set-aside-1/log" / name).read_bytes(), content)

        self.roll_back(leader)
        leader.start()
        self.assert_replaced(leader)
        third.kill()
        put([leader, second], "the new members are a quorum")

    def test_a_process_that_the_cluster_cannot_reach_replaces_no_member(self):
        leader, member, _ = self.cluster(FLAG)
        member.kill()
        twin = self.twin_of(member)
        twin.start()
        until(lambda: f"reach this process at {member.peer_url}" in twin.log_path.read_text()
              or self.ids[member] not in self.listed(leader), twin.log_tail)
        self.assertEqual(self.listed(leader), set(self.ids.values()))
        self.start([member])
        self.assertEqual(self.id_of(member), self.ids[member])
        await_log(twin, "still answers")

    def test_a_former_leader_exposes_an_old_copy_and_member_replace_repairs_it(self):
        leader, victim, third = self.cluster()
        for name, error in ((victim.name, "still answers"), ("unknown", "no member has the name")):
            self.assertIn(error, attempt(TROUPECTL, [leader], *LONG_TIMEOUTS, "member", "replace", name).stderr)
        self.copy(victim)
        for _ in range(3):
            put([victim], "late")
        self.roll_back(victim)
        etcdctl([leader, third], "move-leader", self.ids[third])
        self.assert_stops(victim, "lacks entries that this member has acknowledged")

        self.assertIn(self.ids[victim], ctl(TROUPECTL, [leader], "--dial-timeout=2s", "member", "replace", victim.name))
        wipe(victim)
        victim.start()
        self.assert_replaced(victim)


class Long(Case):
    def test_a_member_rejoins_after_member_was_removed_but_not_after_it_was_replaced(self):
        leader, victim, _ = self.cluster(FLAG)
        victim.kill()
        shutil.copytree(leader.data_dir / "member", victim.data_dir / "member", dirs_exist_ok=True)
        self.assert_stops(victim, "member was replaced")
        shutil.rmtree(victim.data_dir / "member")
        victim.start()
        self.assert_replaced(victim)
        victim.kill()
        self.start([victim])
        self.assertEqual(self.id_of(victim), self.ids[victim])

    def test_conflicting_committed_entries_stop_the_member_and_stay_readable(self):
        leader, victim, third = self.cluster(FLAG)
        third.kill()
        self.copy(victim)
        put([leader], "late", "only copy")
        leader.signal(signal.SIGSTOP)
        self.roll_back(victim)
        put(self.start([victim, third]), "other history")
        leader.signal(signal.SIGCONT)
        self.assertEqual(leader.wait_end(), 1)
        self.assertIn("old copy of its data directory", leader.log_tail())
        self.assert_stops(leader, "the only copy")
        put([victim], "the others go on")
        rescue = Server(self.program, self.directory / "rescue", ["--force-new-cluster"])
        shutil.copytree(leader.data_dir, rescue.data_dir)
        self.assertIn("only copy", etcdctl(self.start([rescue]), "get", "late"))

    def test_two_empty_members_wait_and_leave_the_survivor_alone(self):
        survivor, *lost = self.cluster(FLAG)
        survivor.kill()
        for member in lost:
            wipe(member)
            member.log_path.unlink()
        for member in lost:
            member.start()
        for member in lost:
            await_log(member, f"waiting for {survivor.name};")
        survivor.start()
        for member in lost:
            await_log(member, "rejoining needs a quorum")
            self.assertEqual([file.name for file in member.data_dir.iterdir()], ["LOCK"])
            member.signal(signal.SIGTERM)
            member.wait_end()
        survivor.kill()
        for member in (survivor, *lost):
            member.arguments.append("--force-new-cluster")
        self.assert_stops(lost[0], "only on the surviving member")
        self.assertIn("precious", etcdctl(self.start([survivor]), "get", "key"))

    def test_a_second_process_is_refused_while_the_member_answers(self):
        leader, member, _ = self.cluster(FLAG)
        self.assert_stops(self.twin_of(member), "still answers")
        self.assertEqual(self.listed(leader), set(self.ids.values()))

    def test_a_removed_member_stops_and_keeps_its_files(self):
        leader, member, _ = self.cluster(FLAG)
        name, content = corrupt_log(member)
        etcdctl([leader], "member", "remove", self.ids[member])
        self.assert_stops(member, "permanently removed")
        self.assertEqual((member.data_dir / "log" / name).read_bytes(), content)

    def test_a_member_that_saw_its_removal_returns_only_after_member_add(self):
        member, *others = self.cluster(FLAG)  # a follower may stop before it applies its removal
        etcdctl(others, "member", "remove", self.ids[member])
        member.wait_end()
        member.log_path.unlink()
        member.start()
        self.assertNotEqual(member.wait_end(), 0)
        self.assertIn("permanently removed", member.log_tail(2))
        self.assertEqual(list(member.data_dir.glob("set-aside*")), [])
        put(others, "a new leader")
        etcdctl(others, "member", "add", member.name, f"--peer-urls={member.peer_url}")
        member.start()
        self.assert_replaced(member)
        self.assertTrue((member.data_dir / "set-aside-1/log").exists())

    def test_a_directory_of_another_cluster_stops_the_member(self):
        _, member, _ = self.cluster(FLAG)
        wipe(member)
        with founding(3, self.program, self.directory / "other") as others:
            put(others, "foreign")
        others[0].data_dir.rename(member.data_dir)
        self.assert_stops(member, "cluster ID mismatch")

    def test_waits_for_the_flag_on_the_others_or_for_member_replace(self):
        leader, member, _ = self.cluster()
        wipe(member)
        member.arguments.append(FLAG)
        member.start()
        await_log(member, "needs --auto-rejoin on a quorum")
        ctl(TROUPECTL, [leader], "--dial-timeout=2s", "member", "replace", member.name)
        self.assert_replaced(member)

    def test_member_replace_needs_root(self):
        leader, member, _ = self.cluster("--bcrypt-cost=4")
        for command in ("user add root:secret", "user grant-role root root", "auth enable"):
            etcdctl([leader], *command.split())
        replace = ("member", "replace", member.name)
        login = "--user=root:secret"
        self.assertIn("still answers", attempt(TROUPECTL, [leader], *LONG_TIMEOUTS, login, *replace).stderr)
        wipe(member)
        self.assertIn("user name is empty", attempt(TROUPECTL, [leader], *LONG_TIMEOUTS, *replace).stderr)
        self.assertIn("added to cluster", ctl(TROUPECTL, [member, leader], "--dial-timeout=2s", login, *replace))

    def test_members_that_were_discovered_rejoin(self):
        store = self.start([Server(self.program, self.directory / "store")])
        put(store, "/_etcd/registry/token/_config/size", "3")
        flags = [FLAG, "--discovery-token=token", f"--discovery-endpoints={store[0].address}"]
        members = [Member(self.program, self.directory / name, flags) for name in "abc"]
        for each in members:
            each.name = each.directory.name
        _, member, _ = self.fill(self.start(members))
        for damage in (wipe, corrupt_log):
            damage(member)
            member.start()
            self.assert_replaced(member)
            for key in ("precious", "last"):
                put([member], key)
            store.kill()

    def test_resumes_after_a_kill_at_each_logged_step(self):
        _, member, _ = self.cluster(FLAG)
        member.initial_cluster = None  # only its old files name the peers
        for step in ("is unusable", "asking the cluster", "files aside", "joining a cluster", "became learner"):
            for key in ("precious", "last"):
                put([member], key)
            corrupt_log(member)
            member.log_path.unlink()
            member.start()
            await_log(member, step)
            member.kill()
            member.start()
            self.assert_replaced(member)

    def test_rejoins_when_either_the_data_or_the_log_volume_is_lost(self):
        _, member, _ = self.cluster(FLAG, "--wal-dir=wal")
        for lost, kept in (("data", "set-aside-1/log"), ("wal", "set-aside-2/state")):
            member.kill()
            shutil.rmtree(member.directory / lost)
            member.start()
            self.assert_replaced(member)
            self.assertTrue(list((member.data_dir / kept).iterdir()))
            self.assertTrue(segments(member.directory / "wal"))

    def start_old_copy_alone(self):
        member, *others = members = self.cluster(FLAG)
        self.copy(member)
        member.kill()
        put(self.start([member]), "after the copy")
        for other in others:
            put([other], "replicated")
        members.kill()
        self.roll_back(member)
        member.start()
        until(lambda: member.polled_metric("process_start_time_seconds"), member.log_tail)
        return members

    def test_a_running_member_rejoins_once_a_peer_exposes_it(self):
        member, *others = self.start_old_copy_alone()
        self.start(others)
        self.assert_replaced(member)

    def test_sigterm_ends_a_running_members_wait_for_a_quorum(self):
        member, witness, _ = self.start_old_copy_alone()
        witness.start()
        await_log(member, "rejoining needs a quorum")
        member.signal(signal.SIGTERM)
        self.assertEqual(member.wait_end(), 0)

    def test_a_restored_cluster_takes_a_member_back(self):
        members = self.cluster(FLAG)
        backup = str(self.directory / "backup")
        ctl(TROUPECTL, members[:1], "snapshot", "save", backup)
        for member in members:
            wipe(member)
            ctl(TROUPECTL, [member], "snapshot", "restore", backup, f"--name={member.name}",
                f"--data-dir={member.data_dir}", f"--initial-cluster={member.initial_cluster}",
                f"--initial-advertise-peer-urls={member.peer_url}")
        _, member, _ = self.fill(self.start(members))
        wipe(member)
        member.start()
        self.assert_replaced(member)

    def test_peer_tls_authenticates_the_request(self):
        authority = pki.Authority(self.directory / "pki")
        members = founding(3, self.program, self.directory, [FLAG], peer_scheme="https")
        plain = {each: f"http://127.0.0.1:{free_port()}" for each in members}
        for each in members:
            each.arguments += authority.issue(each.name).peer_flags()
            each.arguments.append(f"--listen-peer-urls={each.peer_url},{plain[each]}")
        leader, member, third = self.fill(self.start(members))
        wipe(member)
        usual = member.arguments
        foreign = pki.Authority(self.directory / "foreign").issue(member.name).peer_flags()
        over_plaintext = f"--initial-cluster={member.name}={member.peer_url},a={plain[leader]},b={plain[third]}"
        member.arguments = [*usual, *(flag for flag in foreign if "trusted-ca" not in flag), over_plaintext]
        member.start()
        await_log(member, "TLS to those that have peer TLS")
        await_log(member, "may have rejected this member's certificate")
        self.assertEqual(self.listed(leader), set(self.ids.values()))
        member.kill()
        member.arguments = usual
        member.start()
        self.assert_replaced(member)


if __name__ == "__main__":
    Running.program, TROUPECTL = sys.argv.pop(1), sys.argv.pop(1)
    unittest.main()
