"""The Leases and Locks views of the console."""

from console_case import LARGE_ID, ConsoleCase, main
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


if __name__ == "__main__":
    main()
