// Strict JSON encoding. It rejects values that JSON.stringify would silently change, such as a Date or NaN.

// Throws TypeError if the value cannot be represented in JSON.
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

// Encodes a value as JSON. The cluster cannot store a lone surrogate, which `text.slice(0, 20)` can leave behind, so
// each one becomes U+FFFD.
export function textOf(value) {
  const text = JSON.stringify(value);
  if (!text.includes("\\ud")) return text;
  return text.replace(/\\(\\|ud[89a-f][0-9a-f]{2})/g, (all, what) => (what === "\\" ? all : "\ufffd"));
}

// Validates and encodes a payload. Properties whose value is undefined are omitted, as usual.
export function toJson(value, name = "args") {
  check(value, name);
  return textOf(value);
}
