// Turns the serving member's cumulative counters into rates and latencies.

import { type Histogram, monitor } from "../api/monitor";

/** Two polls further apart than this leave a gap in the charts. */
const MAX_INTERVAL_MS = 15_000;

/** What happened between two polls. NaN means that there is no measurement. */
export interface Interval {
  endedAt: number;
  requestsPerSecond: number;
  meanLatencyMs: number;
  p99LatencyMs: number;
  meanFsyncMs: number;
}

function meanMs(before: Histogram, after: Histogram): number {
  return after.count > before.count ? (after.sumMs - before.sumMs) / (after.count - before.count) : NaN;
}

/** Interpolates within a bucket, as Prometheus does. */
function quantileMs(before: Histogram, after: Histogram, quantile: number): number {
  const counts = after.buckets.map((count, index) => count - (before.buckets[index] ?? 0));
  let rank = quantile * counts.reduce((sum, count) => sum + count, 0);
  for (const [index, count] of counts.entries()) {
    if (count > 0 && rank <= count) {
      const lower = after.boundsMs[index - 1] ?? 0;
      return lower + ((after.boundsMs[index] ?? lower) - lower) * rank / count;
    }
    rank -= count;
  }
  return NaN;
}

export function recentIntervals(): Interval[] {
  return monitor.samples.flatMap((after, index) => {
    const before = monitor.samples[index - 1];
    if (!before) return [];
    const elapsedMs = after.uptimeMs - before.uptimeMs;
    const restarted = elapsedMs <= 0 || after.requests < before.requests;
    const interrupted = restarted || after.receivedAt - before.receivedAt > MAX_INTERVAL_MS;
    const measured = (value: number) => interrupted ? NaN : value;
    return {
      endedAt: after.receivedAt,
      requestsPerSecond: measured((after.requests - before.requests) * 1000 / elapsedMs),
      meanLatencyMs: measured(meanMs(before.latency, after.latency)),
      p99LatencyMs: measured(quantileMs(before.latency, after.latency, 0.99)),
      meanFsyncMs: measured(meanMs(before.fsync, after.fsync)),
    };
  });
}
