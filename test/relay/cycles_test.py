"""Relays refuse cycles (CVE-2020-15114)."""

import unittest

from relay_case import RelayCase

# isort: split
from auth_client import API, OK
from etcd_api import Client
from raw_grpc import RawWatch
from server_process import wait_until

REFUSAL = "refusing a relay endpoint that leads into a cycle"


class Cycles(RelayCase):
    def wait_refusal(self, *relays):
        wait_until(lambda: any(REFUSAL in relay.log_path.read_text() for relay in relays), relays[0].log_tail)

    def assert_refuses(self, relay):
        self.wait_refusal(relay)
        wait_until(lambda: relay.health() == 503, relay.log_tail)
        client = Client(relay.address)
        self.addCleanup(client.close)
        put = API.PutRequest(key=b"k").SerializeToString()
        self.assertEqual(client.call("KV/Put", put, metadata=[("hasleader", "true")]).text, "etcdserver: no leader")

    def assert_serves(self, relay):
        relay.wait_ready()
        watch = RawWatch(API, relay.address, key=b"k")
        self.addCleanup(watch.close)
        watch.read_on()
        revision = self.connect(relay).call("KV/Put", key=b"k").header.revision
        self.assertEqual(watch.read_until(revision), [revision])

    def test_cve_2020_15114_relay_refuses_itself_under_another_address(self):
        socket = f"unix://{self.directory}/socket"
        relay = self.relay("self", [socket])
        relay.arguments.append(f"--listen-client-urls={relay.url},{socket}")
        relay.start()
        self.assert_refuses(relay)
        self.assertEqual(relay.metric("troupe_relay_forwarded_calls_total"), 0)

    def test_cycles_of_two_and_three_that_form_later(self):
        member = self.member()
        first = self.ready_relay("first", [member])
        second = self.ready_relay("second", [first])
        third = self.ready_relay("third", [second])
        for closing, cycle in (second, [first, second]), (third, [first, second, third]):
            first.kill()
            for relay in cycle:
                relay.log_path.write_text("")
            first.upstreams = [closing]
            first.start()
            for relay in cycle:
                self.assert_refuses(relay)
            first.kill()
            first.upstreams = [member]
            first.start()
            self.assert_serves(third)

    def test_cyclic_endpoints_before_a_good_one_are_skipped(self):
        member = self.member()
        left, right = self.relay("left", []), self.relay("right", [])
        left.upstreams, right.upstreams = [left, right, member], [left, member]
        left.start()
        right.start()
        self.wait_refusal(left)
        self.assert_serves(left)
        self.assert_serves(right)

    def test_ninth_relay_of_a_stack_is_refused(self):
        stack = [self.member()]
        for number in range(1, 10):
            stack.append(self.relay(f"relay{number}", stack[-1:], "--memory-budget-bytes=16M"))
            stack[-1].start()
        self.assert_serves(stack[8])
        self.assert_refuses(stack[9])
        self.assertEqual(self.connect(stack[8]).status("KV/Range", key=b"k"), OK)


if __name__ == "__main__":
    unittest.main()
