// The latest changes, newest first. When a bound is reached, the oldest are dropped.

import { readLog } from "../api/authors";
import type { KeyRange } from "../api/key_range";
import type { KeyValue } from "../api/kv";
import { href } from "../route";
import { type Bytes, label, preview } from "../text/bytes";
import { formatClock, formatSize } from "../text/format";
import { h } from "../ui/dom";
import { retry } from "../ui/poll";
import { changeBadge } from "../ui/widgets";

const MAX_ROWS = 500;
/** Of keys and values together. The newest change is kept whatever its size. */
const MAX_BYTES = 8 << 20;
const RENDER_DELAY_MS = 150;

interface Item {
  /** A string describes a gap. */
  content: KeyValue | string;
  receivedAt: number;
  /** Created at the next render, so a change that is dropped before then costs no element. */
  row?: HTMLElement;
  hasAuthor?: boolean;
}

function sizeOf({ content }: Item): number {
  return typeof content === "string" ? content.length : content.key.length + content.value.length;
}

function rowOf({ content, receivedAt }: Item): HTMLElement {
  if (typeof content === "string") return h("tr", { class: "gap" }, h("td", { colspan: "7" }, content));
  const { key, value, version, modRevision } = content;
  return h("tr", {},
    h("td", { class: "muted" }, formatClock(receivedAt)),
    h("td", { class: "number" }, `${modRevision}`),
    h("td", {}, changeBadge(["DELETE", "CREATE"][Number(version)] ?? "UPDATE")),
    h("td", {}, h("a", { class: "key", href: href("keys", { key, rev: `${modRevision}` }) }, label(key))),
    h("td", { class: "key muted" }, preview(value)),
    h("td", { class: "muted author" }),
    h("td", { class: "number muted" }, version !== 0n && formatSize(value.length)));
}

export class EventTable {
  readonly element: HTMLElement;
  /** Changes received since the last `clear`, dropped ones included. */
  received = 0;
  private readonly body = h("tbody");
  private items: Item[] = [];
  private filter: Bytes = "";
  private bytes = 0;
  private timer: number | undefined;
  private readsAuthors = false;

  /** `rendered` gets the numbers of changes that are kept, and that match the filter. */
  constructor(
    private readonly signal: AbortSignal, private readonly range: KeyRange,
    private readonly rendered: (kept: number, matching: number) => void,
  ) {
    const columns = ["Received", "Revision", "Change", "Key", "Value", "Author", "Size"];
    const head = h("tr", {}, columns.map((name) => h("th", { class: /Revision|Size/.test(name) && "number" }, name)));
    this.element = h("div", { class: "scroll" },
      h("table", { "class": "changes", "aria-label": "changes" }, h("thead", {}, head), this.body));
  }

  add(content: KeyValue | string): void {
    const item: Item = { content, receivedAt: Date.now() };
    if (typeof content !== "string") this.received++;
    this.items.push(item);
    this.bytes += sizeOf(item);
    while (this.items.length > MAX_ROWS || (this.bytes > MAX_BYTES && this.items.length > 1)) {
      const oldest = this.items.shift() ?? item;
      this.bytes -= sizeOf(oldest);
      oldest.row?.remove();
    }
    this.timer ??= setTimeout(() => { this.render(); }, RENDER_DELAY_MS);
  }

  /** Shows only the changes whose key or value contains `filter`. Gaps always show. */
  setFilter(filter: Bytes): void {
    this.filter = filter;
    this.render();
  }

  clear(): void {
    this.items = [];
    this.bytes = this.received = 0;
    this.body.replaceChildren();
    this.render();
  }

  private render(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    let kept = 0;
    let matching = 0;
    for (const item of this.items) {
      if (!item.row) this.body.prepend(item.row = rowOf(item));
      const { content } = item;
      if (typeof content === "string") continue;
      item.row.hidden = !content.key.includes(this.filter) && !content.value.includes(this.filter);
      kept++;
      if (!item.row.hidden) matching++;
    }
    this.element.hidden = matching === 0 && kept === this.items.length;
    this.rendered(kept, matching);
    void this.loadAuthors();
  }

  /** Has one request in flight. */
  private async loadAuthors(): Promise<void> {
    if (this.readsAuthors) return;
    const missing = this.items.flatMap((item) => {
      const { content, row, hasAuthor } = item;
      if (typeof content === "string" || !row || hasAuthor) return [];
      item.hasAuthor = true;
      return [{ revision: content.modRevision, cell: row.querySelector(".author") }];
    });
    const [first, last] = [missing[0]?.revision, missing.at(-1)?.revision];
    if (first === undefined || last === undefined) return;
    this.readsAuthors = true;
    const authors = new Map<bigint, string>();
    await retry(this.signal, async () => {
      await readLog(this.range, first, last, this.signal, ({ revision, author }) => authors.set(revision, author));
    });
    for (const { revision, cell } of missing) cell?.append(authors.get(revision) ?? "");
    this.readsAuthors = false;
    void this.loadAuthors();
  }
}
