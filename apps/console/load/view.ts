// The Load view: the last minute on all members, as in `troupectl top`.

import { call } from "../api/gateway";
import { monitor } from "../api/monitor";
import { href, type View } from "../route";
import { label, nameLabel } from "../text/bytes";
import { formatMs, formatNumber, formatSeconds, formatSize, plural } from "../text/format";
import { type Child, h, patch } from "../ui/dom";
import { poll } from "../ui/poll";
import {
  card, emptyState, failureNotice, gauge, keyText, loading, notice, pageHeader, segmented, table,
} from "../ui/widgets";

const ROWS = 10;
const MEASURES = [
  { field: "calls", title: "Calls", format: formatNumber },
  { field: "bytes", title: "Bytes", format: formatSize },
  { field: "keys_scanned", title: "Keys scanned", format: formatNumber },
  { field: "watch_events", title: "Watch events", format: formatNumber },
] as const;
/** The server's order: by an entry's largest share of any total. */
const DEFAULT_ORDER = "Heaviest";

const GROUPS = [
  { field: "prefixes", title: "Key prefix", unnamed: "(no key)" },
  { field: "users", title: "User", unnamed: "(anonymous)" },
  { field: "clients", title: "Client address", unnamed: "(local)" },
  { field: "connections", title: "Connection", unnamed: "(local)" },
] as const;
type Group = typeof GROUPS[number];

type Entry = Partial<Record<"name" | typeof MEASURES[number]["field"], string>>;
type SlowRequest = Partial<
  Record<"method" | "connection" | "user" | "key" | "duration_us" | "age_ms" | "response_bytes" | "member", string>
>;

interface Load extends Partial<Record<Group["field"], Entry[]>> {
  period_ms?: string;
  sampled?: boolean;
  total?: Entry;
  slowest?: SlowRequest[];
}

function nameCell(base64: string | undefined, unnamed: string): Child {
  return base64 ? keyText(atob(base64)) : h("span", { class: "muted" }, unnamed);
}

/** A range of all keys starts at a zero byte. */
function keyCell(base64: string | undefined): Child {
  return base64 === btoa("\0") ? "(all keys)" : nameCell(base64, "(no key)");
}

function groupTable(load: Load, group: Group, order: string): Child {
  const entries = [...load[group.field] ?? []];
  const sortBy = MEASURES.find(({ title }) => title === order)?.field;
  if (sortBy) entries.sort((a, b) => Number(b[sortBy] ?? 0) - Number(a[sortBy] ?? 0));
  const rows = entries.slice(0, ROWS).map((entry) => [
    group.field === "prefixes" && entry.name
      ? h("a", { href: href("keys", { prefix: atob(entry.name).replace(/^\0$/, "") }) }, keyCell(entry.name))
      : nameCell(entry.name, group.unnamed),
    ...MEASURES.map(({ field, format }) => gauge(Number(entry[field] ?? 0), Number(load.total?.[field] ?? 0), format)),
  ]);
  return rows.length > 0 && h("section", { class: "card load" },
    table(group.field, [group.title, ...MEASURES.map(({ title }) => `>${title}`)], rows));
}

function slowestTable(requests: SlowRequest[] = []): Child {
  if (requests.length === 0) return emptyState("No slow requests");
  const columns = [">Duration", "Method", "Key", "Connection", "User", "Member", ">Response", ">When"];
  return table("slowest", columns, requests.map((each) => [
    formatMs(Number(each.duration_us ?? 0) / 1000),
    each.method,
    keyCell(each.key),
    nameCell(each.connection, "(local)"),
    nameCell(each.user, "(anonymous)"),
    h("span", { class: "name" }, label(atob(each.member ?? ""))),
    formatSize(Number(each.response_bytes ?? 0)),
    `${formatSeconds(Number(each.age_ms ?? 0) / 1000)} ago`,
  ]));
}

function totals({ total }: Load): Child {
  return h("div", { class: "totals" }, MEASURES.map(({ field, title, format }) => (
    h("div", { class: "card" }, h("p", { class: "muted" }, title), h("strong", {}, format(Number(total?.[field] ?? 0))))
  )));
}

export function loadView(signal: AbortSignal): View {
  const header = h("div", {}, pageHeader("Load", "The last minute on all members"));
  const failure = h("div", { role: "alert" });
  const content = h("div", { class: "stack" }, loading());
  let order = DEFAULT_ORDER;

  const render = (reply: { load?: Load; members?: string[]; missing?: string[] }) => {
    const { load = {}, members = [], missing } = reply;
    const seconds = Math.ceil(Number(load.period_ms ?? 0) / 1000);
    const summary = `The last ${seconds} s on ${plural(members.length, "member")}`;
    patch(header, pageHeader("Load", [summary, load.sampled && ", estimated from a sample"],
      h("span", { class: "muted" }, "Sort by"),
      segmented("Sort by", [DEFAULT_ORDER, ...MEASURES.map(({ title }) => title)], order, (chosen) => {
        order = chosen;
        render(reply);
      })));
    patch(failure, missing && notice("warn", `No figures from ${missing.map(nameLabel).join(", ")}`,
      "A member that is down, or runs an older release, does not report its load."));
    patch(content, totals(load), GROUPS.map((group) => groupTable(load, group, order)),
      card("Slowest requests", null, slowestTable(load.slowest)));
  };
  poll(signal, 2000, async () => {
    if (monitor.report?.auth.root) render(await call("diagnostics/load", {}));
    else patch(content, notice("plain", "Only root can see the load", "It names the keys of all users."));
  }, (error) => { patch(failure, failureNotice(error)); });
  return { element: h("div", { class: "page stack" }, header, failure, content) };
}
