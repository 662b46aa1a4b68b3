// Formats measurements. A missing value is shown as a dash, and a rounded one starts with "≈".

const orDash = (format) => (value) => (value == null ? "–" : format(value));

function rounding(options) {
  const { format } = new Intl.NumberFormat("en", options);
  // The tolerance is for the error of binary fractions, such as that of 3 * 0.1.
  const isExact = (text, value) => Math.abs(text.replaceAll(",", "") - value) <= Math.abs(value) * 1e-12;
  return (value) => (isExact(format(value), value) ? format(value) : `≈${format(value)}`);
}

const digits = rounding({ maximumSignificantDigits: 3 });
const tenths = rounding({ maximumFractionDigits: 1 });
const graphemes = new Intl.Segmenter();

export const count = orDash(rounding({ maximumFractionDigits: 0 }));
export const percent = orDash((value) => `${tenths(value)}%`);
export const duration = orDash((us) => (us < 1e6 ? `${digits(us / 1e3)} ms` : `${digits(us / 1e6)} s`));

export const size = orDash((bytes) => {
  if (bytes < 1e3) return `${digits(bytes)} B`;
  return bytes < 1e6 ? `${digits(bytes / 1e3)} kB` : `${digits(bytes / 1e6)} MB`;
});
export const rate = orDash((bytes) => `${size(bytes)}/s`);

export const minutes = orDash((total) => {
  if (total < 120) return `${count(total)} min`;
  return total < 2880 ? `${count(total / 60)} h` : `${count(total / 1440)} days`;
});
export const ago = orDash((total) => (total === 0 ? "now" : `${minutes(total)} ago`));

export const plural = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;

/** Cuts between characters as people see them, and never before `length` UTF-16 units. */
export function shortened(text, length) {
  if (text.length <= length) return text;
  const { index, segment } = graphemes.segment(text).containing(length - 1);
  const end = index + segment.length;
  return end < text.length ? `${text.slice(0, end)}…` : text;
}

/** Formats a property's value as JSON. */
export function value(json) {
  return Array.isArray(json) ? `[${json.map(value).join(", ")}]` : JSON.stringify(json);
}
