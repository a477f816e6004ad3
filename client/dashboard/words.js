// Numbers, sizes and spans of time as people read them. Pure.

const UNITS = [["d", 86400000], ["h", 3600000], ["min", 60000], ["s", 1000]];

// "22 min", "3 h 10 min", "240 ms": at most two units, and the second one only where it says something.
export function span(ms) {
  if (ms < 1000) return Math.max(0, Math.round(ms)) + " ms";
  const first = UNITS.findIndex((unit) => ms >= unit[1]);
  const [name, size] = UNITS[first];
  const whole = Math.floor(ms / size);
  const next = UNITS[first + 1];
  const rest = next && whole < 10 && name !== "min" ? Math.floor(ms % size / next[1]) : 0;
  return whole + " " + name + (rest ? " " + rest + " " + next[0] : "");
}

// For what changes while one looks: no flicker below a second.
export const brief = (ms) => (ms < 1000 ? "a moment" : span(ms));

// "184,220"
export function count(number) {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ",");
}

// The line of an error that says what went wrong: the first one, or with Python that behind the last calls.
export function headline(reason) {
  const parts = reason.split(/^.*Traceback \(most recent call last\):.*$/m);
  const has_calls = parts.length > 1;
  const is_said = (line) => line.trim() && !(has_calls && /^\s/.test(line));
  return parts.pop().split("\n").find(is_said) || reason.trim().split("\n")[0];
}

export const hex = (octets) => Array.from(octets, (octet) => octet.toString(16).padStart(2, "0")).join("");

// "1 job", "1,204 jobs"
export function many(number, one, more = one + "s") {
  return count(number) + " " + (number === 1 ? one : more);
}

export function bytes(size) {
  const names = ["B", "KB", "MB", "GB", "TB", "PB"];
  let at = 0;
  while (size >= 1000 && at < names.length - 1) {
    size /= 1000;
    at++;
  }
  return (at > 0 && size < 10 ? size.toFixed(1) : Math.round(size)) + " " + names[at];
}

// Spans as they are typed: "1 h", "90 s", "250 ms". What exact_span() writes, read_span() reads; NaN: it is none.
export function exact_span(ms) {
  const unit = UNITS.find((one) => ms % one[1] === 0);
  return unit ? ms / unit[1] + " " + unit[0] : ms + " ms";
}

function read_span(text) {
  const match = /^\s*(\d+)\s*(ms|s|min|m|h|d)?\s*$/.exec(text);
  if (!match) return NaN;
  const unit = UNITS.find((one) => one[0] === (match[2] === "m" ? "min" : match[2] || "s"));
  return match[1] * (unit ? unit[1] : 1);
}

// What somebody typed as the number, or span, that label names.
export function read_figure(label, text, is_span) {
  const number = is_span ? read_span(text) : parseInt(/^\s*\d+\s*$/.test(text) && text);
  if (Number.isSafeInteger(number)) return number;
  throw new Error(`${label}: enter ${is_span ? "a duration such as 30 s or 5 min" : "a whole number"}.`);
}
