// A key's history: the list of versions, and the selected one compared with another.

import { readAuthors } from "../api/authors";
import type { Decoder } from "../api/decode";
import { failedWith, isTransient, messageOf } from "../api/http";
import { type KeyValue, readKey } from "../api/kv";
import { href } from "../route";
import type { Bytes } from "../text/bytes";
import { diffView } from "../ui/diff_view";
import { type Child, h, patch, replace } from "../ui/dom";
import { retry } from "../ui/poll";
import { ValueView } from "../ui/value_view";
import { badge, button, card, emptyState, loading, segmented } from "../ui/widgets";
import { restoreKey } from "./change_dialog";
import { History, type Version } from "./history";

function nameOf({ number }: Version): string {
  return number === 0n ? "Deleted" : `Version ${number}`;
}

export class HistoryCard {
  readonly element: HTMLElement;
  private readonly history: History;
  private readonly list = h("nav", { "class": "versions", "aria-label": "Versions" }, loading());
  private readonly title = h("strong");
  private readonly tabs = h("div");
  private readonly baseChoice = h("select", { "aria-label": "Compare with" });
  private readonly restore = h("div", { class: "end" });
  private readonly detail = h("div");
  private readonly value = new ValueView();
  private readonly toolbar: HTMLElement;
  /** By revision. Empty while it is being read. */
  private readonly authors = new Map<bigint, string>();
  private current: KeyValue | undefined;
  private writable = false;
  private selected: bigint | undefined;
  /** The revision to compare with. By default it is the one before the selected version. */
  private base: bigint | undefined;
  private tab: "Changes" | "Value" = "Changes";
  /** Of the latest load. Undefined before the first one, and after a failure. */
  private loading: AbortController | undefined;
  private ready = false;
  private detailFailed = false;
  /** Counts the updates of the detail, so that a slow one cannot replace a later one. */
  private detailTurn = 0;

  constructor(
    private readonly signal: AbortSignal, private readonly key: Bytes,
    private readonly decode: Decoder, private readonly written: () => void,
  ) {
    this.history = new History(key);
    this.toolbar = h("div", { class: "toolbar", hidden: true },
      this.title, this.tabs, this.baseChoice, this.value.formats, this.restore);
    this.element = card("History", null,
      h("div", { class: "history" }, this.list, h("div", {}, this.toolbar, this.detail)));
    this.baseChoice.onchange = () => {
      this.base = this.baseChoice.value ? BigInt(this.baseChoice.value) : undefined;
      void this.renderDetail();
    };
    signal.addEventListener("abort", () => this.loading?.abort());
  }

  /** Reloads the list if the key has changed, and repeats a load that failed. */
  update(current: KeyValue | undefined, writable: boolean): void {
    if (this.detailFailed) void this.renderDetail();
    if (this.loading && current === this.current && writable === this.writable) return;
    this.current = current;
    this.writable = writable;
    this.load();
  }

  /** Undefined selects the newest version that has a value. */
  readonly select = (revision: bigint | undefined): void => {
    this.selected = revision;
    this.base = undefined;
    patch(this.restore);
    if (this.ready) this.render();
  };

  private load(): void {
    this.loading?.abort();
    const run = this.loading = new AbortController();
    if (this.signal.aborted) return;
    this.history.load(this.current, run.signal, () => { this.render(); }).catch((error: unknown) => {
      if (run.signal.aborted) return;
      this.loading = undefined;
      if (!this.ready) patch(this.list, h("p", {}, messageOf(error)));
    });
  }

  private get revision(): bigint | undefined {
    return this.selected ?? this.history.versions.find((version) => version.number > 0n)?.revision;
  }

  private listEnd(): Child {
    const { end, versions } = this.history;
    if (end === "more" || end === "created") {
      return button(end === "more" ? "Show older" : "Search further back", () => {
        this.history.extend();
        this.load();
      }, "link");
    }
    if (end === "compacted") return h("p", {}, "Older history has been compacted.");
    return h("p", {}, versions.length > 0 ? "Start of the history." : "No versions found so far.");
  }

  private render(): void {
    this.ready = true;
    this.renderList();
    void this.loadAuthors();
    void this.renderDetail();
  }

  private async loadAuthors(): Promise<void> {
    const missing = this.history.versions.map(({ revision }) => revision).filter((each) => !this.authors.has(each));
    if (missing.length === 0) return;
    for (const revision of missing) this.authors.set(revision, "");
    await retry(this.signal, async () => {
      const found = await readAuthors(this.key, missing);
      for (const [index, revision] of missing.entries()) this.authors.set(revision, found[index] ?? "");
      this.renderList();
    });
  }

  private renderList(): void {
    patch(this.list, this.history.versions.map((version) => h("a", {
      "href": href("keys", { key: this.key, rev: `${version.revision}` }),
      "aria-current": version.revision === this.revision && "true",
    },
    h("span", { class: version.number === 0n && "deleted" }, nameOf(version)),
    version.revision === this.current?.modRevision && badge("info", "Current"),
    h("span", { class: "muted end" }, `rev ${version.revision}`),
    h("span", { class: "muted author" }, this.authors.get(version.revision)))), this.listEnd());
  }

  private async read(revision: bigint): Promise<KeyValue | undefined> {
    if (revision === this.current?.modRevision) return this.current;
    return readKey(this.key, { revision: this.history.readableAt(revision) });
  }

  private async changes(revision: bigint, version: KeyValue | undefined): Promise<Child> {
    try {
      const created = this.base === undefined && version?.version === 1n;
      const base = created ? undefined : await this.read(this.base ?? (version?.modRevision ?? revision) - 1n);
      return await diffView(base?.value, version?.value, this.decode);
    } catch (error) {
      if (!failedWith(error, "compacted")) throw error;
      return emptyState("Nothing to compare with", "The earlier version has been compacted.");
    }
  }

  private async renderDetail(): Promise<void> {
    const turn = ++this.detailTurn;
    this.detailFailed = false;
    const { revision, tab } = this;
    this.toolbar.hidden = revision === undefined;
    if (revision === undefined) {
      replace(this.detail);
      return;
    }
    let version: KeyValue | undefined;
    let content: Child;
    try {
      version = await this.read(revision);
      if (tab === "Changes") content = await this.changes(revision, version);
      else if (!version) content = emptyState(`The key did not exist at revision ${revision}`);
    } catch (error) {
      content = emptyState(`Cannot show revision ${revision}`, messageOf(error));
      if (isTransient(error)) this.detailFailed = true;
    }
    const decoded = version && content === undefined && await this.decode(version.value);
    if (turn !== this.detailTurn) return;

    patch(this.title, version ? `Version ${version.version}, revision ${version.modRevision}` : `Revision ${revision}`);
    patch(this.tabs, segmented("Show", ["Changes", "Value"], tab, (chosen) => {
      this.tab = chosen;
      void this.renderDetail();
    }));
    const others = this.history.versions.filter((each) => each.revision !== revision && each.number > 0n);
    patch(this.baseChoice, h("option", { value: "" }, "from the previous version"), others.map((each) => (
      h("option", { value: `${each.revision}` }, `from version ${each.number} (rev ${each.revision})`)
    )));
    this.baseChoice.value = `${this.base ?? ""}`;
    this.baseChoice.hidden = tab !== "Changes" || others.length === 0;
    this.value.formats.hidden = content !== undefined;
    const old = version?.modRevision === this.current?.modRevision ? undefined : version;
    patch(this.restore, old && this.writable && button("Restore this version…", () => {
      restoreKey(this.current, old, this.decode, this.written);
    }));
    if (decoded) {
      this.value.show(decoded);
      if (!this.value.element.isConnected) replace(this.detail, this.value.element);
    } else {
      this.value.element.remove();
      patch(this.detail, content);
    }
  }
}
