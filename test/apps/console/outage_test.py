"""The console after a lost response, server or leader."""

from console_case import CHANGED_KEYS, ConsoleCase, main


class Outage(ConsoleCase):
    def test_announces_a_lost_server_and_recovers_without_a_gap(self):
        self.client.put("/lost/key", "old")
        self.open_key("/lost/key", "old")
        self.page.click("Edit")
        self.page.fill("textarea", "draft")
        self.page.open("live", prefix="/lost/")
        self.page.see("#follow-state", "Following")
        with self.stopped(self.members[0]):
            self.page.click("Save")
            self.page.see("dialog", "The outcome is unknown")
            self.page.see("#banner", "Cannot reach the server")
            self.client.put("/lost/meanwhile", "v")
        self.page.see_all("#banner .notice", [])
        self.page.see(CHANGED_KEYS, "/lost/meanwhile")
        self.page.confirm("Save")
        self.assertEqual(self.client.value("/lost/key"), b"draft")

    def test_a_retry_after_a_lost_response_does_not_deny_the_first_attempt(self):
        self.client.put_all([f"/retry/{n}" for n in range(5)], "old")
        self.open_key("/retry/0", "old")
        self.page.click("Edit")
        self.page.fill("textarea", "mine")
        self.page.lose_response("kv/txn")
        self.page.click("Save")
        self.page.see("dialog", "The outcome is unknown")
        self.assertEqual(self.client.value("/retry/0"), b"mine")
        self.client.put("/retry/0", "theirs")
        self.page.click("Save")
        self.page.see("dialog", "Only an earlier attempt may have been applied")
        self.page.confirm("Cancel")

        self.page.open("keys", prefix="/retry/")
        self.page.click("Delete all")
        self.page.lose_response("kv/txn")
        self.page.click("Delete 5 keys")
        self.page.see("dialog", "The outcome is unknown")
        self.page.click("Delete 5 keys")
        self.page.see("#toast", "The keys are already deleted")

    def test_a_lock_does_not_count_down_while_the_server_is_lost(self):
        lease = int(self.client.call("lease/grant", TTL=900)["ID"])
        self.client.put(f"/held/{lease:x}", "", lease=str(lease))
        self.page.open("locks", prefix="/held/")
        self.page.see(".countdown", "min")
        self.addCleanup(self.browser.get, "about:blank")
        with self.stopped(self.members[0]):
            self.page.see("#banner", "Cannot reach the server")
            self.browser.execute_script(
                "const now = performance.now.bind(performance); performance.now = () => now() + 1e6;"
                "document.querySelector('.countdown').textContent = 'not redrawn'")
            self.page.see(".countdown", "min")

    def test_views_that_were_opened_without_a_server_recover(self):
        self.client.put("/recover/key", "v")
        for view, selector in ("log", ".log a"), ("size", ".entries a"):
            self.page.open("cluster")
            self.page.see(".members")
            with self.stopped(self.members[0]):
                self.page.open(view, prefix="/recover/")
                self.page.see("main .notice", "cannot be reached")
            self.page.see(selector, "/recover/key")

    def test_an_old_version_that_was_opened_without_a_server_recovers(self):
        for value in "first", "second":
            self.client.put("/versions", value)
        self.open_key("/versions", "second")
        self.page.see(".history ins", "second")
        with self.stopped(self.members[0]):
            self.page.click("Version 1")
            self.page.see(".history .empty", "cannot be reached")
        self.page.see(".history ins", "first")


if __name__ == "__main__":
    main()
