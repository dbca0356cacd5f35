"""Pairs with a witness: the flags, the witness client, and an operator's procedures. test/faults has their faults.

Usage: witness_test.py TROUPE TROUPECTL [CLASS ...]
"""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest

from running_cluster import Running, attempt, ctl, until

# isort: split
from auth_client import CHEAP_HASHES, Caller, password_of
from deadlines import PATIENCE_SECONDS
from pki import Authority
from server_process import ETCD, Server, founding, free_port
from tcp_forwarder import forwarder
from witness_state import WITNESS_KEY, await_witness, witness_writes

TROUPE, TROUPECTL = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
TIMING = ["--heartbeat-interval=50", "--election-timeout=500"]
LOCKED_OUT = "stopped while holding the witness's lock"


def flag_for(*witnesses):
    return "--witness=" + ",".join(each.url + WITNESS_KEY for each in witnesses)


def await_log(member, text):
    until(lambda: text in member.log_path.read_text(), lambda: f"{text}\n{member.log_tail()}")


def retry(members, *arguments):
    def succeeds():
        nonlocal done
        done = attempt(TROUPECTL, members, "--command-timeout=2s", *arguments)
        return done.returncode == 0

    done = None
    until(succeeds, lambda: f"{arguments}: {done.stderr}\n{members[0].log_tail()}")
    return done.stdout


def is_ready(member):
    with contextlib.suppress(OSError), Caller(member) as caller:
        return caller.page("/readyz")[0] == 200
    return False


class Case(Running):
    program = TROUPE

    def setUp(self):
        super().setUp()
        self.keys = []

    def new_witness(self, name="witness"):
        return self.enterContext(Server(TROUPE, self.directory / name))

    def pair(self, *flags):
        """Returns the members with the leader first."""
        members = self.found(2, [*TIMING, *flags])
        await_witness(members, "ready")
        self.write(members[0])
        return members.leader_first()

    def write(self, member):
        """Adds a key, and checks that the member has all earlier ones."""
        self.keys.append(f"key/{len(self.keys):03}")
        retry([member], "put", self.keys[-1], "v")
        self.assertEqual(retry([member], "get", "--prefix", "--keys-only", "key/").split(), self.keys)

    def assert_survives(self, survivor, lost):
        await_witness([survivor, lost], "ready")
        lost.kill()
        self.write(survivor)
        lost.start()
        self.write(lost)
        await_witness([survivor, lost], "ready")

    def assert_survives_either(self, first, second):
        self.assert_survives(first, second)
        self.assert_survives(second, first)

    def stop(self, member):
        member.signal(signal.SIGTERM)
        self.assertEqual(member.wait_end(), 0)

    def restart(self, member, *flags):
        self.stop(member)
        member.arguments += flags
        member.start()
        until(lambda: is_ready(member), member.log_tail)

    def add(self, name, members, *flags):
        new = self.joiner(name, members)
        new.arguments += [*TIMING, *flags]
        retry(members, "member", "add", name, f"--peer-urls={new.peer_url}")
        new.start()
        self.write(new)
        return new

    def remove(self, member, via):
        retry([via], "member", "remove", member.name)
        self.assertEqual(member.wait_end(), 0)
        self.write(via)

    def check_secure_witness(self, program):
        ca, password = Authority(self.directory / "pki"), self.directory / "password"
        password.write_text(password_of("pair") + "\r\n")
        witness = Server(program, self.directory / "witness", [*TIMING, CHEAP_HASHES, "--auth-token-ttl=1"]).secure(ca)
        self.enterContext(witness)
        # The certificate names root, so that no token of the test expires.
        root = self.enterContext(Caller(witness, tls=ca.issue("root")))
        root.enable_auth()
        root.add_user("pair", {"permType": "READ", "key": WITNESS_KEY.encode()})
        members = self.found(2, [
            *TIMING, flag_for(witness), "--witness-user=pair", f"--witness-password-file={password}",
            f"--witness-trusted-ca-file={ca.root}", f"--witness-cert-file={witness.tls.certificate}",
            f"--witness-key-file={witness.tls.key}"])
        for member in members:
            await_log(member, "permission denied")
        self.assertEqual(witness_writes(members), 0)
        root.call("Auth/RoleGrantPermission", name="pair", perm={"permType": "READWRITE", "key": WITNESS_KEY.encode()})
        await_witness(members, "ready")
        # The members read less often than their tokens expire.
        logins = 'grpc_server_started_total{grpc_method="Authenticate"[^}]*}'
        before = witness.metric(logins)
        until(lambda: witness.metric(logins) > before, "a new login")
        witness.kill()
        witness.start()
        self.assert_survives(*members)
        self.assertNotIn(password_of("pair"), members[0].log_path.read_text())


class Basic(Case):
    def test_bad_settings_fail_the_start_and_the_check(self):
        plain, secure = "--witness=http://127.0.0.1:1/k", "--witness=https://127.0.0.1:1/k"
        (self.directory / "empty").touch()
        listeners = [f"--{name}-urls=http://127.0.0.1:{free_port()}"
                     for name in ("listen-peer", "listen-client", "advertise-client")]
        for text, *flags in [
            ("http or https URLs", "--witness=127.0.0.1:1/k"),
            ("without a query", plain + "?password=secret"),
            ("needs a key", "--witness=http://127.0.0.1:1/"),
            ("a port from 1", "--witness=http://127.0.0.1/k"),
            ("the same key", plain + ",http://127.0.0.1:2/other"),
            ("must not contain '@'", "--witness=http://user:secret@127.0.0.1:1/k"),
            ("need --witness", "--witness-user=a"),
            ("set together", plain, "--witness-user=a"),
            ("set together", secure, "--witness-key-file=empty"),
            ("missing: No such file", plain, "--witness-user=a", "--witness-password-file=missing"),
            ("first line is empty", plain, "--witness-user=a", "--witness-password-file=empty"),
            ("has an http URL", plain, "--witness-trusted-ca-file=empty"),
            ("--witness-trusted-ca-file empty", secure, "--witness-trusted-ca-file=empty"),
            ("leader-priority", "--leader-priority=-1"),
        ]:
            for mode in (["--check"], listeners):
                done = subprocess.run([TROUPE, *flags, *mode], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                      text=True, cwd=self.directory, timeout=PATIENCE_SECONDS, check=False)
                self.assertIn(done.returncode, (1, 2), flags)
                self.assertIn(text, done.stdout)
                self.assertNotIn("secret", done.stdout)
        self.assertEqual(os.listdir(self.directory), ["empty"])

    def test_witness_with_tls_and_a_user(self):
        self.check_secure_witness(TROUPE)

    def test_rolling_restart_waits_for_the_release_of_the_lock(self):
        slow = self.enterContext(forwarder(self.new_witness().address, delay_seconds=0.15))
        members = self.pair(f"--witness=http://{slow}{WITNESS_KEY}")
        for member, other in (members, members[::-1], members):
            self.stop(member)
            self.assertNotIn(LOCKED_OUT, member.log_path.read_text())
            self.write(other)
            member.start()
            until(lambda member=member: is_ready(member), member.log_tail)


class Client(Case):
    def test_etcd_as_the_witness(self):
        self.check_secure_witness(ETCD)

    def test_swap_without_a_response_is_not_resent(self):
        swaps = []

        def is_first_swap(data):
            if b"holder=" not in data:
                return False
            swaps.append(data)
            return len(swaps) == 1

        lossy = self.enterContext(forwarder(self.new_witness().address, loses_response=is_first_swap))
        members = self.pair(f"--witness=http://{lossy}{WITNESS_KEY}")
        self.assertEqual(len(swaps), witness_writes(members))

    def test_silently_dead_connection_is_replaced(self):
        connections, dead, over = set(), set(), threading.Event()

        def hang_if_dead(_):
            connections.add(threading.current_thread())
            return threading.current_thread() in dead and over.wait()

        address = self.enterContext(forwarder(self.new_witness().address, loses_response=hang_if_dead))
        self.addCleanup(over.set)
        leader, follower = self.pair(f"--witness=http://{address}{WITNESS_KEY}")
        dead.update(connections)
        self.assert_survives(follower, leader)

    def test_fails_over_between_the_members_of_the_witness(self):
        witnesses = self.start(founding(3, TROUPE, self.directory / "witness", TIMING))
        members = self.pair(flag_for(*witnesses))
        for witness in witnesses:
            witness.signal(signal.SIGSTOP)
            self.assert_survives(*members)
            witness.signal(signal.SIGCONT)

    def test_witness_without_space_is_unavailable(self):
        witness = self.new_witness()
        _, follower = self.pair(flag_for(witness))
        with Caller(witness) as caller:
            caller.call("Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=int(self.id_of(witness), 16))
        self.restart(follower)
        await_log(follower, "database space exceeded")
        ctl(TROUPECTL, [witness], "alarm", "disarm")
        await_witness([follower], "ready")

    def test_pair_fails_over_in_a_full_folder_and_reports_when_it_no_longer_can(self):
        witness = self.new_witness()
        ctl(TROUPECTL, [witness], "quota", "set", "/*/", "--bytes=100KiB")
        leader, follower = self.pair(flag_for(witness))
        with Caller(witness) as caller:
            while caller.status("KV/Put", key=WITNESS_KEY.encode() + b"-other", value=bytes(10_000)) == "OK":
                pass
            for _ in range(10):
                self.assertIn("most updates", ctl(TROUPECTL, [witness], "quota", "list"))
                follower.kill()
                self.write(leader)
                follower.start()
                self.write(follower)
                until(lambda: not leader.metric('troupe_witness_state{state="held"}'), leader.log_tail)
                trial = [{"request_put": {"key": WITNESS_KEY.encode()}}]
                if caller.status("KV/Txn", failure=trial) != "OK":
                    break
            await_witness([leader], "unavailable")
            self.assertIn("use the witness, so the next failure", ctl(TROUPECTL, [leader], "status"))
            caller.call("KV/Compact", revision=caller.call("KV/Range", key=b"k").header.revision)
        self.assert_survives(leader, follower)

    def test_own_cluster_is_no_witness(self):
        members = founding(2, TROUPE, self.directory, TIMING)
        for member in members:
            member.arguments.append(flag_for(*members))
        await_log(self.start(members).leader(), "own cluster ID")
        self.assertEqual(witness_writes(members), 0)

    def test_untrusted_certificate_names_the_flag(self):
        witness = Server(TROUPE, self.directory / "witness").secure(Authority(self.directory / "pki"))
        members = self.found(2, [*TIMING, flag_for(self.enterContext(witness))])
        await_log(members[0], "set --witness-trusted-ca-file to its root CA")

    def test_hung_witness_blocks_neither_start_nor_shutdown(self):
        witness = self.new_witness()
        witness.signal(signal.SIGSTOP)
        members = self.found(2, [*TIMING, flag_for(witness)])
        self.restart(members[0])
        self.write(members[0])
        await_witness(members, "unavailable")
        witness.signal(signal.SIGCONT)
        self.assert_survives(*members)

    def test_member_takes_the_lock_after_it_installed_a_snapshot(self):
        leader, follower = self.pair(flag_for(self.new_witness()), "--quota-backend-bytes=512M")
        follower.kill()
        self.write(leader)
        with Caller(leader) as caller:
            for number in range(100):
                caller.call("KV/Put", key=b"large/%d" % number, value=os.urandom(1 << 20))
            caller.call("Maintenance/Defragment")
        until(lambda: not (leader.data_dir / "log/0000000000000001.seg").exists(), "the release of the log")
        follower.start()
        follower.wait_for_snapshot()
        self.assert_survives(follower, leader)
        self.stop(follower)


class Procedures(Case):
    def setUp(self):
        super().setUp()
        self.witness = self.new_witness()
        self.flag = flag_for(self.witness)

    def test_one_member_to_a_pair_and_back(self):
        (first,) = self.found(1, TIMING)
        self.write(first)
        self.restart(first, self.flag)
        await_witness([first], "unused")
        second = self.add("m2", [first], self.flag)
        self.assert_survives_either(first, second)
        self.remove(first, via=second)
        third = self.add("m3", [second], self.flag)
        await_witness([second, third], "ready")
        self.remove(second, via=third)
        self.witness.kill()
        self.restart(third, "--witness=")
        self.write(third)

    def test_three_members_to_a_pair_and_back(self):
        members = self.found(3, TIMING)
        for member in members:
            self.restart(member, self.flag)
        # The leader is removed first, and then a follower.
        for position, name in enumerate(("m4", "m5")):
            members = members.leader_first()
            self.remove(members.pop(position), via=members[0])
            self.assert_survives_either(*members)
            members.append(self.add(name, members, self.flag))
            await_witness(members, "unused")
        self.witness.kill()
        members[0].kill()
        self.write(members[1])

    def test_member_replace(self):
        lost, survivor = self.pair(self.flag)
        lost.kill()
        shutil.rmtree(lost.data_dir)
        self.write(survivor)
        ctl(TROUPECTL, [survivor], "member", "replace", lost.name)
        self.write(survivor)
        lost.arguments.append("--initial-cluster-state=existing")
        lost.start()
        self.assert_survives_either(lost, survivor)

    def test_auto_rejoin(self):
        members = self.pair(self.flag, "--auto-rejoin")
        for lost, survivor in (members, members[::-1]):
            lost.kill()
            shutil.rmtree(lost.data_dir)
            lost.start()
            self.write(survivor)
            self.assert_survives(lost, survivor)

    def test_emptied_founder_cannot_use_the_free_lock(self):
        members = self.pair(self.flag)
        members.kill()
        shutil.rmtree(members[0].data_dir)
        members[0].start()
        members[0].wait_ready()
        self.assertNotEqual(attempt(TROUPECTL, members[:1], "--command-timeout=2s", "put", "a", "b").returncode, 0)
        members[1].start()
        self.write(members[1])

    def test_replace_the_witness(self):
        members, old = self.pair(self.flag), self.witness
        for is_old_dead in (False, True):
            new = self.new_witness(f"witness-{is_old_dead}")
            if is_old_dead:
                old.kill()
            leader, follower = members.leader_first()
            self.restart(follower, flag_for(new))
            retry(members, "move-leader", follower.name)
            await_witness([follower], "ready")
            self.restart(leader, flag_for(new))
            old.kill()
            self.assert_survives_either(*members)
            old = new

    def test_force_new_cluster_after_the_holder_is_lost(self):
        holder, stale = self.pair(self.flag)
        stale.kill()
        retry([holder], "put", "key/lost with the holder", "v")
        self.stop(holder)
        self.assertIn(LOCKED_OUT, holder.log_path.read_text())
        stale.start()
        await_witness([stale], "held_by_peer")
        ctl(TROUPECTL, [self.witness], "del", WITNESS_KEY)
        self.restart(stale, "--force-new-cluster")
        stale.arguments.pop()
        self.write(stale)
        self.assert_survives_either(stale, self.add("m3", [stale], self.flag))

    def test_new_cluster_needs_the_old_record_deleted(self):
        members = self.pair(self.flag)
        members.kill()
        self.keys.clear()
        for member in members:
            shutil.rmtree(member.data_dir)
        members.start()
        await_witness(members, "foreign")
        ctl(TROUPECTL, [self.witness], "del", WITNESS_KEY)
        self.assert_survives(*members)

    def test_healthy_busy_pair_never_writes_to_the_witness(self):
        # The timeout is long, so that a stall of the machine does not count as a failure.
        members = self.pair(self.flag, "--election-timeout=3000")
        before = witness_writes(members)
        loads = [self.load(members, bytes(size)) for size in (1, 1, 1000, 100_000)]
        time.sleep(20)
        self.assertTrue(all(load.stop() for load in loads))
        self.assertEqual(witness_writes(members), before)
        self.assertEqual(self.statuses([self.witness])[self.witness]["header"]["revision"], 1 + before)


if __name__ == "__main__":
    unittest.main()
