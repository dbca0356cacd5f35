"""The end of a Raft log is unreadable. Usage: log_tail_test.py TROUPE TROUPECTL"""

import time

from damage_case import BLOCK, Cluster, DamageCase, ctl, flip_in, logged, main, wait_until

QUICK = ["--heartbeat-interval=30", "--election-timeout=300"]


def tear(member, value):
    """Damages the batch that holds `value`, and removes what was written after it, as a power cut would."""
    path = flip_in(member, "log/*.seg", value)
    content = path.read_bytes()
    end = (content.rindex(value[-16:]) + 100) // BLOCK * BLOCK + BLOCK
    path.write_bytes(content[:end] + bytes(len(content) - end))
    (member.data_dir / "log-end").unlink(missing_ok=True)


class LogTail(DamageCase):
    def test_one_damaged_tail_elects_no_leader_without_the_write(self):
        a, b, c = self.found(3, QUICK).leader_first()
        c.kill()
        self.put(a, "acknowledged")
        Cluster([a, b]).kill()
        tear(b, self.written["acknowledged"])
        # The second start finds the unreadable batch overwritten.
        for _ in range(2):
            b.start()
            c.start()
            self.expect_no_leader([b, c])
            Cluster([b, c]).kill()
        self.assertIn("It may have been acknowledged", logged(b))
        Cluster([a, b, c]).start()
        self.expect_all_keys([a, b, c])

    def test_any_two_of_three_elect_after_a_power_cut_tore_every_tail(self):
        members = self.found(3, QUICK)
        self.put(members[0], "before")
        self.put(members[0], "torn")
        members.settle()
        members.kill()
        for member in members:
            tear(member, self.written["torn"])
        self.written["torn"] = None
        Cluster(members[1:]).start()
        self.put(members[1], "after")
        members[0].start()
        self.expect_all_keys(members)

    def test_a_follower_fetches_damaged_entries_from_a_leader_that_counts_on_them(self):
        members = self.found(3, QUICK).leader_first()
        for number in range(5):
            self.put(members[0], f"key{number}")
        members.settle()
        members[2].kill()
        flip_in(members[2], "log/*.seg", self.written["key2"])
        members[2].start()
        self.expect_all_keys(members)
        self.assertEqual(members[2].stop(), 0)
        members[2].start()
        self.expect_all_keys(members)

    def test_logs_with_different_holes_elect_no_leader_and_salvage_joins_them(self):
        members = self.found(3, QUICK)
        for number in range(5):
            self.put(members[0], f"key{number}")
        members.settle()
        members.kill()
        for number, member in enumerate(members):
            flip_in(member, "log/*.seg", self.written[f"key{number}"])
            member.start()
        self.expect_no_leader(members)
        self.assertIn("cannot read the end of its Raft log", ctl("--endpoints", members[0].address, "status").stdout)
        members.kill()
        self.expect_complete_salvage(members)

    def test_a_founder_that_lost_the_entries_of_its_new_peers_does_not_lead_alone(self):
        members = self.found(1, QUICK)
        [founder] = members
        self.put(founder, "early")
        for name in "m2", "m3":
            members.append(self.joiner(name, members, is_learner=False))
            self.put(members[-1], name)
        members.settle()
        wait_until(lambda: members[-1].peer_url.encode() in (founder.data_dir / "members").read_bytes(), "its peers")
        members.kill()
        flip_in(founder, "log/*.seg", self.written["early"])
        founder.start()
        self.expect_no_leader([founder])
        founder.kill()
        founder.arguments.append("--force-new-cluster")
        self.expect_refusal(founder, "--force-new-cluster would lose", "troupectl salvage")
        founder.arguments.pop()
        members.start()
        self.expect_all_keys(members)

    def test_a_lone_member_says_that_a_write_may_be_lost(self):
        members = self.found(1)
        self.put(members[0], "last")
        members.kill()
        tear(members[0], self.written["last"])
        members.start()
        self.assertRegex(logged(members[0]), r'"level":"error".*an acknowledged write is lost')

    def expect_no_leader(self, members):
        """For ten election timeouts, twice the grace period of torn tails."""
        for member in members:
            wait_until(lambda member=member: member.polled_metric("process_start_time_seconds"), "the start")
        deadline = time.monotonic() + 3
        while time.monotonic() < deadline:
            self.assertEqual(Cluster(members).leaders(), [])
            time.sleep(0.1)


if __name__ == "__main__":
    main()
