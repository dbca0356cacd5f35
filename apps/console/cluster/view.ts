// The Cluster view: health, members, charts, elections and slow requests.

import { codeName } from "../api/http";
import { type Member, type MemberHealth, memberName, monitor, type Report } from "../api/monitor";
import type { View } from "../route";
import { nameLabel } from "../text/bytes";
import { formatMs, formatNumber, formatSeconds, formatSize } from "../text/format";
import { type Child, h, patch } from "../ui/dom";
import { badge, card, emptyState, meter, pageHeader, table } from "../ui/widgets";
import { createCharts } from "./charts";
import { healthNotices } from "./health";

const QUOTA_WARNING_SHARE = 0.8;
const DEFAULT_PRIORITY = 100;
const STATES = { ok: "", unreachable: "Unreachable", silent: "Not reporting", unstarted: "Not started" };
const ROLES = { leader: "Leader", follower: "Follower", candidate: "Candidate", learner: "Learner" };

function sizeCell({ dbSize, quota }: NonNullable<Member["status"]>): Child {
  if (quota === null) return [formatSize(dbSize), h("span", { class: "muted" }, ", no quota")];
  return h("div", { class: "gauge" },
    meter(dbSize, quota, "Share of the quota", dbSize > QUOTA_WARNING_SHARE * quota ? "warn" : "info"),
    h("span", {}, formatSize(dbSize), h("span", { class: "muted" }, ` of ${formatSize(quota)}`)));
}

interface OptionalColumn {
  title: string;
  text: (member?: MemberHealth) => string;
}

const OPTIONAL_COLUMNS: OptionalColumn[] = [
  { title: ">Priority", text: (member) => `${member?.leader_priority ?? DEFAULT_PRIORITY}` },
  { title: "Witness", text: (member) => member?.witness?.replace("WITNESS_", "").toLowerCase() ?? "–" },
];

function memberRow(report: Report, { id, state, status, clientURLs, roundTripUs }: Member): Child[] {
  const alarms = report.alarms.filter((alarm) => alarm.member === id).map((alarm) => alarm.type);
  if (status?.quarantined) alarms.push("Quarantined");
  const none = () => h("span", { class: "muted" }, "–");
  return [
    [
      h("strong", { class: "name" }, memberName(report, id)),
      id === report.memberId && h("span", { class: "muted" }, " (this member)"),
    ],
    status
      ? badge(status.role === "leader" ? "info" : status.role === "candidate" ? "warn" : "plain", ROLES[status.role])
      : badge(state === "unreachable" ? "bad" : "warn", STATES[state]),
    h("span", { class: "id muted" }, id),
    clientURLs.map((url) => h("div", { class: "id muted" }, nameLabel(url))),
    status ? `${status.term}` : none(),
    status ? formatNumber(status.lag) : none(),
    roundTripUs > 0 ? formatMs(roundTripUs / 1000) : none(),
    status ? sizeCell(status) : none(),
    alarms.length > 0 ? alarms.map((alarm) => badge("bad", alarm)) : h("span", { class: "muted" }, "None"),
  ];
}

/** An optional column appears unless all members have its default value. */
function memberTable(report: Report): Child {
  const details = monitor.health?.members ?? [];
  const columns = OPTIONAL_COLUMNS.filter(({ text }) => details.some((member) => text(member) !== text()));
  const sorted = [...report.members].sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true }));
  const titles = ["Name", "Role", "ID", "Client URL", ">Term", ">Lag", ">Round trip", "Size", "Alarms"];
  return table("members", [...titles, ...columns.map(({ title }) => title)], sorted.map((member) => {
    const own = details.find(({ id }) => BigInt(id) === BigInt(`0x${member.id}`));
    return [...memberRow(report, member), ...columns.map(({ text }) => text(own))];
  }));
}

function ago(report: Report, time: number): Child {
  const text = `${formatSeconds(Math.max(0, report.now - time) / 1000)} ago`;
  return h("time", { title: new Date(time).toLocaleString() }, text);
}

function unavailable(report: Report): Child {
  return report.auth.root ? emptyState("Not available yet") : emptyState("Only root can see these");
}

function elections(report: Report): Child {
  if (!report.elections) return unavailable(report);
  if (report.elections.length === 0) return emptyState("No elections", "This member has seen none since it started.");
  return table("elections", ["When", "Leader", ">Term", ">Without leader"], report.elections.map((each) => [
    ago(report, each.time),
    [
      h("span", { class: "name" }, memberName(report, each.leader)),
      each.previousLeader !== null
      && h("span", { class: "muted" }, ` after ${memberName(report, each.previousLeader)}`),
    ],
    `${each.term}`,
    formatMs(each.leaderlessMs),
  ]));
}

function slowRequests(report: Report): Child {
  if (!report.slowRequests) return unavailable(report);
  if (report.slowRequests.length === 0) {
    return emptyState("No slow requests", `None has taken over ${formatMs(report.slowThresholdMs)} on this member.`);
  }
  return table("slow", ["When", "Method", ">Duration", ">Response"], report.slowRequests.map((each) => [
    ago(report, each.time),
    each.method.replace(/^.*\./, ""),
    formatMs(each.durationMs),
    each.code === 0 ? formatSize(each.responseBytes) : badge("bad", codeName(each.code)),
  ]));
}

export function clusterView(signal: AbortSignal): View {
  const header = h("div");
  const health = h("div", { id: "health", class: "stack", role: "status" });
  const members = h("div");
  const caption = h("h2", { class: "caption" });
  const charts = createCharts(signal);
  const events = h("div", { class: "columns events" });

  monitor.subscribe(signal, () => {
    const { report } = monitor;
    if (!report) return;
    const id = h("span", { class: "id" }, report.clusterId);
    patch(header, pageHeader("Cluster", ["ID ", id, ` · revision ${report.revision}`]));
    patch(health, healthNotices());
    const pinned = monitor.health?.leader_pinned && h("span", { class: "muted" },
      "The leader is pinned by move-leader, until the next election or change of a priority.");
    patch(members, card("Members", pinned, memberTable(report)));
    patch(caption, `Activity on ${memberName(report, report.memberId)}`);
    patch(events, card("Recent elections", null, elections(report)), card("Slow requests", null, slowRequests(report)));
    charts.update();
  });
  return { element: h("div", { class: "page stack" }, header, health, members, caption, charts.element, events) };
}
