// Shows one key, and keeps it up to date.

import { currentAccess } from "../api/access";
import { type Decoded, decodeValue } from "../api/decode";
import { ApiError, failedWith } from "../api/http";
import { covers, singleKey } from "../api/key_range";
import { type KeyValue, readKey } from "../api/kv";
import { isReadOnly } from "../api/read_only";
import type { Bytes } from "../text/bytes";
import { formatSize } from "../text/format";
import { type Child, h, patch, replace } from "../ui/dom";
import { poll } from "../ui/poll";
import { ValueView } from "../ui/value_view";
import { badge, button, card, emptyState, failureNotice, leaseLink, loading, notice } from "../ui/widgets";
import { createKey, deleteKey, editKey } from "./change_dialog";
import { HistoryCard } from "./history_card";
import { pathHeader } from "./path_header";

function summary({ value, version, modRevision, createRevision, lease }: KeyValue): Child {
  return [
    `${formatSize(value.length)} · version ${version} · revision ${modRevision}`,
    ` · created at revision ${createRevision}`,
    lease !== 0n && [" · lease ", leaseLink(lease)],
  ];
}

export interface SecretsChoice {
  shown: boolean;
  /** Replaces the pane by one with the opposite choice. */
  toggle: () => void;
}

function secretNotice({ shown, toggle }: SecretsChoice): Child {
  return shown
    ? notice("warn", "The values of this Secret are visible", "", button("Hide values", toggle))
    : notice("plain", "The values of this Secret are hidden", "", button("Show values", toggle));
}

/** `changed` is called after each write that the pane makes. `select` picks the version that the history shows. */
export function keyPane(signal: AbortSignal, key: Bytes, secrets: SecretsChoice, changed: () => void) {
  const secret = h("div", { id: "secret", hidden: !secrets.shown }, secretNotice(secrets));
  const decode = async (bytes: Bytes) => {
    const decoded = await decodeValue(bytes, secrets.shown);
    if (decoded.stored === undefined) secret.hidden = false;
    return decoded;
  };
  const header = h("div", {}, pathHeader("keys", key, "\u00a0"));
  const failure = h("div", { role: "alert" });
  const content = h("div", { class: "stack" }, loading());
  const value = new ValueView();
  const valueCard = card("Value", value.formats, value.element);
  const absent = h("section", { class: "card" },
    emptyState("This key does not exist", "It was deleted, its lease expired, or it was never created."));
  const written = () => {
    refresh();
    changed();
  };
  const history = new HistoryCard(signal, key, decode, written);
  let shown: { current: KeyValue | undefined; decoded: Decoded } | undefined;

  const refresh = poll(signal, 2000, async () => {
    const access = await currentAccess();
    if (!covers(access.read, singleKey(key))) throw new ApiError("denied", "Your user may not read this key.");
    const writable = !isReadOnly() && covers(access.write, singleKey(key));
    if (!shown || shown.decoded.failed
      || (await readKey(key, { keys_only: true }))?.modRevision !== shown.current?.modRevision) {
      const latest = await readKey(key);
      const decoded = await decode(latest?.value ?? "");
      value.show(decoded);
      if (!shown || !latest !== !shown.current) replace(content, latest ? valueCard : absent, history.element);
      shown = { current: latest, decoded };
    }
    const { current, decoded: { stored } } = shown;
    history.update(current, writable);
    patch(failure);
    patch(header, pathHeader("keys", key, current ? summary(current) : "No current value",
      !writable && badge("plain", "Read only"),
      writable && current && button("Delete…", () => { deleteKey(current, decode, written); }, "danger"),
      writable && (current
        ? button("Edit", () => { editKey(current, decode, written); }, "primary", stored === undefined)
        : button("Create", () => { createKey(key, written); }, "primary"))));
  }, (error) => {
    patch(failure, failureNotice(error));
    if (!failedWith(error, "denied")) return;
    shown = undefined;
    replace(content);
    patch(header, pathHeader("keys", key, "No access"));
  });
  return { element: h("div", { class: "stack" }, header, failure, secret, content), select: history.select };
}
