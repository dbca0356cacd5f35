// Calls the server as the logged-in user.

import { failedWith, fetchJson } from "./http";
import { renewToken, token } from "./session";

/** Waits for a login and repeats the request if the token is refused. That is safe: the request was not executed. */
export async function authorized<T>(request: (token: string) => Promise<T>): Promise<T> {
  for (;;) {
    const used = token();
    try {
      return await request(used);
    } catch (error) {
      if (!failedWith(error, "login")) throw error;
      await renewToken(used);
    }
  }
}

/** Calls a unary method of the JSON gateway. In a response, int64 fields are strings and zero values are omitted. */
export function call<T>(method: string, request: object, signal?: AbortSignal): Promise<T> {
  return authorized((used) => fetchJson<T>(`../v3/${method}`, request, used, signal ?? AbortSignal.timeout(30_000)));
}

/** Maps with three requests in flight, which leaves some of the browser's six connections to the rest of the page. */
export async function callEach<T, R>(items: T[], request: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const queue = items.entries();
  const work = async () => {
    for (const [index, item] of queue) results[index] = await request(item);
  };
  await Promise.all([work(), work(), work()]);
  return results;
}
