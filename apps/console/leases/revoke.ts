// The dialog that revokes a lease. A revocation cannot be conditional, so the keys are checked just before it.

import { type Lease, readLease, revokeLease } from "../api/leases";
import { formatLease, plural } from "../text/format";
import { Dialog } from "../ui/dialog";
import { h, replace } from "../ui/dom";
import { keyList, notice, toast } from "../ui/widgets";

const LISTED_KEYS = 100;

export function confirmRevoke(lease: Lease, written: () => void): void {
  const body = h("div", { class: "stack" });
  const describe = ({ keys }: Lease) => {
    replace(body,
      h("p", {}, "This deletes ", h("strong", {}, plural(keys.length, "key")), ", and releases the lease's locks."),
      keyList(keys.slice(0, LISTED_KEYS), keys.length));
    return new Set(keys);
  };
  let seen = describe(lease);
  const dialog = new Dialog({
    title: `Revoke lease ${formatLease(lease.id)}?`,
    body,
    action: "Revoke",
    destructive: true,
    submit: async () => {
      const current = await readLease(lease.id);
      if (current?.keys.some((key) => !seen.has(key))) {
        seen = describe(current);
        dialog.cancel.focus();
        dialog.show(notice("warn", "The lease has further keys", "Check the new list, and confirm again."));
        return;
      }
      if (current) await revokeLease(lease.id);
      written();
      dialog.close();
      toast(current ? "Revoked the lease" : "The lease has already ended");
    },
  });
}
