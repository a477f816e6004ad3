// Formats and parses numbers, sizes and durations. The functions have no side effects.

const UNITS = [["d", 86400000], ["h", 3600000], ["min", 60000], ["s", 1000]];

// Formats a duration, such as "240 ms", "22 min" or "3 h 10 min". Adds a second unit only below 10 hours or 10 days.
export function span(ms) {
  if (ms < 1000) return Math.max(0, Math.round(ms)) + " ms";
  const first = UNITS.findIndex((unit) => ms >= unit[1]);
  const [name, size] = UNITS[first];
  const whole = Math.floor(ms / size);
  const next = UNITS[first + 1];
  const rest = next && whole < 10 && name !== "min" ? Math.floor(ms % size / next[1]) : 0;
  return whole + " " + name + (rest ? " " + rest + " " + next[0] : "");
}

// Formats a number, such as "0.25", "2.4" or "1,204".
export const rounded = (number) => (number < 10 ? String(Number(number.toPrecision(2))) : count(Math.round(number)));

// Returns [name, milliseconds] of the largest unit that fits into `ms`.
export const time_unit = (ms) => UNITS.find((unit) => ms >= unit[1]) || ["ms", 1];

// Formats a measured duration, such as "240 ms" or "2.4 s", or a dash if there is none.
export const duration = (ms) => (typeof ms === "number" ? rounded(ms / time_unit(ms)[1]) + " " + time_unit(ms)[0] : "–");

// Formats a value of the `error` filter, without the level that the key of a cause starts with.
export const error_text = (key) => key.replace(/^\d:/, "") || "(no message)";

// Formats a duration that updates live. Values below a second share one label, to avoid flicker.
export const brief = (ms) => (ms < 1000 ? "a moment" : span(ms));

// Formats a number with thousands separators, such as "184,220".
export function count(number) {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ",");
}

// Returns the exit status and the last `lines` of a shell job's stderr, or "" for the error of any other job.
export function stderr_end(reason, lines) {
  const [, status, stderr] = /^(exit code \d+: |killed by signal [^:]+: )(.*)/s.exec(reason) ?? [];
  const all = stderr?.split("\n").filter((line) => line.trim());
  return all ? status + (all.length > lines ? "… " : "") + all.slice(-lines).join("\n") : "";
}

// Returns the most informative line of an error: the first line, the exception line of a Python traceback, or the end of stderr.
export function headline(reason) {
  const parts = reason.split(/^.*Traceback \(most recent call last\):.*$/m);
  const has_calls = parts.length > 1;
  if (!has_calls && stderr_end(reason, 1)) return stderr_end(reason, 1);
  const is_said = (line) => line.trim() && !(has_calls && /^\s/.test(line));
  return parts.pop().split("\n").find(is_said) || reason.trim().split("\n")[0];
}

export const hex = (octets) => Array.from(octets, (octet) => octet.toString(16).padStart(2, "0")).join("");

// Formats a count with its noun, such as "1 job" or "1,204 jobs".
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

// Formats a duration without rounding, such as "1 h", "90 s" or "250 ms". read_span() parses this format, and returns NaN for
// invalid text.
export function exact_span(ms) {
  const unit = UNITS.find((one) => ms % one[1] === 0);
  return unit ? ms / unit[1] + " " + unit[0] : ms + " ms";
}

function read_span(text) {
  const match = /^\s*(\d+)\s*(ms|s|min|m|h|d)\s*$/.exec(text);
  if (!match) return text.trim() === "0" ? 0 : NaN;
  const unit = UNITS.find((one) => one[0] === (match[2] === "m" ? "min" : match[2]));
  return match[1] * (unit ? unit[1] : 1);
}

// Parses a whole number or a duration from a form field. Throws an error that names the field if the text is invalid.
export function read_figure(label, text, is_span) {
  const number = is_span ? read_span(text) : parseInt(/^\s*\d+\s*$/.test(text) && text);
  if (Number.isSafeInteger(number)) return number;
  throw field_error(label, `enter ${is_span ? "a duration such as 30 s or 5 min, with its unit" : "a whole number"}.`);
}

// Returns an error that a form shows beside the field with this label.
export const field_error = (label, text) => Object.assign(new Error(`${label}: ${text}`), {field: label});
