// Draws the live charts of the serving member.

import { Chart, Filler, LinearScale, LineController, LineElement, PointElement, Tooltip } from "chart.js";
import { formatClock, formatMs, formatNumber, formatSeconds } from "../text/format";
import { h, patch } from "../ui/dom";
import { card } from "../ui/widgets";
import { type Interval, recentIntervals } from "./rates";

Chart.register(Filler, LinearScale, LineController, LineElement, PointElement, Tooltip);

interface ChartSpec {
  title: string;
  format: (value: number) => string;
  series: { name: string; field: keyof Interval }[];
}

const SPECS: ChartSpec[] = [
  { title: "Requests", format: formatNumber, series: [{ name: "per second", field: "requestsPerSecond" }] },
  {
    title: "Latency",
    format: formatMs,
    series: [{ name: "mean", field: "meanLatencyMs" }, { name: "p99", field: "p99LatencyMs" }],
  },
  { title: "Log fsync", format: formatMs, series: [{ name: "mean", field: "meanFsyncMs" }] },
];

function themeColor(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

function createChart({ title, format, series }: ChartSpec, signal: AbortSignal) {
  const canvas = h("canvas", { "role": "img", "aria-label": `Chart: ${title}` });
  const legend = h("div", { class: "legend" });
  const idle = h("p", { class: "muted idle" });
  const element = card(title, legend, h("div", { class: "plot" }, canvas, idle));
  const chart = new Chart(canvas, { type: "line", data: { datasets: [] } });
  signal.addEventListener("abort", () => { chart.destroy(); });

  const update = (intervals: Interval[]) => {
    const now = intervals.at(-1)?.endedAt ?? 0;
    const minutes = Math.min(5, Math.max(1, Math.ceil((now - (intervals[0]?.endedAt ?? 0)) / 60_000)));
    const ticks = { color: themeColor("muted"), font: { size: 11, family: "system-ui, sans-serif" } };
    const measured = intervals.some((each) => series.some(({ field }) => !isNaN(each[field])));
    chart.data.datasets = series.map(({ name, field }, index) => {
      const color = themeColor(`series-${index}`);
      const isolated = (at: number) => [at - 1, at + 1].every((other) => isNaN(intervals[other]?.[field] ?? NaN));
      return {
        label: name,
        data: intervals.map((each) => ({ x: (each.endedAt - now) / 1000, y: each[field] })),
        borderColor: color,
        pointBackgroundColor: color,
        backgroundColor: `${color}20`,
        fill: index === 0,
        borderWidth: 1.5,
        pointRadius: intervals.map((_, at) => isolated(at) ? 2 : 0),
      };
    });
    chart.options = {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "index", intersect: false },
      scales: {
        x: {
          type: "linear",
          min: -60 * minutes,
          max: 0,
          grid: { display: false, borderColor: themeColor("line") },
          ticks: {
            ...ticks,
            stepSize: minutes > 1 ? 60 : 30,
            callback: (x) => x ? `−${formatSeconds(-Number(x))}` : "now"
          },
        },
        y: {
          display: measured,
          beginAtZero: true,
          grid: { color: themeColor("line"), drawBorder: false, drawTicks: false },
          ticks: { ...ticks, padding: 6, maxTicksLimit: 4, callback: (y) => format(Number(y)) },
        },
      },
      plugins: {
        tooltip: {
          displayColors: false,
          callbacks: {
            title: ([item]) => formatClock(now + 1000 * (item?.parsed.x ?? 0)),
            label: (item) => `${format(item.parsed.y)} ${item.dataset.label ?? ""}`,
          },
        },
      },
    };
    chart.update();
    patch(idle, !measured && (intervals.length > 0 ? "No activity yet" : "Measuring…"));
    patch(legend, series.map(({ name, field }, index) => {
      const value = intervals.at(-1)?.[field] ?? NaN;
      return h("span", { class: `series-${index}` }, h("strong", {}, isNaN(value) ? "–" : format(value)), ` ${name}`);
    }));
  };
  return { element, update };
}

export function createCharts(signal: AbortSignal) {
  const charts = SPECS.map((spec) => createChart(spec, signal));
  const update = () => {
    const intervals = recentIntervals();
    for (const chart of charts) chart.update(intervals);
  };
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", update, { signal });
  return { element: h("div", { class: "columns charts" }, charts.map((chart) => chart.element)), update };
}
