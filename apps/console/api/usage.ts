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

/** Returns the largest folders and keys of all levels, largest first. It has no timeout: a scan can take minutes. */
export async function measure(prefix: Bytes, limit: number, signal: AbortSignal) {
  const reply = await call<{
    entries?: WireUsage[];
    total?: WireUsage;
    compacted_bytes?: string;
    database?: Record<string, string>;
  }>("keys/usage", { prefix: btoa(prefix), limit }, signal);
  return {
    entries: (reply.entries ?? []).map(parseUsage),
    total: { ...parseUsage(reply.total ?? {}), key: prefix },
    compactedBytes: Number(reply.compacted_bytes ?? 0),
    /** Only for root. */
    database: reply.database,
  };
}
