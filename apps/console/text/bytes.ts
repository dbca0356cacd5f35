// Converts keys and values to text and back. Every conversion is lossless, or refuses its input.

import { isSecret, protobufKind } from "./kubernetes";

/** A byte string with one character (0 to 255) per byte. `<` compares such strings in the server's key order. */
export type Bytes = string;

const HEX_PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Characters that are invisible, look like a space, or change the layout of the text around them. */
const HIDDEN = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]/u;

/** The same for values, which may hold line feeds, tabs, full-width spaces, and the joiners of emoji and scripts. */
export const HIDDEN_IN_VALUE = new RegExp(`(?!\\n|\\t|\\u3000|\\u200c|\\u200d|\\ufe0f)${HIDDEN.source}`, "u");

/** A possible UTF-8 sequence, or one byte that is not plain printable ASCII. */
const SPECIAL = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -[\]-~]/g;

/** A final UTF-8 sequence, which a cut may have left incomplete. */
const LAST_SEQUENCE = /[\xc2-\xf4][\x80-\xbf]{0,3}$/;

export function fromText(text: string): Bytes {
  const bytes = new TextEncoder().encode(text);
  let result = "";
  for (let start = 0; start < bytes.length; start += 8192) {
    result += String.fromCharCode(...bytes.subarray(start, start + 8192));
  }
  return result;
}

/** Returns undefined unless the bytes are valid UTF-8. */
export function toText(bytes: Bytes): string | undefined {
  const array = new Uint8Array(bytes.length);
  for (let i = 0; i < bytes.length; i++) array[i] = bytes.charCodeAt(i);
  try {
    return decoder.decode(array);
  } catch {
    return undefined;
  }
}

/** Writes each byte as two hex digits after `before`. */
export function toHex(bytes: Bytes, before: string): string {
  let result = "";
  for (let i = 0; i < bytes.length; i++) result += before + (HEX_PAIRS[bytes.charCodeAt(i)] ?? "");
  return result;
}

/** Ignores white space. Returns undefined unless the rest is pairs of hex digits. */
export function fromHex(text: string): Bytes | undefined {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 !== 0 || /[^\da-f]/i.test(digits)) return undefined;
  return digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
}

/** Writes invalid UTF-8 and hidden characters as `\xNN`, and a backslash as two. */
export function escapeBytes(bytes: Bytes, hidden = HIDDEN): string {
  return bytes.replace(SPECIAL, (sequence) => {
    if (sequence === "\\") return "\\\\";
    const text = sequence.length === 1 ? (sequence < "\x80" ? sequence : undefined) : toText(sequence);
    return text === undefined || hidden.test(text) ? toHex(sequence, "\\x") : text;
  });
}

/** The inverse of `escapeBytes`. A backslash that starts no escape stands for itself. */
export function unescapeBytes(text: string): Bytes {
  return fromText(text).replace(/\\(?:\\|x([\da-fA-F]{2}))/g, (_, digits?: string) => (
    digits === undefined ? "\\" : String.fromCharCode(parseInt(digits, 16))
  ));
}

/** One line for display, cut after `limit` bytes. A space at either end is escaped, so that it shows. */
export function label(bytes: Bytes, limit = 300): string {
  if (bytes.length <= limit) return escapeBytes(bytes).replace(/^ | $/g, "\\x20");
  return escapeBytes(bytes.slice(0, limit).replace(LAST_SEQUENCE, "")) + "…";
}

/** `label` for a name that arrives as text. */
export function nameLabel(name: string): string {
  return label(fromText(name), 100);
}

/** The start of a value on one line, with each run of white space as one space. A Secret is never shown. */
export function preview(value: Bytes): string {
  const kind = isSecret(value) ? "Secret" : protobufKind(value);
  if (kind !== undefined) return `(Kubernetes ${label(kind)})`;
  const start = value.slice(0, 2000);
  const complete = start.length < value.length ? start.replace(LAST_SEQUENCE, "") : start;
  if (toText(complete) === undefined) return `(binary)${toHex(start.slice(0, 32), " ")}`;
  return label(start.replace(/(?:[ \t\r\n]|\xe3\x80\x80)+/g, " ").replace(/^ | $/g, ""), 200);
}
