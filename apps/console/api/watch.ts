// Reads one watch from the gateway's stream of JSON lines.

import { ApiError, errorOf, failedWith, send, type Status, unreachable } from "./http";
import { type KeyRange, toWire } from "./key_range";
import { type KeyValue, parseKeyValue, type WireKeyValue } from "./kv";
import { renewToken, token } from "./session";

export type WatchMessage =
  | { type: "created" }
  /** All changes up to `revision` have now been delivered. */
  | { type: "changes"; changes: KeyValue[]; revision: bigint }
  /** The history before `revision` is gone. The watch continues there. */
  | { type: "compacted"; revision: bigint };

interface WireLine {
  error?: Status;
  result?: {
    header?: { revision?: string };
    created?: boolean;
    canceled?: boolean;
    cancel_reason?: string;
    compact_revision?: string;
    events?: { kv: WireKeyValue }[];
  };
}

/** Yields the lines of a stream that should not end, so its end is an error too. */
async function* lines(response: Response): AsyncGenerator<string> {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let partial = "";
  try {
    for (;;) {
      const chunk = await reader?.read().catch(() => undefined);
      if (chunk?.value === undefined) throw unreachable();
      const [first = "", ...rest] = chunk.value.split("\n");
      partial += first;
      for (const next of rest) {
        yield partial;
        partial = next;
      }
    }
  } finally {
    reader?.cancel().catch(() => undefined);
  }
}

/** Watches from revision `start` on. Ends only by throwing an ApiError, also when `signal` aborts. */
export async function* watch(range: KeyRange, start: bigint, signal: AbortSignal): AsyncGenerator<WatchMessage> {
  let next = start;
  for (;;) {
    const used = token();
    try {
      const request = { create_request: { ...toWire(range), start_revision: next, progress_notify: true } };
      for await (const line of lines(await send("../v3/watch", request, used, signal))) {
        const { result, error } = JSON.parse(line) as WireLine;
        if (!result) throw errorOf(error ?? {});
        if (result.compact_revision !== undefined) {
          next = BigInt(result.compact_revision);
          yield { type: "compacted", revision: next };
          break;
        }
        if (result.canceled) {
          throw result.cancel_reason === undefined
            ? new ApiError("unavailable", "The server canceled the watch.")
            : errorOf({ message: result.cancel_reason });
        }
        if (result.created) {
          yield { type: "created" };
          continue;
        }
        const changes = (result.events ?? []).map((event) => parseKeyValue(event.kv));
        // While a watch catches up, the header's revision is ahead of its events.
        const revision = changes.at(-1)?.modRevision ?? BigInt(result.header?.revision ?? 0);
        if (revision < next) continue;
        next = revision + 1n;
        yield { type: "changes", changes, revision };
      }
    } catch (error) {
      if (!failedWith(error, "login")) throw error;
      await renewToken(used);
    }
  }
}
