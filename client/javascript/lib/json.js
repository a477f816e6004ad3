// JSON that is what was given: no text where a date was, no null where a number was, nothing left out in silence.

// Throws TypeError for what is no JSON.
export function check(value, path) {
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return;
  if (Array.isArray(value)) {
    value.forEach((item, i) => check(item, `${path}[${i}]`));
    return;
  }
  if (typeof value === "object") {
    const kind = Object.getPrototypeOf(value);
    if (kind === Object.prototype || kind === null) {
      for (const [key, item] of Object.entries(value)) if (item !== undefined) check(item, `${path}.${key}`);
      return;
    }
  }
  const what = typeof value === "object" ? `a ${value.constructor.name}` : String(value);
  throw new TypeError(`${path} is not JSON serializable: it is ${what}`);
}

// The text of a value for the cluster. Half an emoji, as `text.slice(0, 20)` leaves it, cannot be stored: a mark takes its place.
export function textOf(value) {
  const text = JSON.stringify(value);
  if (!text.includes("\\ud")) return text;
  return text.replace(/\\(\\|ud[89a-f][0-9a-f]{2})/g, (all, what) => (what === "\\" ? all : "\ufffd"));
}

// The same for a payload, once it is checked. A key whose value is undefined is no key, as everywhere.
export function toJson(value, name = "args") {
  check(value, name);
  return textOf(value);
}
