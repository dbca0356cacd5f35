// Shows the difference between two values, line by line.

import { type ArrayChange, diffArrays } from "diff";
import { type Decoder, decodeValue } from "../api/decode";
import type { Bytes } from "../text/bytes";
import { plural } from "../text/format";
import { indentJson } from "../text/json";
import { h, patch } from "./dom";
import { hexDump, readableText, visibleText } from "./value_view";
import { emptyState } from "./widgets";

const CONTEXT_LINES = 3;
/** Each "Show more" quadruples both limits on rows. */
const MAX_ROWS = 600;
/** Rows for one run of added or removed lines, so that a long removal leaves room for what replaced it. */
const MAX_RUN_ROWS = 200;
const MAX_COMPARISONS = 1_000_000;

/** Both values in the most readable form that still tells them apart. */
function comparable(before: Bytes, after: Bytes): [string, string, "hex"?] {
  const [a, b] = [readableText(before), readableText(after)];
  if (a === undefined || b === undefined) return [hexDump(before), hexDump(after), "hex"];
  const [jsonA, jsonB] = [a && indentJson(a), b && indentJson(b)];
  return jsonA !== undefined && jsonB !== undefined && jsonA !== jsonB ? [jsonA, jsonB] : [a, b];
}

/** Lines keep their line feed. Long ones are split, so that every row is small. */
function splitLines(text: string): string[] {
  return text.match(/[^\n]{1,500}\n?|\n/gu) ?? [];
}

/** The diff takes quadratic time for unrelated lines. Past a budget, all of them count as changed. */
function boundedDiff(before: string[], after: string[]): ArrayChange<string>[] {
  const coarse = [{ value: before, removed: true }, { value: after, added: true }];
  // Lines past the end of the shorter side take time too, but no comparisons.
  let budget = MAX_COMPARISONS - (before.length - after.length) ** 2;
  const comparator = (a: string, b: string) => {
    if (--budget < 0) throw new RangeError("too many differences");
    return a === b;
  };
  try {
    return budget < 0 ? coarse : diffArrays(before, after, { comparator });
  } catch {
    return coarse;
  }
}

function changesOf(before: string[], after: string[]): ArrayChange<string>[] {
  const shorter = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const middle = (lines: string[]) => lines.slice(head, lines.length - tail);
  return [
    { value: before.slice(0, head) },
    ...boundedDiff(middle(before), middle(after)),
    { value: before.slice(before.length - tail) },
  ].filter(({ value }) => value.length > 0);
}

/** An absent key compares as an empty value. */
export async function diffView(before: Bytes = "", after: Bytes = "", decode: Decoder = decodeValue) {
  if (before === after) return emptyState(before ? "The values are equal" : "The value is empty");
  const [a, b] = await Promise.all([decode(before), decode(after)]);
  if (a.failed || b.failed) return emptyState((a.failed ? a : b).readable);
  if (a.readable !== b.readable) return lineDiff(a.readable, b.readable);
  if (a.stored === undefined || b.stored === undefined) return emptyState("Only hidden values of the Secret differ");
  return lineDiff(a.stored, b.stored);
}

function lineDiff(before: Bytes, after: Bytes, scale = 1): HTMLElement {
  const [a, b, format = ""] = comparable(before, after);
  const changes = changesOf(splitLines(a), splitLines(b));
  const rows: HTMLElement[] = [];
  const note = (text: string) => rows.push(h("div", { class: "skipped" }, text));
  const onclick = ({ target }: MouseEvent) => {
    // `patch` may have moved this handler to another element.
    const shown = (target as Element).closest(".diff");
    if (shown) patch(shown, [...lineDiff(before, after, 4 * scale).children]);
  };
  const cut = (text: string) => {
    note(text);
    rows.push(h("button", { "type": "button", "class": "link", "aria-label": "Show more", onclick }, "Show more"));
  };
  const add = (tag: "ins" | "del" | "div", lines: string[]) => {
    for (const line of lines) rows.push(h(tag, {}, visibleText(line.replace(/\n$/, ""))));
  };
  for (const [index, { value: lines, added, removed }] of changes.entries()) {
    if (rows.length > scale * MAX_ROWS) {
      cut("Further changes are not shown");
      break;
    }
    if (added || removed) {
      add(added ? "ins" : "del", lines.slice(0, scale * MAX_RUN_ROWS));
      const rest = lines.length - scale * MAX_RUN_ROWS;
      if (rest > 0) cut(`${plural(rest, "more line")} ${added ? "added" : "removed"}`);
      continue;
    }
    const head = index === 0 ? 0 : CONTEXT_LINES;
    const tail = index === changes.length - 1 ? 0 : CONTEXT_LINES;
    if (lines.length <= head + tail + 1) {
      add("div", lines);
    } else {
      add("div", lines.slice(0, head));
      note(plural(lines.length - head - tail, "unchanged line"));
      add("div", lines.slice(lines.length - tail));
    }
  }
  if (a && b && a.endsWith("\n") !== b.endsWith("\n")) {
    note(`The final line feed was ${b.endsWith("\n") ? "added" : "removed"}`);
  }
  return h("div", { "class": `diff ${format}`, "tabindex": "0", "role": "group", "aria-label": "Changes" }, rows);
}
