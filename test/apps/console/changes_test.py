"""The Live and Log views of the console."""

from console_case import MARKUP, ConsoleCase, main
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


if __name__ == "__main__":
    main()
