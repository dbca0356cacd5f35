"""The Cluster, Load and Size views of the console."""

import random
import sys
import tempfile
from pathlib import Path

from console_case import MARKUP, NAMES, ConsoleCase, main
from console_page import Gateway, Page, encode
from selenium.webdriver.common.keys import Keys
from server_process import founding, wait_until


class Cluster(ConsoleCase):
    def test_printed_commands_name_the_endpoint(self):
        for view, parameters, words in (("keys", {"prefix": "/nothing/"}, "put KEY VALUE"),
                                        ("locks", {}, "lock NAME"), ("leases", {}, "lease grant 60")):
            for lease in self.client.call("lease/leases").get("leases", []):
                self.client.call("lease/revoke", **lease)
            self.page.open(view, **parameters)
            self.page.see("code", f"troupectl --endpoints={self.members[0].url} {words}")

    def test_commands_on_a_learner_name_the_leader(self):
        home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        leader, learner = pair = founding(2, sys.argv[1], home)
        leader.initial_cluster = f"{leader.name}={leader.peer_url}"
        self.enterContext(leader)
        client = Gateway(leader)
        client.call("cluster/member/add", peerURLs=[learner.peer_url], isLearner=True)
        learner.arguments = ["--initial-cluster-state=existing"]
        self.enterContext(learner)
        self.addCleanup(self.browser.get, "about:blank")
        client.call("maintenance/alarm", action="ACTIVATE", alarm="CORRUPT", memberID=1)
        for member in pair:
            page = Page(self.browser, member)
            page.open("cluster")
            page.see("#health pre", f"troupectl --endpoints={leader.url} endpoint hashkv")
            page.see("#health p", f"'troupectl --endpoints={leader.url} alarm disarm'")

    def test_size_map_shows_live_bytes_and_history_to_scale(self):
        for _ in range(3):
            self.client.put_all([f"/size/{MARKUP}/a", f"/size/{MARKUP}/b"], "x" * 51200)
        self.client.put("/size/still", "x" * 102400)
        Gateway(self.members[0]).get("/")  # waits until the page's member has applied the puts
        self.page.open("size", prefix="/size/")
        self.page.see_all(".size-map .key", [f"{MARKUP}/", "a", "b", "still"])
        self.assertEqual(self.page.texts(".entries tr:first-child td"),
                         [f"/size/{MARKUP}/", "2", "4", "100 KiB", "200 KiB", "300 KiB"])
        tile, row = (self.page.field(f".size-map {each}").size["width"] for each in ("a", ".row"))
        self.assertAlmostEqual(tile / row, 0.75, delta=0.01)
        self.assert_no_markup()
        self.page.click(MARKUP, ".size-map a")
        self.page.see_all(".size-map .key", ["a", "b"])
        self.page.open("size")
        self.page.see("h2", "% of its quota")

    def test_size_map_shows_a_quota_before_and_after_it_is_full(self):
        self.client.call("keys/set-quota", quota={"prefix": encode("/limited/*/"), "max_keys": 5})
        self.addCleanup(self.client.call, "keys/set-quota", quota={"prefix": encode("/limited/*/")})
        for keys, state in ("abcd", "Nearly full"), ("e", "Refuses new keys"):
            self.client.put_all([f"/limited/{MARKUP}/{key}" for key in keys])
            used = "100" if keys == "e" else "80"
            wait_until(lambda used=used: Gateway(self.members[0]).call("keys/list-quotas").get("folders", [{}])[0]
                       .get("percent") == used, "the measurement")
            self.page.open("keys")
            self.page.see(NAMES, "/")
            self.page.open("size", prefix="/limited/")
            self.page.see(".quotas td", state)
            self.page.see(".size-map a", f"{used}% of its quota")
        self.assertEqual(self.page.texts(".quotas td")[:2], [f"/limited/{MARKUP}/", "5 of 5"])
        self.assert_no_markup()

    def test_size_says_that_more_folders_have_a_quota(self):
        self.limit("/many/*/", [f"/many/{n}/k" for n in range(21)])
        self.page.open("size", prefix="/many/")
        self.page.see(".card header", "The 20 fullest")

    def test_load_names_a_lister_on_another_member(self):
        self.client.put_all([f"/{MARKUP}/{n}" for n in range(100)])
        scan = {"request_range": {"key": encode(f"/{MARKUP}/"), "range_end": encode(f"/{MARKUP}0")}}
        self.client.call("kv/txn", success=[scan] * 30)
        self.browser.get(f"{self.members[0].url}/#/load")
        self.page.click("Keys scanned")
        self.page.see(".prefixes", f"/{MARKUP}/")
        scanned = [int(text.replace(",", "")) for text in self.page.texts(".prefixes td:nth-child(4)")]
        self.assertEqual(scanned, sorted(scanned, reverse=True))
        self.page.see(".clients", "127.0.0.1")
        self.assert_no_markup()

    def test_names_the_error_of_a_slow_request(self):
        self.page.open("cluster")
        with self.assertRaisesRegex(AssertionError, "lease not found"):
            Gateway(self.members[0]).put("/failed", "v", lease=1)
        self.page.see(".slow .badge", "Not found")
        self.assertNotIn("Diagnostics/Status", self.page.texts(".slow td"))

    def test_shows_priorities_and_the_witness_of_a_pair(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        (witness,) = self.enterContext(founding(1, sys.argv[1], Path(directory, "witness")))
        pair = founding(2, sys.argv[1], directory, [f"--witness={witness.url}/pair"])
        pair[1].arguments.append("--leader-priority=0")
        page = Page(self.browser, self.enterContext(pair)[0])
        self.addCleanup(self.page.open, "cluster")
        page.open("cluster")
        page.see_all(".members td:nth-child(n+10)", ["100", "ready", "0", "ready"])
        wait_until(pair[0].is_leader, pair.log_tail)
        target = Gateway(pair[1]).call("maintenance/status")["header"]["member_id"]
        Gateway(pair[0]).call("maintenance/transfer-leadership", targetID=target)
        page.see(".card header", "pinned by move-leader")

    def test_shows_a_leader_change_and_a_failed_member(self):
        self.page.open("cluster")
        statuses = {member: Gateway(member).call("maintenance/status") for member in self.members}
        leader = next(each for each, status in statuses.items() if status["leader"] == status["header"]["member_id"])
        successor = self.members[2 if leader is self.members[1] else 1]
        Gateway(leader).call("maintenance/transfer-leadership", targetID=statuses[successor]["header"]["member_id"])
        self.page.see(".members tr", f"{successor.name}Leader")
        self.page.see(".elections tr", f"{successor.name} after {leader.name}")
        successor.kill()
        try:
            self.page.see("#health", f"{successor.name} is unreachable")
            self.page.see("#health", "cannot tolerate a member failure")
            self.page.see("#health pre", f"troupectl --endpoints={self.members[0].url} member")
            self.assert_no_markup()
            self.page.open("load")
            self.page.see(".notice", f"No figures from {successor.name}")
            self.page.open("cluster")
        finally:
            successor.start()
            successor.wait_ready()
        self.page.see_all(".members .badge.bad", [])
        self.page.see_all(".members .badge.info", ["Leader"])

    def test_size_advises_while_the_store_is_full(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        (member,) = self.enterContext(founding(1, sys.argv[1], directory, ["--quota-backend-bytes=1000000"]))
        self.addCleanup(self.browser.get, "about:blank")
        page = Page(self.browser, member)
        page.open("size")
        page.see(".page-header", "0 keys")
        with self.assertRaisesRegex(AssertionError, "space exceeded"):
            for number in range(100):
                Gateway(member).put(f"/full/{number}", random.randbytes(500_000))
        page.see("main .notice", "NOSPACE")
        page.see("main .notice pre", f"troupectl --endpoints={member.url} alarm disarm")

    def test_load_names_a_read_of_all_keys_and_keeps_the_focus_on_it(self):
        def scan(key, end):
            request = {"request_range": {"key": encode(key), "range_end": encode(end)}}
            self.client.call("kv/txn", success=[request] * 100)

        def rank():
            return self.page.texts(".prefixes a").index("(all keys)")

        self.client.put_all([f"/rival/{n}" for n in range(100)])
        scan("\0", "\0")
        self.page.open("load")
        self.page.click("Keys scanned")
        self.page.see(".prefixes a", "(all keys)")
        self.assertNotIn(r"\x00", self.page.texts("main")[0])
        self.browser.execute_script("document.querySelector('.prefixes a[href$=keys]').focus()")
        first_rank = rank()
        self.page.until(lambda: scan("/rival/", "/rival0") or rank() != first_rank, "another order")
        self.page.press(Keys.ENTER)
        self.page.see("h1", "All keys")


if __name__ == "__main__":
    main()
