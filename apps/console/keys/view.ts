// The Keys view: the tree, and beside it the selected folder or key.

import { readKey } from "../api/kv";
import { onReadOnlyChange } from "../api/read_only";
import { currentRoute, href, type Route, type View } from "../route";
import type { Bytes } from "../text/bytes";
import { h, replace } from "../ui/dom";
import { keyInput, searchForm } from "../ui/widgets";
import { folderPane } from "./folder_pane";
import { keyPane } from "./key_pane";
import { KeyTree } from "./tree";

/** Opens the key of that name if there is one, and otherwise lists the keys that start with it. */
async function find(text: Bytes): Promise<void> {
  const exists = text !== "" && !text.endsWith("/") && await readKey(text, { keys_only: true }).catch(() => undefined);
  location.hash = href("keys", exists ? { key: text } : { prefix: text });
}

export function keysView(signal: AbortSignal, first: Route): View {
  const tree = new KeyTree(signal);
  const pane = h("div", { class: "pane", tabindex: "-1" });
  const search = searchForm(keyInput("Key or prefix", ""), "Go", (text) => void find(text));
  let paneLifetime = new AbortController();
  let open: { key: Bytes; select: (revision: bigint | undefined) => void } | undefined;
  signal.addEventListener("abort", () => { paneLifetime.abort(); });

  const reopen = (showSecrets = false) => {
    const focused = pane.contains(document.activeElement);
    open = undefined;
    navigate(currentRoute(), showSecrets);
    if (focused) pane.focus();
  };
  const navigate = ({ key, prefix = "", rev = "" }: Route, showSecrets = false) => {
    const revision = /^[1-9]\d{0,17}$/.test(rev) ? BigInt(rev) : undefined;
    if (!key || open?.key !== key) {
      paneLifetime.abort();
      paneLifetime = new AbortController();
      const secrets = { shown: showSecrets, toggle: () => { reopen(!showSecrets); } };
      const shown = key ? keyPane(paneLifetime.signal, key, secrets, tree.refresh) : undefined;
      open = key && shown ? { key, select: shown.select } : undefined;
      replace(pane, shown?.element ?? folderPane(paneLifetime.signal, prefix, tree.refresh));
      pane.scrollTo(0, 0);
      tree.select(key ? { key, folder: false } : { key: prefix, folder: true });
    }
    open?.select(revision);
  };
  navigate(first);
  onReadOnlyChange(signal, reopen);
  return { element: h("div", { class: "browser" }, h("aside", {}, search, tree.element), pane), navigate };
}
