// Follows a prefix across pauses and lost connections. It resumes at the next revision, and reports what it cannot get.

import { isTransient, unreachable } from "../api/http";
import { type KeyRange, singleKey } from "../api/key_range";
import { type KeyValue, readRange } from "../api/kv";
import { monitor } from "../api/monitor";
import { watch } from "../api/watch";
import { retry } from "../ui/poll";

export type FollowState = "connecting" | "following" | "reconnecting" | "paused" | "failed";

export interface FollowListener {
  changes: (changes: KeyValue[]) => void;
  /** Changes may be missing at this point. */
  gap: (reason: string) => void;
  state: (state: FollowState, error?: unknown) => void;
}

export class Follower {
  /** The first revision that has not been delivered. */
  private next: bigint | undefined;
  /** Where to start if the first connection fails or is paused before it has read the current revision. */
  private readonly opened = BigInt(monitor.report?.revision ?? 0) + 1n;
  private run = new AbortController();
  private connection = new AbortController();

  constructor(signal: AbortSignal, private readonly range: KeyRange, private readonly listener: FollowListener) {
    // A connection that went silent reports no error by itself.
    monitor.subscribe(signal, () => { if (monitor.error !== undefined) this.connection.abort(); });
  }

  /** Closes the watch, so that nothing piles up in the browser. The server's history keeps the changes. */
  pause(): void {
    this.next ??= this.opened;
    this.run.abort();
    this.connection.abort();
    this.listener.state("paused");
  }

  async resume(): Promise<void> {
    const { signal } = this.run = new AbortController();
    this.listener.state("connecting");
    await retry(signal, () => this.stream(), (error) => {
      if (signal.aborted) return;
      this.next ??= this.opened;
      if (isTransient(error)) this.listener.state("reconnecting");
      else this.listener.state("failed", error);
    });
  }

  private async stream(): Promise<void> {
    const { signal } = this.connection = new AbortController();
    const stale = monitor.readsLocally;
    const { revision } = await readRange(singleKey(this.range.key), { count_only: true, serializable: stale });
    const closed = () => signal.aborted;
    if (closed()) throw unreachable();
    if (!stale && this.next !== undefined && this.next > revision + 1n) {
      this.listener.gap(`The store was restored or replaced: revision ${revision} follows ${this.next - 1n}.`);
      this.next = undefined;
    }
    this.next ??= revision + 1n;
    for await (const message of watch(this.range, this.next, signal)) {
      if (closed()) throw unreachable();
      if (message.type === "created") {
        this.listener.state("following");
      } else if (message.type === "compacted") {
        this.listener.gap(`Changes may be missing: revisions ${this.next} to ${message.revision - 1n} are compacted.`);
        this.next = message.revision;
      } else {
        this.listener.changes(message.changes);
        this.next = message.revision + 1n;
      }
    }
  }
}
