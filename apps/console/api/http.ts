// Sends one HTTP request to the member that served the page, and classifies failures.

export type Failure = "unreachable" | "unavailable" | "login" | "denied" | "compacted" | "full" | "rejected";

/** A failed request. The message is a sentence for the user. */
export class ApiError extends Error {
  constructor(readonly failure: Failure, message: string) {
    super(message);
  }
}

export function failedWith(error: unknown, failure: Failure): boolean {
  return error instanceof ApiError && error.failure === failure;
}

/** True if a retry may succeed. A write that failed in this way may have been applied. */
export function isTransient(error: unknown): boolean {
  return failedWith(error, "unreachable") || failedWith(error, "unavailable");
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function unreachable(): ApiError {
  return new ApiError("unreachable", "The server cannot be reached.");
}

const KNOWN_ERRORS: [RegExp, Failure, string][] = [
  [/user name is empty|invalid auth token|revision of auth store is old/, "login", "Log in to continue."],
  [/authentication failed/, "rejected", "The user name or password is wrong."],
  [/authentication is not enabled/, "rejected", "Authentication has been turned off. Reload the page."],
  [/permission denied/, "denied", "Your user does not have permission for this. An administrator can grant it."],
  [/has been compacted/, "compacted", "This revision has been compacted and can no longer be read."],
  [/future revision/, "rejected", "The store has not reached this revision."],
  [/space exceeded/, "full", "This folder or the whole store has reached its quota."],
  [/request is too large|received message larger/, "rejected", "The request is larger than --max-request-bytes."],
  [/no leader/, "unavailable", "The cluster has no leader."],
  [/timed out|deadline exceeded/, "unavailable", "The cluster did not respond in time."],
  [/too many requests/, "unavailable", "The server is overloaded."],
];

/** The gRPC codes that mean that the server did not execute the request. */
const REJECTIONS = [3, 5, 6, 8, 9, 11, 12, 15];

const CODE_NAMES = [
  "OK", "Canceled", "Unknown error", "Invalid request", "Timed out", "Not found", "Already exists", "Permission denied",
  "Limit exceeded", "Precondition failed", "Aborted", "Out of range", "Not supported", "Internal error",
  "Cluster unavailable", "Corrupt data", "Not logged in",
];

/** A gRPC status code in words. */
export function codeName(code: number): string {
  return CODE_NAMES[code] ?? "Unknown error";
}

export interface Status {
  code?: number;
  message?: string;
}

export function errorOf({ code = 2, message = "" }: Status): ApiError {
  const known = KNOWN_ERRORS.find(([pattern]) => pattern.test(message));
  if (known) return new ApiError(known[1], known[2]);
  const reason = message.replace(/^etcdserver: |\.?\s*$/g, "") || codeName(code);
  return new ApiError(REJECTIONS.includes(code) ? "rejected" : "unavailable", `The server reports: ${reason}.`);
}

/** POSTs `body` as JSON, or GETs without one. `path` is relative to the page. Throws an ApiError unless it gets 200. */
export async function send(path: string, body: object | undefined, token: string, signal: AbortSignal) {
  let response: Response;
  let text: string;
  try {
    response = await fetch(path, {
      method: body ? "POST" : "GET",
      body: body ? JSON.stringify(body, (_, value: unknown) => typeof value === "bigint" ? `${value}` : value) : null,
      headers: token ? { Authorization: token } : {},
      cache: "no-store",
      signal,
    });
    if (response.ok) return response;
    text = await response.text();
  } catch {
    throw unreachable();
  }
  let status: Status;
  try {
    status = JSON.parse(text) as Status;
  } catch {
    // Plain text comes from the HTTP layer or from a proxy.
    if (response.status === 502) throw unreachable();
    status = { code: response.status < 500 ? 3 : 14, message: text.slice(0, 300) || `status ${response.status}` };
  }
  throw errorOf(status);
}

export async function fetchJson<T>(path: string, body: object | undefined, token: string, signal: AbortSignal) {
  const response = await send(path, body, token, signal);
  try {
    return await response.json() as T;
  } catch {
    throw unreachable();
  }
}
