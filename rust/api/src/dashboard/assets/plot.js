// A line plot over time, with its legend. It is SVG, so the style sheet gives it the theme.

/** The size of a plot, and the margins that hold the labels of its axes, in CSS pixels. */
const [HEIGHT, LEFT, RIGHT, TOP, BOTTOM] = [150, 72, 24, 8, 24];
const BASELINE = HEIGHT - BOTTOM;
/** The least distances between two labels of an axis, in CSS pixels. */
const [TIME_SPACING, VALUE_SPACING] = [80, 30];
/** A short history is not stretched, so that the time axis is steady while the page is new. */
const SPAN_MIN_S = 60;
const TIME_STEPS_S = [5, 10, 15, 30, 60, 120, 300];
const HEADROOM = 1.15;

/**
 * @typedef {object} Series
 * @property {(number | null)[]} values One for each time. `null` is a gap.
 * @property {boolean} isShown
 * @property {HTMLButtonElement} entry Its entry in the legend.
 * @property {HTMLElement} readout The value in that entry.
 */

/**
 * @typedef {object} Scales
 * @property {number} start The time at the left edge.
 * @property {number} end The time at the right edge.
 * @property {number} ceiling The value at the upper edge.
 * @property {number} width The distance between the left and the right edge.
 * @property {(time: number) => number} x
 * @property {(value: number) => number} y
 */

/** @typedef {[x: number, y: number]} Point */

export class Plot {
  /** @type {Set<Plot>} */
  static #open = new Set();
  /**
   * The pointer's place on the time axis, from 0 to 1. All plots follow it, so that one moment can
   * be compared across them. It is not a time, because the samples move under a resting pointer.
   * @type {number | null}
   */
  static #pointer = null;

  element = html("div", "plot");
  #picture = svg("svg", { height: HEIGHT, "aria-hidden": "true" });
  #drawing = svg("g", {});
  #cursor = svg("g", { class: "cursor" });
  #observer = new ResizeObserver(([{ contentRect }]) => this.#resize(contentRect.width));
  #width = 0;
  /** @type {number[]} */
  #times = [];
  #series;
  #format;
  #ceilingMin;

  /**
   * @param {string[]} labels One for each series. The style sheet has colors for two.
   * @param {(value: number | null) => string} format Adds the unit, and names a missing value.
   * @param {number} ceilingMin The value axis reaches from 0 to at least this positive value.
   */
  constructor(labels, format, ceilingMin) {
    this.#format = format;
    this.#ceilingMin = ceilingMin;
    this.#series = labels.map((label, index) => this.#createSeries(label, index));
    this.#picture.append(this.#drawing, this.#cursor);
    const legend = html("div", "legend", ...this.#series.map((series) => series.entry));
    this.element.append(this.#picture, legend);
    // Unlike pointer events, mouse events keep the cursor where a finger has tapped.
    this.#picture.addEventListener("mousemove", (event) => Plot.#point(this.#placeOf(event)));
    this.#picture.addEventListener("mouseleave", () => Plot.#point(null));
    this.#observer.observe(this.element);
    Plot.#open.add(this);
  }

  /**
   * @param {number[]} times Seconds since the Unix epoch, in ascending order.
   * @param {(number | null)[][]} columns The values of each series at these times.
   */
  setData(times, columns) {
    this.#times = times;
    this.#series.forEach((series, index) => (series.values = columns[index]));
    this.#draw();
  }

  close() {
    this.#observer.disconnect();
    Plot.#open.delete(this);
    // An element that is removed under the pointer gets no `mouseleave`.
    Plot.#point(null);
  }

  /** @param {number | null} place */
  static #point(place) {
    Plot.#pointer = place;
    for (const plot of Plot.#open) plot.#drawCursor(plot.#scales());
  }

  /** @param {MouseEvent} event */
  #placeOf({ clientX }) {
    const x = clientX - this.#picture.getBoundingClientRect().left;
    const place = (x - LEFT) / this.#scales().width;
    return place >= 0 && place <= 1 ? place : null;
  }

  /**
   * @param {string} label
   * @param {number} index
   * @returns {Series}
   */
  #createSeries(label, index) {
    const readout = html("span", "readout");
    const entry = html("button", `series-${index}`, `${label}: `, readout);
    const series = { values: [], isShown: true, entry, readout };
    entry.ariaPressed = "true";
    entry.addEventListener("click", (event) => this.#toggle(series, event));
    return series;
  }

  /**
   * With Ctrl or Command, shows only this series, or all again if it already is the only one.
   * @param {Series} chosen
   * @param {MouseEvent} event
   */
  #toggle(chosen, { ctrlKey, metaKey }) {
    if (ctrlKey || metaKey) {
      const isAlone = this.#series.every((series) => series.isShown === (series === chosen));
      for (const series of this.#series) series.isShown = isAlone || series === chosen;
    } else {
      chosen.isShown = !chosen.isShown;
    }
    for (const { entry, isShown } of this.#series) entry.ariaPressed = String(isShown);
    this.#draw();
  }

  /** @param {number} width */
  #resize(width) {
    this.#width = width;
    // A new readout can wrap the legend, which would notify the observer again in the same frame.
    requestAnimationFrame(() => this.#draw());
  }

  /** @returns {Scales} */
  #scales() {
    const end = this.#times.at(-1) ?? Date.now() / 1000;
    const start = Math.min(this.#times[0] ?? end, end - SPAN_MIN_S);
    const shown = this.#series.flatMap(({ isShown, values }) => (isShown ? values : []));
    const ceiling = Math.max(this.#ceilingMin, ...shown.map((value) => HEADROOM * (value ?? 0)));
    const width = Math.max(1, this.#width - LEFT - RIGHT);
    return {
      start,
      end,
      ceiling,
      width,
      x: (time) => LEFT + (width * (time - start)) / (end - start),
      y: (value) => BASELINE - ((BASELINE - TOP) * value) / ceiling,
    };
  }

  #draw() {
    const scales = this.#scales();
    const curves = this.#series.flatMap(({ isShown, values }, index) =>
      isShown ? [curve(index, splitAtGaps(this.#times, values, scales))] : [],
    );
    this.#drawing.replaceChildren(timeAxis(scales), valueAxis(scales, this.#format), ...curves);
    this.#drawCursor(scales);
  }

  /**
   * The legend shows the sample nearest to the cursor, or the latest one without a cursor.
   * @param {Scales} scales
   */
  #drawCursor({ start, end, x, y }) {
    const time = Plot.#pointer === null ? null : start + Plot.#pointer * (end - start);
    const row = nearest(this.#times, time ?? end);
    this.#cursor.replaceChildren();
    if (time !== null) {
      this.#cursor.append(svg("line", { x1: x(time), x2: x(time), y1: TOP, y2: BASELINE }));
    }
    for (const [index, { values, isShown, readout }] of this.#series.entries()) {
      const value = values[row] ?? null;
      const text = this.#format(value);
      if (readout.textContent !== text) readout.textContent = text;
      if (time === null || value === null || !isShown) continue;
      const center = { cx: x(this.#times[row]), cy: y(value) };
      this.#cursor.append(svg("circle", { class: `series-${index}`, ...center, r: 3 }));
    }
  }
}

/** @param {Scales} scales */
function timeAxis({ start, end, width, x }) {
  const stepMin = ((end - start) * TIME_SPACING) / width;
  const step = TIME_STEPS_S.find((seconds) => seconds >= stepMin) ?? 60 * Math.ceil(stepMin / 60);
  const labels = multiples(step, start, end).map((time) => {
    const clock = new Date(time * 1000).toLocaleTimeString("en-GB");
    return svg("text", { x: x(time), y: BASELINE + 11 }, clock);
  });
  return svg("g", { class: "time-axis" }, ...labels);
}

/**
 * @param {Scales} scales
 * @param {(value: number) => string} format
 */
function valueAxis({ ceiling, width, y }, format) {
  const stepMin = (ceiling * VALUE_SPACING) / (BASELINE - TOP);
  const decade = 10 ** Math.floor(Math.log10(stepMin));
  const step = decade * ([1, 2, 2.5, 5].find((factor) => factor * decade >= stepMin) ?? 10);
  const marks = multiples(step, 0, ceiling).flatMap((value) => [
    svg("line", { x1: LEFT, x2: LEFT + width, y1: y(value), y2: y(value) }),
    svg("text", { x: LEFT - 6, y: y(value) }, format(value)),
  ]);
  return svg("g", { class: "value-axis" }, ...marks);
}

/**
 * A sample between two gaps becomes a dot, because no line would show it.
 * @param {number} index The index of the series. Only the first has a filled area.
 * @param {Point[][]} runs
 */
function curve(index, runs) {
  const shapes = runs.flatMap((points) => {
    const [[firstX, firstY], [lastX]] = [points[0], points[points.length - 1]];
    if (points.length === 1) return [svg("circle", { cx: firstX, cy: firstY, r: 1.5 })];
    const line = svg("polyline", { points: points.join(" ") });
    if (index > 0) return [line];
    const outline = [[firstX, BASELINE], ...points, [lastX, BASELINE]];
    return [svg("polygon", { points: outline.join(" ") }), line];
  });
  return svg("g", { class: `curve series-${index}` }, ...shapes);
}

/**
 * @param {number[]} times
 * @param {(number | null)[]} values
 * @param {Scales} scales
 */
function splitAtGaps(times, values, { x, y }) {
  /** @type {Point[][]} */
  const found = [];
  for (const [row, value] of values.entries()) {
    if (value === null) continue;
    if (row === 0 || values[row - 1] === null) found.push([]);
    found[found.length - 1].push([x(times[row]), y(value)]);
  }
  return found;
}

/**
 * Returns the index of the closest time, or -1 if there is none.
 * @param {number[]} times
 * @param {number} target
 */
function nearest(times, target) {
  const distances = times.map((time) => Math.abs(time - target));
  return distances.indexOf(Math.min(...distances));
}

/**
 * @param {number} step
 * @param {number} low
 * @param {number} high Inclusive, like `low`.
 */
function multiples(step, low, high) {
  const first = Math.ceil(low / step);
  const length = Math.floor(high / step) - first + 1;
  return Array.from({ length }, (_, index) => (first + index) * step);
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
function html(tag, className, ...children) {
  const created = document.createElement(tag);
  created.className = className;
  created.append(...children);
  return created;
}

/**
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 * @param {(Node | string)[]} children
 */
function svg(tag, attributes, ...children) {
  const created = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) created.setAttribute(name, String(value));
  created.append(...children);
  return created;
}
