// The user's permissions. They only decide what the page offers and asks for; the server enforces them.

import { call, callEach } from "./gateway";
import { fromWire, type KeyRange, merge, prefixRange, type WireRange } from "./key_range";
import { monitor } from "./monitor";

/** Merged ranges. */
export interface Access {
  read: KeyRange[];
  write: KeyRange[];
}

const EVERYTHING: Access = { read: [prefixRange("")], write: [prefixRange("")] };
const MAX_AGE_MS = 10_000;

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

/** Allows everything if the roles cannot be read, and so leaves the decision to the server. */
export async function currentAccess(): Promise<Access> {
  const auth = monitor.report?.auth;
  if (!auth || auth.root || monitor.readsLocally) return EVERYTHING;
  if (!cached || cached.expires < Date.now()) {
    cached = { access: load(auth.user).catch(() => EVERYTHING), expires: Date.now() + MAX_AGE_MS };
  }
  return cached.access;
}
