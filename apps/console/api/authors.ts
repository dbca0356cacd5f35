// Reads who made the versions of a key, and when.

import { type Bytes, label } from "../text/bytes";
import { call } from "./gateway";

type WireAuthor = Partial<Record<"time_ms" | "cause" | "name" | "address", string>>;

const CAUSES: Partial<Record<string, string>> = { LEASE_REVOKED: "lease revoked", LEASE_EXPIRED: "lease expired" };

function describe({ time_ms: time, cause = "", name = "", address }: WireAuthor): string {
  if (time === undefined) return "Unknown time and author";
  const who = [label(atob(name)), address].filter(Boolean).join("@");
  return [new Date(Number(time)).toLocaleString("sv"), who, CAUSES[cause]].filter(Boolean).join(" · ");
}

/** Returns one line of text for each revision. Only root gets names and addresses. */
export async function readAuthors(key: Bytes, revisions: bigint[]): Promise<string[]> {
  const request = { key: btoa(key), revisions: revisions.map(String) };
  const reply = await call<{ authors?: WireAuthor[] }>("keys/authors", request);
  return (reply.authors ?? []).map(describe);
}
