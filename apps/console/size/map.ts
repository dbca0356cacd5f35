// Draws sizes as an icicle chart: a tile's width is its share of the bytes, and a folder's entries are below it.

import type { QuotaUsage, Usage } from "../api/usage";
import { href } from "../route";
import { label } from "../text/bytes";
import { formatSize } from "../text/format";
import { h } from "../ui/dom";

/** A tile with a smaller share of the total would be too narrow to click. */
const MIN_SHARE = 0.01;

export function usageLink({ key, folder }: Usage): string {
  return folder ? href("size", { prefix: key }) : href("keys", { key });
}

function tile(entry: Usage, parent: Usage, quota: QuotaUsage | undefined): HTMLElement {
  const name = label(entry.key.slice(parent.key.lastIndexOf("/") + 1)) || "(empty name)";
  const title = `${label(entry.key)}: ${formatSize(entry.liveBytes)} live, ${formatSize(entry.historyBytes)} history`;
  const link = h("a", { href: usageLink(entry), title },
    h("span", { class: "key" }, name),
    h("span", {}, formatSize(entry.bytes), quota && ` · ${quota.percent}% of its quota`));
  link.style.setProperty("--live", `${100 * entry.liveBytes / entry.bytes}%`);
  return link;
}

/** `entries` are largest first, so a folder precedes its contents. */
export function sizeMap(total: Usage, entries: Usage[], quotas: QuotaUsage[]): HTMLElement {
  const root = { usage: total, row: h("div", { class: "row" }) };
  const folders = [root];
  for (const entry of entries.filter(({ bytes }) => bytes >= MIN_SHARE * total.bytes)) {
    const parent = folders.find(({ usage }) => entry.key.startsWith(usage.key)) ?? root;
    const row = h("div", { class: "row" });
    const column = h("div", {}, tile(entry, parent.usage, quotas.find(({ folder }) => folder === entry.key)), row);
    column.style.width = `${100 * entry.bytes / parent.usage.bytes}%`;
    parent.row.append(column);
    if (entry.folder) folders.unshift({ usage: entry, row });
  }
  for (const { row } of folders) row.append(h("div", { class: "rest" }, h("span", {}, "smaller entries")));
  return h("div", { class: "size-map" }, root.row);
}
