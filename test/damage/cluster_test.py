"""Members with damaged stores repair themselves, and copy no damage. Usage: cluster_test.py TROUPE TROUPECTL"""

import queue

from damage_case import (
    API,
    PATIENCE_SECONDS,
    REPLACED,
    Cluster,
    DamageCase,
    ctl,
    flip,
    flip_in,
    logged,
    main,
    wait_until,
)


class DamagedCluster(DamageCase):
    def setUp(self):
        super().setUp()
        self.members = self.found_restored(3)
        for number in range(8):
            self.put(self.members[0], f"new{number}")
        self.members.settle()

    def stop(self):
        for member in self.members:
            self.assertEqual(member.stop(), 0)

    def expect_intact(self, members):
        self.expect_all_keys(members)
        for member in members:
            self.assertEqual(member.stop(), 0)
            self.assertEqual(ctl("verify", member.data_dir).returncode, 0, member.name)

    def test_members_with_different_damage_serve_on_and_heal_each_other(self):
        self.stop()
        for member, key in zip(self.members, ("new1", "new3", "new5"), strict=True):
            flip_in(member, "state/*.blob", self.written[key])
        self.expect_complete_salvage(self.members)
        self.members.start()
        for member in self.members:
            self.call(member, "KV/Range", API.RangeRequest(key=b"new", range_end=b"nex"))
        for member in self.members:
            self.await_log(member, REPLACED)
            self.assertNotIn("quarantining", logged(member))
        self.expect_all_keys(self.members)
        self.expect_history(self.members[0])
        self.expect_intact(self.members)

    def test_salvage_is_incomplete_without_the_logs_of_a_majority(self):
        self.stop()
        (self.members[0].data_dir / "members").unlink()
        for members in self.members[:1], [self.members[0]] * 2:
            self.assertIn("only 1 of 3 voters", "".join(self.salvage(members)[1]))
        self.expect_complete_salvage(self.members[:2])

    def expect_history(self, member):
        requests = queue.SimpleQueue()
        self.addCleanup(requests.put, None)
        create = API.WatchCreateRequest(key=b"\0", range_end=b"\0", start_revision=1)
        requests.put(API.WatchRequest(create_request=create).SerializeToString())
        seen = {}
        client = self.clients[member.pid]
        for payload in client.stream("Watch/Watch", iter(requests.get, None), timeout=PATIENCE_SECONDS):
            seen |= {event.kv.key.decode(): event.kv.value for event in API.WatchResponse.FromString(payload).events}
            if len(seen) == len(self.written):
                break
        self.assertTrue(seen == self.written)

    def test_a_snapshot_copies_no_hidden_damage(self):
        self.flush(self.members)
        leader = self.members.leader()
        path = flip_in(leader, "state/*.blob", self.written["new1"])
        joiner = self.joiner("m4", self.members)
        self.await_log(leader, REPLACED)
        self.assertIn(f"{path} is damaged", logged(leader))
        self.await_log(joiner, REPLACED)
        self.expect_all_keys(self.members)
        self.assertEqual(joiner.stop(), 0)
        self.assertEqual(ctl("verify", joiner.data_dir).returncode, 0)

    def test_an_entry_that_one_member_cannot_apply_stops_only_that_member(self):
        damaged = self.members[2]
        self.assertEqual(damaged.stop(), 0)
        flip_in(damaged, "state/*.blob", self.written["new1"])
        Cluster([damaged]).start()
        self.do(self.members[0], "KV/Put", API.PutRequest(key=b"new1", ignore_value=True))
        self.await_log(damaged, REPLACED)
        self.expect_intact(self.members)

    def test_an_entry_that_no_member_can_apply_causes_no_storm_of_elections(self):
        self.stop()
        for member in self.members:
            flip_in(member, "state/*.blob", self.written["new1"])
        self.members.start()
        self.call(self.members[0], "KV/Put", API.PutRequest(key=b"new1", ignore_value=True), timeout=2)
        for member in self.members:
            self.await_log(member, "trying this member's own again")
        self.assertLess(sum(logged(member).count("became leader") for member in self.members), 12)
        wait_until(lambda: "No reachable member has" in ctl("--endpoints", self.members[0].address, "status").stdout,
                   "the advice to salvage")
        self.members.kill()
        del self.written["new1"]
        self.assertTrue(self.content_of(self.salvage(self.members)[0]) == self.written)

    def test_a_member_repairs_any_table_at_its_start(self):
        damaged = self.members[2]
        for family in ("data", "auth", "meta"):
            self.assertEqual(damaged.stop(), 0)
            damaged.log_path.write_text("")
            for path in damaged.data_dir.glob("state/*.sst"):
                if b"name" + family.encode() in path.read_bytes():
                    flip(path, 10)
            damaged.start()
            self.await_log(damaged, REPLACED)
            self.expect_all_keys([damaged])

    def test_the_scrub_finds_damage_that_no_client_reads(self):
        damaged, overwritten = self.members[1], self.written["new7"]
        self.put(damaged, "new7", 5000)
        self.assertEqual(damaged.stop(), 0)
        path = flip_in(damaged, "state/*.blob", overwritten)
        (damaged.data_dir / "scrub").unlink(missing_ok=True)
        damaged.start()
        self.await_log(damaged, REPLACED)
        self.assertIn(f"{path} is damaged", logged(damaged))
        self.assertTrue((damaged.data_dir / "replaced-state" / path.name).exists())
        self.expect_intact(self.members)


if __name__ == "__main__":
    main()
