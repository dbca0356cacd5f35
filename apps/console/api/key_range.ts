// Ranges of keys.

import type { Bytes } from "../text/bytes";

/** Sorts after every key. */
const NO_END = "\u0100";

/** The keys from `key` up to, but without, `end`. */
export interface KeyRange {
  key: Bytes;
  end: Bytes;
}

export function singleKey(key: Bytes): KeyRange {
  return { key, end: key + "\0" };
}

export function prefixRange(prefix: Bytes): KeyRange {
  let length = prefix.length;
  while (prefix[length - 1] === "\xff") length--;
  const end = length ? prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1) : NO_END;
  return { key: prefix || "\0", end };
}

export interface WireRange {
  key?: string;
  range_end?: string;
}

export function toWire({ key, end }: KeyRange): WireRange {
  return { key: btoa(key), range_end: btoa(end === NO_END ? "\0" : end) };
}

export function fromWire(wire: WireRange): KeyRange {
  const key = atob(wire.key ?? "") || "\0";
  const end = atob(wire.range_end ?? "");
  return end === "" ? singleKey(key) : { key, end: end === "\0" ? NO_END : end };
}

/** Returns the same keys as sorted ranges that neither overlap nor touch. */
export function merge(ranges: KeyRange[]): KeyRange[] {
  const result: KeyRange[] = [];
  for (const range of [...ranges].sort((a, b) => a.key < b.key ? -1 : 1)) {
    const last = result.at(-1);
    if (!last || last.end < range.key) result.push({ ...range });
    else if (last.end < range.end) last.end = range.end;
  }
  return result;
}

/** `ranges` must be merged. */
export function covers(ranges: KeyRange[], wanted: KeyRange): boolean {
  return ranges.some(({ key, end }) => key <= wanted.key && wanted.end <= end);
}

/** The parts of `ranges` that lie inside `bounds`. */
export function clip(ranges: KeyRange[], bounds: KeyRange): KeyRange[] {
  return ranges
    .map(({ key, end }) => ({ key: key > bounds.key ? key : bounds.key, end: end < bounds.end ? end : bounds.end }))
    .filter(({ key, end }) => key < end);
}
