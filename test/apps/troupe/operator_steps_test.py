"""Steps of an operator, or of machinery that acts unasked, that must lose no acknowledged write.

Usage: operator_steps_test.py TROUPE TROUPECTL [CLASS ...]
"""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time
import unittest

from running_cluster import attempt, ctl, until
from witness_test import TIMING, TROUPE, TROUPECTL, Case, await_log, flag_for, retry

# isort: split
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "upgrade"))
import previous_release
from auth_client import CHEAP_HASHES, Caller, password_of
from deadlines import PATIENCE_SECONDS
from pki import Authority
from server_process import ETCD, Cluster, Server, ServerFailed, founding
from tcp_forwarder import forwarder
from witness_state import WITNESS_KEY, await_witness


def files_in(directory):
    return {path: hash(path.read_bytes()) for path in directory.rglob("*") if path.is_file()}


class Steps(Case):
    def record(self, witness):
        with Caller(witness) as caller:
            return b"".join(found.value for found in caller.call("KV/Range", key=WITNESS_KEY.encode()).kvs).decode()

    def await_settled_record(self, witness, members):
        """Returns once the lock is free, and both members have stored that record."""
        until(lambda: (record := self.record(witness)) and " holder=0" in record
              and all(record.encode() in (each.data_dir / "witness").read_bytes() for each in members),
              lambda: self.record(witness))

    def assert_takes_no_write(self, member):
        """Asks for longer than a member needs to take the lock."""
        self.assertNotEqual(attempt(TROUPECTL, [member], "--command-timeout=3s", "put", "stale", "v").returncode, 0)


class Directory(Steps):
    def test_member_stops_before_it_writes_to_a_directory_that_took_the_place_of_its_own(self):
        (member,) = self.found(1, TIMING)
        self.write(member)
        self.stop(member)
        other, moved = self.directory / "other", self.directory / "moved"
        shutil.copytree(member.data_dir, other, symlinks=True)
        for step in (("put", "late", "v"), ("defrag",), None):
            member.start()
            member.wait_ready()
            self.write(member)
            member.data_dir.rename(moved)
            other.rename(member.data_dir)
            before = files_in(member.data_dir)
            if step:
                until(lambda step=step: attempt(TROUPECTL, [member], "--command-timeout=1s", *step).returncode != 0,
                      "a failed call")
            else:
                member.signal(signal.SIGTERM)
            member.wait_end()
            self.assertEqual(files_in(member.data_dir), before, step)
            if step:
                self.assertIn("was moved, deleted or replaced", member.log_tail())
            member.data_dir.rename(other)
            moved.rename(member.data_dir)
        member.start()
        self.write(member)

    def test_snapshot_does_not_replace_a_file_of_the_member(self):
        (member,) = self.found(1, TIMING)
        refused = attempt(TROUPECTL, [member], "snapshot", "save", member.data_dir / "identity")
        self.assertIn("it is a member's file", refused.stderr)
        ctl(TROUPECTL, [member], "snapshot", "save", member.data_dir / "backup.db")


class Force(Steps):
    def test_flag_that_was_left_in_place_removes_no_new_member(self):
        forced, lost = self.found(2, TIMING)
        self.write(forced)
        lost.kill()
        self.restart(forced, "--force-new-cluster")
        self.restart(forced)
        added = self.add("m3", [forced])
        self.stop(forced)
        forced.start()
        self.assertNotEqual(forced.wait_end(), 0)
        self.assertIn("--force-new-cluster is still set", forced.log_tail())
        forced.arguments.pop()
        forced.start()
        self.write(added)

    def test_flag_is_still_refused_after_the_member_has_received_a_snapshot(self):
        small_log = f"--quota-backend-bytes={512 << 20}"
        (forced,) = self.found(1, [*TIMING, small_log, "--force-new-cluster"])
        second = self.add("m2", [forced], small_log)
        others = [second, self.add("m3", [forced, second], small_log)]
        forced.signal(signal.SIGSTOP)
        self.write(second)
        with Caller(second) as caller:
            for _ in range(100):
                caller.call("KV/Put", key=b"large", value=os.urandom(1 << 20))
        ctl(TROUPECTL, others, "defrag")
        until(lambda: not any((each.data_dir / "log/0000000000000001.seg").exists() for each in others),
              "the release of the log")
        forced.signal(signal.SIGCONT)
        await_log(forced, "restarting the member")
        self.write(forced)
        second.kill()
        forced.kill()
        forced.start()
        self.assertNotEqual(forced.wait_end(), 0)
        self.assertIn("--force-new-cluster is still set", forced.log_tail())

    def test_flag_can_be_repeated_each_time_the_peer_is_lost(self):
        forced, lost = self.found(2, TIMING)
        for name in "m3", "m4":
            self.write(lost)
            lost.kill()
            self.restart(forced, "--force-new-cluster")
            self.write(forced)
            lost = self.add(name, [forced])

    def test_flag_is_refused_while_the_others_have_a_quorum(self):
        forced, *others = self.found(3, TIMING)
        self.write(forced)
        self.stop(forced)
        forced.arguments.append("--force-new-cluster")
        forced.start()
        self.assertNotEqual(forced.wait_end(), 0)
        self.assertIn("a quorum that still runs", forced.log_tail())
        self.write(others[0])


class Pair(Steps):
    def setUp(self):
        super().setUp()
        self.witness = self.new_witness()
        self.flag = flag_for(self.witness)

    def test_undo_at_the_witness_lets_no_stale_member_lead(self):
        holder, stale = members = self.pair(self.flag)
        self.await_settled_record(self.witness, members)
        revision = self.statuses([self.witness])[self.witness]["header"]["revision"]
        stale.kill()
        self.write(holder)
        holder.kill()
        ctl(TROUPECTL, [self.witness], "undo", "/", "--prefix", f"--to-revision={revision}", "--yes")
        stale.start()
        await_witness([stale], "outdated")
        self.assert_takes_no_write(stale)
        holder.start()
        self.write(stale)
        self.assert_survives_either(*members)

    def test_forced_copy_leaves_the_witness_to_the_running_member(self):
        holder, copied = self.pair(self.flag)
        copied.kill()
        copy = Server(TROUPE, copied.directory, [self.flag, "--force-new-cluster"])
        self.addCleanup(copy.kill)
        copy.start()
        self.assertNotEqual(copy.wait_end(), 0)
        self.assertIn("start this copy without --witness", copy.log_tail())
        self.write(holder)

    def test_third_member_with_auto_rejoin_joins_the_holder_of_the_lock(self):
        holder, lost = self.pair(self.flag, "--auto-rejoin")
        lost.kill()
        self.write(holder)
        third = self.joiner("m3", [holder, lost])
        third.arguments += [*TIMING, self.flag, "--auto-rejoin"]
        retry([holder], "member", "add", "m3", f"--peer-urls={third.peer_url}")
        third.start()
        await_log(third, "joining a cluster")

    def force_without_the_witness(self):
        former, forced = self.pair(self.flag)
        self.witness.kill()
        former.kill()
        self.restart(forced, "--force-new-cluster")
        forced.arguments.pop()
        self.write(forced)
        return former, forced

    def test_former_member_that_reaches_the_forced_one_takes_no_lock(self):
        former, forced = self.force_without_the_witness()
        self.restart(forced, "--witness=")
        self.witness.start()
        self.witness.wait_ready()
        former.start()
        self.assert_takes_no_write(former)
        former.wait_end()
        forced.kill()
        former.start()
        self.assert_takes_no_write(former)

    def test_forced_member_voids_the_record_when_the_witness_returns(self):
        former, forced = self.force_without_the_witness()
        self.witness.start()
        self.witness.wait_ready()
        until(lambda: " term=0 index=0 " in self.record(self.witness), "a void record")
        forced.kill()
        former.start()
        self.assert_takes_no_write(former)

    def restart_with_a_copy(self, member):
        self.stop(member)
        shutil.copytree(member.data_dir, self.directory / "copy", symlinks=True)
        member.start()
        member.wait_ready()  # Its peer has then stored this start.
        self.write(member)

    def return_to_the_copy(self, member):
        shutil.rmtree(member.data_dir)
        (self.directory / "copy").rename(member.data_dir)
        member.start()

    def test_old_copy_takes_no_lock(self):
        sound, copied = members = self.pair(self.flag)
        last = self.statuses([copied])[copied]["raftIndex"]
        self.restart_with_a_copy(copied)
        until(lambda: (found := re.search(r"holder=0 .*commit=(\w+)", self.record(self.witness)))
              and int(found[1], 16) > last, lambda: self.record(self.witness))
        members.kill()
        self.return_to_the_copy(copied)
        await_log(copied, "its data directory is an old copy")
        self.assert_takes_no_write(copied)
        sound.start()
        self.assertNotEqual(copied.wait_end(), 0)
        self.write(sound)

    def test_old_copy_that_is_found_out_releases_the_lock(self):
        sound, copied = members = self.pair(self.flag)
        self.await_settled_record(self.witness, members)
        # The record learns nothing of this start, so it cannot show that the copy is old.
        self.witness.kill()
        self.restart_with_a_copy(copied)
        members.kill()
        self.witness.start()
        self.return_to_the_copy(copied)
        await_witness([copied], "held")
        sound.start()
        self.assertNotEqual(copied.wait_end(), 0)
        self.write(sound)

    def test_survivor_keeps_writing_while_a_replacement_catches_up_and_fails(self):
        members = founding(2, TROUPE, self.directory, [*TIMING, self.flag, "--auto-rejoin"])
        survivor, lost = members
        lost.peer_proxy = self.enterContext(forwarder(lost.peer_address, upload_bytes_per_second=1_250_000))
        for member in members:
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        self.start(members)
        await_witness(members, "ready")
        lost.kill()
        shutil.rmtree(lost.data_dir)
        self.write(survivor)
        with Caller(survivor) as caller:
            for number in range(2700):
                caller.call("KV/Put", key=b"data/%d" % number, value=os.urandom(1 if number < 2500 else 60_000))
        lost.start()
        until(lambda: lost.polled_metric("etcd_debugging_mvcc_current_revision") > 2550, lost.log_tail)
        self.assertEqual(survivor.metric("troupe_witness_alone"), 1)
        self.assertIn("on one disk", attempt(TROUPECTL, [survivor], "status").stdout)
        lost.kill()
        self.write(survivor)
        lost.start()
        longest = 0
        while not survivor.metric('troupe_witness_state{state="ready"}'):
            start = time.monotonic()
            ctl(TROUPECTL, [survivor], "put", "probe", "v")
            longest = max(longest, time.monotonic() - start)
        print(f"the slowest put of the replacement took {longest:.2f} s")
        self.assert_survives(lost, survivor)

    def test_status_counts_a_promotion_that_is_not_committed(self):
        (first,) = self.found(1, ["--election-timeout=2000"])
        second = self.joiner("m2", [first])
        added = json.loads(retry([first], "member", "add", "m2", "--learner", "-w=json",
                                 f"--peer-urls={second.peer_url}"))
        second.start()
        second.wait_ready()
        until(lambda: len({each["raftIndex"] for each in self.statuses([first, second]).values()}) == 1, "equal logs")
        with Caller(first) as caller:
            second.signal(signal.SIGSTOP)
            # The leader notices the pause only after an election timeout.
            with self.assertRaisesRegex(ServerFailed, "timed out"):
                caller.call("Cluster/MemberPromote", ID=added["member"]["ID"])
        second.kill()
        until(lambda: "No quorum" in attempt(TROUPECTL, [first], "status").stdout, "the finding")


class Witness(Steps):
    def test_restored_etcd_is_detected_by_its_revision(self):
        witness = self.enterContext(Server(ETCD, self.directory / "witness", TIMING))
        holder, stale = members = self.pair(flag_for(witness))
        self.await_settled_record(witness, members)
        witness.kill()
        shutil.copytree(witness.data_dir, self.directory / "backup")
        stored = (stale.data_dir / "witness").read_bytes()
        witness.start()
        retry([witness], "put", "other", "v")
        until(lambda: (stale.data_dir / "witness").read_bytes() != stored, "the member stores the newer header")
        stale.kill()
        self.write(holder)
        Cluster([holder, witness]).kill()
        shutil.rmtree(witness.data_dir)
        (self.directory / "backup").rename(witness.data_dir)
        witness.start()
        witness.wait_ready()
        stale.start()
        await_witness([stale], "outdated")
        self.assert_takes_no_write(stale)
        holder.start()
        self.write(stale)

    def test_member_asks_another_endpoint_while_one_hangs(self):
        witness, hanging, requests = self.new_witness(), set(), []

        def endpoint(number):
            def hang(_):
                requests.append(number)
                until(lambda: number not in hanging, "the end of the test", 10 * PATIENCE_SECONDS)

            return f"http://{self.enterContext(forwarder(witness.address, loses_response=hang))}{WITNESS_KEY}"

        urls = ",".join(endpoint(number) for number in range(3))
        self.addCleanup(hanging.clear)
        # The timeout is long, so that only the hedged read can end the wait before the member reports an error.
        leader, follower = self.pair(f"--witness={urls}", "--election-timeout=2000")
        leader.signal(signal.SIGSTOP)
        requests.clear()
        hanging.update(range(3))
        until(lambda: len(set(requests)) > 1, "a request at a second endpoint")
        hanging.difference_update(set(requests) - {requests[0]})
        self.write(follower)
        self.assertNotIn("witness request failed", follower.log_path.read_text())

    def test_changed_password_and_certificate_need_no_restart(self):
        ca, password = Authority(self.directory / "pki"), self.directory / "password"
        password.write_text("wrong")
        witness = self.enterContext(Server(TROUPE, self.directory / "witness", [CHEAP_HASHES]).secure(ca))
        root = self.enterContext(Caller(witness, tls=ca.issue("root")))
        root.enable_auth()
        root.add_user("pair", {"permType": "READWRITE", "key": WITNESS_KEY.encode()})
        members = self.found(2, [
            *TIMING, flag_for(witness), "--witness-user=pair", f"--witness-password-file={password}",
            f"--witness-trusted-ca-file={ca.root}", f"--witness-cert-file={witness.tls.certificate}",
            f"--witness-key-file={witness.tls.key}"])
        await_log(members[0], "invalid user ID or password")
        password.write_text(password_of("pair") + "\r\n", encoding="utf-8-sig")
        await_witness(members, "ready")
        expiry = members[0].metric('troupe_witness_certificate_expiry_timestamp_seconds{file="certificate"}')
        check = ["openssl", "x509", "-noout", "-in", witness.tls.certificate, "-checkend"]
        expires = [subprocess.call([*check, str(int(expiry - time.time()) + offset)]) for offset in (-600, 600)]
        self.assertEqual(expires, [0, 1])


class Upgrade(Steps):
    def test_pair_of_the_previous_release_upgrades_in_place_with_its_record(self):
        self.program = str(previous_release.build() / "troupe")
        witness = self.new_witness()
        members = self.pair(flag_for(witness))
        load = self.load(members)
        first, second = members
        # The holder of the lock is upgraded while its peer is down.
        second.kill()
        self.write(first)
        first.use([TROUPE])
        self.restart(first)
        self.write(first)
        second.start()
        self.assert_survives_either(first, second)
        second.use([TROUPE])
        self.restart(second)
        self.assert_survives_either(first, second)
        acknowledged = load.stop()
        self.assertGreater(acknowledged, 0)
        stored = retry(members, "get", "--prefix", "--keys-only", "load/").split()
        self.assertEqual(stored[:acknowledged], [f"load/{number:06}" for number in range(acknowledged)])


if __name__ == "__main__":
    unittest.main()
