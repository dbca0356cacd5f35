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


if __name__ == "__main__":
    main()
