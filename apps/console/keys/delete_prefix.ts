// The dialog that deletes a prefix. It deletes only keys that were there, unchanged, when it counted them.

import { messageOf } from "../api/http";
import { prefixRange } from "../api/key_range";
import { deletePrefix, readRange } from "../api/kv";
import type { Bytes } from "../text/bytes";
import { plural } from "../text/format";
import { Dialog } from "../ui/dialog";
import { h, replace } from "../ui/dom";
import { button, keyList, keyText, notice, toast } from "../ui/widgets";

const EXAMPLES = 5;

export function confirmDeletePrefix(prefix: Bytes, written: () => void): void {
  const summary = h("div", { class: "stack" }, h("p", { class: "muted" }, "Counting…"));
  let countedAt = 0n;

  const count = async (): Promise<void> => {
    dialog.confirm.disabled = true;
    try {
      const found = await readRange(prefixRange(prefix), { keys_only: true, limit: EXAMPLES });
      countedAt = found.revision;
      replace(summary,
        h("p", {}, "This deletes ", h("strong", {}, plural(found.count, "key")), " under ", keyText(prefix), "."),
        keyList(found.kvs.map((kv) => kv.key), found.count));
      dialog.confirm.textContent = `Delete ${plural(found.count, "key")}`;
      dialog.confirm.disabled = found.count === 0;
    } catch (error) {
      replace(summary, notice("bad", "The keys cannot be counted", messageOf(error),
        button("Try again", () => void count())));
    }
  };

  const dialog = new Dialog({
    title: "Delete all keys with this prefix?",
    body: summary,
    action: "Delete",
    destructive: true,
    submit: async () => {
      const deleted = await deletePrefix(prefix, countedAt);
      written();
      if (deleted === undefined) {
        // The button leaves the focus, so that a repeated Enter cannot confirm a count that the user has not read.
        dialog.cancel.focus();
        await count();
        dialog.show(notice("warn", "Keys were added or changed after the count",
          `${dialog.refusal}. Check the new count, and confirm again.`));
        return;
      }
      dialog.close();
      toast(deleted > 0 ? `Deleted ${plural(deleted, "key")}` : "The keys are already deleted");
    },
  });
  void count();
}
