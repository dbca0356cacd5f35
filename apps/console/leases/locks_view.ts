// The Locks view: locks and elections with their holder and waiters.
//
// The server keeps no list of them. Each contender puts the key NAME/LEASE, with its lease's ID in hex, and the oldest
// key under NAME/ holds the lock. A candidate in an election also stores a value.

import { type Access, knownAccess, readLimit } from "../api/access";
import { callEach } from "../api/gateway";
import { clip, covers, type KeyRange, prefixRange } from "../api/key_range";
import { type KeyValue, readRange } from "../api/kv";
import { type Lease, LEASE_POLL_MS, listLeases, MAX_SCANNED_KEYS, readLease, scanLeases } from "../api/leases";
import { href, type Route, type View } from "../route";
import { type Bytes, label, preview } from "../text/bytes";
import { formatNumber, plural } from "../text/format";
import { command } from "../ui/command";
import { type Child, h, patch } from "../ui/dom";
import { poll } from "../ui/poll";
import {
  badge, card, emptyState, failureNotice, keyInput, keyLink, leaseLink, loading, notice, pageHeader, pager,
  searchForm, table,
} from "../ui/widgets";
import { countdown, everySecond } from "./view";

const PAGE = 10;
const SHOWN_CONTENDERS = 10;
/** With more leases than this, scanning keys takes fewer requests than asking each lease for its keys. */
const MAX_ASKED_LEASES = 100;

interface Lock {
  name: Bytes;
  /** The holder first. */
  contenders: { kv: KeyValue; lease: Lease | undefined }[];
  count: number;
}

async function leasedKeys(read: KeyRange[], prefix: Bytes): ReturnType<typeof scanLeases> {
  const ids = prefix === "" && covers(read, prefixRange("")) ? await listLeases() : undefined;
  if (!ids || ids.length > MAX_ASKED_LEASES) return scanLeases(clip(read, prefixRange(prefix)));
  const entries = await callEach(ids, async (id) => [id, (await readLease(id))?.keys ?? []] as const);
  return { keys: new Map(entries), complete: true };
}

async function findNames({ read }: Access, prefix: Bytes): Promise<{ names: Bytes[]; complete: boolean }> {
  const { keys, complete } = await leasedKeys(read, prefix);
  const names = [...keys].flatMap(([lease, attached]) => {
    const suffix = `/${lease.toString(16)}`;
    return attached.filter((key) => key.endsWith(suffix)).map((key) => key.slice(0, -suffix.length));
  });
  return { names: [...new Set(names)].filter((name) => covers(read, prefixRange(`${name}/`))).sort(), complete };
}

async function readLock(name: Bytes): Promise<Lock> {
  const oldestFirst = { sort_target: "CREATE", sort_order: "ASCEND", limit: SHOWN_CONTENDERS } as const;
  const { kvs, count } = await readRange(prefixRange(`${name}/`), oldestFirst);
  const contenders = [];
  for (const kv of kvs) contenders.push({ kv, lease: kv.lease === 0n ? undefined : await readLease(kv.lease, []) });
  return { name, contenders, count };
}

function lockCard({ name, contenders, count }: Lock): Child {
  const election = contenders.some(({ kv }) => kv.value !== "");
  const rows = contenders.map(({ kv, lease }, index) => [
    index === 0 ? badge("good", election ? "Leader" : "Holder") : badge("plain", `Waiter ${index}`),
    keyLink(kv.key),
    h("span", { class: "key" }, preview(kv.value)),
    `${kv.createRevision}`,
    kv.lease === 0n ? "None" : leaseLink(kv.lease),
    lease && countdown(lease),
  ]);
  return card(h("span", { class: "key" }, label(name) || "(empty name)"),
    [badge("info", election ? "Election" : "Lock"), h("span", { class: "muted end" }, plural(count - 1, "waiter"))],
    table("contenders", ["Position", "Key", election ? "Value" : "", ">Since revision", "Lease", "Time left"], rows),
    count > rows.length && h("footer", { class: "muted" }, `and ${formatNumber(count - rows.length)} more`));
}

export function locksView(signal: AbortSignal, { prefix = "" }: Route): View {
  const summary = h("span", {}, "\u00a0");
  const notes = h("div", { role: "alert" });
  const body = h("div", { class: "stack" }, loading());
  let first = 0;
  let shown: { locks: Lock[]; first: number; total: number; limit: string } | undefined;

  const turnTo = (index: number) => () => {
    first = index;
    refresh();
  };
  const render = () => {
    if (!shown) return;
    const { locks, first: start, total, limit } = shown;
    const none = () => h("section", { class: "card" }, emptyState(`No locks or elections${limit}`,
      "They appear while a client holds one. Try ", command("lock NAME"), "."));
    patch(body, locks.length > 0 ? locks.map(lockCard) : none(),
      pager(`Page ${start / PAGE + 1} of ${formatNumber(Math.ceil(total / PAGE))}`,
        start > 0 && turnTo(start - PAGE), start + PAGE < total && turnTo(start + PAGE)));
  };

  const refresh = poll(signal, LEASE_POLL_MS, async () => {
    const access = await knownAccess();
    const { names, complete } = await findNames(access, prefix);
    if (first >= names.length) first = 0;
    const start = first;
    const locks = await callEach(names.slice(start, start + PAGE), readLock);
    const limit = readLimit(access, prefix);
    shown = { locks: locks.filter((lock) => lock.count > 0), first: start, total: names.length, limit };
    patch(summary, `${formatNumber(names.length)} held`, prefix && ` under ${label(prefix)}`, limit);
    patch(notes, !complete && notice("warn", "This list may be incomplete",
      `Only the first ${formatNumber(MAX_SCANNED_KEYS)} keys were searched. Enter the prefix of your locks.`));
    render();
  }, (error) => { patch(notes, failureNotice(error)); });
  everySecond(signal, render);

  const search = searchForm(keyInput("Prefix", prefix), "Find", (text) => {
    location.hash = href("locks", { prefix: text });
  });
  const header = pageHeader("Locks and elections", summary, search);
  return { element: h("div", { class: "page stack" }, header, notes, body) };
}
