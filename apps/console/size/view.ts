// The Size view: what fills the store. A measurement reads every version, so it is repeated only on request.

import { currentAccess, readLimit } from "../api/access";
import { messageOf } from "../api/http";
import { monitor } from "../api/monitor";
import { measure, type QuotaUsage, type Usage } from "../api/usage";
import { noticesOf } from "../cluster/health";
import { pathHeader } from "../keys/path_header";
import { href, type Route, type View } from "../route";
import { label } from "../text/bytes";
import { formatClock, formatNumber, formatSize, plural } from "../text/format";
import { command, withConnection } from "../ui/command";
import { type Child, h, patch, replace } from "../ui/dom";
import { retry } from "../ui/poll";
import { badge, button, card, emptyState, gauge, keyText, notice, table } from "../ui/widgets";
import { sizeMap, usageLink } from "./map";

const MAP_ENTRIES = 300;
const TABLE_ENTRIES = 20;

const DATABASE_PARTS = {
  key_bytes: "Keys and their history, partly compressed",
  event_bytes: "Index of events, which compaction trims",
  lease_bytes: "Leases",
  v2_bytes: "v2 keys",
  other_bytes: "Users, roles, members and metadata",
  memtable_bytes: "Recent writes in memtables",
};

const REFUSALS: Partial<Record<string, string>> = {
  FULL: "Refuses new keys", LIMITED: "Refuses new keys and most updates", CLOSED: "Refuses all puts",
};

function databaseCard(database: Record<string, string>): Child {
  const size = (field: string) => Number(database[field] ?? 0);
  const [total, quota] = [size("total_bytes"), size("quota_bytes")];
  const share = quota > 0 && `, ${Math.floor(100 * total / quota)}% of its quota of ${formatSize(quota)}`;
  const rows = Object.entries(DATABASE_PARTS).filter(([field]) => size(field) > 0)
    .map(([field, name]) => [name, gauge(size(field), total, formatSize)]);
  return card([`This member's database takes ${formatSize(total)}`, share], null,
    table("database", ["Part", ">Size"], rows));
}

function quotaCard(quotas: QuotaUsage[], more: boolean): Child {
  const share = (used: number, limit: number, format: (value: number) => string) => (
    limit > 0 ? `${format(used)} of ${format(limit)}` : format(used)
  );
  const rows = quotas.map(({ folder, keys, maxKeys, bytes, maxBytes, historyBytes, percent, state }) => [
    h("a", { class: "key folder", href: href("size", { prefix: folder }) }, label(folder)),
    share(keys, maxKeys, formatNumber),
    share(bytes, maxBytes, formatSize),
    formatSize(historyBytes),
    gauge(percent, 100, (value) => `${value}%`),
    state === "OPEN" ? percent >= 80 && badge("warn", "Nearly full") : badge("bad", REFUSALS[state] ?? state),
  ]);
  const note = more
    && h("span", { class: "muted" }, `The ${rows.length} fullest; `, command("quota list"), " shows more.");
  return [
    quotas.filter(({ state }) => state !== "OPEN").slice(0, 3)
      .map(({ folder, advice }) => notice("warn", [keyText(folder), " is full"], withConnection(advice))),
    rows.length > 0
    && card("Quotas", note, table("quotas", ["Folder", ">Keys", ">Size", ">History", ">Used", "State"], rows)),
  ];
}

function usageCards(total: Usage, entries: Usage[], quotas: QuotaUsage[], limit: string): Child {
  if (total.bytes === 0) return h("section", { class: "card" }, emptyState(`No keys or history${limit}`));
  const legend = h("div", { class: "legend" },
    h("span", { class: "series-0" }, "Live ", h("strong", {}, formatSize(total.liveBytes))),
    h("span", { class: "series-1" }, "History ", h("strong", {}, formatSize(total.historyBytes))));
  const rows = entries.slice(0, TABLE_ENTRIES).map((entry) => [
    h("a", { class: `key ${entry.folder ? "folder" : "leaf"}`, href: usageLink(entry) }, label(entry.key)),
    formatNumber(entry.keys),
    formatNumber(entry.oldVersions),
    formatSize(entry.liveBytes),
    formatSize(entry.historyBytes),
    gauge(entry.bytes, total.bytes, formatSize),
  ]);
  return [
    card("Size map", legend, sizeMap(total, entries, quotas)),
    card("Largest folders and keys", null,
      table("entries", ["Name", ">Keys", ">Old versions", ">Live", ">History", ">Total"], rows)),
  ];
}

export function sizeView(signal: AbortSignal, { prefix = "" }: Route): View {
  const header = h("div");
  const advice = h("div", { class: "stack" });
  const content = h("div", { class: "stack" });
  let busy = false;
  const summarize = (...summary: Child[]) => {
    patch(header, pathHeader("size", prefix, summary,
      h("a", { class: "button", href: href("keys", { prefix }) }, "Browse"),
      button("Measure again", () => { if (!busy) void refresh(); })));
  };
  const load = async () => {
    summarize("Measuring…");
    const { total, entries, compactedBytes, database, quotas, moreQuotas } = await measure(prefix, MAP_ENTRIES, signal);
    const limit = readLimit(await currentAccess(), prefix);
    summarize(plural(total.keys, "key"), limit,
      compactedBytes > 0 && ` · ${formatSize(compactedBytes)} compacted, but not yet removed from storage`,
      ` · measured at ${formatClock(Date.now())}`);
    replace(content, quotaCard(quotas, moreQuotas), usageCards(total, entries, quotas, limit),
      prefix === "" && database && databaseCard(database));
  };
  const refresh = async () => {
    busy = true;
    await retry(signal, load, (error) => {
      summarize("Not measured");
      replace(content, notice("bad", messageOf(error)));
    });
    busy = false;
  };
  void refresh();
  monitor.subscribe(signal, () => { patch(advice, noticesOf("alarm_nospace", "quota_nearly_full")); });
  return { element: h("div", { class: "page stack" }, header, advice, content) };
}
