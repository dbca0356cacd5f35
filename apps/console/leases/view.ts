// The Leases view: each lease with its countdown and keys.

import { type Access, knownAccess, readLimit } from "../api/access";
import { callEach } from "../api/gateway";
import { covers, singleKey } from "../api/key_range";
import {
  type Lease, LEASE_POLL_MS, listLeases, MAX_SCANNED_KEYS, readLease, scanLeases, secondsLeft,
} from "../api/leases";
import { isReadOnly } from "../api/read_only";
import { href, type Route, type View } from "../route";
import { label } from "../text/bytes";
import { formatLease, formatNumber, formatSeconds, plural } from "../text/format";
import { command } from "../ui/command";
import { type Child, h, patch } from "../ui/dom";
import { poll } from "../ui/poll";
import {
  emptyState, failureNotice, keyInput, keyLink, leaseLink, loading, meter, notice, pageHeader, pager, searchForm, table,
} from "../ui/widgets";
import { confirmRevoke } from "./revoke";

const PAGE = 25;
const KEYS_IN_LIST = 3;
const KEYS_OF_ONE_LEASE = 1000;

export function countdown(lease: Lease): Child {
  const left = secondsLeft(lease);
  return h("div", { class: "gauge" },
    meter(left, lease.grantedSeconds, "Time left", left < lease.grantedSeconds / 4 ? "warn" : "info"),
    h("span", { class: "countdown" }, left > 0 ? formatSeconds(left) : "Expiring"));
}

/** Redraws countdowns between polls. */
export function everySecond(signal: AbortSignal, render: () => void): void {
  const timer = setInterval(render, 1000);
  signal.addEventListener("abort", () => { clearInterval(timer); });
}

function leaseRow(lease: Lease, keyLimit: number, limit: string): Child[] {
  const rest = lease.keys.length - keyLimit;
  const all = keyLimit === KEYS_IN_LIST && href("leases", { id: formatLease(lease.id) });
  return [leaseLink(lease.id), countdown(lease), formatSeconds(lease.grantedSeconds), [
    lease.keys.slice(0, keyLimit).map((key) => h("div", {}, keyLink(key))),
    rest > 0 && h("a", { class: "muted", href: all }, `and ${formatNumber(rest)} more`),
    lease.keys.length === 0 && h("span", { class: "muted" }, "None", limit),
  ]];
}

function revokeButton(lease: Lease, { write }: Access, written: () => void): Child {
  return !isReadOnly() && lease.keys.every((key) => covers(write, singleKey(key))) && h("button", {
    "class": "danger",
    "aria-label": `Revoke lease ${formatLease(lease.id)}`,
    "onclick": () => { confirmRevoke(lease, written); },
  }, "Revoke…");
}

/** The IDs that the text can mean: in hex, as etcdctl prints them, and in decimal, as JSON has them. */
function parseId(text: string): bigint[] {
  const [, sign, hex, digits = "0"] = /^\s*(-?)(0x)?([\da-f]{1,19})\s*$/i.exec(text) ?? [];
  const readings = [`0x${digits}`, !hex && /^\d+$/.test(digits) ? digits : "0"];
  const ids = new Set(readings.map((each) => BigInt(each) * (sign ? -1n : 1n)));
  return [...ids].filter((id) => id !== 0n && BigInt.asIntN(64, id) === id);
}

export function leasesView(signal: AbortSignal, { id = "" }: Route): View {
  const summary = h("span", {}, "\u00a0");
  const notes = h("div", { role: "alert" });
  const body = h("section", { class: "card" }, loading());
  let first = 0;
  let shown: { leases: Lease[]; first: number; total: number; access: Access } | undefined;

  const turnTo = (index: number) => () => {
    first = index;
    refresh();
  };
  const render = () => {
    if (!shown) return;
    const { leases, first: start, total, access } = shown;
    const limit = readLimit(access, "");
    if (leases.length === 0) {
      patch(body, id
        ? emptyState("No such lease", "It has expired or was revoked, or this is not a lease's ID.")
        : emptyState(limit ? `No leases with keys${limit}` : "No leases",
          "A lease deletes its keys unless a client renews it. Create one with ", command("lease grant 60"), "."));
      return;
    }
    const rows = leases.map((lease) => (
      [...leaseRow(lease, id ? KEYS_OF_ONE_LEASE : KEYS_IN_LIST, limit), revokeButton(lease, access, refresh)]
    ));
    patch(body, table("leases", ["ID", "Time left", "Granted", `Keys${limit}`, ""], rows),
      pager(`Page ${start / PAGE + 1} of ${formatNumber(Math.ceil(total / PAGE))}`,
        start > 0 && turnTo(start - PAGE), start + PAGE < total && turnTo(start + PAGE)));
  };

  const refresh = poll(signal, LEASE_POLL_MS, async () => {
    const access = await knownAccess();
    const limit = readLimit(access, "");
    const scan = limit ? await scanLeases(access.read) : undefined;
    const ids = id ? parseId(id) : scan ? [...scan.keys.keys()] : await listLeases();
    ids.sort((a, b) => a < b ? -1 : 1);
    if (first >= ids.length) first = 0;
    const start = first;
    const leases = await callEach(ids.slice(start, start + PAGE), (each) => (
      readLease(each, scan && (scan.keys.get(each) ?? []))
    ));
    shown = { leases: leases.filter((lease) => lease !== undefined), first: start, total: ids.length, access };
    patch(summary, id
      ? [`Lease ${label(id, 40)} · `, h("a", { href: href("leases") }, "Show all")]
      : plural(ids.length, "lease") + (limit && ` with keys${limit}`));
    patch(notes, scan?.complete === false && notice("warn", "This list may be incomplete",
      `It covers the first ${formatNumber(MAX_SCANNED_KEYS)} keys that you may read.`));
    render();
  }, (error) => { patch(notes, failureNotice(error)); });
  everySecond(signal, render);

  const search = searchForm(keyInput("Lease ID", id), "Find", (text) => {
    location.hash = href("leases", { id: text });
  });
  return { element: h("div", { class: "page stack" }, pageHeader("Leases", summary, search), notes, body) };
}
