// Starts the console, and shows the view that the URL names.

import { monitor } from "./api/monitor";
import { setReadOnly } from "./api/read_only";
import { loginEvents } from "./api/session";
import { healthNotices } from "./cluster/health";
import { clusterView } from "./cluster/view";
import { keysView } from "./keys/view";
import { locksView } from "./leases/locks_view";
import { leasesView } from "./leases/view";
import { liveView } from "./live/view";
import { loadView } from "./load/view";
import { logView } from "./log/view";
import { currentRoute, type Route, type View } from "./route";
import { createShell } from "./shell";
import { sizeView } from "./size/view";
import { label } from "./text/bytes";
import { h, patch } from "./ui/dom";
import { showLogin } from "./ui/login";

interface Page {
  name: string;
  title: string;
  create: (signal: AbortSignal, route: Route) => View;
}

const HOME: Page = { name: "cluster", title: "Cluster", create: clusterView };
const PAGES: Page[] = [
  HOME,
  { name: "load", title: "Load", create: loadView },
  { name: "size", title: "Size", create: sizeView },
  { name: "keys", title: "Keys", create: keysView },
  { name: "live", title: "Live", create: liveView },
  { name: "log", title: "Log", create: logView },
  { name: "leases", title: "Leases", create: leasesView },
  { name: "locks", title: "Locks", create: locksView },
];

if (new URLSearchParams(location.search).has("read-only")) setReadOnly(true);

const { main, markView } = createShell(new Map(PAGES.map((page) => [page.name, page.title])));
let shown: { page: Page; view: View; lifetime: AbortController } | undefined;

function showRoute(): void {
  const route = currentRoute();
  const page = PAGES.find((each) => each.name === route.view) ?? HOME;
  document.title = [label(route.key ?? route.prefix ?? "", 80), page.title, "Troupe"].filter(Boolean).join(" · ");
  markView(page.name);
  // The first report says who the user is, which the views depend on.
  if (!monitor.report) {
    if (shown) main.replaceChildren();
    shown?.lifetime.abort();
    shown = undefined;
    patch(main, monitor.health?.findings && h("div", { class: "page stack" }, healthNotices()));
    return;
  }
  const focused = document.activeElement;
  if (shown?.page === page && shown.view.navigate) {
    shown.view.navigate(route);
  } else {
    shown?.lifetime.abort();
    const lifetime = new AbortController();
    shown = { page, view: page.create(lifetime.signal, route), lifetime };
    main.replaceChildren(shown.view.element);
    scrollTo(0, 0);
  }
  if (focused && !focused.isConnected) {
    (main.querySelector<HTMLElement>(".pane") ?? main).focus({ preventScroll: true });
  }
}

addEventListener("hashchange", showRoute);
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.ctrlKey || event.metaKey
    || document.activeElement?.matches("input, textarea")) return;
  event.preventDefault();
  const field = main.querySelector("input");
  field?.focus();
  field?.select();
});
loginEvents.addEventListener("required", showLogin);
monitor.subscribe(new AbortController().signal, () => { if (!shown || !monitor.report) showRoute(); });
monitor.start();
