// Repeats background work.

import { isTransient } from "../api/http";

const RETRY_MS = 2000;

/** Resolves after `ms`, or at once when `signal` aborts. */
function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", finish);
      resolve();
    };
    const timer = setTimeout(finish, signal.aborted ? 0 : ms);
    signal.addEventListener("abort", finish);
  });
}

/** Runs `task` once, and again after each transient failure, until `signal` aborts. Never rejects. */
export async function retry(signal: AbortSignal, task: () => Promise<void>, onError?: (error: unknown) => void) {
  while (!signal.aborted) {
    try {
      await task();
      return;
    } catch (error) {
      onError?.(error);
      if (!isTransient(error)) return;
    }
    await sleep(RETRY_MS, signal);
  }
}

/**
 * Runs `task` now and then after each interval, until `signal` aborts. Runs never overlap, and a hidden tab makes only
 * the first. A slow task stretches the interval, up to threefold. Returns a function that asks for a run at once.
 */
export function poll(
  signal: AbortSignal, intervalMs: number, task: () => Promise<void>, onError: (error: unknown) => void,
): () => void {
  let pause = new AbortController();
  const wake = () => { pause.abort(); };
  document.addEventListener("visibilitychange", wake, { signal });
  void (async () => {
    for (let first = true; !signal.aborted; first = false) {
      pause = new AbortController();
      const start = performance.now();
      let waitMs = intervalMs;
      try {
        if (first || !document.hidden) await task();
        waitMs = Math.min(3 * intervalMs, Math.max(intervalMs, 2 * (performance.now() - start)));
      } catch (error) {
        onError(error);
      }
      await sleep(waitMs, pause.signal);
    }
  })();
  return wake;
}
