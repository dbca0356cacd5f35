// The heading of a folder or key, in which each parent folder is a link within the same view.

import { href } from "../route";
import { type Bytes, label } from "../text/bytes";
import { type Child, h } from "../ui/dom";

const MAX_LINKS = 32;

export function pathHeader(view: string, path: Bytes, summary: Child, ...tools: Child[]): HTMLElement {
  const links: Child[] = [];
  let start = 0;
  for (const { index } of [...path.slice(0, -1).matchAll(/\//g)].slice(0, MAX_LINKS)) {
    const target = href(view, { prefix: path.slice(0, index + 1) });
    links.push(h("a", { href: target }, label(path.slice(start, index + 1))));
    start = index + 1;
  }
  const title = path ? h("h1", { class: "key" }, links, label(path.slice(start), 1000)) : h("h1", {}, "All keys");
  return h("header", { class: "page-header" },
    h("div", {}, title, h("p", { class: "muted" }, summary)),
    h("div", { class: "tools" }, tools));
}
