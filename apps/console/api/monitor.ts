// Polls the serving member's report on the cluster. The poll also detects that the server is lost, or back.

import { poll } from "../ui/poll";
import { nameLabel } from "../text/bytes";
import { authorized } from "./gateway";
import { fetchJson } from "./http";
import { token } from "./session";

export interface Member {
  /** Hexadecimal, as are all member IDs in a report. */
  id: string;
  name: string;
  clientURLs: string[];
  isLearner: boolean;
  state: "ok" | "unreachable" | "silent" | "unstarted";
  /** From the serving member; 0 if it is not known. */
  roundTripUs: number;
  status: {
    role: "leader" | "follower" | "candidate" | "learner";
    term: number;
    leader: string | null;
    /** In log entries. */
    lag: number;
    dbSize: number;
    quota: number | null;
    quarantined: boolean;
  } | null;
}

/** Counts since the member started. `buckets` has one element per bound, and one for the overflow. */
export interface Histogram {
  count: number;
  sumMs: number;
  boundsMs: number[];
  buckets: number[];
}

export interface Counters {
  uptimeMs: number;
  requests: number;
  latency: Histogram;
  fsync: Histogram;
}

/** Times are Unix milliseconds on the serving member's clock. The lists of events are null unless the user is root. */
export interface Report {
  now: number;
  clusterId: string;
  memberId: string;
  revision: number;
  auth: { enabled: boolean; user: string; root: boolean };
  members: Member[];
  alarms: { member: string; type: string }[];
  counters: Counters;
  elections: {
    time: number; term: number; leader: string; previousLeader: string | null; leaderlessMs: number
  }[] | null;
  slowThresholdMs: number;
  slowRequests: { time: number; method: string; durationMs: number; responseBytes: number; code: number }[] | null;
}

export interface Finding {
  kind: string;
  /** Omitted for a warning. */
  severity?: "DEGRADED" | "CRITICAL";
  title: string;
  advice?: string;
  commands?: string[];
}

export interface MemberHealth {
  /** Decimal. */
  id: string;
  client_urls?: string[];
  learner?: true;
  quarantined?: true;
  degradation?: string;
  leader_priority?: number;
  /** For example "WITNESS_READY". Omitted without a witness. */
  witness?: string;
}

/** A part of the response to Diagnostics.Status, or why there is none. */
interface Health {
  header?: { member_id?: string };
  leader?: string;
  /** The most severe first. */
  findings?: Finding[];
  degraded?: boolean;
  failures_tolerated?: number;
  leader_pinned?: boolean;
  members?: MemberHealth[];
  error?: unknown;
}

const INTERVAL_MS = 2000;
/** Longer than the 8 s after which the server gives up by itself. */
const TIMEOUT_MS = 10_000;
const KEPT_COUNTERS = 150;

class Monitor extends EventTarget {
  /** The latest report. It stays while the server is lost. */
  report: Report | undefined;
  /** Polled separately: a member serves it even if it is quarantined, or cannot process a login. */
  health: Health | undefined;
  /** Why the latest poll failed. */
  error: unknown;
  /** The counters of the latest reports, oldest first. */
  readonly samples: (Counters & { receivedAt: number })[] = [];

  start(): void {
    const { signal } = new AbortController();
    const timeout = () => AbortSignal.timeout(TIMEOUT_MS);
    const setHealth = (health: Health) => {
      this.health = health;
      this.dispatchEvent(new Event("change"));
    };
    const refreshHealth = poll(signal, INTERVAL_MS, async () => {
      setHealth(await fetchJson("../v3/diagnostics/status", {}, token(), timeout()));
    }, (error) => { setHealth({ error }); });
    poll(signal, INTERVAL_MS, async () => {
      this.report = await authorized((used) => fetchJson<Report>("api/cluster", undefined, used, timeout()));
      if (this.health?.error !== undefined) refreshHealth();
      this.error = undefined;
      this.samples.push({ ...this.report.counters, receivedAt: Date.now() });
      this.samples.splice(0, this.samples.length - KEPT_COUNTERS);
      this.dispatchEvent(new Event("change"));
    }, (error) => {
      this.error = error;
      this.dispatchEvent(new Event("change"));
    });
  }

  /** Drops what another user was shown, such as the anonymous one before authentication was enabled. */
  loggedIn(user: string): void {
    if (!this.report || this.report.auth.user === user) return;
    this.report = this.health = undefined;
    this.dispatchEvent(new Event("change"));
  }

  /** Calls `listener` now and after each poll. */
  subscribe(signal: AbortSignal, listener: () => void): void {
    this.addEventListener("change", listener, { signal });
    listener();
  }

  /** True if the serving member cannot serve linearizable reads: it knows no leader, or is a learner. */
  get readsLocally(): boolean {
    const own = this.report && servingMember(this.report);
    return own !== undefined && (own.isLearner || own.status?.leader === null);
  }
}

export const monitor = new Monitor();

export function servingMember(report: Report): Member | undefined {
  return report.members.find((member) => member.id === report.memberId);
}

/** The member's name for display, or its ID if it has none or was removed. */
export function memberName(report: Report, id: string): string {
  return nameLabel(report.members.find((member) => member.id === id)?.name ?? "") || id;
}
