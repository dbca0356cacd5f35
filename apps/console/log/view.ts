// The Log view: the changes under a prefix with their authors, newest first, as in `troupectl log`.

import { currentAccess, readLimit } from "../api/access";
import { type LogChange, readLog } from "../api/authors";
import { messageOf } from "../api/http";
import { prefixRange } from "../api/key_range";
import { href, type Route, type View } from "../route";
import { type Bytes, label } from "../text/bytes";
import { withConnection } from "../ui/command";
import { h, replace } from "../ui/dom";
import {
  changeBadge, emptyState, keyInput, keyText, loading, notice, pageHeader, searchForm, table,
} from "../ui/widgets";

const MAX_ROWS = 200;

/** Returns the newest changes up to `last`. The server reads forwards, so each attempt starts further back. */
async function newestChanges(prefix: Bytes, last: bigint, signal: AbortSignal) {
  let changes: LogChange[] = [];
  for (let span = 256n; ; span *= 4n) {
    const first = last > span ? last - span + 1n : 1n;
    const older: LogChange[] = [];
    const { compacted, showsAuthors, previous } = await readLog(prefixRange(prefix), first, last, signal, (change) => {
      if (older.push(change) > MAX_ROWS + 1) older.shift();
    });
    changes = [...changes, ...older.reverse()];
    if (changes.length > MAX_ROWS || first <= 1n || first <= compacted) return { changes, compacted, showsAuthors };
    last = previous ?? first - 1n;
    if (previous !== undefined) span = 64n;
  }
}

export function logView(signal: AbortSignal, { prefix = "", rev = "" }: Route): View {
  const content = h("section", { class: "card" }, loading());
  const load = async () => {
    const { revision: current } = await readLog(prefixRange(prefix), 1n, 1n, signal, () => undefined);
    const last = /^[1-9]\d*$/.test(rev) && BigInt(rev) < current ? BigInt(rev) : current;
    const { changes, compacted, showsAuthors } = await newestChanges(prefix, last, signal);
    const rows = changes.slice(0, MAX_ROWS).map(({ revision, time, author, type, key }) => [
      time, `${revision}`, changeBadge(type),
      h("a", { class: "key", href: href("keys", { key, rev: `${revision}` }) }, label(key)), author,
    ]);
    const next = changes[MAX_ROWS]?.revision;
    const isCut = next === changes[0]?.revision;
    const notes = [
      !showsAuthors && "Only the role root sees authors.",
      next === undefined ? compacted > 0n && `The changes before revision ${compacted} are compacted.`
        : isCut && withConnection("This revision has more changes; troupectl log shows them all."),
    ];
    const limit = readLimit(await currentAccess(), prefix);
    replace(content, rows.length > 0
      ? table("log", ["Time", ">Revision", "Change", `Key${limit}`, "Author"], rows)
      : emptyState(limit ? `No changes of keys${limit}` : "No changes"),
    h("footer", {}, h("span", { class: "muted" }, notes.filter(Boolean).join(" ")), next !== undefined
      && h("a", { class: "button", href: href("log", { prefix, rev: `${isCut ? next - 1n : next}` }) }, "Older")));
  };
  load().catch((error: unknown) => { replace(content, notice("bad", messageOf(error))); });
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
