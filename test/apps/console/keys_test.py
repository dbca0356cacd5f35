"""Browsing, changing and restoring keys in the console."""

import json

from console_case import NAMES, ConsoleCase, main
from console_page import encode
from selenium.webdriver.common.keys import Keys


class KeysView(ConsoleCase):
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
        self.page.see("dialog", "Nothing was changed")
        self.assert_ignores_second_clicks("Delete 3 keys")
        self.assertIsNotNone(self.client.get("/doomed/a"))
        self.page.confirm("Delete 3 keys")
        self.assertIsNone(self.client.get("/doomed/late"))
        self.assertIsNotNone(self.client.get("/doomed0"))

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

    def test_history_shows_authors_and_the_end_of_a_lease(self):
        lease = self.client.call("lease/grant", TTL=900)["ID"]
        self.client.put("/authored", "v", lease=lease)
        self.open_key("/authored", "v")
        self.page.see(".versions .author", "127.0.0.1")
        self.client.call("lease/revoke", ID=lease)
        self.page.see(".versions .author", "127.0.0.1 · lease revoked")
        self.assertRegex(self.page.texts(".versions .author")[1], r"^20\d\d-\d\d-\d\d [\d:]{8} [+-]\d{4} · 127.0.0.1$")

    def test_a_link_to_an_old_version_names_its_revision(self):
        revisions = [self.client.put("/linked", f"value {number}") for number in range(1, 21)]
        self.page.open("log", prefix="/linked")
        self.page.click("/linked", ".log tr:nth-last-child(2) a")
        self.page.see_all(".history del, .history ins", ["value 1", "value 2"])
        self.page.see(".toolbar strong", f"Version 2, revision {revisions[1]}")

    def test_a_conflict_and_the_history_show_all_of_a_long_change(self):
        self.client.put("/long", "original")
        self.open_key("/long", "original")
        self.page.click("Edit")
        self.page.fill("textarea", "mine")
        lines = [f"line {number}" for number in range(700)]
        self.client.put("/long", "\n".join(lines))
        self.page.click("Save")
        self.page.click("Show more")
        self.page.see_all("dialog ins", lines)
        self.page.confirm("Cancel")
        self.page.click("Show more", ".history button")
        self.page.see_all(".history ins", lines)

    def test_a_conflict_shows_the_change_of_a_visible_secret(self):
        def put(token):
            self.client.put("/secret", json.dumps({"kind": "Secret", "data": {"token": token}}))

        put("first")
        self.open_key("/secret", "(hidden)")
        self.page.click("Show values")
        self.page.see(".value pre", "first")
        self.page.click("Edit")
        put("theirs")
        self.page.click("Save")
        self.page.see("dialog ins", "theirs")

    def test_the_focus_follows_a_link_that_a_refresh_moves(self):
        def focused():
            return self.browser.switch_to.active_element

        self.client.put_all(["/moving/b", "/moving/c"])
        self.page.open("keys", prefix="/moving/")
        self.page.see_all(NAMES, ["b", "c"])
        self.browser.execute_script("document.querySelector('.entries a').focus()")
        self.client.put("/moving/a", "v")
        self.page.see_all(NAMES, ["a", "b", "c"])
        self.assertEqual(focused().text, "b")
        self.client.call("kv/deleterange", key=encode("/moving/b"))
        self.page.see_all(NAMES, ["a", "c"])
        self.assertNotEqual(focused().tag_name, "a")


if __name__ == "__main__":
    main()
