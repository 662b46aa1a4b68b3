// Plots of the last minutes, drawn by uPlot.

import { card, element } from "./dom.js";

const SPAN_MIN_S = 60;
const SPAN_MAX_S = 300;
const HEIGHT = 150;
// These are legible on both themes, and distinct with color blindness.
const COLORS = ["#3b8fe0", "#e08a2b"];
const AXIS = { stroke: "#7d8896", font: "11px system-ui, sans-serif", ticks: { show: false } };
const clock = (seconds) => new Date(seconds * 1000).toLocaleTimeString("en-GB");

/** The recent samples of several measurements. A missing value is a gap in the plot. */
export class History {
  #samples = [];

  add(values) {
    const time = Date.now() / 1000;
    this.#samples = this.#samples.filter((sample) => sample.time > time - SPAN_MAX_S && sample.time < time);
    this.#samples.push({ ...values, time });
  }

  column(name) {
    return this.#samples.map((sample) => sample[name] ?? null);
  }
}

export class Chart {
  #names;
  #plot;
  #observer;

  /** `series` maps the names of measurements to labels. The axis reaches at least `top`. */
  constructor(title, format, top, series) {
    const host = element("div", { class: "plot" });
    this.element = card(title, [], host);
    this.#names = Object.keys(series);
    const line = (label, index) => ({
      label,
      stroke: COLORS[index],
      fill: index === 0 ? `${COLORS[0]}1f` : undefined,
      width: 1.5,
      points: { show: false, filter: isolatedPoints, size: 3, fill: COLORS[index] },
      // Without a cursor, the legend shows the latest value.
      value: (plot, value, column, row) => format(row == null ? plot.data[column]?.at(-1) : value),
    });
    const options = {
      width: 300,
      height: HEIGHT,
      padding: [8, 24, 0, 0],
      cursor: { y: false, drag: { x: false }, sync: { key: "time" } },
      scales: {
        x: { range: (_, first, last) => [Math.min(first, last - SPAN_MIN_S), last] },
        y: { range: (_, low, high) => [0, Math.max(top, 1.15 * high)] },
      },
      axes: [
        { ...AXIS, size: 24, space: 80, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
        { ...AXIS, size: 72, grid: { stroke: "#7d889626", width: 1 }, values: (_, ticks) => ticks.map(format) },
      ],
      series: [{}, ...Object.values(series).map(line)],
    };
    this.#plot = new uPlot(options, [[], ...this.#names.map(() => [])], host);
    // Resizing within the observer's callback would notify it again in the same frame.
    const resize = () => this.#plot.setSize({ width: host.clientWidth, height: HEIGHT });
    this.#observer = new ResizeObserver(() => requestAnimationFrame(resize));
    this.#observer.observe(host);
  }

  update(history) {
    this.#plot.setData(["time", ...this.#names].map((name) => history.column(name)));
  }

  close() {
    this.#observer.disconnect();
    this.#plot.destroy();
  }
}

/** Returns the samples between two gaps, which no line would show. */
function isolatedPoints(plot, column) {
  const values = plot.data[column];
  return [...values.keys()].filter((row) => values[row - 1] == null && values[row + 1] == null);
}
