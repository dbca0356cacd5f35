// Reads the authors and times of changes.

import { type Bytes, label } from "../text/bytes";
import { formatTime } from "../text/format";
import { call } from "./gateway";
import { type KeyRange, toWire } from "./key_range";

type WireAuthor = Partial<Record<"time_ms" | "cause" | "name" | "address", string>>;

const CAUSES: Partial<Record<string, string>> = { LEASE_REVOKED: "lease revoked", LEASE_EXPIRED: "lease expired" };

/** Each part is empty if it is unknown. Only root gets names and addresses. */
function parseAuthor({ time_ms: time, cause = "", name = "", address }: WireAuthor) {
  const who = [label(atob(name)), address].filter(Boolean).join("@");
  return { time: time ? formatTime(Number(time)) : "", author: [who, CAUSES[cause]].filter(Boolean).join(" · ") };
}

/** Returns one line of text for each revision. */
export async function readAuthors(key: Bytes, revisions: bigint[]): Promise<string[]> {
  const request = { key: btoa(key), revisions: revisions.map(String) };
  const reply = await call<{ authors?: WireAuthor[] }>("keys/authors", request);
  return (reply.authors ?? []).map(parseAuthor)
    .map(({ time, author }) => time ? [time, author].filter(Boolean).join(" · ") : "Unknown time and author");
}

export interface LogChange {
  revision: bigint;
  time: string;
  author: string;
  type: string;
  key: Bytes;
}

interface WireLog extends Partial<Record<"next_revision" | "next_skip" | "compact_revision", string>> {
  entries?: { revision: string; author?: WireAuthor; changes: { type?: string; key: string }[] }[];
  shows_authors?: boolean;
  header?: { revision?: string };
  previous_revision?: string;
}

/**
 * Visits the changes of the revisions `first` to `last` that the user may read, oldest first. If a restore has skipped
 * the revisions before `first`, `previous` is the last one before them.
 */
export async function readLog(
  range: KeyRange, first: bigint, last: bigint, signal: AbortSignal, visit: (change: LogChange) => void,
) {
  let page: WireLog = { next_revision: `${first}` };
  let previous: bigint | undefined;
  while (page.next_revision) {
    const from = { start_revision: page.next_revision, skip: page.next_skip };
    page = await call<WireLog>("keys/log", { ...toWire(range), ...from, end_revision: last }, signal);
    if (from.start_revision === `${first}` && page.previous_revision) previous = BigInt(page.previous_revision);
    for (const { revision, author = {}, changes } of page.entries ?? []) {
      const stamp = { revision: BigInt(revision), ...parseAuthor(author) };
      for (const { type = "CREATE", key } of changes) visit({ ...stamp, type, key: atob(key) });
    }
  }
  const { header, compact_revision: compacted = 0, shows_authors: showsAuthors = false } = page;
  return { revision: BigInt(header?.revision ?? 0), compacted: BigInt(compacted), showsAuthors, previous };
}
