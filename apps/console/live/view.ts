// The Live view: the changes under a prefix as they happen.

import { currentAccess } from "../api/access";
import { failedWith } from "../api/http";
import { covers, prefixRange } from "../api/key_range";
import { monitor } from "../api/monitor";
import { href, type Route, type View } from "../route";
import { type Bytes, escapeBytes, label, unescapeBytes } from "../text/bytes";
import { formatNumber, plural } from "../text/format";
import { type Child, h, patch } from "../ui/dom";
import {
  badge, button, emptyState, failureNotice, keyInput, keyText, notice, pageHeader, searchForm, type Tone,
} from "../ui/widgets";
import { EventTable } from "./event_table";
import { Follower, type FollowState } from "./follow";

const STATES: Record<FollowState, [Tone, string]> = {
  connecting: ["plain", "Connecting"],
  following: ["good", "Following"],
  reconnecting: ["warn", "Reconnecting"],
  paused: ["warn", "Paused"],
  failed: ["bad", "Stopped"],
};

/** Explains a refused watch, and offers the prefixes that the user may follow. */
async function deniedNotice(): Promise<Child> {
  const { read } = await currentAccess();
  const prefixes = read.map((range) => range.key).filter((key) => covers(read, prefixRange(key))).slice(0, 20);
  return notice("warn", "Your user may not read every key with this prefix",
    prefixes.length > 0 ? "Follow one of these instead:" : "Following needs read permission for a whole prefix.",
    prefixes.map((prefix: Bytes) => h("a", { class: "button key", href: href("live", { prefix }) }, label(prefix))));
}

/** Returns a function that shows the view, and follows until the signal of that visit aborts. */
function createView(signal: AbortSignal, prefix: Bytes): (visit: AbortSignal, filter: Bytes) => View {
  const filterInput = keyInput("Filter", "", "Filter by key or value");
  const link = (to: Bytes) => href("live", { prefix: to, filter: unescapeBytes(filterInput.value) });
  const state = h("span", { id: "follow-state", role: "status" });
  const counts = h("span", { id: "follow-counts", class: "muted" });
  const failure = h("div", { role: "alert" });
  const empty = h("div");
  let running = true;
  let pausedByUser = false;

  const events = new EventTable(signal, prefixRange(prefix), (kept, matching) => {
    const total = plural(events.received, "change");
    patch(counts,
      matching < kept && `${formatNumber(matching)} matching, of `,
      kept < events.received ? `the latest ${formatNumber(kept)} of ${total}` : total);
    patch(empty, matching === 0 && (kept > 0
      ? emptyState("No change matches the filter")
      : emptyState("No changes yet", "Puts and deletes appear here as they happen.")));
  });
  const toggle = button("Pause", () => {
    pausedByUser = running;
    if (running) follower.pause();
    else void follower.resume();
  });
  const follower = new Follower(signal, prefixRange(prefix), {
    changes: (changes) => { for (const change of changes) events.add(change); },
    gap: (reason) => { events.add(reason); },
    state: (next, error) => {
      running = next !== "paused" && next !== "failed";
      toggle.textContent = running ? "Pause" : "Resume";
      empty.hidden = next === "failed";
      patch(state, badge(...STATES[next]));
      if (failedWith(error, "denied")) void deniedNotice().then((content) => { patch(failure, content); });
      else patch(failure, error !== undefined && failureNotice(error));
    },
  });
  filterInput.oninput = () => {
    history.replaceState(null, "", link(prefix));
    events.setFilter(unescapeBytes(filterInput.value));
  };

  const tools = h("div", { class: "tools end" }, filterInput, toggle, button("Clear", () => { events.clear(); }));
  return (visit, filter) => {
    filterInput.value = escapeBytes(filter);
    events.setFilter(filter);
    if (!pausedByUser) void follower.resume();
    visit.addEventListener("abort", () => { follower.pause(); });
    const search = searchForm(keyInput("Prefix", prefix, "Prefix, or empty for all keys"), "Follow", (text) => {
      location.hash = link(text);
    });
    return {
      element: h("div", { class: "page stack" },
        pageHeader("Live", prefix ? ["Changes under ", keyText(prefix)] : "Changes of all keys", search),
        failure,
        h("section", { class: "card" }, h("header", {}, state, counts, tools), events.element, empty)),
    };
  };
}

/** The prefix that was followed last keeps its rows and its position while the user looks at other views. */
let latest: { id: string; lifetime: AbortController; show: ReturnType<typeof createView> } | undefined;

export function liveView(signal: AbortSignal, { prefix = "", filter = "" }: Route): View {
  const id = JSON.stringify([monitor.report?.auth.user, prefix]);
  if (latest?.id !== id) {
    latest?.lifetime.abort();
    const lifetime = new AbortController();
    latest = { id, lifetime, show: createView(lifetime.signal, prefix) };
  }
  return latest.show(signal, filter);
}
