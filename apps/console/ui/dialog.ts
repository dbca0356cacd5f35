// A modal dialog around one write.

import { failedWith, isTransient, messageOf } from "../api/http";
import { isReadOnly } from "../api/read_only";
import { spaceNotices } from "../cluster/health";
import { type Child, h, replace } from "./dom";
import { button, notice } from "./widgets";

export interface DialogOptions {
  title: string;
  body: Child;
  /** The text of the confirming button. */
  action: string;
  destructive?: boolean;
  submit: () => Promise<void>;
  /** True while closing would lose the user's input. */
  hasDraft?: () => boolean;
}

export class Dialog {
  readonly confirm: HTMLButtonElement;
  readonly cancel = button("Cancel", () => { if (!this.busy) this.close(); });
  private readonly element: HTMLDialogElement;
  private readonly status = h("div", { class: "status", role: "alert" });
  private readonly lifetime = new AbortController();
  private busy = false;
  private outcomeUnknown = false;

  /** Opens the dialog. It outlives a change of route, so that Back does not lose a draft. */
  constructor({ title, body, action, destructive = false, submit, hasDraft }: DialogOptions) {
    this.confirm = h("button", { class: destructive ? "danger solid" : "primary" }, action);
    this.cancel.autofocus = !hasDraft;
    const form = h("form", {},
      h("h2", { id: "dialog-title" }, title),
      h("div", { class: "body" }, this.status, body),
      h("footer", {}, this.cancel, this.confirm));
    this.element = h("dialog", { "class": "write", "aria-labelledby": "dialog-title" }, form);

    form.onsubmit = (event) => {
      event.preventDefault();
      void this.run(submit);
    };
    // The second click of a double click must not answer what the first one brought up.
    this.element.addEventListener("click", (event) => {
      if (event.detail < 2 || !(event.target instanceof HTMLButtonElement)) return;
      event.preventDefault();
      event.stopPropagation();
    }, { capture: true });
    const { signal } = this.lifetime;
    document.addEventListener("keydown", (event) => {
      if (document.querySelector("#login[open]")) return;
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey) && hasDraft) form.requestSubmit();
      if (event.key === "Escape" && (this.busy || hasDraft?.())) {
        event.preventDefault();
        this.cancel.focus();
      }
    }, { signal });
    addEventListener("beforeunload", (event) => {
      if (hasDraft?.() && !document.querySelector("#login[open]")) event.preventDefault();
    }, { signal });
    this.element.onclose = () => { this.close(); };
    document.body.append(this.element);
    this.element.showModal();
  }

  /** Replaces the message above the body. */
  show(...message: Child[]): void {
    replace(this.status, message);
    this.status.scrollIntoView({ block: "nearest" });
  }

  /** What a refused write means, given the attempts before it. */
  get refusal(): string {
    return this.outcomeUnknown ? "Only an earlier attempt may have been applied" : "Nothing was changed";
  }

  /** Runs a write unless one is in flight, and shows its failure. */
  async run(write: () => Promise<void>): Promise<void> {
    if (this.busy) return;
    this.setBusy(true);
    try {
      // Another tab can turn the mode on while the dialog is open.
      if (isReadOnly()) throw new Error("The console is in read-only mode.");
      await write();
    } catch (error) {
      this.outcomeUnknown ||= isTransient(error);
      this.show(isTransient(error)
        ? notice("warn", "The outcome is unknown", `${messageOf(error)} The change may or may not have been applied. `
          + "It is safe to try again: a retry never overwrites a newer change.")
        : notice("bad", this.refusal, messageOf(error)), failedWith(error, "full") && spaceNotices());
    }
    this.setBusy(false);
  }

  /** Locks the fields during a write, because its success closes the dialog and would drop later input. */
  private setBusy(busy: boolean): void {
    this.busy = busy;
    this.element.ariaBusy = `${busy}`;
    for (const field of this.element.querySelectorAll("input, textarea")) field.toggleAttribute("readonly", busy);
  }

  close(): void {
    this.lifetime.abort();
    this.element.close();
    this.element.remove();
  }
}
