"""Changes.Read on real members, and how a backup chooses among them."""

import signal
import types
import urllib.request

from backup_case import TROUPE, BackupCase, main

# isort: split
from auth_client import OK
from server_process import Cluster, wait_until
from tcp_forwarder import forwarder


def follow_a_large_deletion_slowly(case, member):
    recorder = case.record([member])
    client = case.caller(member)
    for number in range(12):
        client.call("KV/Put", key=b"big/%d" % number + bytes(100_000))
    recorder.stop()
    client.call("KV/DeleteRange", key=b"big/", range_end=b"big0")
    # The deletion takes 2.4 s to arrive.
    with forwarder(member.address, bytes_per_second=500_000) as address:
        case.record([types.SimpleNamespace(address=address)], "--command-timeout=500ms").stop()
    case.assertEqual([span["bases"] for span in case.spans()], [1])


class Feed(BackupCase):
    def test_compaction_to_the_current_revision_causes_no_gap(self):
        member = self.running_troupe()
        client = self.caller(member)
        start = client.call("Changes/Read").next
        self.put(member, b"overwritten")
        client.call("KV/Compact", revision=self.put(member, b"current"), physical=True)
        page = client.call("Changes/Read", after=start, stored_until=1234)
        self.assertEqual([event.kv.value for change in page.changes for event in change.events],
                         [b"overwritten", b"current"])
        self.assertEqual(member.metric("troupe_backup_stored_timestamp_seconds"), 1234)

    def test_read_goes_on_past_the_timeout_while_a_large_revision_arrives(self):
        follow_a_large_deletion_slowly(self, self.running_troupe())

    def test_base_has_v2_keys_although_snapshots_are_in_etcd_format(self):
        member = self.running_troupe("--enable-v2", "--snapshot-format=etcd")
        urllib.request.urlopen(urllib.request.Request(f"{member.url}/v2/keys/k", b"value=kept", method="PUT")).close()
        self.record([member]).stop()
        self.assertIn(b"kept", self.caller(self.restored(server_flags=("--enable-v2",))).page("/v2/keys/k")[1])


class LongFeed(BackupCase):
    def setUp(self):
        super().setUp()
        members = Cluster(self.cluster(TROUPE, "three", 3))
        members.start()
        self.members = members.leader_first()

    def test_member_without_a_quorum_does_not_look_idle(self):
        Cluster(self.members[1:]).kill()
        client = self.caller(self.members[0])
        wait_until(lambda: client.status("Changes/Read") != OK, "a failed read")

    def test_backup_finds_the_member_whose_journal_reaches_back(self):
        leader, *followers = self.members
        self.record([leader]).stop()
        self.put(leader, b"missed")
        for follower in followers:
            self.assertEqual(self.value(follower), b"missed")
            self.stop(follower)
            self.start(follower)
        self.record([*followers, leader]).stop()
        self.assertEqual([span["bases"] for span in self.spans()], [1])

    def test_watch_of_etcd_goes_on_past_the_timeout_while_a_large_revision_arrives(self):
        follow_a_large_deletion_slowly(self, self.etcd())

    def test_backup_leaves_a_hung_member(self):
        recorder = self.record(self.members, "--command-timeout=1h", "--keepalive-time=1h")
        followed = wait_until(
            lambda: [each for each in self.members if each.metric("troupe_backup_stored_timestamp_seconds")],
            recorder.log)
        followed[0].signal(signal.SIGSTOP)
        recorder.stop()
        self.assertEqual([span["bases"] for span in self.spans()], [1])


if __name__ == "__main__":
    main()
