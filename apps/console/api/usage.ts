// Measures the keys under a prefix, as `troupectl du` does.

import type { Bytes } from "../text/bytes";
import { call } from "./gateway";

/** Of a key, or of all keys in a folder. */
export type Usage = ReturnType<typeof parseUsage>;

type WireUsage = { folder?: boolean }
  & Partial<Record<"key" | "keys" | "live_bytes" | "history_versions" | "history_bytes", string>>;

function parseUsage(wire: WireUsage) {
  const [liveBytes, historyBytes] = [Number(wire.live_bytes ?? 0), Number(wire.history_bytes ?? 0)];
  return {
    key: atob(wire.key ?? ""),
    folder: wire.folder ?? false,
    keys: Number(wire.keys ?? 0),
    oldVersions: Number(wire.history_versions ?? 0),
    liveBytes,
    historyBytes,
    bytes: liveBytes + historyBytes,
  };
}

/** A folder with a quota. */
export type QuotaUsage = ReturnType<typeof parseQuota>;

type WireQuota = { quota?: Partial<Record<"max_bytes" | "max_keys", string>> }
  & Partial<Record<"folder" | "keys" | "bytes" | "history_bytes" | "percent" | "state" | "advice", string>>;

function parseQuota(wire: WireQuota) {
  return {
    folder: atob(wire.folder ?? ""),
    keys: Number(wire.keys ?? 0),
    bytes: Number(wire.bytes ?? 0),
    historyBytes: Number(wire.history_bytes ?? 0),
    maxKeys: Number(wire.quota?.max_keys ?? 0),
    maxBytes: Number(wire.quota?.max_bytes ?? 0),
    percent: Number(wire.percent ?? 0),
    state: wire.state ?? "OPEN",
    advice: wire.advice ?? "",
  };
}

/** Returns the largest folders and keys of all levels, largest first. It has no timeout: a scan can take minutes. */
export async function measure(prefix: Bytes, limit: number, signal: AbortSignal) {
  const reply = await call<{
    entries?: WireUsage[];
    total?: WireUsage;
    compacted_bytes?: string;
    database?: Record<string, string>;
    quotas?: WireQuota[];
    more_quotas?: boolean;
  }>("keys/usage", { prefix: btoa(prefix), limit }, signal);
  return {
    entries: (reply.entries ?? []).map(parseUsage),
    total: { ...parseUsage(reply.total ?? {}), key: prefix },
    compactedBytes: Number(reply.compacted_bytes ?? 0),
    quotas: (reply.quotas ?? []).map(parseQuota),
    moreQuotas: reply.more_quotas ?? false,
    /** Only for root. */
    database: reply.database,
  };
}
