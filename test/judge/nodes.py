"""A server, as one node or as a cluster of which clients see one."""

from relay_process import Relay
from server_process import Cluster, founding

ANY_ORIGIN = "--cors=*"  # etcd's default, so that the CORS headers can be compared


class Nodes(Cluster):
    """`count` servers that found a cluster together; the addresses are those of number `seen`.
    With `relay`, the program troupe, clients see a relay in front of that member.
    """

    def __init__(self, command, directory, count, seen, arguments=(), relay=None):
        super().__init__(founding(count, command, directory, [ANY_ORIGIN, *arguments]))
        self.addresses = [(member.address, member.peer_address) for member in self]
        self.address = self[seen].address
        self.peer_address = self[seen].peer_address
        self.tls = self[seen].tls
        if relay:
            self.append(Relay(relay, directory / "relay", [self[seen]], [ANY_ORIGIN]))
            self.address = self[-1].address
