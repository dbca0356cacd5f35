"""What tests of members that lag behind share: a cluster of real processes, seen
through each member's own port.
"""

import time

from etcd_api import Client, EtcdApi
from server_process import ServerFailed, founding, wait_until

RECEIVED = "etcd_network_snapshot_receive_success"


class Members:
    """A cluster whose members are numbered from 0; all of them serve when it is made."""

    def __init__(self, binary, directory, count=3, arguments=()):
        self.api = EtcdApi()
        self.servers = founding(count, binary, directory, arguments)
        self._clients = [Client(each.address) for each in self.servers]
        for each in self.servers:
            each.start()
        for each in self.servers:
            each.wait_ready()

    def end(self):
        for each in self._clients:
            each.close()
        for each in self.servers:
            each.kill()

    def call(self, number, method, request, answer, timeout=20.0):
        """The answer of this member; raises where it is an error."""
        got = self._clients[number].call(method, request.SerializeToString(), timeout)
        if not got.ok:
            raise ServerFailed(f"m{number + 1} {method}: {got.code} {got.text}")
        return answer.FromString(got.payload)

    def try_put(self, number, key, value):
        """Whether it is acknowledged."""
        request = self.api.PutRequest(key=key, value=value)
        return self._clients[number].call("KV/Put", request.SerializeToString()).ok

    def put(self, number, key, value):
        request = self.api.PutRequest(key=key, value=value)
        return self.call(number, "KV/Put", request, self.api.PutResponse)

    def status(self, number):
        return self.call(number, "Maintenance/Status", self.api.StatusRequest(), self.api.StatusResponse)

    def leader(self, patience_seconds=20.0):
        """The number of the member that leads, as it says itself."""
        deadline = time.monotonic() + patience_seconds
        while time.monotonic() < deadline:
            for number, server in enumerate(self.servers):
                if not server.running:
                    continue
                try:
                    status = self.status(number)
                except ServerFailed:
                    continue
                if status.leader != 0 and status.leader == status.header.member_id:
                    return number
            time.sleep(0.05)
        raise ServerFailed("nobody leads")

    def hash_at(self, number, revision):
        """Of the keys at this revision; waits until the member has come that far."""
        request = self.api.HashKVRequest(revision=revision)
        deadline = time.monotonic() + 30
        while True:
            try:
                return self.call(number, "Maintenance/HashKV", request, self.api.HashKVResponse).hash
            except ServerFailed as failure:
                if time.monotonic() > deadline:
                    raise ServerFailed(f"{failure}\n{self._whereabouts()}") from failure
                time.sleep(0.05)

    def _whereabouts(self):
        """How far each member is, and the last lines of its log."""
        lines = []
        for number, server in enumerate(self.servers):
            try:
                status = self.status(number)
                lines.append(
                    f"m{number + 1}: revision {status.header.revision}, term {status.raftTerm}, "
                    f"index {status.raftIndex}, applied {status.raftAppliedIndex}, leader {status.leader:x}"
                )
            except ServerFailed as failure:
                lines.append(str(failure))
            lines.append(server.log_tail())
        return "\n".join(lines)

    def metric(self, number, name):
        """The sum over all labels of one metric; 0 where the member does not answer."""
        try:
            return self.servers[number].metric(name)
        except OSError:
            return 0.0

    def await_snapshot(self, number, before=0.0, patience_seconds=60.0):
        """Waits until this member has taken over more than `before` states since it started."""
        wait_until(
            lambda: self.metric(number, RECEIVED) > before,
            lambda: f"a snapshot\n{self.servers[number].log_tail()}",
            patience_seconds,
        )
