"""The keep-alives of a relay's clients share upstream streams, in front of Troupe and of etcd."""

import pathlib
import queue
import signal
import sys
import time
import unittest

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import API, BAD_TOKEN, CHEAP_HASHES, DENIED, NO_USER, password_of, prefix
from etcd_api import Client
from raw_grpc import RawCall, raise_descriptor_limit
from server_process import ETCD, Server, founding

# isort: split
import grpc  # after etcd_api, which configures it

sys.path.insert(1, str(pathlib.Path(__file__).resolve().parents[1] / "upgrade"))

import previous_release

AS_ROOT = ["--user=root", f"--password={password_of('root')}"]
FAST = [CHEAP_HASHES, "--heartbeat-interval=20", "--election-timeout=200"]
STREAMS = r'grpc_server_started_total(?={[^}]*KeepAlive")'


def renewal(lease):
    return API.LeaseKeepAliveRequest(ID=lease).SerializeToString()


class KeepAlive:
    def __init__(self, case, server, **metadata):
        client = Client(server.address)
        self._requests = queue.Queue()
        self._call = client.stream("Lease/LeaseKeepAlive", iter(self._requests.get, None), list(metadata.items()), 120)
        case.addCleanup(client.close)
        case.addCleanup(self._requests.put, None)

    def send(self, lease):
        self._requests.put(renewal(lease))
        return self

    def next(self):
        """The TTL of the next response, or the status of the stream."""
        try:
            return API.LeaseKeepAliveResponse.FromString(next(self._call)).TTL
        except grpc.RpcError as error:
            return f"{error.code().name} {error.details()}"


class Sharing(RelayCase):
    def stack(self, member):
        return self.ready_relay("lower", [self.ready_relay("upper", [member], *AS_ROOT)], *AS_ROOT)

    def check_permissions(self, member):
        """Returns the number of upstream streams that 20 tokens needed."""
        root = self.connect(member).enable_auth()
        alice = root.add_user("alice", prefix("WRITE", b"a/"))
        for lease, key in (1, b"a/1"), (2, b"b/1"):
            root.call("Lease/LeaseGrant", ID=lease, TTL=3600)
            root.call("KV/Put", key=key, lease=lease)
        relay = self.stack(member)
        tokens = [alice.token, *(root.login("alice").token for _ in range(19))]
        streams = [KeepAlive(self, relay, token=token) for token in tokens]
        for lease, metadata, result in [
            (2, {"token": alice.token}, DENIED),
            (1, {"token": "forged"}, BAD_TOKEN),
            (1, {}, NO_USER),
            (3, {"token": alice.token}, 0),
        ]:
            other = KeepAlive(self, relay, **metadata).send(lease)
            for each in streams:
                each.send(1)
            self.assertEqual([each.next() for each in (other, *streams)], [result] + [3600] * 20)
        self.assertEqual(self.connect(relay).login("alice").over_gateway().call("Lease/LeaseKeepAlive", ID=1).TTL, 3600)
        root.call("Auth/UserRevokeRole", name="alice", role="alice")
        self.assertEqual(streams[0].send(1).next(), DENIED)
        return member.metric(STREAMS)

    def check_relay_loss(self, count, ttl, rounds, *flags):
        raise_descriptor_limit()
        member = self.member(*FAST)
        relays = [self.ready_relay(name, [member], *flags) for name in "ab"]
        direct = self.connect(member)

        def connect(lease, relay):
            call = RawCall(relay.address, "Lease/LeaseKeepAlive", renewal(lease))
            self.addCleanup(call.close)
            return call

        def expect(ttl):
            self.assertEqual({API.LeaseKeepAliveResponse.FromString(each.next()).TTL for each in calls.values()}, {ttl})

        calls = {lease: connect(lease, relays[lease % 2]) for lease in range(1, count + 1)}
        expect(0)
        grants = [
            RawCall(member.address, "Lease/LeaseGrant", API.LeaseGrantRequest(ID=lease, TTL=ttl).SerializeToString())
            for lease in calls
        ]
        for each in grants:
            each.half_close()
        for each in grants:
            each.next()
            each.close()
        for number in range(rounds):
            start = time.monotonic()
            if number == 1:
                relays[0].kill()
            for lease, call in calls.items():
                if number == 1 and lease % 2 == 0:
                    calls[lease] = connect(lease, relays[1])
                else:
                    call.send(renewal(lease))
            expect(ttl)
            if number > 1:  # the clients' renewal interval
                time.sleep(max(0, start + ttl / 4 - time.monotonic()))
        self.assertEqual(len(direct.call("Lease/LeaseLeases").leases), count)
        self.assertEqual(relays[1].metric("troupe_relay_keep_alive_streams"), count)
        self.assertLess(member.metric(STREAMS), 10)


class Quick(Sharing):
    def test_distinct_tokens_share_a_stream_and_keep_their_permissions(self):
        self.assertLess(self.check_permissions(self.member(*FAST)), 5)

    def test_losing_one_of_two_relays_ends_no_stream(self):
        self.check_relay_loss(400, 3600, 2, "--memory-budget-bytes=16M")

    def test_equal_tokens_share_a_stream_to_etcd(self):
        member = self.enterContext(Server(ETCD, self.directory / "etcd", FAST))
        root = self.connect(member).enable_auth()
        root.call("Lease/LeaseGrant", ID=1, TTL=3600)
        relay = self.stack(member)
        self.assertEqual({KeepAlive(self, relay, token=root.token).send(1).next() for _ in range(30)}, {3600})
        self.assertLess(member.metric(STREAMS), 10)

    def test_a_relayed_renewal_never_runs_as_the_streams_user(self):
        root = self.connect(self.member(*FAST)).enable_auth()
        response = root.call("Relay/KeepAlive", id=7, lease=1)
        self.assertEqual((response.id, response.message), (7, "etcdserver: user name is empty"))
        self.assertRegex(root.send_bytes("Relay/KeepAlive", b"\xff").status, "^INTERNAL grpc: ")


class Long(Sharing):
    def test_losing_one_of_two_relays_expires_no_lease(self):
        self.check_relay_loss(4000, 12, 8)

    def test_streams_survive_the_loss_of_any_member(self):
        cluster = self.enterContext(founding(3, TROUPE, self.directory))
        self.connect(cluster.leader()).call("Lease/LeaseGrant", ID=1, TTL=3600)
        stream = KeepAlive(self, self.ready_relay("relay", cluster))
        for fault in signal.SIGKILL, signal.SIGSTOP:
            for member in cluster:
                member.signal(fault)
                self.assertEqual(stream.send(1).next(), 3600)
                member.kill()
                member.start()
                member.wait_ready()

    def test_without_a_quorum_no_renewal_is_acknowledged(self):
        cluster = self.enterContext(founding(2, TROUPE, self.directory))
        self.connect(cluster.leader()).call("Lease/LeaseGrant", ID=1, TTL=3600)
        relay = self.stack(cluster[0])
        patient, impatient = KeepAlive(self, relay).send(1), KeepAlive(self, relay, hasleader="true").send(1)
        self.assertEqual([patient.next(), impatient.next()], [3600] * 2)
        cluster[1].kill()
        self.assertEqual(impatient.next(), "UNAVAILABLE etcdserver: no leader")
        self.assertRegex(patient.send(1).next(), "^UNAVAILABLE")


class Release(Sharing):
    def test_a_stream_survives_in_a_mixed_cluster(self):
        cluster = founding(3, str(previous_release.build() / "troupe"), self.directory)
        cluster[0]._command = [TROUPE]
        self.enterContext(cluster)
        self.connect(cluster.leader()).call("Lease/LeaseGrant", ID=1, TTL=3600)
        stream = KeepAlive(self, self.ready_relay("relay", cluster[:2]))
        for member in cluster[1], cluster[0], cluster[1]:
            member.kill()
            self.assertEqual(stream.send(1).next(), 3600)
            member.start()
            member.wait_ready()


if __name__ == "__main__":
    unittest.main()
