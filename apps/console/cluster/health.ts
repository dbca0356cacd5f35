// Shows the server's findings, which are those of `troupectl status`.

import { messageOf } from "../api/http";
import { type Finding, monitor } from "../api/monitor";
import { plural } from "../text/format";
import { withConnection } from "../ui/command";
import { type Child, h } from "../ui/dom";
import { visibleText } from "../ui/value_view";
import { notice, type Tone } from "../ui/widgets";

function toneOf({ severity }: Finding): Tone {
  return severity === "CRITICAL" ? "bad" : "warn";
}

/** The state in a word or two, for the page's header. */
export function healthLabel(): [Tone, string] {
  const { error, health } = monitor;
  if (error !== undefined) return ["bad", "Disconnected"];
  if (!health || health.error !== undefined) return ["plain", "Health unknown"];
  const worst = health.findings?.[0];
  return worst ? [toneOf(worst), health.degraded ? "Degraded" : "Needs attention"] : ["good", "Healthy"];
}

function findingNotice(finding: Finding): Child {
  return notice(toneOf(finding), visibleText(finding.title), visibleText(withConnection(finding.advice ?? "")),
    finding.commands && h("pre", {}, visibleText(withConnection(finding.commands.join("\n")))));
}

export function noticesOf(...kinds: string[]): Child[] {
  return monitor.health?.findings?.filter(({ kind }) => kinds.includes(kind)).map(findingNotice) ?? [];
}

/** Explains a write that a quota has refused. */
export function spaceNotices(): Child {
  const full = noticesOf("prefix_full", "alarm_nospace");
  return full.length > 0 ? full : h("p", {}, "The Size view shows the quotas of your folders.");
}

export function healthNotices(): Child {
  if (!monitor.health) return undefined;
  const { error, findings = [], failures_tolerated: spare = 0 } = monitor.health;
  if (error !== undefined) return notice("plain", "The cluster's health is unknown", messageOf(error));
  const tolerance = spare > 0
    ? `The cluster tolerates the failure of ${plural(spare, "more member")}.`
    : "The cluster cannot tolerate a member failure now.";
  if (findings.length === 0) {
    return notice("good", "The cluster is healthy", spare > 0
      ? `It tolerates the failure of ${plural(spare, "member")}.`
      : "It tolerates no failure. Production needs three voting members, or two and a ready witness.");
  }
  return [
    findings.map(findingNotice),
    spare >= 0 && h("p", { class: "muted" }, tolerance),
  ];
}
