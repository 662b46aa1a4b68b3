// Puts the API's errors into the page's words. They are written for the command line.

/** @type {[RegExp, string][]} */
const GLOSSARY = [
  [/`synced status --players`/, "the Players page"],
  [/`synced status`/, "the Overview page"],
  [/`synced rooms`/, "the Rooms page"],
  [/`synced players reports`/, "the Reports page"],
  [/add --force/, "select Force"],
  [/--force/, "Force"],
  [/ from all rooms: .* add --room$/, " any more"],
  [/ at line \d+ column \d+$/, ""],
];

/** An answer of the server that is not a success. */
export class Refusal extends Error {
  /**
   * @param {string} text The API's `error`, which starts with the refused field if there is one.
   * @param {number} status The HTTP status.
   */
  constructor(text, status) {
    const [, parser, field, rest] = /^(invalid request: )?(?:([a-z_.]+): )?(.+)$/s.exec(text) ?? [];
    const words = GLOSSARY.reduce((words, [term, own]) => words.replace(term, own), rest ?? text);
    super(`${words.charAt(0).toUpperCase()}${words.slice(1)}.`);
    this.status = status;
    /** The name of the input to correct, if the cause is in one. */
    this.field = field?.split(".")[0];
    /** Whether the message is the JSON parser's, which names types instead of what to enter. */
    this.isMalformed = parser !== undefined;
  }
}
