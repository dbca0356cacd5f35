"""Delays the traffic between members with TCP proxies on loopback. It needs no privileges.

The proxies acknowledge data at once, so TCP's own windows do not see the delay.
"""

import contextlib
from collections.abc import Iterator

from server_process import Cluster
from tcp_forwarder import forwarder


@contextlib.contextmanager
def delayed(members: Cluster, round_trip_ms: float) -> Iterator[Cluster]:
    """Puts a proxy before the peer port of each member. The members must not have started."""
    with contextlib.ExitStack() as stack:
        for member in members:
            proxy = forwarder(member.peer_address, delay_seconds=round_trip_ms / 2000)
            member.peer_proxy = stack.enter_context(proxy)
        for member in members:
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        yield members
