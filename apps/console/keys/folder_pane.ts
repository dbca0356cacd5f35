// Lists one level under a prefix, a page at a time.

import { type Access, currentAccess, readLimit } from "../api/access";
import { clip, covers, prefixRange } from "../api/key_range";
import { type Entry, type Level, list } from "../api/kv";
import { monitor } from "../api/monitor";
import { isReadOnly } from "../api/read_only";
import { href } from "../route";
import { type Bytes, label } from "../text/bytes";
import { formatNumber, formatSize, plural } from "../text/format";
import { command } from "../ui/command";
import { type Child, h, patch } from "../ui/dom";
import { poll } from "../ui/poll";
import { button, emptyState, failureNotice, gauge, leaseLink, loading, pager, table } from "../ui/widgets";
import { createKey } from "./change_dialog";
import { confirmDeletePrefix } from "./delete_prefix";
import { pathHeader } from "./path_header";

const PAGE = 100;

function entryLink(folder: Bytes, entry: Entry): Child {
  const name = label(entry.key.slice(folder.length)) || h("em", {}, "(empty name)");
  const target = href("keys", entry.folder ? { prefix: entry.key } : { key: entry.key });
  return h("a", { class: `key ${entry.folder ? "folder" : "leaf"}`, href: target }, name);
}

/** `count` is the number of keys on all pages, at any depth. */
function entryTables(folder: Bytes, entries: Entry[], count: number): Child {
  const folders = entries.filter((entry) => entry.folder)
    .map((entry) => [entryLink(folder, entry), gauge(entry.count, count, formatNumber)]);
  const keys = entries.filter((entry) => !entry.folder).map((entry) => [
    entryLink(folder, entry), formatSize(entry.valueSize), `${entry.version}`, `${entry.modRevision}`,
    entry.lease === 0n ? h("span", { class: "muted" }, "None") : leaseLink(entry.lease),
  ]);
  return h("div", { class: "scroll" },
    folders.length > 0 && table("entries", ["Folder", ">Keys"], folders),
    keys.length > 0 && table("entries", ["Key", ">Size", ">Version", ">Revision", "Lease"], keys));
}

/** `changed` is called after each write that the pane makes. */
export function folderPane(signal: AbortSignal, prefix: Bytes, changed: () => void): HTMLElement {
  const range = prefixRange(prefix);
  const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
  const header = h("div", {}, pathHeader("keys", prefix, "\u00a0"));
  const failure = h("div", { role: "alert" });
  const body = h("section", { class: "card" }, loading());
  /** The token of each page up to the wanted one. */
  let pages = [""];
  let loaded: { pages: string[]; revision: number | undefined; access: Access } | undefined;

  const written = () => {
    loaded = undefined;
    refresh();
    changed();
  };
  const turnTo = (wanted: string[]) => () => {
    pages = wanted;
    refresh();
    header.scrollIntoView({ block: "nearest" });
  };

  const render = (level: Level, count: number, shown: string[], access: Access) => {
    const limit = readLimit(access, prefix);
    const readsAll = limit === "";
    const writable = isReadOnly() ? [] : access.write;
    const summary = plural(count, "key") + (prefix === folder ? "" : " with this prefix") + limit;
    patch(header, pathHeader("keys", prefix, summary,
      h("a", { class: "button", href: href("size", { prefix }) }, "Size map"),
      h("a", { class: "button", href: href("log", { prefix }) }, "Log"),
      readsAll && h("a", { class: "button", href: href("live", { prefix }) }, "Follow"),
      prefix !== "" && count > 0 && readsAll && covers(writable, range)
      && button("Delete all…", () => { confirmDeletePrefix(prefix, written); }, "danger"),
      clip(writable, range).length > 0 && button("New key", () => { createKey(prefix, written); }, "primary")));
    if (count === 0) {
      patch(body, readsAll
        ? emptyState(prefix ? "No keys have this prefix" : "The store is empty",
          "Create a key here, or run ", command("put KEY VALUE"), ".")
        : emptyState("No keys that you may read", "Keys outside your user's roles are neither listed nor counted."));
      return;
    }
    patch(body,
      entryTables(folder, level.entries, count),
      pager(`Page ${shown.length}`,
        shown.length > 1 && turnTo(shown.slice(0, -1)), level.nextPage !== "" && turnTo([...shown, level.nextPage])));
  };

  const refresh = poll(signal, 3000, async () => {
    const access = await currentAccess();
    const wanted = { pages, revision: monitor.report?.revision, access };
    if (loaded?.pages === pages && loaded.revision === wanted.revision && loaded.access === access) return;
    loaded = wanted;
    const level = await list(prefix, PAGE, wanted.pages.at(-1));
    const { count } = wanted.pages.length === 1 ? level : await list(prefix, 1);
    patch(failure);
    render(level, count, wanted.pages, access);
  }, (error) => {
    loaded = undefined;
    patch(failure, failureNotice(error));
  });
  return h("div", { class: "stack" }, header, failure, body);
}
