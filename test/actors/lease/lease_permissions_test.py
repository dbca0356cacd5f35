"""Permissions of lease calls on each member of a cluster of three.

Usage: lease_permissions_test.py SERVER [unittest arguments]
"""

import contextlib
import functools
import json
import os
import queue
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from auth_client import API, BAD_TOKEN, CHEAP_HASHES, DENIED, NO_USER, OK, TIMEOUT_SECONDS, Caller, password_of, prefix
from etcd_api import Client
from server_process import founding, wait_until

import grpc  # isort: skip - etcd_api configures it first

TTL = 3600


class KeepAlive:
    """An open LeaseKeepAlive stream."""

    def __init__(self, member, token):
        self._client = Client(member.address)
        self._requests = queue.Queue()
        metadata = [("token", token)] if token else []
        self._call = self._client.stream(
            "Lease/LeaseKeepAlive", iter(self._requests.get, None), metadata, TIMEOUT_SECONDS
        )

    def send(self, *leases):
        for lease in leases:
            self._requests.put(API.LeaseKeepAliveRequest(ID=lease).SerializeToString())

    def receive(self):
        """Returns (lease, TTL), or the status that ended the stream."""
        try:
            response = API.LeaseKeepAliveResponse.FromString(next(self._call))
        except StopIteration:
            return OK
        except grpc.RpcError as error:
            return f"{error.code().name} {error.details()}"
        return response.ID, response.TTL

    def renew(self, lease):
        self.send(lease)
        return self.receive()

    def half_close(self):
        self._requests.put(None)

    def close(self):
        self.half_close()
        self._client.close()


class LeasePermissions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="troupe-lease-permissions-"))
        cls.members = cls.enterClassContext(founding(3, SERVER, directory, [CHEAP_HASHES]))
        cls.callers = {member: cls.enterClassContext(Caller(member)) for member in cls.members}
        cls.root = cls.callers[cls.members[0]].enable_auth()

    def setUp(self):
        self.user = self._testMethodName[:40]
        self.token = self.root.add_user(self.user, prefix("WRITE", b"w/"), prefix("READ", b"r/")).token

    def on(self, member, token):
        return self.callers[member].with_token(token)

    def catch_up(self):
        for member in self.members:
            self.on(member, self.root.token).call("KV/Range", key=b"any")

    def lease(self, *keys, ttl=TTL):
        lease = self.root.call("Lease/LeaseGrant", TTL=ttl).ID
        self.addCleanup(self.root.send, "Lease/LeaseRevoke", ID=lease)
        for key in keys:
            self.root.call("KV/Put", key=key, lease=lease)
        self.catch_up()
        return lease

    def streams(self, token):
        """Opens a stream on each member."""
        return [self.enterContext(contextlib.closing(KeepAlive(member, token))) for member in self.members]

    def assert_everywhere(self, token, method, expected, **fields):
        statuses = [self.on(member, token).status(method, **fields) for member in self.members]
        self.assertEqual(statuses, [expected] * 3, (method, fields))

    def test_cve_2026_33413_lease_calls_need_an_identity(self):
        lease = self.lease()
        for token, expected in (None, NO_USER), ("forged.1", BAD_TOKEN), (self.token, OK):
            self.assert_everywhere(token, "Lease/LeaseKeepAlive", expected, ID=lease)
            self.assert_everywhere(token, "Lease/LeaseTimeToLive", expected, ID=lease)
            self.assert_everywhere(token, "Lease/LeaseLeases", expected)

    def test_cve_2023_32082_key_names_need_read_access(self):
        readable, mixed = self.lease(b"r/1", b"r/2"), self.lease(b"r/3", b"w/1")
        for member in self.members:
            response = self.on(member, self.token).call("Lease/LeaseTimeToLive", ID=readable, keys=True)
            self.assertCountEqual(response.keys, [b"r/1", b"r/2"])
        self.assert_everywhere(self.token, "Lease/LeaseTimeToLive", DENIED, ID=mixed, keys=True)
        self.assert_everywhere(self.token, "Lease/LeaseTimeToLive", OK, ID=mixed)
        self.assert_everywhere(self.root.token, "Lease/LeaseTimeToLive", OK, ID=mixed, keys=True)

    def test_list_needs_read_access_to_the_keys_of_all_leases(self):
        leases = [self.lease(), self.lease(b"r/1")]
        for member in self.members:
            listed = self.on(member, self.token).call("Lease/LeaseLeases").leases
            self.assertCountEqual([each.ID for each in listed], leases)
        self.lease(b"w/1")
        self.assert_everywhere(self.token, "Lease/LeaseLeases", DENIED)
        self.assert_everywhere(self.root.token, "Lease/LeaseLeases", OK)

    def test_responses_keep_their_order_until_half_close(self):
        first, second = self.lease(b"w/1"), self.lease()
        expected = [(first, TTL), (second, TTL), (404, 0)] * 100
        for stream in self.streams(self.token):
            stream.send(*(lease for lease, _ in expected))
            stream.half_close()
            self.assertEqual([stream.receive() for _ in range(len(expected) + 1)], [*expected, OK])

    def test_denial_ends_the_stream_after_earlier_responses(self):
        own, mixed = self.lease(b"w/1"), self.lease(b"r/1", b"w/2")
        for stream in self.streams(self.token):
            stream.send(own, own, mixed, own)
            self.assertEqual([stream.receive() for _ in range(3)], [(own, TTL), (own, TTL), DENIED])

    def test_open_stream_notices_a_new_key_a_revocation_and_a_new_password(self):
        permission = prefix("WRITE", b"w/")
        del permission["permType"]
        for key, method, fields, expected in (
            (b"w/1", "KV/Put", lambda lease: {"key": b"secret", "lease": lease}, DENIED),
            (b"w/2", "Auth/RoleRevokePermission", lambda _: {"role": self.user, **permission}, DENIED),
            (None, "Auth/UserChangePassword", lambda _: {"name": self.user, "password": password_of("new")}, BAD_TOKEN),
        ):
            lease = self.lease(key) if key else self.lease()
            streams = self.streams(self.token)
            self.assertEqual([stream.renew(lease) for stream in streams], [(lease, TTL)] * 3, method)
            self.root.call(method, **fields(lease))
            self.catch_up()
            self.assertEqual([stream.renew(lease) for stream in streams], [expected] * 3, method)

    def test_denied_renewals_do_not_keep_a_lease_alive(self):
        lease = self.lease(b"secret", ttl=5)

        def expired():
            for member in self.members:
                reply = self.on(member, self.token).send("Lease/LeaseKeepAlive", ID=lease)
                self.assertTrue(reply.status == DENIED or reply.response.TTL == 0, reply)
            return self.root.call("Lease/LeaseTimeToLive", ID=lease).TTL == -1

        wait_until(expired, "the lease to expire")

    def test_denials_are_audited(self):
        lease = self.lease(b"secret")
        member = self.members[1]

        def audited(method, fields):
            self.assertEqual(self.on(member, self.token).status(f"Lease/{method}", **fields), DENIED)
            lines = [json.loads(line) for line in member.log_path.read_text().split("\n")[:-1] if '"audit"' in line]
            return any(
                each.get("request") == method and each["user-name"] == self.user and each["remote"] for each in lines
            )

        for method, fields in ("LeaseKeepAlive", {"ID": lease}), ("LeaseTimeToLive", {"ID": lease, "keys": True}):
            # The audit log is rate-limited.
            wait_until(functools.partial(audited, method, fields), f"an audit line for {method}")


if __name__ == "__main__":
    SERVER = os.path.abspath(sys.argv.pop(1))
    unittest.main()
