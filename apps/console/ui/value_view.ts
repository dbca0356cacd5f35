// Shows a value as JSON, text or hex, or as a decoded object.

import type { Decoded } from "../api/decode";
import { type Bytes, escapeBytes, fromText, HIDDEN_IN_VALUE, toHex, toText } from "../text/bytes";
import { indentJson, JSON_TOKEN } from "../text/json";
import { type Child, h, patch } from "./dom";
import { button, emptyState, segmented } from "./widgets";

type Format = "Decoded" | "JSON" | "Text" | "Hex";

/** The characters of text, and the bytes of a hex dump, that are shown at first. Each "Show more" quadruples them. */
const FIRST_CHARACTERS = 32_768;
const FIRST_BYTES = 4096;

const HIDDEN_RUN = new RegExp(`((?:${HIDDEN_IN_VALUE.source})+)`, "u");

/** Replaces hidden characters by marked escapes, so that they can neither hide nor reorder text. */
export function visibleText(text: string): Child {
  return text.split(HIDDEN_RUN).map((part, index) => (
    index % 2 ? h("span", { class: "escape" }, toHex(fromText(part), "\\x")) : part
  ));
}

/** Returns undefined for binary data: invalid UTF-8, or a zero byte. */
export function readableText(value: Bytes): string | undefined {
  return value.includes("\0") ? undefined : toText(value);
}

/** Offset, 16 bytes and their ASCII on each line. */
export function hexDump(value: Bytes): string {
  return (value.match(/.{1,16}/gs) ?? []).map((row, index) => {
    const offset = (index * 16).toString(16).padStart(8, "0");
    return `${offset} ${toHex(row, " ").padEnd(48)}  ${row.replace(/[^ -~]/g, ".")}`;
  }).join("\n");
}

function highlightJson(json: string): Child {
  const parts: Child[] = [];
  let done = 0;
  for (const { 0: token, index } of json.matchAll(JSON_TOKEN)) {
    if (/^[{}[\],:]/.test(token)) continue;
    const kind = json[index + token.length] === ":" ? "name" : token.startsWith("\"") ? "string" : "literal";
    parts.push(visibleText(json.slice(done, index)), h("span", { class: `json-${kind}` }, visibleText(token)));
    done = index + token.length;
  }
  return [parts, visibleText(json.slice(done))];
}

export class ValueView {
  readonly formats = h("div");
  readonly element = h("div", { class: "value" });
  private value: Bytes = "";
  private text: string | undefined;
  private json: string | undefined;
  private options: Format[] = [];
  /** The user's choice. It stays when the value changes. */
  private chosen: Format | undefined;
  private scale = 1;

  show({ readable, stored }: Decoded): void {
    this.value = stored ?? readable;
    this.text = toText(this.value);
    const source = (readable === this.value ? this.text : toText(readable)) ?? "";
    this.json = indentJson(source);
    if (readable === stored) {
      this.options = this.json === undefined ? ["Text", "Hex"] : ["JSON", "Text", "Hex"];
    } else {
      this.json ??= source;
      this.options = stored === undefined ? ["Decoded"] : ["Decoded", "Text", "Hex"];
    }
    this.render();
  }

  private render(): void {
    const { value, text, json, options } = this;
    const binary = json === undefined && (text === undefined || value.includes("\0"));
    const natural = binary ? "Hex" : options[0] ?? "Text";
    const format = this.chosen && options.includes(this.chosen) ? this.chosen : natural;
    patch(this.formats, value && options.length > 1 && segmented("Format", options, format, (option) => {
      this.chosen = option;
      this.scale = 1;
      this.render();
    }));

    const whole = (format === "Hex" ? undefined : format === "Text" ? text : json) ?? value;
    const part = whole.slice(0, this.scale * (format === "Hex" ? FIRST_BYTES : FIRST_CHARACTERS));
    let content: Child;
    if (format === "Hex") content = hexDump(part);
    else if (format === "Text" && text === undefined) content = escapeBytes(part, HIDDEN_IN_VALUE);
    // Thousands of colored spans would make a larger part slow.
    else content = format !== "Text" && this.scale === 1 ? highlightJson(part) : visibleText(part);
    patch(this.element,
      value ? h("pre", { class: format.toLowerCase(), tabindex: "0" }, content) : emptyState("The value is empty"),
      part.length < whole.length && h("footer", {},
        h("span", { class: "muted" }, `Showing the first ${Math.ceil(99 * part.length / whole.length)}% of the value`),
        button("Show more", () => {
          this.scale *= 4;
          this.render();
        })));
  }
}
