// Builds elements. Data only ever becomes a text node or an attribute's value, never markup.

/** Creates an element. An attribute whose value is a function is an event listener. */
export function element(tag, attributes = {}, ...children) {
  const created = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") created.addEventListener(name, value);
    else if (value !== false && value != null) created.setAttribute(name, value === true ? "" : value);
  }
  created.append(...children.filter((child) => child != null));
  return created;
}

/** Leaves equal text alone, so that it stays selected and is not announced again. */
export function setText(target, text) {
  if (target.textContent !== text) target.textContent = text;
}

/** Like `replaceChildren`, but keeps equal children, with their focus and selection. */
export function setChildren(target, children) {
  const nodes = children.filter((child) => child != null).map((child) => (child instanceof Node ? child : new Text(child)));
  const old = target.childNodes;
  if (old.length !== nodes.length || nodes.some((node, index) => !node.isEqualNode(old[index]))) {
    target.replaceChildren(...nodes);
  }
}

export function card(title, tools, ...content) {
  const heading = element("div", { class: "heading" }, element("h2", {}, title), ...tools);
  return element("section", { class: "card" }, heading, ...content);
}

/** `tone` is "good", "warn", "bad" or "accent". */
export function badge(text, tone = "") {
  return element("span", { class: `badge ${tone}` }, text);
}

export function button(text, click, attributes = {}) {
  return element("button", { type: "button", click, ...attributes }, text);
}

/** A button that changes something, which a read-only session does not show. */
export function actionButton(text, click, attributes = {}) {
  return button(text, click, { ...attributes, "data-action": true });
}

export function searchBox(label, onInput) {
  const input = (event) => onInput(event.target.value.trim().toLowerCase());
  return element("input", { type: "search", placeholder: label, "aria-label": label, input });
}

/** Isolates a player's text, so that its writing direction cannot reorder what is around it. */
export function isolated(text) {
  return element("bdi", {}, text);
}
