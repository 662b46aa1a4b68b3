// The history of measurements, and the cards that plot it.

import { card } from "./dom.js";
import { Plot } from "./plot.js";

const SPAN_MAX_S = 300;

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

  /** `series` maps the names of measurements to labels. The axis reaches at least `top`. */
  constructor(title, format, top, series) {
    this.#names = Object.keys(series);
    this.#plot = new Plot(Object.values(series), format, top);
    this.element = card(title, [], this.#plot.element);
  }

  update(history) {
    this.#plot.setData(history.column("time"), this.#names.map((name) => history.column(name)));
  }

  close() {
    this.#plot.close();
  }
}
