"""Measures what light clients see of each member while a cluster is under stress.

    with observing(members, probe_seconds=5, lease_seconds=5) as seen:
        ...
    print(seen.majority_share, seen.ended_watches)
"""

import contextlib
import dataclasses
import itertools
import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from auth_client import API
from etcd_api import SHORT_BACKOFF, Client
from server_process import Cluster, ServerFailed

POLL_SECONDS = 0.25
POLLS_PER_RENEWAL = 4
SETUP_SECONDS = 60


@dataclasses.dataclass
class Availability:
    leader_changes: int = 0  # Raft terms begun
    probes: int = 0  # linearizable gets; a poll sends one to each member
    probe_errors: dict[str, int] = dataclasses.field(default_factory=dict)
    majority_share: float = 0  # of the polls, those that a majority answered
    ended_watches: int = 0  # of one watch per member that requires a leader
    lost_leases: int = 0  # of one lease per member, renewed through that member


class _Observer:
    """A watch, a lease and probes on one member, over one connection."""

    def __init__(self, client: Client, pool: ThreadPoolExecutor, lease_seconds: int) -> None:
        self._client = client
        create = API.WatchRequest(create_request={"key": b"never written"}).SerializeToString()
        watch = self._client.stream("Watch/Watch", iter([create]), [("hasleader", "true")])
        pool.submit(next, watch).result(SETUP_SECONDS)
        self.watch_end = pool.submit(next, watch)
        grant = self._client.call("Lease/LeaseGrant", API.LeaseGrantRequest(TTL=lease_seconds).SerializeToString())
        if not grant.ok:
            raise ServerFailed(f"cannot grant a lease: {grant.text}")
        self._lease = API.LeaseGrantResponse.FromString(grant.payload)
        self._renewed = [time.monotonic()]
        self._expired = False

    def term(self) -> int:
        answer = self._client.call("Maintenance/Status", b"", SETUP_SECONDS)
        return API.StatusResponse.FromString(answer.payload).raftTerm

    def probe(self, seconds: float) -> str:
        """Returns the error, or an empty string."""
        answer = self._client.call("KV/Range", API.RangeRequest(key=b"probe").SerializeToString(), seconds)
        return "" if answer.ok else answer.text or answer.code

    def renew(self) -> None:
        request = API.LeaseKeepAliveRequest(ID=self._lease.ID).SerializeToString()
        answer = self._client.call("Lease/LeaseKeepAlive", request, self._lease.TTL)
        if answer.ok:
            self._renewed.append(time.monotonic())
            self._expired |= API.LeaseKeepAliveResponse.FromString(answer.payload).TTL <= 0

    def lost_lease(self) -> bool:
        """As in clientv3, a lease is also lost if no renewal was acknowledged for its TTL."""
        gaps = (end - begin for begin, end in itertools.pairwise([*self._renewed, time.monotonic()]))
        return self._expired or max(gaps) > self._lease.TTL


@contextlib.contextmanager
def observing(members: Cluster, probe_seconds: float, lease_seconds: int,
              may_exit: bool = False) -> Iterator[Availability]:
    """Fills the yielded result on exit. Polls start at a fixed rate, so slow responses do not thin out the sample."""
    seen, polls, done = Availability(), [], threading.Event()
    with ThreadPoolExecutor(max_workers=1000) as pool, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(contextlib.closing(Client(each.address, SHORT_BACKOFF))) for each in members]
        observers = [_Observer(client, pool, lease_seconds) for client in clients]
        first_term = max(each.term() for each in observers)

        def poll() -> None:
            while not done.is_set():
                for each in observers if len(polls) % POLLS_PER_RENEWAL == 0 else []:
                    pool.submit(each.renew)
                polls.append([pool.submit(each.probe, probe_seconds) for each in observers])
                done.wait(POLL_SECONDS)

        poller = pool.submit(poll)
        try:
            yield seen
        finally:
            done.set()
            poller.result()
        seen.lost_leases = sum(each.lost_lease() for each in observers)
        errors = [[probe.result() for probe in probes] for probes in polls]
        seen.probes = len(polls) * len(members)
        seen.probe_errors = dict(Counter(filter(None, itertools.chain(*errors))))
        seen.majority_share = sum(2 * each.count("") > len(members) for each in errors) / len(polls)
        seen.ended_watches = sum(each.watch_end.done() for each in observers)
        if may_exit:
            return
        last_term = max(each.term() for each in observers)
        if not last_term or not members.running:
            raise ServerFailed(f"a member has exited, or none reports its status\n{members.log_tail()}")
        seen.leader_changes = last_term - first_term
