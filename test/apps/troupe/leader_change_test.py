"""A leader change, a restart or a membership change fails no call, and a member that is cut off sends its clients away.

Usage: leader_change_test.py TROUPE [CLASS ...]
"""

import concurrent.futures
import contextlib
import os
import signal
import sys
import unittest
import urllib.request

from running_cluster import Running, until

# isort: split
import leader_events
from auth_client import CHEAP_HASHES, OK, Caller, new_request
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from leader_events import Repeater, others
from relay_process import Relay
from server_process import Server, ServerFailed, wait_until
from witness_state import WITNESS_KEY, await_witness

TROUPE = os.path.abspath(sys.argv.pop(1))
ELSEWHERE = "UNAVAILABLE there is no connection available"


def require(condition, what):
    if not condition:
        raise ServerFailed(what)


def use_lease(caller):
    lease = caller.call("Lease/LeaseGrant", TTL=600).ID
    require(caller.call("Lease/LeaseKeepAlive", ID=lease).TTL == 600, "the renewal found no lease")
    require(caller.call("Lease/LeaseTimeToLive", ID=lease).TTL > 0, "the lease has no TTL")
    caller.call("Lease/LeaseRevoke", ID=lease)


def use_recipes(caller, name, lease):
    caller.call("Lock/Unlock", key=caller.call("Lock/Lock", name=b"lock", lease=lease).key)
    leader = caller.call("Election/Campaign", name=name, lease=lease, value=b"first").leader
    caller.call("Election/Proclaim", leader=leader, value=b"second")
    require(caller.call("Election/Leader", name=name).kv.version == 2, "the value was not proclaimed once")
    caller.call("Election/Resign", leader=leader)


class Case(Running):
    program = TROUPE

    def cluster(self, count, *flags):
        members = self.found(count, flags)
        return members.leader_first()

    def caller(self, member, token=None):
        return self.enterContext(Caller(member, token))

    @contextlib.contextmanager
    def no_failures(self, calls):
        """Repeats each of the named functions meanwhile. Yields their Repeaters."""
        with contextlib.ExitStack() as stack:
            running = {name: stack.enter_context(Repeater(call)) for name, call in calls.items()}
            for each in running.values():
                each.await_progress()
            yield running
            for each in running.values():
                each.await_progress()
        self.assertEqual({name: each.errors for name, each in running.items() if each.errors}, {})

    def assert_applied_once(self, caller, running, keys):
        for key in keys:
            self.assertEqual(caller.call("KV/Range", key=key).kvs[0].version, running[key].acknowledged, key)


class Survivors(Case):
    def test_every_kind_of_call_outlasts_each_event(self):
        members = self.cluster(3, CHEAP_HASHES)
        self.caller(members[0]).enable_auth()
        events = {"move": lambda *both: leader_events.move(*both, token), "restart": leader_events.restart,
                  "kill": leader_events.kill, "pause": lambda *both: leader_events.pause(*both, seconds=0)}
        for name, event in events.items():
            leader = members.leader()
            # A restart ends the simple tokens of that member.
            token = self.caller(leader).login("root").token
            calls, keys = {}, []
            for member, is_json in zip(others(members, leader), (False, True), strict=True):
                caller = self.caller(member, token).over_gateway() if is_json else self.caller(member, token)
                key, lease = f"{name}/{member.name}".encode(), caller.call("Lease/LeaseGrant", TTL=600).ID
                keys.append(key)
                calls |= {
                    key: lambda caller=caller, key=key: caller.call("KV/Put", key=key),
                    (key, "get"): lambda caller=caller: caller.call("KV/Range", key=b"any"),
                    (key, "login"): lambda caller=caller: caller.login("root"),
                    (key, "lease"): lambda caller=caller: use_lease(caller),
                    (key, "recipes"): lambda caller=caller, key=key, lease=lease: use_recipes(caller, key, lease),
                }
            with self.subTest(name):
                with self.no_failures(calls) as running:
                    event(members, leader)
                self.assert_applied_once(caller, running, keys)

    def test_v2_and_a_relay_outlast_a_crash(self):
        leader, *followers = members = self.cluster(3, "--enable-v2")
        relay = self.caller(self.enterContext(Relay(TROUPE, self.directory / "relay", followers)))

        def v2(query, body=None):
            request = urllib.request.Request(f"{followers[0].url}/v2/keys/queue{query}", body)
            with urllib.request.urlopen(request, timeout=PATIENCE_SECONDS) as response:
                return response.read()

        v2("", b"value=first")
        calls = {b"relayed": lambda: relay.call("KV/Put", key=b"relayed"),
                 "relayed get": lambda: relay.call("KV/Range", key=b"any"), "relayed lease": lambda: use_lease(relay),
                 "v2 post": lambda: v2("", b"value=next"), "v2 get": lambda: v2("?quorum=true")}
        with self.no_failures(calls) as running:
            leader_events.kill(members, leader)
        self.assert_applied_once(relay, running, [b"relayed"])
        self.assertEqual(v2("").count(b'"next"'), running["v2 post"].acknowledged)


class PlannedWork(Case):
    def relayed_puts(self, members):
        """A relay is a client with all endpoints."""
        relay = self.caller(self.enterContext(Relay(TROUPE, self.directory / "relay", members)))
        return relay, {key: lambda key=key: relay.call("KV/Put", key=key) for key in (b"a", b"b", b"c", b"d")}

    def pair(self, *flags):
        witness = self.enterContext(Server(TROUPE, self.directory / "witness"))
        members = self.cluster(2, f"--witness={witness.url}{WITNESS_KEY}", *flags)
        await_witness(members, "ready")
        return members.leader_first()

    def stop(self, member):
        member.signal(signal.SIGTERM)
        self.assertEqual(member.wait_end(), 0)

    def test_rolling_restart_fails_no_put(self):
        members = self.cluster(3)
        relay, calls = self.relayed_puts(members)
        with self.no_failures(calls) as running:
            for member in members:
                leader_events.restart(members, member)
        self.assert_applied_once(relay, running, calls)

    def test_removed_members_finish_or_refuse_their_puts(self):
        leader, follower, last = self.cluster(3)
        for member in (follower, leader):
            caller, key = self.caller(member), member.name.encode()
            removed = caller.call("Maintenance/Status").header.member_id
            with contextlib.ExitStack() as stack:
                puts = [stack.enter_context(Repeater(lambda caller=caller, key=key: caller.call("KV/Put", key=key)))
                        for _ in range(4)]
                puts[0].await_progress()
                self.caller(last).call("Cluster/MemberRemove", ID=removed)
                self.assertEqual(member.wait_end(), 0)
            self.assertNotIn("timed out", "".join(text for each in puts for text in each.errors))
            version = self.caller(last).call("KV/Range", key=key).kvs[0].version
            self.assertEqual(version, sum(each.acknowledged for each in puts), "a put that failed was applied")

    def test_stopping_member_sends_a_lock_waiter_elsewhere(self):
        leader, follower, _ = self.cluster(3)
        caller = self.caller(leader)
        caller.call("Lock/Lock", name=b"lock")

        def keys():
            return caller.call("KV/Range", key=b"lock/", range_end=b"lock0").count

        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiter = pool.submit(self.caller(follower).status, "Lock/Lock", name=b"lock")
            until(lambda: keys() == 2, "the waiter's key")
            self.stop(follower)
        self.assertEqual((waiter.result(), keys()), (ELSEWHERE, 1))

    def test_peer_has_the_lock_when_either_member_of_a_pair_has_stopped(self):
        members = self.pair("--election-timeout=3000")
        for stops_leader in (False, True):
            leader, follower = members.leader_first()
            stopped, survivor = (leader, follower) if stops_leader else (follower, leader)
            self.stop(stopped)
            self.assertEqual(survivor.metric('troupe_witness_state{state="held"}'), 1)
            self.caller(survivor).call("KV/Put", key=b"alone")
            stopped.start()
            await_witness(members, "ready")

    def test_first_member_of_an_idle_pair_to_stop_can_start_alone(self):
        first, second = self.pair()
        self.stop(first)
        self.stop(second)
        first.start()
        until(lambda: self.caller(first).status("KV/Put", key=b"alone") == OK, first.log_tail)


class CutOff(Case):
    def test_refuses_the_calls_that_need_a_leader_until_it_has_one(self):
        *lost, member = self.cluster(3)
        caller = self.caller(member)
        lease = caller.call("Lease/LeaseGrant", TTL=600).ID
        for each in lost:
            each.signal(signal.SIGSTOP)
        wait_until(lambda: "cannot reach a leader" in member.log_path.read_text(), member.log_tail)

        for via in (caller, caller.over_gateway()):
            for method, fields in {"KV/Put": {"key": b"refused"}, "KV/Range": {"key": b"any"},
                                   "Lease/LeaseTimeToLive": {"ID": lease}, "Lease/LeaseKeepAlive": {"ID": lease},
                                   "Lock/Lock": {"name": b"lock"}, "Auth/Authenticate": {"name": "root"},
                                   "Cluster/MemberRemove": {"ID": 1}}.items():
                self.assertEqual(via.status(method, **fields), ELSEWHERE, method)
        self.assertEqual(caller.status("KV/Range", key=b"any", serializable=True), OK)
        self.assertTrue(caller.call("Watch/Watch", create_request={"key": b"any"}).created)
        client = Client(member.address)
        self.addCleanup(client.close)
        put = new_request("KV/Put", key=b"refused").SerializeToString()
        self.assertEqual(client.call("KV/Put", put, metadata=[("hasleader", "true")]).text, "etcdserver: no leader")

        for each in lost:
            each.signal(signal.SIGCONT)
        until(lambda: caller.status("KV/Put", key=b"served") == OK, member.log_tail)
        self.assertEqual(caller.call("KV/Range", key=b"refused").count, 0)


if __name__ == "__main__":
    unittest.main()
