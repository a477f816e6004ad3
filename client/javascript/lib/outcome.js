// Maps a handler's return value or error to a job outcome: an API verb and its request body.
import {Buffer} from "node:buffer";
import {toJson} from "./json.js";

const reasonBytes = 4096; // the cluster's limit on a failure reason
const resultBytes = 65536; // the cluster's limit on a result

const packageUrl = new URL(".", import.meta.url).href;

// Truncates a string to `bytes` bytes of UTF-8 at a character boundary. A lone surrogate becomes U+FFFD.
export function cut(text, bytes) {
  const all = Buffer.from(String(text));
  return all.length <= bytes ? all.toString() : all.subarray(0, bytes).toString().replace(/\uFFFD+$/, "");
}

// Formats a failure reason. The first line, such as `TypeError: text`, is used to group similar failures. The stack
// trace follows, innermost frame first.
export function reasonOf(error) {
  if (!(error instanceof Error) && !(error && error.name)) return cut(`Error: ${String(error)}`, reasonBytes);
  const frames = String(error.stack || "").split("\n").filter((line) => /^\s+at /.test(line) && !line.includes(packageUrl));
  return cut([`${error.name}: ${error.message}`, ...frames].join("\n"), reasonBytes);
}

// Returns the outcome for a return value. A value that cannot be stored fails the job permanently.
export function ofResult(value) {
  if (value === undefined || value === null) return ["complete", {}];
  let size;
  try {
    size = Buffer.byteLength(toJson(value, "the result"));
  } catch (error) {
    return ["fail", {reason: `TypeError: ${error.message}`, permanent: true}];
  }
  if (size > resultBytes) {
    return ["fail", {reason: `RangeError: the result has ${size} bytes; the limit is ${resultBytes}`, permanent: true}];
  }
  return ["complete", {result: value}];
}

// Returns the outcome for a handler that stopped on request, or null if the lease is lost.
export function ofStop(reason) {
  if (reason === "cancelled") return ["fail", {reason, confirm_cancel: true}];
  if (reason === "time limit") return ["fail", {reason}];
  return reason === "shutdown" ? ["release", {}] : null;
}

// Returns the outcome for a thrown error. Errors are matched by name, because an error from a thread loses its class.
export function ofError(error, signal, discardOn = []) {
  if (signal.aborted && (error === signal.reason || (error && error.name === "AbortError"))) return ofStop(signal.reason.message);
  const name = error && error.name;
  if (name === "Ended") return ["fail", {reason: error.message}];
  if (name === "Snooze" && "delayMs" in error) return ["snooze", {delay_ms: Math.max(1, Math.round(error.delayMs))}];
  if (name === "Retry" && "afterMs" in error) {
    const later = Number.isFinite(error.afterMs) ? {retry_in_ms: Math.max(0, Math.round(error.afterMs))} : {};
    return ["fail", {reason: cut(error.message || "Retry", reasonBytes), ...later}];
  }
  if (name === "Discard") return ["fail", {reason: cut(error.message || "Discard", reasonBytes), permanent: true}];
  const isPermanent = discardOn.some((kind) => error instanceof kind || name === kind.name);
  return ["fail", {reason: reasonOf(error), ...(isPermanent ? {permanent: true} : {})}];
}

// Returns the outcome with a retry delay from `backoffMs`, which is a list or a function of the attempt number.
export function delayed(outcome, backoffMs, attempt) {
  if (!outcome || backoffMs === undefined) return outcome;
  const [verb, fields] = outcome;
  if (verb !== "fail" || fields.permanent || fields.confirm_cancel || "retry_in_ms" in fields) return outcome;
  const ms = typeof backoffMs === "function" ? backoffMs(attempt) : backoffMs[Math.min(attempt, backoffMs.length) - 1];
  return [verb, Number.isFinite(ms) ? {...fields, retry_in_ms: Math.max(0, Math.round(ms))} : fields];
}
