"""Clients of two relays each list a prefix, watch it and hold a lease, on their own connection. One relay is killed.

Usage: fleet_test.py TROUPE [Fleet.test_sample | Fleet.test_full_size]
"""

import asyncio
import collections
import contextlib
import os
import struct
import subprocess
import unittest

from relay_case import RelayCase

# isort: split
import raw_grpc as h2
from auth_client import API
from server_process import DIE_WITH_PARENT, wait_until

FOLDER = {"key": b"s/", "range_end": b"s0"}
VALUE_BYTES = 1000
TTL_SECONDS = 10
SENT = "etcd_network_client_grpc_sent_bytes_total"
WINDOW_BYTES = 1 << 30
INITIAL_WINDOW_SIZE = 4
LIST, GRANT, WATCH, KEEP_ALIVE = 1, 3, 5, 7


class FleetClient:
    """Moves to its next relay when a connection breaks, and fails on any other error."""

    def __init__(self, lease):
        self.lease = lease
        self.listed_bytes = self.listed_revision = self.renewals = 0
        self.revisions = []
        self._list_head = b""
        self._writer = self._timer = None

    async def run(self, relays):
        for relay in relays:
            reader, self._writer = await asyncio.open_connection(*relay.address.split(":"))
            with contextlib.closing(self._writer), contextlib.suppress(ConnectionError, asyncio.IncompleteReadError):
                await self._serve(reader)
            if self._timer:
                self._timer.cancel()
        raise ConnectionError("no relay is left")

    def register(self):
        self._send(GRANT, API.LeaseGrantRequest(ID=self.lease, TTL=TTL_SECONDS), "Lease/LeaseGrant")

    async def _serve(self, reader):
        settings = struct.pack(">HI", INITIAL_WINDOW_SIZE, WINDOW_BYTES)
        self._writer.write(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0, settings)
                           + h2.frame(h2.WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW_BYTES)))
        if self.listed_revision:
            self._subscribe()
        else:
            self._send(LIST, API.RangeRequest(**FOLDER), "KV/Range")
        buffers, answered = collections.defaultdict(bytearray), set()
        while True:
            length, kind, flags, stream = struct.unpack(">IBBI", b"\0" + await reader.readexactly(9))
            payload = await reader.readexactly(length)
            if kind == h2.RST_STREAM or (kind == h2.HEADERS and flags & h2.END_STREAM and stream not in answered):
                raise AssertionError(f"stream {stream} of client {self.lease} ended")
            if kind == h2.DATA and stream == LIST:
                self._receive_list(payload)
                answered.add(LIST)
                continue
            data = buffers[stream]
            data += payload if kind == h2.DATA else b""
            while len(data) >= (end := 5 + int.from_bytes(data[1:5], "big")):
                self._receive(stream, bytes(data[5:end]))
                answered |= {stream} & {GRANT}
                del data[:end]

    def _receive_list(self, part):
        """Keeps only the gRPC prefix and the response header: all lists together are gigabytes."""
        head = self._list_head = (self._list_head + part[:64])[:64]
        self.listed_bytes += len(part)
        if self.listed_bytes == 5 + int.from_bytes(head[1:5], "big"):
            self.listed_revision = API.ResponseHeader.FromString(head[7:7 + head[6]]).revision

    def _receive(self, stream, message):
        if stream == GRANT:
            self._subscribe()
        elif stream == WATCH:
            self.revisions += [event.kv.mod_revision for event in API.WatchResponse.FromString(message).events]
        elif API.LeaseKeepAliveResponse.FromString(message).TTL > 0:
            self.renewals += 1
            request = API.LeaseKeepAliveRequest(ID=self.lease)
            self._timer = asyncio.get_running_loop().call_later(TTL_SECONDS / 3, self._send, KEEP_ALIVE, request)
        else:
            raise AssertionError(f"lease {self.lease} has expired")

    def _subscribe(self):
        start = max(self.revisions, default=self.listed_revision) + 1
        self.renewals = 0
        self._send(WATCH, API.WatchRequest(create_request={**FOLDER, "start_revision": start}), "Watch/Watch")
        self._send(KEEP_ALIVE, API.LeaseKeepAliveRequest(ID=self.lease), "Lease/LeaseKeepAlive")

    def _send(self, stream, request, method=None):
        body, flags = request.SerializeToString(), h2.END_STREAM if stream in (LIST, GRANT) else 0
        self._writer.write((h2.headers_frame(stream, method) if method else b"")
                           + h2.frame(h2.DATA, flags, stream, struct.pack(">BI", 0, len(body)) + body))


class Fleet(RelayCase):
    def test_sample(self):
        asyncio.run(self.check(clients=200, keys=250, outlast_ttl=False))

    def test_full_size(self):
        asyncio.run(self.check(clients=2000, keys=1000, outlast_ttl=True))

    def hold_lease_in_another_process(self, direct, relay):
        lease = direct.call("Lease/LeaseGrant", TTL=TTL_SECONDS).ID
        command = [*DIE_WITH_PARENT, "etcdctl", f"--endpoints={relay.address}", "lease", "keep-alive", f"{lease:x}"]
        holder = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(holder.kill)
        self.assertIn(b"keepalived", holder.stdout.readline())

    async def check(self, clients, keys, outlast_ttl):
        member = self.member(f"--max-txn-ops={keys}")
        direct = self.connect(member)
        direct.call("KV/Txn", success=[{"request_put": {"key": b"s/%d" % number, "value": os.urandom(VALUE_BYTES)}}
                                       for number in range(keys)])
        relays = [self.ready_relay(name, [member]) for name in ("r1", "r2")]
        # While this process receives the lists, it is too busy to renew leases in time.
        self.hold_lease_in_another_process(direct, relays[1])
        fleet = [FleetClient(lease) for lease in range(1, clients + 1)]
        tasks = [asyncio.create_task(client.run(relays[client.lease % 2:])) for client in fleet]

        async def until(condition, what):
            await asyncio.to_thread(wait_until, lambda: any(task.done() for task in tasks) or condition(), what, 200)
            for task in filter(asyncio.Task.done, tasks):
                task.result()

        def write(count):
            return [direct.call("KV/Put", key=b"s/0").header.revision for _ in range(count)][-1]

        await until(lambda: any(client.listed_revision for client in fleet), "the first list")
        write(3)
        await until(lambda: all(client.listed_revision for client in fleet), "all lists")
        for client in fleet:
            client.register()
        await until(lambda: all(client.renewals for client in fleet), "all clients hold a lease")
        write(3)
        relays[0].kill()
        write(3)
        if outlast_ttl:
            unrenewed = direct.call("Lease/LeaseGrant", TTL=TTL_SECONDS + 1).ID
            await until(lambda: direct.call("Lease/LeaseTimeToLive", ID=unrenewed).TTL < 0, "an idle lease expires")
        last = write(1)
        await until(lambda: all(last in client.revisions and client.renewals for client in fleet), "the last event")

        copies = member.metric(SENT) / (keys * VALUE_BYTES)
        print(f"for {clients} clients of two relays, the cluster sent {copies:.1f} times the size of the prefix")
        self.assertLess(copies, 10)
        self.assertEqual(len(direct.call("Lease/LeaseLeases").leases), clients + 1)
        sizes = {revision: direct.call("KV/Range", **FOLDER, revision=revision).ByteSize()
                 for revision in {client.listed_revision for client in fleet}}
        for client in fleet:
            self.assertEqual(client.listed_bytes, 5 + sizes[client.listed_revision])
            self.assertEqual(client.revisions, list(range(client.listed_revision + 1, last + 1)))


if __name__ == "__main__":
    h2.raise_descriptor_limit()
    unittest.main()
