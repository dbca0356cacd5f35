"""What the console says to a user with limited permissions."""

from console_case import MARKUP, ConsoleCase, main


class Users(ConsoleCase):
    def test_the_first_login_drops_what_the_anonymous_user_saw(self):
        self.client.put_all(["/team/own/a", "/team/secret/c"])
        for view in "size", "log", "live":
            self.page.open(view, prefix="/team/")
            if view == "live":
                self.page.see("#follow-state", "Following")
                self.client.put("/team/secret/c", "v")
            self.page.see("main", "/team/secret/")
            self.enable_auth()
            self.page.log_in(MARKUP, "secret")
            self.page.see_all("#login", [])
            self.assertNotIn("secret", self.page.texts("main")[0])
            self.page.see("main", "/team/own/")
            self.assertNotIn("secret", self.page.texts("main")[0])
            self.doCleanups()

    def test_unreadable_keys_are_not_called_absent(self):
        lease = int(self.client.call("lease/grant", TTL=900)["ID"])
        self.client.put(f"/team/secret/{lease:x}", "", lease=str(lease))
        self.enable_auth()
        self.page.open("leases", id=f"{lease:x}")
        self.page.log_in(MARKUP, "secret")
        self.page.see(".leases td", "None that you may read")
        for view, text in (("log", "No changes of keys"), ("size", "No keys or history"), ("keys", "No keys"),
                           ("locks", "No locks or elections")):
            self.page.open(view, prefix="/team/secret/")
            self.page.see(".empty", f"{text} that you may read")

    def test_a_lost_leader_is_not_called_a_missing_permission(self):
        self.enable_auth()
        self.page.open("keys", prefix="/team/secret/")
        self.page.log_in(MARKUP, "secret")
        self.page.see(".empty", "No keys that you may read")
        with self.stopped(*self.members[1:]):
            self.page.see("#banner", "no leader")
            self.page.open("locks")
            self.page.see(".empty", "No locks or elections that you may read")
            self.browser.refresh()
            for view in "locks", "leases":
                self.page.open(view)
                self.page.see("main .notice", "Your roles cannot be read until this member reaches a leader")
            self.page.open("keys", prefix="/team/secret/")
            self.page.see(".empty", "No keys that you may read")
        self.client.token = self.client.call("auth/authenticate", name="root", password="secret")["token"]


    def test_the_login_form_shows_an_outage(self):
        self.enable_auth()
        self.page.open("cluster")
        self.page.see("#login form")
        self.assertEqual(self.page.texts("#login .notice"), [])
        with self.stopped(*self.members[1:]):
            self.page.see("#login .notice.bad", "quorum")
            self.browser.refresh()
            self.page.see("#login .notice.bad", "quorum")
        self.page.see_all("#login .notice", [])
        self.client.token = self.client.call("auth/authenticate", name="root", password="secret")["token"]


if __name__ == "__main__":
    main()
