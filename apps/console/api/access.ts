// The user's permissions. They only decide what the page offers and asks for; the server enforces them.

import type { Bytes } from "../text/bytes";
import { call, callEach } from "./gateway";
import { ApiError } from "./http";
import { covers, fromWire, type KeyRange, merge, prefixRange, type WireRange } from "./key_range";
import { monitor } from "./monitor";

/** Merged ranges. */
export interface Access {
  read: KeyRange[];
  write: KeyRange[];
  /** Why the roles could never be read. The ranges then allow everything, which leaves the decision to the server. */
  unknown?: ApiError;
}

const EVERYTHING: Access = { read: [prefixRange("")], write: [prefixRange("")] };
const UNKNOWN: Access = {
  ...EVERYTHING, unknown: new ApiError("unavailable", "Your roles cannot be read until this member reaches a leader."),
};
const MAX_AGE_MS = 10_000;

let known = UNKNOWN;
let cached: { access: Promise<Access>; expires: number } | undefined;

async function load(name: string): Promise<Access> {
  const { roles = [] } = await call<{ roles?: string[] }>("auth/user/get", { name });
  const replies = await callEach(roles, (role) => (
    call<{ perm?: (WireRange & { permType?: "WRITE" | "READWRITE" })[] }>("auth/role/get", { role })
  ));
  const permissions = replies.flatMap((reply) => reply.perm ?? []);
  return {
    read: merge(permissions.filter((each) => each.permType !== "WRITE").map(fromWire)),
    write: merge(permissions.filter((each) => each.permType !== undefined).map(fromWire)),
  };
}

/** While the roles cannot be read, returns the last known ones. */
export async function currentAccess(): Promise<Access> {
  const auth = monitor.report?.auth;
  if (!auth || auth.root) return EVERYTHING;
  if (monitor.readsLocally) return known;
  if (!cached || cached.expires < Date.now()) {
    const access = load(auth.user).then((loaded) => known = loaded, () => {
      cached = undefined;
      return known;
    });
    cached = { access, expires: Date.now() + MAX_AGE_MS };
  }
  return cached.access;
}

/** For a view whose requests depend on the roles. Throws if they are unknown. */
export async function knownAccess(): Promise<Access> {
  const access = await currentAccess();
  if (access.unknown) throw access.unknown;
  return access;
}

/** The words to put after "keys" in a statement about a prefix. Empty if the user may read all of it. */
export function readLimit({ read, unknown }: Access, prefix: Bytes): string {
  return !unknown && covers(read, prefixRange(prefix)) ? "" : " that you may read";
}
