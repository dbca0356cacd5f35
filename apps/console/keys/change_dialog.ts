// The dialogs that create, edit, delete and restore a key. Each writes only if the key is still as the user saw it.

import type { Decoder } from "../api/decode";
import { type KeyValue, swap } from "../api/kv";
import { href } from "../route";
import { type Bytes, unescapeBytes } from "../text/bytes";
import { Dialog, type DialogOptions } from "../ui/dialog";
import { diffView } from "../ui/diff_view";
import { h } from "../ui/dom";
import { button, keyInput, keyText, leaseLink, notice, toast } from "../ui/widgets";
import { ValueEditor } from "./value_editor";

interface Change extends Omit<DialogOptions, "submit"> {
  /** The key as the user saw it. Undefined if it did not exist. */
  seen: KeyValue | undefined;
  /** What to write; an undefined value deletes. Throws if the input is invalid. */
  read: () => { key: Bytes; value: Bytes | undefined };
  /** The text of the button that applies the change after a conflict. */
  override: string;
  /** The start of the confirmation, such as "Saved". */
  done: string;
  /** For the other change in a conflict. By default it hides the values of a Secret. */
  decode?: Decoder;
}

function conflictTitle(seen: KeyValue | undefined, current: KeyValue | undefined): string {
  if (!current) return "The key was deleted in the meantime";
  return seen ? `The key was changed in the meantime, at revision ${current.modRevision}` : "This key already exists";
}

function openChange(change: Change, written: () => void): void {
  /** `expected` holds for `expectedKey` only, because the name of a new key can be edited after a conflict. */
  const write = async (expected: KeyValue | undefined, expectedKey?: Bytes): Promise<void> => {
    const { key, value } = change.read();
    const { succeeded, revision, current } = await swap(key, key === expectedKey ? expected : change.seen, value);
    written();
    // An equal value is also what a retry finds after a write with an unknown outcome.
    if (succeeded || current?.value === value) {
      dialog.close();
      if (succeeded) toast(`${change.done} at revision ${revision}`);
      else toast(current ? "The key already has this value" : "The key is already deleted");
      location.hash = href("keys", { key });
      return;
    }
    const kept = `${dialog.refusal}.${change.hasDraft ? " Your draft is kept below." : ""}`;
    const lease = !current && change.seen?.lease ? " If you write it again, it has no lease." : "";
    dialog.show(notice("warn", conflictTitle(change.seen, current),
      kept + lease + (current ? " The other change:" : ""),
      current && await diffView(change.seen?.value, current.value, change.decode),
      button(current ? change.override : "Create it again",
        () => void dialog.run(() => write(current, key)), "danger")));
  };
  const dialog = new Dialog({ ...change, submit: () => write(change.seen) });
}

function editedValue(editor: ValueEditor): Bytes {
  const { value } = editor;
  if (value === undefined) throw new Error("The value must be pairs of hex digits.");
  return value;
}

function subject({ key }: KeyValue, current: KeyValue | undefined): HTMLElement {
  const lease = current && current.lease !== 0n
    && h("span", { class: "muted" }, " keeps its lease ", leaseLink(current.lease));
  return h("p", {}, keyText(key), lease);
}

export function createKey(prefix: Bytes, written: () => void): void {
  const name = keyInput("Key", prefix, "");
  const editor = new ValueEditor("");
  name.autofocus = true;
  openChange({
    title: "New key",
    body: [h("label", {}, "Key", name), editor.element],
    action: "Create",
    seen: undefined,
    read: () => {
      if (name.value === "") throw new Error("The key must not be empty.");
      return { key: unescapeBytes(name.value), value: editedValue(editor) };
    },
    hasDraft: () => editor.value !== "",
    override: "Replace it with my draft",
    done: "Created",
  }, written);
  name.setSelectionRange(name.value.length, name.value.length);
}

export function editKey(seen: KeyValue, decode: Decoder, written: () => void): void {
  const editor = new ValueEditor(seen.value);
  editor.area.autofocus = true;
  openChange({
    title: "Edit key",
    body: [subject(seen, seen), editor.element],
    action: "Save",
    seen,
    read: () => ({ key: seen.key, value: editedValue(editor) }),
    hasDraft: () => editor.value !== seen.value,
    override: "Replace it with my draft",
    done: "Saved",
    decode,
  }, written);
}

export function deleteKey(seen: KeyValue, decode: Decoder, written: () => void): void {
  openChange({
    title: "Delete this key?",
    body: [subject(seen, undefined), h("p", { class: "muted" }, "You can restore it until its history is compacted.")],
    action: "Delete",
    destructive: true,
    seen,
    read: () => ({ key: seen.key, value: undefined }),
    override: "Delete it anyway",
    done: "Deleted",
    decode,
  }, written);
}

export function restoreKey(seen: KeyValue | undefined, old: KeyValue, decode: Decoder, written: () => void): void {
  const diff = h("div");
  void diffView(seen?.value, old.value, decode).then((changes) => { diff.append(changes); });
  const effect = seen
    ? "This writes the old value as a new version:"
    : `This creates the key again${old.lease === 0n ? "" : ", without its former lease"}:`;
  openChange({
    title: `Restore version ${old.version}?`,
    body: [subject(old, seen), h("p", { class: "muted" }, effect), diff],
    action: "Restore",
    seen,
    read: () => ({ key: old.key, value: old.value }),
    override: "Restore anyway",
    done: "Restored",
    decode,
  }, written);
}
