// Finds a key's versions, newest first.
//
// Reading the key just before a version's revision gives the previous version. That chain ends where the key was
// created. Only a watch can find the deletion before that, and it scans the store's whole history, so it runs only for
// a key that does not exist or on request.

import { failedWith } from "../api/http";
import { singleKey } from "../api/key_range";
import { type KeyValue, readKey } from "../api/kv";
import { watch } from "../api/watch";
import type { Bytes } from "../text/bytes";

const PAGE = 15;

export interface Version {
  revision: bigint;
  /** Counts from 1 at the key's creation. 0 is a deletion. */
  number: bigint;
}

/**
 * Why the list ends. "more": it is full. "created": the key was created there, and no search was made for an earlier
 * life. "start": the search found none. "searching": it has found nothing so far.
 */
export type HistoryEnd = "more" | "created" | "start" | "compacted" | "searching";

function versionOf(kv: KeyValue): Version {
  return { revision: kv.modRevision, number: kv.version };
}

export class History {
  versions: Version[] = [];
  end: HistoryEnd = "searching";
  private wanted = PAGE;
  private searchesDeletions = false;
  /** What precedes each listed version, by revision, so that a new version costs one read. */
  private previous = new Map<bigint, Version | HistoryEnd>();

  constructor(private readonly key: Bytes) {}

  /** Makes the next `load` go further back. */
  extend(): void {
    this.wanted = this.versions.length + PAGE;
    if (this.end === "created") this.searchesDeletions = true;
  }

  /** Calls `loaded` when the list is ready. For an absent key, it does so for each deletion until `signal` aborts. */
  async load(current: KeyValue | undefined, signal: AbortSignal, loaded: () => void): Promise<void> {
    if (current) {
      await this.walkFrom(versionOf(current), signal);
      loaded();
      return;
    }
    // A watch does not say when it has caught up, so any deletion that it delivers may be the last.
    for await (const message of watch(singleKey(this.key), this.versions[0]?.revision ?? 1n, signal)) {
      const last = message.type === "changes" ? message.changes.at(-1) : undefined;
      if (last?.version === 0n) await this.walkFrom(versionOf(last), signal);
      else if (this.versions.length > 0) continue;
      else if (message.type === "compacted") this.end = "compacted";
      loaded();
    }
  }

  /** The latest revision at which this version was current. Compaction removes that one last. */
  readableAt(revision: bigint): bigint {
    const newer = this.versions[this.versions.findIndex((each) => each.revision === revision) - 1];
    return newer ? newer.revision - 1n : revision;
  }

  private async walkFrom(newest: Version, signal: AbortSignal): Promise<void> {
    const versions: Version[] = [];
    const previous = new Map<bigint, Version | HistoryEnd>();
    let next: Version | HistoryEnd = newest;
    while (typeof next !== "string" && versions.length < this.wanted) {
      const version: Version = next;
      versions.push(version);
      next = this.previous.get(version.revision) ?? await this.before(version, signal);
      signal.throwIfAborted();
      if (next !== "created") previous.set(version.revision, next);
    }
    this.versions = versions;
    this.previous = previous;
    this.end = typeof next === "string" ? next : "more";
  }

  private async before({ revision, number }: Version, signal: AbortSignal): Promise<Version | HistoryEnd> {
    if (number === 1n) return this.searchesDeletions ? this.deletionBefore(revision, signal) : "created";
    try {
      const kv = await readKey(this.key, { revision: revision - 1n, keys_only: true });
      return kv ? versionOf(kv) : "start";
    } catch (error) {
      if (failedWith(error, "compacted")) return "compacted";
      throw error;
    }
  }

  private async deletionBefore(created: bigint, signal: AbortSignal): Promise<Version | HistoryEnd> {
    let found: Version | HistoryEnd = "start";
    for await (const message of watch(singleKey(this.key), 1n, signal)) {
      if (message.type === "created") continue;
      if (message.type === "compacted") {
        found = "compacted";
      } else {
        const last = message.changes.filter((kv) => kv.modRevision < created).at(-1);
        if (last) found = versionOf(last);
      }
      if (message.revision >= created) break;
    }
    return found;
  }
}
