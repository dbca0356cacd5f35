// Edits a value as text, as text with escapes, or as hex.

import {
  type Bytes, escapeBytes, fromHex, fromText, HIDDEN_IN_VALUE, toHex, toText, unescapeBytes,
} from "../text/bytes";
import { h, patch } from "../ui/dom";
import { readableText } from "../ui/value_view";
import { segmented } from "../ui/widgets";

type Mode = "Text" | "Escaped" | "Hex";

const HINTS = {
  Text: "Saved as typed, in UTF-8. To write a byte as \\xNN, choose Escaped first.",
  Escaped: "Write any byte as \\xNN, and a backslash as \\\\.",
  Hex: "Two digits per byte. White space is ignored.",
};

/**
 * Returns undefined if a textarea would hide or alter the value. It turns CR and CRLF into LF, which can be undone only
 * if every line ends in CRLF.
 */
function plainText(value: Bytes): { text: string; crlf: boolean } | undefined {
  const crlf = value.includes("\r\n") && !/(?<!\r)\n/.test(value);
  const text = toText(crlf ? value.replaceAll("\r\n", "\n") : value);
  return text === undefined || HIDDEN_IN_VALUE.test(text) ? undefined : { text, crlf };
}

export class ValueEditor {
  readonly element: HTMLElement;
  readonly area = h("textarea", { id: "value", rows: "14", spellcheck: "false", autocapitalize: "off" });
  private readonly modes = h("div");
  private readonly hint = h("p", { class: "hint", role: "status" });
  private mode: Mode = "Text";
  private crlf = false;

  constructor(value: Bytes) {
    const header = h("div", { class: "field-header" }, h("label", { for: "value" }, "Value"), this.modes);
    this.element = h("div", {}, header, this.area, this.hint);
    this.write(value, plainText(value) ? "Text" : readableText(value) === undefined ? "Hex" : "Escaped");
    this.area.setSelectionRange(0, 0);
    this.area.onbeforeinput = (event) => { this.keepCarriageReturns(event); };
  }

  /** Undefined while the hex digits are invalid. */
  get value(): Bytes | undefined {
    return this.parse(this.area.value);
  }

  /** A textarea drops the CRs of pasted text. In Text mode, pasted lines take the ending of the existing ones. */
  private keepCarriageReturns(event: InputEvent): void {
    const { value: text, selectionStart, selectionEnd } = this.area;
    const [head, pasted, tail] = [text.slice(0, selectionStart), event.data ?? "", text.slice(selectionEnd)];
    const plain = this.mode === "Text";
    if (this.mode === "Hex" || !pasted.includes("\r")) return;
    if (plain && (head + tail).includes("\n") && !/\r(?!\n)/.test(pasted)) return;
    event.preventDefault();
    const value = [this.parse(head), plain ? fromText(pasted) : this.parse(pasted), this.parse(tail)].join("");
    this.write(value, plain && plainText(value) ? "Text" : "Escaped");
    this.area.selectionEnd = this.area.value.length - tail.length;
  }

  private parse(text: string): Bytes | undefined {
    if (this.mode === "Text") return fromText(this.crlf ? text.replaceAll("\n", "\r\n") : text);
    return this.mode === "Hex" ? fromHex(text) : unescapeBytes(text);
  }

  private write(value: Bytes | undefined, mode: Mode): void {
    const plain = value !== undefined && mode === "Text" ? plainText(value) : undefined;
    if (value === undefined || (mode === "Text" && !plain)) {
      const reason = value === undefined ? "Fix the hex digits first." : "Text cannot show every byte of this value.";
      patch(this.hint, h("span", { class: "deleted" }, reason));
      return;
    }
    this.mode = mode;
    this.crlf = plain?.crlf ?? false;
    this.area.value = plain?.text
      ?? (mode === "Hex" ? toHex(value, " ").replace(/ (.{1,47})/g, "$1\n") : escapeBytes(value, HIDDEN_IN_VALUE));
    patch(this.hint, HINTS[mode], plain && ` Lines end in ${plain.crlf ? "CRLF" : "LF"}.`);
    patch(this.modes, segmented("Edit as", ["Text", "Escaped", "Hex"], mode, (next) => {
      this.write(this.value, next);
    }));
  }
}
