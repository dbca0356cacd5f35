// Adds the connection flags to the troupectl commands that the page prints, so that they reach this cluster.

import { monitor } from "../api/monitor";
import { h } from "./dom";

function shellWord(text: string): string {
  return /^[\w.:/@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** A member that is a learner or unwell would refuse the commands, so they then go to the leader. */
function endpoint(): string {
  const { header, leader, members = [] } = monitor.health ?? {};
  const own = members.find(({ id }) => id === header?.member_id);
  const refuses = own?.learner ?? own?.quarantined ?? own?.degradation;
  return (refuses ? members.find(({ id }) => id === leader)?.client_urls?.[0] : undefined) ?? location.origin;
}

/** Completes each command in `text`, except those that only print help. */
export function withConnection(text: string): string {
  const user = monitor.report?.auth.user;
  const flags = `--endpoints=${shellWord(endpoint())}${user ? ` --user=${shellWord(user)}` : ""}`;
  return text.replace(/\btroupectl (?!\w+ --help)/g, () => `troupectl ${flags} `);
}

export function command(words: string): HTMLElement {
  return h("code", {}, withConnection(`troupectl ${words}`));
}
