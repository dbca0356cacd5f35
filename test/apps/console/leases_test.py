"""The Leases and Locks views of the console."""

from console_case import LARGE_ID, MARKUP, ConsoleCase, main
from console_page import encode


class Leases(ConsoleCase):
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

    def grant(self, *keys, **options):
        lease = self.client.call("lease/grant", TTL=900, **options)["ID"]
        for key in keys:
            self.client.put(key, "v", lease=lease)
        return int(lease)

    def test_finds_a_lease_by_each_form_of_its_id(self):
        for lease in self.grant(), self.grant(ID=1234), self.grant(ID=-77):
            self.page.open("leases")
            for text in f"{lease:x}", f"{lease:#X}", f"{lease}":
                self.page.fill("[aria-label='Lease ID']", text + "\n")
                self.page.see(".page-header p", f"Lease {text} ")
                self.assertEqual([int(each, 16) for each in self.page.texts(".leases .id")], [lease])
        self.page.fill("[aria-label='Lease ID']", "0x1234\n")
        self.page.see(".empty", "No such lease")

    def test_revokes_a_lease_after_naming_all_its_keys(self):
        lease = self.grant(f"/revoked/{MARKUP}")
        self.page.open("leases", id=f"{lease:x}")
        self.page.see(".leases a.key", "/revoked/")
        self.page.click("Read-only")
        self.page.see_all(".leases button", [])
        self.page.click("Read-only")
        self.page.click("Revoke")
        self.page.see_all("dialog li", [f"/revoked/{MARKUP}"])
        self.client.put("/revoked/late", "v", lease=str(lease))
        self.page.click("Revoke")
        self.page.see_all("dialog li", [f"/revoked/{MARKUP}", "/revoked/late"])
        self.assert_ignores_second_clicks("Revoke")
        self.assertIsNotNone(self.client.get("/revoked/late"))
        self.page.confirm("Revoke")
        self.assertIsNone(self.client.get("/revoked/late"))
        self.page.see(".empty", "No such lease")

    def test_a_retry_finds_the_lease_revoked(self):
        self.page.open("leases", id=f"{self.grant('/retried'):x}")
        self.page.see(".leases a.key", "/retried")
        self.page.click("Revoke")
        self.page.lose_response("lease/revoke")
        self.page.click("Revoke")
        self.page.see("dialog", "The outcome is unknown")
        self.page.confirm("Revoke")
        self.page.see("#toast", "The lease has already ended")

    def test_a_user_revokes_only_a_lease_whose_keys_it_may_write(self):
        own, mixed = self.grant("/team/own/a"), self.grant("/team/own/b", "/team/secret/c")
        self.grant("/team/shared/d")
        self.enable_auth()
        self.page.open("leases")
        self.page.log_in(MARKUP, "secret")
        self.page.see_all(".leases a.key", ["/team/own/a", "/team/own/b", "/team/shared/d"])
        self.assertEqual(self.page.texts(".leases td:last-child"), ["Revoke…", "Revoke…", ""])
        self.page.click("Revoke", f"[aria-label$='{mixed:x}']")
        self.page.click("Revoke")
        self.page.see("dialog", "does not have permission")
        self.page.confirm("Cancel")
        self.page.click("Revoke", f"[aria-label$='{own:x}']")
        self.page.confirm("Revoke")
        self.page.see_all(".leases a.key", ["/team/own/b", "/team/shared/d"])


if __name__ == "__main__":
    main()
