// The login form. It covers the page, which keeps its state and any draft for when the same user returns.

import { messageOf } from "../api/http";
import { monitor } from "../api/monitor";
import { lastUser, logIn } from "../api/session";
import { h, replace } from "./dom";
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
  const dialog = h("dialog", { "id": "login", "aria-labelledby": "login-title", "closedby": "none" }, form);

  form.onsubmit = (event) => {
    event.preventDefault();
    if (dialog.ariaBusy === "true") return;
    dialog.ariaBusy = "true";
    const user = name.value;
    logIn(user, password.value).then((reloading) => {
      if (reloading) return;
      monitor.loggedIn(user);
      dialog.onclose = null;
      dialog.close();
      dialog.remove();
    }, (error: unknown) => {
      dialog.ariaBusy = "false";
      replace(status, notice("bad", messageOf(error), monitor.health?.findings?.[0]?.title));
      password.select();
    });
  };
  // Not every browser supports `closedby`.
  dialog.onclose = () => { dialog.showModal(); };
  document.body.append(dialog);
  dialog.showModal();
}
