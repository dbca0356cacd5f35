// Formats numbers, sizes and times.

const numbers = new Intl.NumberFormat("en");
const rounded = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

export function formatNumber(value: number): string {
  return Number.isInteger(value) || value >= 1000 ? numbers.format(Math.round(value)) : rounded.format(value);
}

/** "1 key", "2 keys". */
export function plural(count: number, noun: string): string {
  return `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;
}

export function formatSize(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${formatNumber(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power] ?? ""}`;
}

export function formatMs(ms: number): string {
  return ms < 1000 ? `${formatNumber(ms)} ms` : `${formatNumber(ms / 1000)} s`;
}

/** The two largest units, such as "4 min 10 s". */
export function formatSeconds(seconds: number): string {
  const part = (unit: number, modulus = Infinity) => Math.floor(seconds / unit) % modulus;
  if (seconds < 60) return `${part(1)} s`;
  if (seconds < 3600) return `${part(60)} min ${part(1, 60)} s`.replace(" 0 s", "");
  if (seconds < 86400) return `${part(3600)} h ${part(60, 60)} min`.replace(" 0 min", "");
  return `${part(86400)} d ${part(3600, 24)} h`.replace(" 0 h", "");
}

/** The local time of day. */
export function formatClock(unixMs: number): string {
  return new Date(unixMs).toTimeString().slice(0, 8);
}

const times = new Intl.DateTimeFormat("sv", { dateStyle: "short", timeStyle: "medium" });

/** The local date and time, with the zone's offset. */
export function formatTime(unixMs: number): string {
  return `${times.format(unixMs)} ${new Date(unixMs).toTimeString().slice(12, 17)}`;
}

/** Hexadecimal, as etcdctl prints it. */
export function formatLease(id: bigint): string {
  return id < 0n ? id.toString(16) : id.toString(16).padStart(16, "0");
}
