// Holds the login token in sessionStorage, which belongs to one tab and is never sent by the browser itself.

import { fetchJson } from "./http";

const TOKEN = "troupe.token";
const USER = "troupe.user";

/** Dispatches "required" when a request needs a login. */
export const loginEvents = new EventTarget();

/** Resumes the requests that wait for a login. */
let waiting: (() => void)[] = [];

export function token(): string {
  return sessionStorage.getItem(TOKEN) ?? "";
}

/** The user who last logged in to this tab, or "". */
export function lastUser(): string {
  return sessionStorage.getItem(USER) ?? "";
}

/** Resolves when there is another token than `refused`. */
export async function renewToken(refused: string): Promise<void> {
  if (token() !== refused) return;
  await new Promise<void>((resolve) => {
    waiting.push(resolve);
    loginEvents.dispatchEvent(new Event("required"));
  });
}

/** Returns true if the page is being reloaded for a different user. */
export async function logIn(name: string, password: string): Promise<boolean> {
  const timeout = AbortSignal.timeout(30_000);
  const reply = await fetchJson<{ token: string }>("../v3/auth/authenticate", { name, password }, "", timeout);
  const otherUser = lastUser() !== "" && name !== lastUser();
  sessionStorage.setItem(TOKEN, reply.token);
  sessionStorage.setItem(USER, name);
  // Another user must not see the previous user's data, or send that user's pending writes.
  if (otherUser) {
    location.reload();
    return true;
  }
  for (const resume of waiting) resume();
  waiting = [];
  return false;
}

export function logOut(): void {
  sessionStorage.clear();
  location.reload();
}
