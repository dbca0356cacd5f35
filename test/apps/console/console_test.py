"""Uses the console in Chromium on a three-member cluster. Usage: console_test.py TROUPE [unittest arguments]"""

import json
import sys
import tempfile
import unittest
from pathlib import Path

from console_page import Gateway, Page, encode
from selenium.webdriver.common.keys import Keys

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from browser import start_browser  # noqa: E402
from server_process import founding, wait_until  # noqa: E402

MARKUP = "<img src=x onerror=alert(1)><script>alert(2)&amp;"
MEMBER_MARKUP = "<i>m3<img>"
LARGE_ID = 2**62 + 1  # not a double
NAMES = ".entries td:first-child"
CHANGED_KEYS = ".changes td:nth-child(4)"


def field(number, *parts):
    """A protobuf field of fewer than 16,384 bytes."""
    data = b"".join(part.encode() if isinstance(part, str) else part for part in parts)
    high, low = divmod(len(data), 128)
    return bytes([number << 3 | 2, *([low | 128, high] if high else [low])]) + data


def kubernetes_object(kind, name, *fields):
    return b"k8s\0" + field(1, field(1, "v1"), field(2, kind)) + field(2, field(1, field(1, name)), *fields)


class Console(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        flags = ["--bcrypt-cost=4", "--election-timeout=5000", "--warning-unary-request-duration=1us"]
        cls.members = founding(3, sys.argv[1], directory, flags)
        cls.members[2].name = MEMBER_MARKUP
        for member in cls.members:
            member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in cls.members)
        cls.enterClassContext(cls.members)
        cls.browser = start_browser(directory / "profile")
        cls.addClassCleanup(cls.browser.quit)
        cls.page = Page(cls.browser, cls.members[0])
        cls.client = Gateway(cls.members[1])

    def tearDown(self):
        # Script errors and breaches of the Content Security Policy appear here. Refused requests are normal.
        problems = [line for line in self.browser.get_log("browser")
                    if line["source"] != "network" and line["level"] in ("SEVERE", "WARNING")]
        self.browser.execute_script("for (const each of document.querySelectorAll('dialog.write')) each.close()")
        self.assertEqual(problems, [])
        self.assertEqual(self.browser.get_cookies(), [])

    def assert_no_markup(self):
        self.assertIsNone(self.browser.execute_script("return document.querySelector('main :is(img, script, i)')"))

    def open_key(self, key, value):
        self.page.open("keys", key=key)
        self.page.see(".value pre", value)

    def test_browses_folders_with_counts_and_pages(self):
        self.client.put_all([f"/browse/many/{n:03}" for n in range(250)])
        self.client.put("/browse/json", '{"id":12345678901234567890,"e":1.0}')
        self.page.open("keys", prefix="/browse/")
        self.page.see_all(NAMES, ["many/", "json"])
        self.assertNotIn("", self.page.texts(".entries td"))
        self.page.see("[role=treeitem]", "browse/251")
        self.page.click("many/", "[role=treeitem] .label")
        self.page.see(".page-header", "250 keys")
        for first, end in ((100, 200), (200, 250)):
            self.page.click("Next")
            self.page.see_all(NAMES, [f"{n:03}" for n in range(first, end)])
        self.page.click("249", ".entries a")
        self.page.see("[aria-selected=true]", "249")
        self.open_key("/browse/json", '{\n  "id": 12345678901234567890,\n  "e": 1.0\n}')
        self.page.click("Hex")
        self.page.see(".value pre", "00000000  7b 22 69 64")

    def test_creates_edits_and_deletes_a_key(self):
        self.page.open("keys", prefix="/edit/")
        self.page.see("h1", "/edit/")
        self.page.click("New key")
        self.page.press("new", Keys.TAB * 4, "grün")
        self.page.confirm("Create")
        self.assertEqual(self.client.value("/edit/new"), "grün".encode())
        lease = self.client.call("lease/grant", TTL=900)["ID"]
        self.client.put("/edit/new", "a\r\nb", lease=lease)
        self.page.see(".page-header", "version 2")
        self.page.click("Edit")
        self.page.press("first\n")
        self.page.confirm("Save")
        self.assertEqual(self.client.value("/edit/new"), b"first\r\na\r\nb")
        self.assertEqual(self.client.get("/edit/new")["lease"], lease)
        self.page.see(".page-header", "version 3")
        self.page.click("Delete")
        self.page.confirm("Delete")
        self.page.see(".empty", "This key does not exist")
        self.assertIsNone(self.client.get("/edit/new"))

    def test_a_conflict_shows_the_other_change_and_keeps_the_draft(self):
        self.client.put("/conflict", "original")
        self.open_key("/conflict", "original")
        self.page.click("Edit")
        self.page.fill("textarea", "mine")
        self.client.put("/conflict", "theirs")
        self.page.click("Save")
        self.page.see_all("dialog del, dialog ins", ["original", "theirs"])
        self.page.press(Keys.ESCAPE)
        self.assertEqual(self.page.field("textarea").get_property("value"), "mine")
        self.assertEqual(self.client.value("/conflict"), b"theirs")
        self.page.confirm("Replace it")
        self.assertEqual(self.client.value("/conflict"), b"mine")

    def assert_ignores_second_clicks(self, *buttons):
        for text in (*buttons, "Cancel"):
            self.page.second_click(text)
            # A write would be in flight, or would have closed the dialog.
            self.assertEqual(len(self.page.texts("dialog:not([aria-busy=true])")), 1, text)

    def test_a_double_click_stops_at_a_new_conflict(self):
        for opener, action, override, result in (
            ("Edit", "Save", "Replace it", b"mine"),
            ("Delete…", "Delete", "Delete it anyway", None),
            ("Restore this version", "Restore", "Restore anyway", b"first"),
            ("Create", "Create", "Replace it", b"mine"),
        ):
            key = f"/double/{action}"
            if opener == "Create":
                self.page.open("keys", key=key)
                self.page.see(".empty", "This key does not exist")
            else:
                for value in "first", action:
                    self.client.put(key, value)
                self.open_key(key, action)
            if action == "Restore":
                self.page.click("Version 1")
            self.page.click(opener)
            if result == b"mine":
                self.page.fill("textarea", "mine")
            self.assert_ignores_second_clicks(action)
            for clicked, theirs in (action, "seen"), (override, "unseen"):
                self.client.put(key, theirs)
                self.page.click(clicked, "dialog footer button" if clicked == action else "button")
                self.page.see_all("dialog .status ins", [theirs])
            self.assert_ignores_second_clicks(override)
            self.assertEqual(self.client.value(key), b"unseen")
            self.page.confirm(override)
            self.assertEqual(self.client.value(key), result)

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

    def test_restores_an_old_version_and_a_deleted_key(self):
        for value in ("one", "two", "three"):
            revision = self.client.put("/restore", f"same\n{value}")
        self.open_key("/restore", "three")
        self.page.click("Version 2")
        self.page.see_all(".history del, .history ins", ["one", "two"])
        self.page.click("Restore this version")
        self.page.confirm("Restore")
        self.assertEqual(self.client.value("/restore"), b"same\ntwo")

        self.client.call("kv/deleterange", key=encode("/restore"))
        self.client.call("kv/compaction", revision=revision)
        self.browser.refresh()
        self.page.see_all(".versions a > :first-child", ["Deleted", "Version 4", "Version 3"])
        self.page.see(".versions", "compacted")
        self.page.click("Version 3")
        self.page.see(".history", "Nothing to compare with")
        self.page.click("Restore this version")
        self.page.confirm("Restore")
        self.assertEqual(self.client.value("/restore"), b"same\nthree")
        self.page.click("Search further back")
        self.page.see_all(".versions a > :first-child", ["Version 1", "Deleted", "Version 4", "Version 3"])

    def test_deleting_a_prefix_asks_again_after_a_change(self):
        self.client.put_all(["/doomed/a", "/doomed/b/c", "/doomed0"])
        self.page.open("keys", prefix="/doomed/")
        self.page.see_all(NAMES, ["b/", "a"])
        self.page.click("Delete all")
        self.page.see("dialog", "This deletes 2 keys")
        self.client.put("/doomed/late", "v")
        self.page.click("Delete 2 keys")
        self.page.see("dialog", "Nothing was deleted")
        self.assert_ignores_second_clicks("Delete 3 keys")
        self.assertIsNotNone(self.client.get("/doomed/a"))
        self.page.confirm("Delete 3 keys")
        self.assertIsNone(self.client.get("/doomed/late"))
        self.assertIsNotNone(self.client.get("/doomed0"))

    def test_markup_stays_text(self):
        self.page.open("live", prefix="/markup/")
        self.page.see("#follow-state", "Following")
        self.client.put(f"/markup/{MARKUP}", MARKUP)
        self.page.see_all(".changes .key", [f"/markup/{MARKUP}", MARKUP])
        self.page.click("/markup/", ".changes a")
        for selector in ("h1", ".value pre", ".history ins", "[role=treeitem]"):
            self.page.see(selector, MARKUP)
        self.assert_no_markup()
        self.page.open("cluster")
        self.page.see(".members .name", MEMBER_MARKUP)

    def test_decodes_kubernetes_objects_as_text(self):
        for image in ("old", "new\u202e"):
            self.client.put("/k8s/pod", kubernetes_object("Pod", MARKUP, field(2, field(7, image))))
        self.open_key("/k8s/pod", f'"kind": "Pod",\n  "metadata": {{\n    "name": "{MARKUP}"')
        self.page.see_all(".history del, .history ins", ['    "7": "old"', r'    "7": "new\xe2\x80\xae"'])
        self.assert_no_markup()
        self.page.click("Hex")
        self.page.see(".value pre", "6b 38 73 00")

    def test_hides_secrets_until_asked(self):
        def see_without_secret(selector, text):
            self.page.see(selector, text)
            self.assertNotIn("hunter", self.browser.page_source)

        self.page.open("live", prefix="/secrets/")
        self.page.see("#follow-state", "Following")
        self.client.put("/secrets/json", json.dumps({"kind": "Secret", "data": {"token": "hunter0"}}))
        for password in ("hunter1", "hunter2"):
            data = field(2, field(1, "pw"), field(2, password))
            self.client.put("/secrets/db", kubernetes_object("Secret", "db", data))
        self.page.see_all(".changes td:nth-child(5)", ["(Kubernetes Secret)"] * 3)
        self.open_key("/secrets/db", '"pw": "(hidden)"')
        see_without_secret(".history", "Only hidden values")
        self.assertNotIn("Hex", self.page.texts("button"))
        self.assertEqual(self.page.texts("button:disabled"), ["Edit"])
        self.page.click("Version 1")
        self.page.click("Restore this version")
        see_without_secret("dialog", "Only hidden values")
        self.page.confirm("Cancel")
        self.page.click("Show values")
        self.page.see(".value pre", "hunter2")
        self.page.see(".history ins", "hunter1")

        self.client.call("kv/deleterange", key=encode("/secrets/json"))
        self.page.open("keys", key="/secrets/json")
        see_without_secret(".history ins", '"token": "(hidden)"')
        self.page.click("Show values")
        self.page.see(".history ins", "hunter0")
        self.page.click("Hide values")
        see_without_secret(".history ins", "(hidden)")

    def test_read_only_mode_offers_and_sends_no_write(self):
        self.addCleanup(self.browser.execute_script, "localStorage.clear()")
        self.client.put("/frozen/key", "old")
        self.open_key("/frozen/key", "old")
        self.page.click("Delete")
        first_tab = self.browser.current_window_handle
        self.browser.switch_to.new_window()
        self.browser.get(f"{self.page.url}?read-only#/keys?prefix=/frozen/")
        self.page.see_all(".pane .tools > *", ["Size map", "Log", "Follow"])
        self.browser.close()
        self.browser.switch_to.window(first_tab)
        self.page.see("#banner", "not access control")
        self.page.see_all(".pane .tools > *", ["Read only"])
        self.page.click("Delete")
        self.page.see("dialog", "read-only mode")
        self.assertEqual(self.client.value("/frozen/key"), b"old")
        self.page.confirm("Cancel")
        self.page.click("Read-only")
        self.page.see(".pane .tools", "Edit")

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

    def test_history_shows_authors_and_the_end_of_a_lease(self):
        lease = self.client.call("lease/grant", TTL=900)["ID"]
        self.client.put("/authored", "v", lease=lease)
        self.open_key("/authored", "v")
        self.page.see(".versions .author", "127.0.0.1")
        self.client.call("lease/revoke", ID=lease)
        self.page.see(".versions .author", "127.0.0.1 · lease revoked")
        self.assertRegex(self.page.texts(".versions .author")[1], r"^20\d\d-\d\d-\d\d [\d:]{8} [+-]\d{4} · 127.0.0.1$")

    def test_size_says_that_more_folders_have_a_quota(self):
        self.limit("/many/*/", [f"/many/{n}/k" for n in range(21)])
        self.page.open("size", prefix="/many/")
        self.page.see(".card header", "The 20 fullest")

    def limit(self, pattern, keys):
        """Fills the folders of the keys, and waits until the page's member knows that."""
        self.client.put_all(keys)
        self.client.call("keys/set-quota", quota={"prefix": encode(pattern), "max_keys": 1})
        self.addCleanup(self.client.call, "keys/set-quota", quota={"prefix": encode(pattern)})
        wait_until(lambda: [each.get("state") for each in Gateway(self.members[0]).call("keys/list-quotas")
                            .get("folders", [])] == ["FULL"] * len(keys), "the verdicts")

    def test_log_and_live_show_who_changed_what_under_a_prefix(self):
        self.page.open("live", prefix="/logged/")
        self.page.see("#follow-state", "Following")
        self.client.put(f"/logged/{MARKUP}", "v")
        self.page.see(".changes .author", "127.0.0.1")
        for number in range(300):
            self.client.put(f"/logged/{number}" if number >= 100 else "/not-logged", "v")
        self.client.call("kv/deleterange", key=encode("/logged/100"))
        self.page.open("keys", prefix="/logged/")
        self.page.click("Log", ".pane a")
        self.page.see(".log td", "Delete")
        self.assertEqual(self.page.texts(".log td")[2:5], ["Delete", "/logged/100", "127.0.0.1"])
        self.page.click("Older")
        self.page.see_all(".log a", ["/logged/100", f"/logged/{MARKUP}"])
        self.assert_no_markup()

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

    def test_binary_keys_and_values_survive_links_and_edits(self):
        key = b"/binary/\xff\x00%&#\\" + "\u202e".encode()
        self.client.put(key, bytes(range(256)))
        self.page.open("keys", prefix="/binary/")
        self.page.click(r"\xff\x00%&#\\\xe2\x80\xae", ".entries a")
        self.page.see(".value pre", "fd fe ff")
        self.page.click("Edit")
        self.page.press("2a ")
        self.page.click("Escaped")
        self.page.confirm("Save")
        self.assertEqual(self.client.value(key), b"*" + bytes(range(256)))

    def test_shows_a_large_value_and_its_diff_in_parts(self):
        for letter in "ab":
            self.client.put("/large", "".join(f"{letter}{n:08}\n" for n in range(100_000)))
        self.open_key("/large", "b00000000")
        self.page.see(".value footer", "Showing the first 4%")
        self.page.see_all(".diff .skipped", ["99,800 more lines removed", "99,800 more lines added"])

    def test_follows_with_filter_pause_and_bounds(self):
        self.page.open("live", prefix="/live/")
        self.page.see("#follow-state", "Following")
        self.client.put_all(["/live/a", "/outside", "/live/b"])
        self.page.see_all(CHANGED_KEYS, ["/live/b", "/live/a"])
        self.page.click("Pause")
        self.client.put("/live/c", "needle")
        self.page.fill("[aria-label=Filter]", "needle")
        self.page.see("#follow-counts", "0 matching, of 2 changes")
        self.page.click("Resume")
        self.page.see_all(CHANGED_KEYS, ["/live/c"])
        self.client.put_all([f"/live/{n}" for n in range(600)])
        self.page.see("#follow-counts", "the latest 500 of 603")
        for _ in range(9):
            self.client.put("/live/large", "x" * 1_000_000)
        self.page.see("#follow-counts", "the latest 8 of 612")

        self.page.click("Pause")
        self.client.put("/live/lost", "v")
        self.client.call("kv/compaction", revision=self.client.put("/outside", "v"))
        self.page.until(lambda: self.members[0].metric("etcd_debugging_mvcc_compact_revision")
                        == int(self.client.get("/outside")["mod_revision"]), "the compaction")
        self.page.click("Resume")
        self.page.see(".gap", "Changes may be missing")

    def test_shows_leases_locks_and_elections(self):
        holder, waiter = LARGE_ID + 2, LARGE_ID
        for lease in (holder, waiter):
            self.client.call("lease/grant", ID=str(lease), TTL=900)
            self.client.put(f"/lock/{lease:x}", "", lease=str(lease))
        self.client.call("election/campaign", name=encode("/vote"), lease=str(waiter), value=encode("worker-1"))
        self.page.open("locks")
        self.page.see(".contenders tr", f"Holder/lock/{holder:x}")
        self.page.see(".contenders tr", f"Waiter 1/lock/{waiter:x}")
        self.page.see(".contenders tr", f"Leader/vote/{waiter:x}worker-1")
        self.page.click(f"{waiter:x}")
        self.page.see_all(".leases a.key", [f"/lock/{waiter:x}", f"/vote/{waiter:x}"])
        before = self.page.texts(".countdown")
        self.page.until(lambda: self.page.texts(".countdown") != before, "the countdown")

    def test_browses_and_edits_by_keyboard(self):
        self.client.put_all(["~keys/a", "~keys/b"], "old")
        self.page.open("keys")
        self.browser.refresh()
        self.page.see("[role=treeitem]", "~keys/")
        self.page.press("/", Keys.TAB, Keys.TAB, Keys.END, Keys.ARROW_RIGHT)
        self.page.see_all("[aria-level='3']", ["a", "b"])
        self.page.press(Keys.ARROW_DOWN, Keys.ARROW_DOWN, Keys.ENTER)
        self.page.see(".value pre", "old")
        self.page.press(Keys.TAB * 3, Keys.ENTER)
        self.page.field("textarea").send_keys("not ", Keys.CONTROL, Keys.ENTER)
        self.page.see(".value pre", "not old")
        self.assertEqual(self.client.value("~keys/b"), b"not old")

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

    def test_announces_a_lost_server_and_recovers_without_a_gap(self):
        self.client.put("/lost/key", "old")
        self.open_key("/lost/key", "old")
        self.page.click("Edit")
        self.page.fill("textarea", "draft")
        self.page.open("live", prefix="/lost/")
        self.page.see("#follow-state", "Following")
        self.members[0].kill()
        try:
            self.page.click("Save")
            self.page.see("dialog", "The outcome is unknown")
            self.page.see("#banner", "Cannot reach the server")
            self.client.put("/lost/meanwhile", "v")
        finally:
            self.members[0].start()
            self.members[0].wait_ready()
        self.page.see_all("#banner .notice", [])
        self.page.see(CHANGED_KEYS, "/lost/meanwhile")
        self.page.confirm("Save")
        self.assertEqual(self.client.value("/lost/key"), b"draft")

    def enable_auth(self):
        call = self.client.call
        call("auth/role/add", name="team")
        for kind, folder in (("READWRITE", "/team/own"), ("READ", "/team/shared")):
            permission = {"permType": kind, "key": encode(folder + "/"), "range_end": encode(folder + "0")}
            call("auth/role/grant", name="team", perm=permission)
        for user, role in (("root", "root"), (MARKUP, "team")):
            call("auth/user/add", name=user, password="secret")
            call("auth/user/grant", user=user, role=role)
        call("auth/enable")
        self.client.token = call("auth/authenticate", name="root", password="secret")["token"]
        self.addCleanup(self.browser.get, "about:blank")
        self.addCleanup(Gateway(self.members[0]).get, "/")  # waits until the page's member has disabled auth
        self.addCleanup(call, "auth/role/delete", role="team")
        for user in "root", MARKUP:
            self.addCleanup(call, "auth/user/delete", name=user)
        self.addCleanup(setattr, self.client, "token", None)
        self.addCleanup(call, "auth/disable")

    def test_a_restricted_user_learns_why_its_folder_refuses_a_key(self):
        self.limit("/team/*/", ["/team/own/a", "/team/secret/c"])
        self.enable_auth()
        self.page.open("size")
        self.page.log_in(MARKUP, "secret")
        self.page.see(".notice", "too many keys")
        self.page.see_all(".quotas a", ["/team/own/"])
        self.page.open("cluster")
        self.page.see(".notice", '"/team/own/" uses 100%')
        self.page.see("#health pre", f"troupectl --endpoints={self.members[0].url} --user='{MARKUP}' quota list")
        self.assertNotIn("secret", self.page.texts("main")[0])
        self.page.open("keys", prefix="/team/own/")
        self.page.click("New key")
        self.page.fill("dialog.write input", "/team/own/new")
        self.page.click("Create", "dialog.write button")
        self.page.see("dialog.write .notice", '"/team/own/" uses 100%')
        self.page.confirm("Cancel")
        self.page.open("log", prefix="/team/")
        self.page.see("footer", "Only the role root sees authors")
        self.assertNotIn("secret", self.page.texts("main")[0])
        self.page.click("Log out")

    def test_a_restricted_user_sees_and_changes_only_its_keys(self):
        self.client.put_all(["/team/own/a", "/team/shared/b", "/team/secret/c"], "old")
        self.client.put("/team/own/leased", "v", lease=self.client.call("lease/grant", TTL=900)["ID"])
        self.page.open("keys", prefix="/team/")
        self.page.see(NAMES, "secret/")
        self.page.click("New key")
        self.page.fill("textarea", "early draft")
        self.enable_auth()
        self.page.log_in(MARKUP, "wrong")
        self.page.see("#login", "The user name or password is wrong")
        self.page.log_in(MARKUP, "secret")
        self.page.see_all("#login", [])
        self.assertEqual(self.page.field("textarea").get_property("value"), "early draft")
        self.page.confirm("Cancel")
        self.page.see(".page-header", "3 keys that you may read")
        self.page.see_all(NAMES, ["own/", "shared/"])
        self.page.see("[role=treeitem]", "All keys3")
        self.page.open("keys", key="/team/secret/c")
        self.page.see(".notice", "Your user may not read this key")
        self.open_key("/team/shared/b", "old")
        self.page.see_all(".pane .tools > *", ["Read only"])
        self.page.open("cluster")
        self.page.see_all(".events .empty", ["Only root can see these"] * 2)
        self.page.open("load")
        self.page.see(".notice", "Only root")
        self.page.open("size")
        self.page.see(".page-header", "3 keys that you may read")
        self.page.open("leases")
        self.page.see_all(".leases a.key", ["/team/own/leased"])
        self.page.open("live")
        self.page.click("/team/own/", ".notice a")
        self.page.see("#follow-state", "Following")

        # A new password ends the token. The draft survives the login.
        self.open_key("/team/own/a", "old")
        self.page.click("Edit")
        self.page.fill("textarea", "draft")
        self.client.call("auth/user/changepw", name=MARKUP, password="other")
        self.page.see("#login", "Your session has ended")
        self.page.log_in(MARKUP, "other")
        self.page.see_all("#login", [])
        self.page.confirm("Save")
        self.assertEqual(self.client.value("/team/own/a"), b"draft")
        self.page.click("Log out")
        self.page.see("#login", "requires a user name")
        self.assertEqual(self.page.texts("main"), [""])
        self.page.log_in("root", "secret")
        self.page.open("load")
        self.page.see(".users", MARKUP)
        self.assert_no_markup()


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
