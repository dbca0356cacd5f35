// The Log view: the changes under a prefix with their authors, newest first, as in `troupectl log`.

import { currentAccess, readLimit } from "../api/access";
import { type LogChange, readLog } from "../api/authors";
import { messageOf } from "../api/http";
import { prefixRange } from "../api/key_range";
import { href, type Route, type View } from "../route";
import { type Bytes, label } from "../text/bytes";
import { h, replace } from "../ui/dom";
import { retry } from "../ui/poll";
import {
  changeBadge, emptyState, keyInput, keyText, loading, notice, pageHeader, searchForm, table,
} from "../ui/widgets";

const MAX_ROWS = 200;

/** Returns the newest `count` changes up to `last`. The server reads forwards, so each attempt starts earlier. */
async function newestChanges(prefix: Bytes, last: bigint, count: number, signal: AbortSignal) {
  let changes: LogChange[] = [];
  for (let span = 256n; ; span *= 4n) {
    const first = last > span ? last - span + 1n : 1n;
    const older: LogChange[] = [];
    const { compacted, showsAuthors, previous } = await readLog(prefixRange(prefix), first, last, signal, (change) => {
      if (older.push(change) > 2 * count) older.splice(0, count);
    });
    changes = [...changes, ...older.reverse()].slice(0, count);
    if (changes.length === count || first <= 1n || first <= compacted) return { changes, compacted, showsAuthors };
    last = previous ?? first - 1n;
    if (previous !== undefined) span = 64n;
  }
}

/** A page starts at revision `rev`, without the `skip` changes of it that newer pages show. */
export function logView(signal: AbortSignal, { prefix = "", rev = "", skip = "" }: Route): View {
  const content = h("section", { class: "card" }, loading());
  const load = async () => {
    const { revision: current } = await readLog(prefixRange(prefix), 1n, 1n, signal, () => undefined);
    const last = /^[1-9]\d*$/.test(rev) && BigInt(rev) < current ? BigInt(rev) : current;
    const start = /^\d+$/.test(skip) ? Number(skip) : 0;
    const end = start + MAX_ROWS;
    const { changes, compacted, showsAuthors } = await newestChanges(prefix, last, end + 1, signal);
    const rows = changes.slice(start, end).map(({ revision, time, author, type, key }) => [
      time, `${revision}`, changeBadge(type),
      h("a", { class: "key", href: href("keys", { key, rev: `${revision}` }) }, label(key)), author,
    ]);
    const next = changes[end]?.revision;
    const shown = end - changes.findIndex(({ revision }) => revision === next);
    const limit = readLimit(await currentAccess(), prefix);
    const notes = [
      limit && `This shows only the keys${limit}.`,
      !showsAuthors && "Only the role root sees authors.",
      next === undefined && compacted > 0n && `The changes before revision ${compacted} are compacted.`,
    ];
    replace(content, rows.length > 0
      ? table("log", ["Time", ">Revision", "Change", "Key", "Author"], rows)
      : emptyState(limit ? `No changes of keys${limit}` : "No changes"),
    h("footer", {}, h("span", { class: "muted" }, notes.filter(Boolean).join(" ")), next !== undefined
      && h("a", { class: "button", href: href("log", { prefix, rev: `${next}`, skip: `${shown || ""}` }) }, "Older")));
  };
  void retry(signal, load, (error) => { replace(content, notice("bad", messageOf(error))); });
  const search = searchForm(keyInput("Prefix", prefix, "Prefix, or empty for all keys"), "Show", (text) => {
    const link = href("log", { prefix: text });
    if (link === location.hash) dispatchEvent(new Event("hashchange"));
    else location.hash = link;
  });
  return {
    element: h("div", { class: "page stack" },
      pageHeader("Log", prefix ? ["Who changed the keys under ", keyText(prefix)] : "Who changed which keys", search),
      content),
  };
}
