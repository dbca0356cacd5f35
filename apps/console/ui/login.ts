// The login form. It covers the page, which keeps its state and any draft for when the same user returns.

import { isTransient, messageOf } from "../api/http";
import { monitor } from "../api/monitor";
import { lastUser, logIn } from "../api/session";
import { healthNotices } from "../cluster/health";
import { h, patch, replace } from "./dom";
import { notice } from "./widgets";

export function showLogin(): void {
  if (document.getElementById("login")) return;
  const known = lastUser() !== "";
  const name = h("input", { name: "user", autocomplete: "username", autocapitalize: "off", required: true });
  const password = h("input", { name: "password", type: "password", autocomplete: "current-password" });
  name.value = lastUser();
  (known ? password : name).autofocus = true;
  const status = h("div", { role: "alert" });
  const form = h("form", { class: "card" },
    h("img", { src: "icon.svg", alt: "", width: "40", height: "40" }),
    h("h1", { id: "login-title" }, "Log in to Troupe"),
    h("p", { class: "muted" }, known
      ? "Your session has ended. Log in again to continue."
      : "This cluster requires a user name and password."),
    status,
    h("label", {}, "User name", name),
    h("label", {}, "Password", password),
    h("button", { class: "primary" }, "Log in"));
  const outage = h("div", { class: "stack", role: "status" });
  const dialog = h("dialog", { "id": "login", "aria-labelledby": "login-title", "closedby": "none" }, outage, form);
  const lifetime = new AbortController();
  // A member that cannot process a login reports its findings to anyone.
  monitor.subscribe(lifetime.signal, () => {
    patch(outage, (monitor.health?.degraded ?? isTransient(monitor.health?.error)) && healthNotices());
  });

  form.onsubmit = (event) => {
    event.preventDefault();
    if (dialog.ariaBusy === "true") return;
    dialog.ariaBusy = "true";
    const user = name.value;
    logIn(user, password.value).then((reloading) => {
      if (reloading) return;
      monitor.loggedIn(user);
      lifetime.abort();
      dialog.onclose = null;
      dialog.close();
      dialog.remove();
    }, (error: unknown) => {
      dialog.ariaBusy = "false";
      replace(status, notice("bad", messageOf(error)));
      password.select();
    });
  };
  // Not every browser supports `closedby`.
  dialog.onclose = () => { dialog.showModal(); };
  document.body.append(dialog);
  dialog.showModal();
}
