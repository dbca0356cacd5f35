// Read-only mode: a setting of the browser that prevents accidental writes. The server does not enforce it.

const SETTING = "troupe.read-only";

export function isReadOnly(): boolean {
  return localStorage.getItem(SETTING) !== null;
}

export function setReadOnly(on: boolean): void {
  if (on) localStorage.setItem(SETTING, "on");
  else localStorage.removeItem(SETTING);
  // The browser notifies only the other tabs.
  dispatchEvent(new StorageEvent("storage", { key: SETTING }));
}

export function onReadOnlyChange(signal: AbortSignal, listener: () => void): void {
  addEventListener("storage", ({ key }) => { if (key === SETTING) listener(); }, { signal });
}
