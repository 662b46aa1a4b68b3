// Formats measurements. A missing value is shown as a dash.

const orDash = (format) => (value) => (value == null ? "–" : format(value));
const digits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 }).format;

export const count = orDash(new Intl.NumberFormat("en", { maximumFractionDigits: 0 }).format);
export const percent = orDash((value) => `${Number(value.toFixed(1))}%`);
export const duration = orDash((us) => (us < 1e6 ? `${digits(us / 1e3)} ms` : `${digits(us / 1e6)} s`));

export const size = orDash((bytes) => {
  if (bytes < 1e3) return `${digits(bytes)} B`;
  return bytes < 1e6 ? `${digits(bytes / 1e3)} kB` : `${digits(bytes / 1e6)} MB`;
});
export const rate = orDash((bytes) => `${size(bytes)}/s`);

export const minutes = orDash((total) => {
  if (total < 120) return `${total} min`;
  return total < 2880 ? `${Math.round(total / 60)} h` : `${Math.round(total / 1440)} days`;
});
export const ago = orDash((total) => (total === 0 ? "now" : `${minutes(total)} ago`));

export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

export const shortened = (text, length) => (text.length > length ? `${text.slice(0, length)}…` : text);

/** Formats a property's value as JSON, with fractions rounded to six significant digits. */
export function value(json) {
  if (Array.isArray(json)) return `[${json.map(value).join(", ")}]`;
  if (typeof json === "number" && !Number.isInteger(json)) return String(Number(json.toPrecision(6)));
  return JSON.stringify(json);
}
