// The frame around every view: navigation, the user, and the banner for a lost server or leader.

import { failedWith, messageOf } from "./api/http";
import { memberName, monitor, servingMember } from "./api/monitor";
import { isReadOnly, onReadOnlyChange, setReadOnly } from "./api/read_only";
import { logOut } from "./api/session";
import { healthLabel } from "./cluster/health";
import { href } from "./route";
import { nameLabel } from "./text/bytes";
import { formatClock } from "./text/format";
import { type Child, h, patch } from "./ui/dom";
import { button, notice, toasts } from "./ui/widgets";

function bannerContent(): Child {
  const { report, error, samples } = monitor;
  if (error !== undefined) {
    const last = samples.at(-1);
    const title = failedWith(error, "unreachable") ? `Cannot reach the server at ${location.host}` : messageOf(error);
    const age = last ? ` This page shows the state at ${formatClock(last.receivedAt)}.` : "";
    return notice("bad", title, `The console keeps trying and recovers by itself.${age}`);
  }
  return report && servingMember(report)?.status?.leader === null
    && notice("warn", "This member has no leader", "Writes fail until it has one, and keys may be out of date.");
}

function statusContent(): Child {
  const { report } = monitor;
  if (!report) return undefined;
  const [tone, state] = healthLabel();
  const readOnly = isReadOnly();
  return [
    h("a", { class: `health ${tone}`, href: href("cluster") }, state),
    h("span", { class: "muted via" }, `via ${memberName(report, report.memberId)}`),
    button(`Read-only: ${readOnly ? "on" : "off"}`, () => { setReadOnly(!readOnly); }, readOnly ? "on" : ""),
    report.auth.enabled && [h("span", { id: "user" }, nameLabel(report.auth.user)), button("Log out", logOut)],
  ];
}

/** Fills the body. `titles` has the name of each view by route. */
export function createShell(titles: Map<string, string>) {
  const main = h("main", { tabindex: "-1" });
  const nav = h("nav", { "aria-label": "Views" });
  const status = h("div", { class: "session" });
  const banner = h("div", { id: "banner", role: "alert" });
  const brand = h("span", { class: "brand" },
    h("img", { src: "icon.svg", alt: "", width: "24", height: "24" }), "Troupe");
  const skip = button("Skip to content", () => { main.focus(); }, "skip");
  document.body.append(h("header", { id: "top" }, skip, brand, nav, status), banner, main, toasts);

  const render = () => {
    patch(banner, bannerContent(), isReadOnly() && notice("plain", "Read-only mode",
      "It prevents accidents in this browser, and is not access control: anyone can turn it off."));
    patch(status, statusContent());
    main.classList.toggle("stale", monitor.error !== undefined);
  };
  const { signal } = new AbortController();
  monitor.subscribe(signal, render);
  onReadOnlyChange(signal, render);
  const markView = (current: string) => {
    patch(nav, [...titles].map(([view, title]) => (
      h("a", { "href": href(view), "aria-current": view === current && "page" }, title)
    )));
  };
  return { main, markView };
}
