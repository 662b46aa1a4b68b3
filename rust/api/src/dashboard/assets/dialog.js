// Asks before an action, runs it, and shows its result.

import { button, element, setText } from "./dom.js";

const TOAST_MS = 10_000;
let toastTimer;

/**
 * Opens a dialog. `run` gets the values of the fields, and returns a message. If it throws, the
 * dialog stays open and shows the error.
 */
export function confirmAction({ title, text, fields = [], verb, isDangerous = true, run }) {
  const error = element("p", { class: "error", role: "alert" });
  const confirm = element("button", { class: isDangerous ? "primary danger" : "primary" }, verb);
  const cancel = button("Cancel", () => dialog.close());
  const submit = async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = "true";
    setText(error, "");
    try {
      toast(await run(Object.fromEntries(new FormData(form))));
      dialog.close();
    } catch (failure) {
      const message = explain(failure, form);
      if (dialog.open) setText(error, message);
      else toast(`${verb} failed. ${message}`);
    }
    form.ariaBusy = null;
  };
  const heading = element("h2", { id: "dialog-title" }, title);
  const buttons = element("div", { class: "buttons" }, cancel, confirm);
  const form = element("form", { submit }, heading, element("p", {}, text), ...fields, error, buttons);
  const dialog = element("dialog", { "aria-labelledby": heading.id, close: () => dialog.remove() }, form);
  document.body.append(dialog);
  dialog.showModal();
}

/** Names and focuses the field that was refused. Its `title` says what it accepts. */
function explain({ field, isMalformed, message }, form) {
  const input = field && form.elements.namedItem(field);
  if (!input) return message;
  input.focus();
  return `${input.labels[0].firstChild.textContent}: ${(isMalformed && input.title) || message}`;
}

export function textField(label, name, attributes = {}) {
  return element("label", {}, label, element("input", { name, autocomplete: "off", ...attributes }));
}

export function checkField(label, name, checked = false) {
  return element("label", { class: "check" }, element("input", { name, type: "checkbox", checked }), label);
}

/** `choices` are pairs of a value and its label. */
export function choiceField(label, name, choices) {
  const options = choices.map(([value, text]) => element("option", { value }, text));
  return element("label", {}, label, element("select", { name }, ...options));
}

function toast(text) {
  const target = document.getElementById("toast");
  setText(target, text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => setText(target, ""), TOAST_MS);
}
