// Small elements that several views share.

import { failedWith, messageOf } from "../api/http";
import { href } from "../route";
import { type Bytes, escapeBytes, label, unescapeBytes } from "../text/bytes";
import { formatLease, formatNumber } from "../text/format";
import { type Child, h, patch } from "./dom";

export type Tone = "good" | "warn" | "bad" | "info" | "plain";

export function button(text: string, onclick: () => void, kind = "", disabled = false): HTMLButtonElement {
  return h("button", { type: "button", class: kind, disabled, onclick }, text);
}

export function badge(tone: Tone, text: string): HTMLElement {
  return h("span", { class: `badge ${tone}` }, text);
}

/** `type` is CREATE, UPDATE or DELETE. */
export function changeBadge(type: string): HTMLElement {
  if (type === "DELETE") return badge("bad", "Delete");
  return type === "CREATE" ? badge("good", "Create") : badge("info", "Update");
}

export function notice(tone: Tone, title: Child, body: Child = "", ...more: Child[]): HTMLElement {
  return h("div", { class: `notice ${tone}` }, h("strong", {}, title), body && h("p", {}, body), more);
}

/** Shows why a refresh failed. A lost server has the page's banner instead. */
export function failureNotice(error: unknown): Child {
  return !failedWith(error, "unreachable") && notice(failedWith(error, "denied") ? "warn" : "bad", messageOf(error));
}

export function emptyState(title: string, ...body: Child[]): HTMLElement {
  return h("div", { class: "empty" }, h("strong", {}, title), body.length > 0 && h("p", {}, body));
}

export function loading(): HTMLElement {
  return h("div", { class: "empty loading" }, "Loading…");
}

export function card(title: Child, tools: Child, ...body: Child[]): HTMLElement {
  return h("section", { class: "card" }, h("header", {}, h("h2", {}, title), tools), body);
}

export function pageHeader(title: string, summary: Child, ...tools: Child[]): HTMLElement {
  const text = h("div", {}, h("h1", {}, title), h("p", { class: "muted" }, summary));
  return h("header", { class: "page-header" }, text, h("div", { class: "tools" }, tools));
}

/** A column whose name starts with ">" holds numbers, and is aligned right. */
export function table(name: string, columns: string[], rows: Child[][]): HTMLElement {
  const align = (index: number) => ({ class: columns[index]?.startsWith(">") && "number" });
  return h("div", { class: "scroll" }, h("table", { "class": name, "aria-label": name },
    h("thead", {}, h("tr", {}, columns.map((column, index) => h("th", align(index), column.replace(">", ""))))),
    h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((cell, index) => h("td", align(index), cell))))),
  ));
}

/** Previous and Next, for a list with more than one page. Each handler is false if there is no such page. */
export function pager(text: string, previous: (() => void) | false, next: (() => void) | false): Child {
  // A disabled button would lose the keyboard focus.
  const step = (name: string, onclick: (() => void) | false) => (
    h("button", { "type": "button", "aria-disabled": `${!onclick}`, onclick }, name)
  );
  const summary = h("span", { class: "muted" }, text);
  return (previous || next) && h("footer", {}, summary, step("Previous", previous), step("Next", next));
}

/** A row of buttons of which one is pressed. */
export function segmented<T extends string>(name: string, options: T[], chosen: T, choose: (option: T) => void) {
  return h("div", { "class": "segmented", "role": "group", "aria-label": name }, options.map((option) => (
    h("button", { "type": "button", "aria-pressed": `${option === chosen}`, "onclick": () => { choose(option); } },
      option)
  )));
}

export function meter(value: number, max: number, name: string, tone: Tone = "info"): HTMLElement {
  return h("progress", { "class": tone, "value": `${value}`, "max": `${max}`, "aria-label": name });
}

/** A figure for a table, with a bar for its share of `total`. */
export function gauge(value: number, total: number, format: (value: number) => string): HTMLElement {
  return h("div", { class: value > 0 ? "gauge" : "gauge muted" },
    h("span", { class: "end" }, format(value)), meter(value, total, "Share of the total"));
}

export function keyText(key: Bytes): HTMLElement {
  return h("span", { class: "key" }, label(key));
}

/** The first keys of the `count` that a write deletes. */
export function keyList(keys: Bytes[], count: number): Child {
  return count > 0 && h("ul", { class: "examples" }, keys.map((key) => h("li", {}, keyText(key))),
    count > keys.length && h("li", { class: "muted" }, `and ${formatNumber(count - keys.length)} more`));
}

export function keyLink(key: Bytes): HTMLElement {
  return h("a", { class: "key", href: href("keys", { key }) }, label(key));
}

export function leaseLink(id: bigint): HTMLElement {
  return h("a", { class: "id", href: href("leases", { id: formatLease(id) }) }, formatLease(id));
}

/** A field for a key or a part of one, in the notation of `escapeBytes`. */
export function keyInput(name: string, initial: Bytes, placeholder = name): HTMLInputElement {
  const literal = { spellcheck: "false", autocomplete: "off", autocapitalize: "off" };
  return h("input", { "class": "key", "aria-label": name, "value": escapeBytes(initial), placeholder, ...literal });
}

export function searchForm(input: HTMLInputElement, action: string, submit: (text: Bytes) => void): HTMLElement {
  const form = h("form", { role: "search" }, input, h("button", {}, action));
  form.onsubmit = (event) => {
    event.preventDefault();
    submit(unescapeBytes(input.value));
  };
  return form;
}

export const toasts = h("div", { id: "toast", role: "status" });
let toastTimer = 0;

/** Confirms a finished action for a few seconds. */
export function toast(text: string): void {
  patch(toasts, h("div", {}, text));
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => { patch(toasts); }, 5000);
}
