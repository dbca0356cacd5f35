// Reads, lists and changes keys. Every change is a compare-and-swap transaction.

import type { Bytes } from "../text/bytes";
import { call } from "./gateway";
import { type KeyRange, prefixRange, singleKey, toWire } from "./key_range";
import { monitor } from "./monitor";

export interface KeyValue {
  key: Bytes;
  value: Bytes;
  createRevision: bigint;
  modRevision: bigint;
  /** 0 for a deletion. */
  version: bigint;
  /** 0 without a lease. */
  lease: bigint;
}

export type WireKeyValue = Partial<
  Record<"key" | "value" | "create_revision" | "mod_revision" | "version" | "lease", string>
>;

interface WireRangeReply {
  header: { revision: string };
  kvs?: WireKeyValue[];
  count?: string;
  more?: boolean;
}

interface WireTxnReply {
  header: { revision: string };
  succeeded?: boolean;
  responses: { response_range?: WireRangeReply; response_delete_range?: { deleted?: string } }[];
}

export function parseKeyValue(wire: WireKeyValue): KeyValue {
  return {
    key: atob(wire.key ?? ""),
    value: atob(wire.value ?? ""),
    createRevision: BigInt(wire.create_revision ?? 0),
    modRevision: BigInt(wire.mod_revision ?? 0),
    version: BigInt(wire.version ?? 0),
    lease: BigInt(wire.lease ?? 0),
  };
}

interface ReadOptions {
  revision?: bigint;
  limit?: number;
  keys_only?: boolean;
  count_only?: boolean;
  serializable?: boolean;
  sort_target?: "CREATE";
  sort_order?: "ASCEND";
}

/** `revision` in the result is the store's current one. */
export async function readRange(range: KeyRange, options: ReadOptions) {
  const request = { ...toWire(range), serializable: monitor.readsLocally, ...options };
  const { header, kvs = [], count = 0, more = false } = await call<WireRangeReply>("kv/range", request);
  return { revision: BigInt(header.revision), kvs: kvs.map(parseKeyValue), count: Number(count), more };
}

export async function readKey(key: Bytes, options: ReadOptions = {}): Promise<KeyValue | undefined> {
  return (await readRange(singleKey(key), options)).kvs[0];
}

/** A key without its value, or a folder. A folder's `key` is its prefix, which ends with a slash. */
export interface Entry extends KeyValue {
  folder: boolean;
  /** Keys in a folder, at any depth. */
  count: number;
  valueSize: number;
}

export interface Level {
  entries: Entry[];
  /** Keys under the prefix, at any depth. Only the first page has it. */
  count: number;
  /** Empty on the last page. */
  nextPage: string;
}

/** Lists one level of the keys that the user may read. */
export async function list(prefix: Bytes, limit: number, page = ""): Promise<Level> {
  const reply = await call<{
    entries?: (WireKeyValue & { folder?: boolean; count?: string; value_size?: string })[];
    count?: string;
    next_page_token?: string;
  }>("keys/list", { prefix: btoa(prefix), limit, page_token: page, serializable: monitor.readsLocally });
  const entries = (reply.entries ?? []).map((wire) => ({
    ...parseKeyValue(wire),
    folder: wire.folder ?? false,
    count: Number(wire.count ?? 0),
    valueSize: Number(wire.value_size ?? 0),
  }));
  return { entries, count: Number(reply.count ?? 0), nextPage: reply.next_page_token ?? "" };
}

/**
 * Sets the key to `value` and keeps its lease, or deletes it if `value` is undefined. If the key is no longer as in
 * `expected` (undefined: absent), changes nothing and returns its current state.
 */
export async function swap(key: Bytes, expected: KeyValue | undefined, value: Bytes | undefined) {
  const target = { key: btoa(key) };
  const reply = await call<WireTxnReply>("kv/txn", {
    compare: [{ ...target, target: "MOD", result: "EQUAL", mod_revision: expected?.modRevision ?? 0n }],
    success: [value === undefined
      ? { request_delete_range: target }
      : { request_put: { ...target, value: btoa(value), ignore_lease: Boolean(expected?.lease) } }],
    failure: [{ request_range: target }],
  });
  const current = reply.responses[0]?.response_range?.kvs?.map(parseKeyValue)[0];
  return { succeeded: reply.succeeded ?? false, revision: BigInt(reply.header.revision), current };
}

/** Returns the number of deleted keys. Deletes nothing and returns undefined if a key was put after `revision`. */
export async function deletePrefix(prefix: Bytes, revision: bigint): Promise<number | undefined> {
  const range = toWire(prefixRange(prefix));
  const reply = await call<WireTxnReply>("kv/txn", {
    compare: [{ ...range, target: "MOD", result: "LESS", mod_revision: revision + 1n }],
    success: [{ request_delete_range: range }],
  });
  return reply.succeeded ? Number(reply.responses[0]?.response_delete_range?.deleted ?? 0) : undefined;
}
