// Finds leases and their keys. The server lists leases only to a user who may read all their keys, so for other users
// they are found through the keys.

import type { Bytes } from "../text/bytes";
import { call } from "./gateway";
import type { KeyRange } from "./key_range";
import { readRange } from "./kv";

export const MAX_SCANNED_KEYS = 10_000;
export const LEASE_POLL_MS = 3000;

export interface Lease {
  id: bigint;
  grantedSeconds: number;
  /** The seconds left at `readAt`, which is on the clock of `performance.now()`. */
  ttl: number;
  readAt: number;
  keys: Bytes[];
}

export async function listLeases(): Promise<bigint[]> {
  const { leases = [] } = await call<{ leases?: { ID: string }[] }>("lease/leases", {});
  return leases.map((lease) => BigInt(lease.ID));
}

/** Returns undefined if the lease does not exist. Asks for its keys unless they are given. */
export async function readLease(id: bigint, knownKeys?: Bytes[]): Promise<Lease | undefined> {
  const request = { ID: id, keys: !knownKeys };
  const reply = await call<{ TTL?: string; grantedTTL?: string; keys?: string[] }>("lease/timetolive", request);
  if (reply.grantedTTL === undefined) return undefined;
  return {
    id,
    grantedSeconds: Number(reply.grantedTTL),
    ttl: Number(reply.TTL ?? 0),
    readAt: performance.now(),
    keys: knownKeys ?? (reply.keys ?? []).map((key) => atob(key)).sort(),
  };
}

export async function revokeLease(id: bigint): Promise<void> {
  await call("lease/revoke", { ID: id });
}

/** Groups the first MAX_SCANNED_KEYS keys of `ranges` by lease. */
export async function scanLeases(ranges: KeyRange[]): Promise<{ keys: Map<bigint, Bytes[]>; complete: boolean }> {
  const keys = new Map<bigint, Bytes[]>();
  let limit = MAX_SCANNED_KEYS;
  for (const range of ranges) {
    if (limit === 0) return { keys, complete: false };
    const { kvs, more } = await readRange(range, { keys_only: true, limit });
    for (const { key, lease } of kvs.filter((kv) => kv.lease !== 0n)) {
      if (!keys.has(lease)) keys.set(lease, []);
      keys.get(lease)?.push(key);
    }
    if (more) return { keys, complete: false };
    limit -= kvs.length;
  }
  return { keys, complete: true };
}

/** Counts down only until the next poll is due, and never to 0: the lease may have been renewed since it was read. */
export function secondsLeft({ ttl, readAt }: Lease): number {
  return ttl > 0 ? Math.max(1, Math.ceil(ttl - Math.min(performance.now() - readAt, LEASE_POLL_MS) / 1000)) : 0;
}
