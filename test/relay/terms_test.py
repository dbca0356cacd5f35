"""No watch response of a relay has a lower Raft term than a read through it. Patroni takes that for a stale member."""

import contextlib
import unittest

from relay_case import TROUPE, RelayCase

# isort: split
from auth_client import API, OK
from raw_grpc import RawCall
from server_process import founding, wait_until


class Terms(RelayCase):
    def test_a_watch_has_the_term_of_the_last_read_after_a_leader_change(self):
        members = self.enterContext(founding(3, TROUPE, self.directory))
        leader, successor, _ = members.leader_first()
        relay = self.ready_relay("relay", members)
        client = self.connect(relay)
        before = client.call("KV/Put", key=b"k").header
        target = self.connect(successor).call("Maintenance/Status").header.member_id
        wait_until(lambda: self.connect(leader).status("Maintenance/MoveLeader", targetID=target) == OK, "the move")
        term = client.call("KV/Range", key=b"k").header.raft_term
        self.assertGreater(term, before.raft_term)

        request = API.WatchRequest(create_request={"key": b"k", "start_revision": before.revision})
        with contextlib.closing(RawCall(relay.address, "Watch/Watch", request.SerializeToString())) as watch:
            created, event = (API.WatchResponse.FromString(watch.next()) for _ in range(2))
        self.assertEqual(len(event.events), 1)
        self.assertGreaterEqual(min(created.header.raft_term, event.header.raft_term), term)


if __name__ == "__main__":
    unittest.main()
