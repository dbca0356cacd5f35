"""The Live and Log views of the console."""

from console_case import CHANGED_KEYS, MARKUP, ConsoleCase, main
from console_page import encode


class Changes(ConsoleCase):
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

    def test_older_pages_show_each_change_of_a_large_revision_once(self):
        keys = [f"/paged/{n:03}" for n in range(450)]
        self.client.put_all(keys)
        self.client.call("kv/deleterange", key=encode("/paged/"), range_end=encode("/paged0"))
        self.client.put("/paged/last", "v")
        expected = ["/paged/last", *reversed(keys), *reversed(keys)]
        self.page.open("log", prefix="/paged/")
        for start in range(0, len(expected), 200):
            if start:
                self.page.click("Older")
            self.page.see_all(".log a", expected[start:start + 200])
        self.assertEqual(self.page.texts("footer a"), [])

    def test_live_keeps_its_rows_and_position_while_a_key_is_open(self):
        self.page.open("live", prefix="/back/")
        self.page.see("#follow-state", "Following")
        self.client.put("/back/before", "v")
        self.page.click("/back/before", ".changes a")
        self.page.see(".value pre", "v")
        self.client.put("/back/between", "v")
        self.browser.back()
        self.page.see_all(CHANGED_KEYS, ["/back/between", "/back/before"])
        self.page.click("Pause")
        self.page.click("/back/before", ".changes a")
        self.page.see(".value pre", "v")
        self.browser.back()
        self.page.see("#follow-state", "Paused")

    def test_live_that_was_opened_without_a_server_misses_nothing(self):
        for prefix, pauses in ("/late/", False), ("/paused/", True):
            self.page.open("cluster")
            self.page.see(".members")
            with self.stopped(self.members[0]):
                self.page.open("live", prefix=prefix)
                self.page.see("#follow-state", "Reconnecting")
                if pauses:
                    self.page.click("Pause")
                self.client.put(prefix + "key", "v")
            if pauses:
                self.page.click("Resume")
            self.page.see_all(CHANGED_KEYS, [prefix + "key"])

    def test_live_and_the_history_ask_again_for_authors(self):
        self.page.open("live", prefix="/again/")
        self.page.see("#follow-state", "Following")
        self.page.lose_response("keys/log")
        self.client.put("/again/key", "v")
        self.page.see(".changes .author", "127.0.0.1")
        self.page.lose_response("keys/authors")
        self.page.click("/again/key", ".changes a")
        self.page.see(".versions .author", "127.0.0.1")


if __name__ == "__main__":
    main()
