// Judges a report, and says in plain words what is wrong and what to do.

import { type Member, memberName, monitor, type Report, servingMember } from "../api/monitor";
import { formatMs, formatNumber, plural } from "../text/format";
import { meanMs } from "./rates";

export interface Finding {
  tone: "warn" | "bad";
  title: string;
  /** Has commands between backquotes, and never a member's name. */
  advice: string;
}

export const QUOTA_WARNING_SHARE = 0.8;
const LAG_WARNING_ENTRIES = 5000;
const FSYNC_WARNING_MS = 50;
const ELECTIONS_WARNING = 4;
const ELECTIONS_WINDOW_MS = 600_000;

const FREE_SPACE = "Delete keys that you do not need and run `troupectl compaction REVISION`, or raise "
  + "`--quota-backend-bytes`.";

function voterCounts(report: Report) {
  const voters = report.members.filter((member) => !member.isLearner);
  const connected = voters.filter((member) => member.state === "ok" || member.state === "silent").length;
  return { total: voters.length, connected, spare: connected - Math.floor(voters.length / 2) - 1 };
}

function* memberFindings(report: Report, { id, state, status, isLearner }: Member): Generator<Finding> {
  const name = memberName(report, id);
  const warn = (title: string, advice: string): Finding => ({ tone: "warn", title, advice });
  if (state === "unreachable") {
    const { spare } = voterCounts(report);
    const risk = !isLearner && spare === 0 ? "One more failure would stop all writes. " : "";
    const removal = spare < 0 ? "" : ` If it is gone for good, run \`troupectl member remove ${id}\` and add another.`;
    yield warn(`${name} is unreachable`, `${risk}Start the member or repair its network.${removal}`);
  } else if (state === "unstarted") {
    yield warn(`Member ${name} was added but has not started`,
      `Start it with \`--initial-cluster-state existing\`, or run \`troupectl member remove ${id}\`.`);
  } else if (!status) {
    yield warn(`${name} is connected but does not report its status`,
      "It is overloaded, or runs an older release. Check its log and its CPU load.");
  } else if (status.quarantined) {
    yield warn(`${name} found its data corrupt and is quarantined`,
      "It fetches the leader's state by itself. Check its disk, and replace the member if this lasts or repeats.");
  } else if (status.lag > LAG_WARNING_ENTRIES) {
    yield warn(`${name} is ${formatNumber(status.lag)} entries behind`,
      "That is normal shortly after a start. If the lag does not shrink, check the member's disk and network.");
  }
  if (status?.quota && status.dbSize > QUOTA_WARNING_SHARE * status.quota && report.alarms.length === 0) {
    yield warn(`${name} uses ${Math.floor(100 * status.dbSize / status.quota)}% of its quota`,
      `At 100% the cluster refuses puts. ${FREE_SPACE}`);
  }
}

function* clusterFindings(report: Report): Generator<Finding> {
  const bad = (title: string, advice: string): Finding => ({ tone: "bad", title, advice });
  const { total, connected, spare } = voterCounts(report);
  if (!report.membersKnown) {
    yield { tone: "warn", title: "This member is starting", advice: "Wait until it has replayed its log." };
  } else if (spare < 0) {
    yield bad(`No quorum: only ${connected} of ${total} voting members can be reached`,
      "Writes through this member fail. Start the other members or repair the network. If a majority is gone for "
      + "good, restore a backup with `troupectl snapshot restore`.");
  } else if (servingMember(report)?.status?.leader === null) {
    yield bad("There is no leader", "An election normally ends within seconds. If not, check the members' logs.");
  }
  for (const type of new Set(report.alarms.map((alarm) => alarm.type))) {
    if (type === "NOSPACE") {
      yield bad("The store is full, so puts are refused (NOSPACE alarm)",
        `${FREE_SPACE} The alarm clears itself when a tenth of the quota is free.`);
    } else if (type === "CORRUPT") {
      yield bad("The members' data differs (CORRUPT alarm)",
        "Compare them with `troupectl endpoint hashkv --cluster`, replace the corrupt member, and then run "
        + "`troupectl alarm disarm`.");
    } else {
      yield bad("An unknown alarm is raised", "See `troupectl alarm list`.");
    }
  }
}

function* trendFindings(report: Report): Generator<Finding> {
  const elections = report.elections?.filter((each) => report.now - each.time < ELECTIONS_WINDOW_MS).length ?? 0;
  if (elections >= ELECTIONS_WARNING) {
    yield {
      tone: "warn",
      title: `${elections} elections in the last 10 minutes`,
      advice: "Unless you restarted members, look for slow disks, a lossy network or starved CPUs, or raise "
        + "`--election-timeout`.",
    };
  }
  const earlier = monitor.samples.at(-30) ?? monitor.samples[0];
  const { fsync } = report.counters;
  if (earlier && fsync.count - earlier.fsync.count >= 10 && meanMs(earlier.fsync, fsync) > FSYNC_WARNING_MS) {
    yield {
      tone: "warn",
      title: `This member's disk is slow: an fsync takes ${formatMs(meanMs(earlier.fsync, fsync))} on average`,
      advice: "Writes wait for it, and it can cause elections. Put the log on a faster disk with `--wal-dir`.",
    };
  }
}

/** The most serious finding comes first. A healthy cluster has none. */
export function assess(report: Report): Finding[] {
  const members = report.members.flatMap((member) => [...memberFindings(report, member)]);
  return [...clusterFindings(report), ...members, ...trendFindings(report)];
}

/** Describes a cluster without findings. */
export function healthySummary(report: Report): string {
  const { total, spare } = voterCounts(report);
  if (total === 1) return "It has one voting member, so it cannot survive a failure. Use three in production.";
  const reserve = spare > 0
    ? `keeps working if ${plural(spare, "member")} ${spare > 1 ? "fail" : "fails"}`
    : "needs both";
  return `All ${total} voting members are up to date, and the cluster ${reserve}.`;
}
