"""A server, as one node or as a cluster of which clients see one."""

from relay_process import Relay
from server_process import founding


class Nodes:
    """`count` servers that found a cluster together; the addresses are those of number `seen`.
    With `relay`, the program troupe, clients see a relay in front of that member.
    """

    def __init__(self, command, directory, count, seen, arguments=(), relay=None):
        self._members = founding(count, command, directory, arguments)
        self.addresses = [(member.address, member.peer_address) for member in self._members]
        self.address = self._members[seen].address
        self.peer_address = self._members[seen].peer_address
        self.tls = self._members[seen].tls
        if relay:
            self._members.append(Relay(relay, directory / "relay", [self._members[seen]]))
            self.address = self._members[-1].address

    def __enter__(self):
        try:
            for member in self._members:
                member.start()
            for member in self._members:
                member.wait_ready()
        except BaseException:
            self._kill()
            raise
        return self

    def __exit__(self, *_):
        self._kill()

    def _kill(self):
        for member in self._members:
            member.kill()

    @property
    def running(self):
        return all(member.running for member in self._members)

    def log_tail(self):
        return "\n".join(member.log_tail() for member in self._members)
