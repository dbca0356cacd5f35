// The part of the page's state that a link carries: `#/VIEW?NAME=VALUE&...`, with percent-encoded bytes as values.

import { type Bytes, fromText, toHex } from "./text/bytes";

export type Parameters = Partial<Record<"key" | "prefix" | "rev" | "skip" | "filter" | "id", Bytes>>;

export interface Route extends Parameters {
  view: string;
}

/** One of the page's top-level views. It stops its background work when the signal it was created with aborts. */
export interface View {
  element: HTMLElement;
  /** Shows another route of the same view. A view without it is created anew. */
  navigate?: (route: Route) => void;
}

export function href(view: string, parameters: Parameters = {}): string {
  const encode = (bytes: Bytes) => bytes.replace(/[^\w/.:~-]/g, (byte) => toHex(byte, "%"));
  const pairs = Object.entries(parameters).filter(([, value]) => value !== "");
  return `#/${view}${pairs.map(([name, value], i) => `${i === 0 ? "?" : "&"}${name}=${encode(value)}`).join("")}`;
}

export function currentRoute(): Route {
  const [, view = "", query = ""] = /^#\/(\w*)\??(.*)/.exec(location.hash) ?? [];
  const route: Route = { view };
  for (const [, name, value = ""] of fromText(query).matchAll(/(?:^|&)(key|prefix|rev|skip|filter|id)=([^&]*)/g)) {
    const decode = (_: string, digits: string) => String.fromCharCode(parseInt(digits, 16));
    route[name as keyof Parameters] = value.replace(/%([\da-f]{2})/gi, decode);
  }
  return route;
}
