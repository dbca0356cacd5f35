"""The console in a phone's window and in a laptop's."""

from console_case import CHANGED_KEYS, MARKUP, ConsoleCase, main

KEY = "/registry/configmaps/kube-system/extension-apiserver"


class Layout(ConsoleCase):
    def resize(self, width):
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                     {"width": width, "height": 800, "deviceScaleFactor": 1, "mobile": False})

    def boxes(self, selector):
        return self.browser.execute_script(
            "return [...document.querySelectorAll(arguments[0])].map((each) => each.getBoundingClientRect().toJSON())",
            selector)

    def assert_fits(self, name):
        with self.subTest(name):
            self.assertEqual(self.browser.execute_script(
                "return document.documentElement.scrollWidth - document.documentElement.clientWidth"), 0)
            controls = self.boxes(":is(#top, .log, .changes, .page-header, .toolbar, dialog) :is(a, button, input)")
            self.assertLessEqual(max(box["right"] for box in controls), 390)
            self.assertTrue(all(box["width"] >= 200 for box in self.boxes(".quotas td:first-child")))
            self.assertLess(max((box["height"] for box in self.boxes("tr")), default=0), 130)

    def test_every_view_fits_a_phone(self):
        self.resize(390)
        lease = int(self.client.call("lease/grant", TTL=900)["ID"])
        self.client.put(f"{KEY}/{lease:x}", "leader", lease=str(lease))
        self.limit("/limited/*/", ["/limited/a-team-with-a-long-name/key"])
        self.enable_auth()
        self.page.open("live")
        self.page.log_in("root", "secret")
        self.page.see("#follow-state", "Following")
        for value in "first", "second":
            self.client.put(KEY, value)
        views = {"live": ".changes a", "cluster": ".members", "load": ".prefixes", "log": ".log", "size": ".quotas",
                 "keys": ".entries", "leases": ".leases", "locks": ".contenders"}
        for view, selector in views.items():
            self.page.open(view)
            self.page.see(selector)
            self.assert_fits(view)
        self.open_key(KEY, "second")
        self.page.see(".history ins", "second")
        self.assert_fits("key")
        self.page.click("Edit")
        self.client.put(KEY, "theirs")
        self.page.click("Save")
        self.page.see("dialog ins", "theirs")
        self.assert_fits("conflict")
        self.page.confirm("Cancel")

    def test_live_shows_whole_keys_and_no_empty_column(self):
        self.resize(1280)
        self.enable_auth()
        self.page.open("live", prefix="/team/own/")
        for user, has_authors in (MARKUP, False), ("root", True):
            self.page.log_in(user, "secret")
            self.page.see("#follow-state", "Following")
            self.client.put_all(["/team/own/" + "k" * length for length in (40, 200)])
            self.page.see(".changes .author", "root@" if has_authors else "")
            cell, author = self.boxes(CHANGED_KEYS)[0], self.boxes(".changes .author")[0]
            long, short = self.boxes(".changes a")
            self.assertLessEqual(long["right"], cell["right"])
            self.assertLess(short["height"], 25)
            self.assertEqual(author["width"] > 0, has_authors)
            self.page.click("Log out")



if __name__ == "__main__":
    main()
