"""Replays the file operations of kubeadm's rollback on members that have the flags of the patch.

Usage: kubeadm_rollback_test.py TROUPE [Rollback|Layout|FromRelease]
"""

import os
import pathlib
import shutil
import subprocess
import sys
import time
import unittest

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path[:0] = [str(ROOT / "test" / name) for name in ("support", "upgrade")]
import previous_release
from auth_client import Caller
from running_cluster import Running, until
from server_process import ETCD, Cluster, Server, ServerFailed, founding

PROGRAM = os.path.abspath(sys.argv.pop(1))
PATCH = yaml.safe_load((ROOT / "deploy/kubernetes/kubeadm/etcd.yaml").read_text())["spec"]["containers"][0]


def patch(member):
    member.arguments += [each.replace("/var/lib/etcd", str(member.data_dir)) for each in PATCH["args"]]
    return member


def copy_tree(source, target, pause_seconds=0):
    """As kubeadm does: in the order of the names, over the files that exist."""
    for path in [source, *sorted(source.rglob("*"))]:
        copy = target / path.relative_to(source)
        copy.mkdir(0o700, exist_ok=True) if path.is_dir() else shutil.copy(path, copy)
        time.sleep(pause_seconds)


def restart(member):
    if member.running:
        member.stop()
    member.start()
    member.wait_ready()


def put(member, *keys):
    with Caller(member) as caller:
        return [caller.status("KV/Put", key=key.encode(), value=b"v") for key in keys]


def keys_of(member):
    with Caller(member) as caller:
        return [each.key.decode() for each in caller.call("KV/Range", key=b"\0", range_end=b"\0").kvs]


class RollbackCase(Running):
    def single(self, program=PROGRAM):
        return Server(program, self.directory, ["--feature-gates=InitialCorruptCheck=true"])

    def back_up(self, member):
        copy_tree(member.data_dir, self.directory / "backup")

    def roll_back(self, member):
        shutil.rmtree(member.data_dir / "member")
        copy_tree(self.directory / "backup", member.data_dir)

    def assert_refused(self, member, message):
        member.start()
        self.assertNotEqual(member.wait_end(), 0)
        self.assertIn(message, member.log_tail())


class Rollback(RollbackCase):
    def test_a_lone_member_that_is_restarted_during_the_copy_starts_with_the_backup(self):
        (member,) = self.start([patch(self.single())])
        put(member, "a", "b")
        self.back_up(member)
        restart(member)
        put(member, "c")
        with Caller(member) as caller:
            caller.call("Maintenance/Defragment")
        shutil.rmtree(member.data_dir / "member")
        until(lambda: put(member, "d") and not member.running, "the exit")
        member.start()
        copy_tree(self.directory / "backup", member.data_dir, 0.1)
        member.wait_ready()
        self.assertEqual(keys_of(member), ["a", "b"])
        put(member, "e")
        restart(member)
        self.assertEqual(keys_of(member), ["a", "b", "e"])

    def test_a_member_of_three_does_not_vote_without_a_write_that_it_has_acknowledged(self):
        members = self.start(map(patch, founding(3, PROGRAM, self.directory)))
        holder, restored, behind = members.leader_first()
        self.back_up(restored)
        behind.kill()
        self.assertEqual(put(holder, "acknowledged"), ["OK"])
        holder.kill()
        self.roll_back(restored)
        restored.kill()
        for each in restored, behind:
            each.start()
        until(lambda: "rejoining needs a quorum" in restored.log_tail(), restored.log_tail)
        self.assertIn("was replaced by a copy while the member ran", restored.log_path.read_text())
        self.assertFalse(behind.is_leader())

        holder.start()
        restored.wait_ready()
        until(lambda: put(restored, "later") == ["OK"], "the rejoin")
        self.assertEqual(keys_of(restored), ["acknowledged", "later"])
        restart(restored)
        self.assertEqual(len(list(restored.data_dir.glob("member/troupe/set-aside-*"))), 1)

    def test_members_keep_their_data_after_a_crash_and_after_a_move_of_a_stopped_directory(self):
        members = self.start(map(patch, founding(3, PROGRAM, self.directory)))
        put(members[0], "a")
        members[0].stop()
        self.back_up(members[0])
        shutil.rmtree(members[0].data_dir)
        copy_tree(self.directory / "backup", members[0].data_dir)
        members.kill()
        members.start()
        self.assertEqual([keys_of(each) for each in members], 3 * [["a"]])
        self.assertNotIn("replaced", "".join(each.log_path.read_text() for each in members))


class Layout(RollbackCase):
    def test_an_earlier_installation_moves_in_once_it_has_stopped_even_after_an_interruption(self):
        (member,) = self.start([self.single()])
        put(member, "a")
        second = Server(PROGRAM, self.directory / "second")
        second.data_dir = member.data_dir
        self.assert_refused(patch(second), "another process")
        member.stop()
        (member.data_dir / "notes").write_text("the operator's")
        nested = member.data_dir / "member/troupe"
        nested.mkdir(0o700)
        (member.data_dir / "log").rename(nested / "log")
        restart(patch(member))
        self.assertEqual(keys_of(member), ["a"])
        member.stop()
        self.assertEqual(sorted(os.listdir(member.data_dir)), ["member", "member-founded", "notes"])

    def test_a_start_without_the_patch_changes_nothing(self):
        (member,) = self.start([patch(self.single())])
        put(member, "a")
        member.stop()
        member.arguments = []
        self.assert_refused(member, f"use --data-dir={member.data_dir}/member/troupe")
        member.use([ETCD])
        with self.assertRaises(ServerFailed):
            restart(member)
        member.use([PROGRAM])
        restart(patch(member))
        self.assertEqual(keys_of(member), ["a"])

    def test_a_member_whose_directory_is_gone_founds_no_empty_cluster(self):
        (member,) = self.start([patch(self.single())])
        for end in member.kill, member.stop:
            end()
            shutil.rmtree(member.data_dir / "member")
            self.assert_refused(member, f"To start without data, empty {member.data_dir}")
            shutil.rmtree(member.data_dir)
            restart(member)

    def test_refuses_to_hide_the_data_of_etcd(self):
        (member,) = self.start([Server(ETCD, self.directory)])
        member.stop()
        member.use([PROGRAM])
        self.assert_refused(patch(member), "is an etcd data directory")
        self.assertEqual(sorted(os.listdir(member.data_dir / "member")), ["snap", "wal"])

    def test_refuses_to_move_a_link_or_to_choose_between_two_members(self):
        (member,) = self.start([self.single()])
        member.stop()
        state = member.data_dir / "state"
        state.symlink_to(state.rename(self.directory / "state"))
        self.assert_refused(patch(member), "state is a mount point or a symbolic link")
        subprocess.run(["install", "-D", "identity", "member/troupe/identity"], cwd=member.data_dir, check=True)
        self.assert_refused(member, "both directories have a member")


class FromRelease(RollbackCase):
    def test_the_first_upgrade_is_rolled_back_and_then_repeated(self):
        old = str(previous_release.build() / "troupe")
        member = self.enterContext(Cluster([self.single(old)]))[0]
        put(member, "a")
        self.back_up(member)
        for attempt in "rolled back", "kept":
            member.use([PROGRAM])
            restart(patch(member))
            put(member, attempt)
            if attempt == "rolled back":
                self.roll_back(member)
                member.use([old])
                member.arguments = []
                restart(member)
                put(member, "b")
        self.assertEqual(keys_of(member), ["a", "b", "kept"])


if __name__ == "__main__":
    unittest.main()
