// The tree of folders and keys. It loads one level at a time, and follows the ARIA pattern for trees.

import { type Access, currentAccess } from "../api/access";
import { callEach } from "../api/gateway";
import { type Level, list } from "../api/kv";
import { monitor } from "../api/monitor";
import { href } from "../route";
import { type Bytes, label } from "../text/bytes";
import { formatNumber } from "../text/format";
import { h, patch } from "../ui/dom";
import { poll } from "../ui/poll";

const PAGE = 100;
/** The tree shows at most this many entries of one folder. The folder's own page goes through all of them. */
const MAX_ENTRIES = 1000;
const MAX_REVEALED_DEPTH = 32;

interface Item {
  key: Bytes;
  folder: boolean;
}

interface Row extends Item {
  parent: Bytes;
  depth: number;
  count?: number;
  /** Set for the row after a folder's last loaded entry. Its `key` is the folder. */
  more?: boolean;
}

function idOf(row: Item & { more?: boolean }): string {
  return (row.more ? "+" : row.folder ? "/" : "=") + row.key;
}

export class KeyTree {
  readonly element = h("div", { "role": "tree", "aria-label": "Keys" });
  /** Reloads the visible folders now. */
  readonly refresh: () => void;
  /** The open folders, with the number of entries to load. */
  private readonly limits = new Map<Bytes, number>([["", PAGE]]);
  private readonly levels = new Map<Bytes, Level>();
  /** The folders whose entries are current as of `revision` and `access`. */
  private readonly fresh = new Set<Bytes>();
  private revision: number | undefined;
  private access: Access | undefined;
  private rows: Row[] = [];
  private selected: Item = { key: "", folder: true };
  /** The ID of the row that Tab stops at. */
  private cursor = "";
  private scrollToCursor = false;
  private readonly load: () => void;

  constructor(signal: AbortSignal) {
    // The pane beside the tree reports errors.
    this.load = poll(signal, 3000, () => this.loadVisible(), () => undefined);
    this.refresh = () => {
      this.fresh.clear();
      this.load();
    };
    this.element.onkeydown = (event) => { this.onKey(event); };
  }

  /** Marks an item, and opens the folders down to it. */
  select(item: Item): void {
    this.selected = item;
    this.cursor = idOf(item);
    this.scrollToCursor = true;
    const path = item.folder ? item.key : item.key.slice(0, item.key.lastIndexOf("/") + 1);
    for (const { index } of [...path.matchAll(/\//g)].slice(0, MAX_REVEALED_DEPTH)) {
      const prefix = path.slice(0, index + 1);
      this.limits.set(prefix, this.limits.get(prefix) ?? PAGE);
    }
    this.render();
    this.load();
  }

  private async loadVisible(): Promise<void> {
    const access = await currentAccess();
    if (this.revision !== monitor.report?.revision || this.access !== access) this.fresh.clear();
    this.access = access;
    this.revision = monitor.report?.revision;
    for (;;) {
      const visible = ["", ...this.rows.filter((row) => row.folder).map((row) => row.key)];
      const stale = visible.filter((prefix) => this.limits.has(prefix) && !this.fresh.has(prefix));
      if (stale.length === 0) break;
      await callEach(stale, async (prefix) => {
        this.fresh.add(prefix);
        try {
          const level = await list(prefix, this.limits.get(prefix) ?? PAGE);
          // Where all keys start with a slash, the root has nothing else to show.
          if (this.levels.size === 0 && level.entries.length === 1) this.limits.set("/", PAGE);
          this.levels.set(prefix, level);
        } catch (error) {
          this.fresh.delete(prefix);
          throw error;
        }
      });
      this.render();
    }
    if (this.scrollToCursor) this.cursorElement()?.scrollIntoView({ block: "nearest" });
    this.scrollToCursor = false;
  }

  private* rowsUnder(parent: Bytes, depth: number): Generator<Row> {
    const level = this.levels.get(parent);
    if (!level || !this.limits.has(parent)) return;
    const rows: Row[] = level.entries.map(({ key, folder, count }) => ({ key, folder, count, parent, depth }));
    if (level.nextPage) {
      rows.push({ key: parent, folder: false, more: true, parent, depth });
      // The path to the selected item shows even if it lies beyond the loaded entries.
      const { key, folder } = this.selected;
      const slash = key.indexOf("/", parent.length);
      const step = slash < 0 ? key : key.slice(0, slash + 1);
      if (key.startsWith(parent) && step > (level.entries.at(-1)?.key ?? "") && (slash >= 0 || !folder)) {
        const count = this.levels.get(step)?.count;
        rows.push({ key: step, folder: slash >= 0, parent, depth, ...count === undefined ? {} : { count } });
      }
    }
    for (const row of rows) {
      yield row;
      if (row.folder) yield* this.rowsUnder(row.key, depth + 1);
    }
  }

  private render(): void {
    const hadFocus = this.element.contains(document.activeElement);
    const count = this.levels.get("")?.count;
    const root: Row = { key: "", folder: true, parent: "", depth: 0, ...count === undefined ? {} : { count } };
    this.rows = [root, ...this.rowsUnder("", 1)];
    const stop = this.rows.find((row) => idOf(row) === this.cursor) ?? root;
    patch(this.element, this.rows.map((row) => this.rowElement(row, row === stop)));
    if (hadFocus) this.cursorElement()?.focus({ preventScroll: true });
  }

  private rowElement(row: Row, isStop: boolean): HTMLElement {
    const toggle = () => { this.setOpen(row, !this.limits.has(row.key)); };
    const name = row.more ? "Show more" : row.depth === 0 ? "All keys" : label(row.key.slice(row.parent.length), 100);
    return h("div", {
      "role": "treeitem",
      "class": row.more ? "more" : row.folder ? "folder" : "leaf",
      "tabindex": isStop ? "0" : "-1",
      "aria-level": `${row.depth + 1}`,
      "aria-expanded": row.folder && `${this.limits.has(row.key)}`,
      "aria-selected": `${idOf(row) === idOf(this.selected)}`,
    },
    Array.from({ length: Math.max(0, row.depth - 1) }, () => h("span", { class: "indent" })),
    row.depth > 0 && h("span", { class: "twisty", onclick: row.folder && toggle }),
    h("span", { class: "label", title: name, onclick: () => { this.activate(row); } },
      h("span", { class: row.more || row.depth === 0 ? "text" : "text key" }, name || h("em", {}, "(empty name)")),
      row.folder && row.count !== undefined && h("span", { class: "count" }, formatNumber(row.count))));
  }

  private cursorElement(): HTMLElement | null {
    return this.element.querySelector("[tabindex='0']");
  }

  private setOpen(row: Row, open: boolean): void {
    if (row.depth === 0) return;
    this.cursor = idOf(row);
    if (open) this.limits.set(row.key, PAGE);
    else this.limits.delete(row.key);
    this.levels.delete(row.key);
    this.fresh.delete(row.key);
    this.render();
    this.load();
  }

  private activate(row: Row): void {
    const limit = this.limits.get(row.key) ?? 0;
    if (row.more && limit < MAX_ENTRIES) {
      this.cursor = idOf(this.rows[this.rows.indexOf(row) - 1] ?? row);
      this.limits.set(row.key, Math.min(MAX_ENTRIES, 2 * limit + PAGE));
      this.fresh.delete(row.key);
      this.load();
      return;
    }
    if (row.folder && !this.limits.has(row.key)) this.setOpen(row, true);
    location.hash = href("keys", row.folder || row.more ? { prefix: row.key } : { key: row.key });
  }

  private onKey(event: KeyboardEvent): void {
    const index = [...this.element.children].indexOf(event.target as Element);
    const row = this.rows[index];
    if (!row || event.altKey || event.ctrlKey || event.metaKey) return;
    const open = row.folder && this.limits.has(row.key);
    let target: Row | undefined;
    switch (event.key) {
      case "ArrowDown": target = this.rows[index + 1]; break;
      case "ArrowUp": target = this.rows[index - 1]; break;
      case "Home": target = this.rows[0]; break;
      case "End": target = this.rows.at(-1); break;
      case "ArrowRight":
        if (open) target = this.rows[index + 1];
        else if (row.folder) this.setOpen(row, true);
        break;
      case "ArrowLeft":
        if (open) this.setOpen(row, false);
        else target = this.rows.find((each) => each.folder && each.key === row.parent);
        break;
      case "Enter":
      case " ": this.activate(row); break;
      default: return;
    }
    event.preventDefault();
    if (!target) return;
    this.cursor = idOf(target);
    this.cursorElement()?.setAttribute("tabindex", "-1");
    const element = this.element.children[this.rows.indexOf(target)] as HTMLElement;
    element.tabIndex = 0;
    element.focus();
  }
}
