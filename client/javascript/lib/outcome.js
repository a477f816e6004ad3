// What becomes of a job, by how its handler ended: a verb of the API and its words.
import {Buffer} from "node:buffer";
import {toJson} from "./json.js";

const reasonBytes = 4096; // the cluster keeps no more
const resultBytes = 65536; // and takes no more

const ours = new URL(".", import.meta.url).href;

// At most so many bytes. Half an emoji, which is no UTF-8, becomes a mark in its place.
export function cut(text, bytes) {
  const all = Buffer.from(String(text));
  return all.length <= bytes ? all.toString() : all.subarray(0, bytes).toString().replace(/\uFFFD+$/, "");
}

// `TypeError: text`, by which failures are grouped, then where it was, the innermost place first.
export function reasonOf(error) {
  if (!(error instanceof Error) && !(error && error.name)) return cut(`Error: ${String(error)}`, reasonBytes);
  const frames = String(error.stack || "").split("\n").filter((line) => /^\s+at /.test(line) && !line.includes(ours));
  return cut([`${error.name}: ${error.message}`, ...frames].join("\n"), reasonBytes);
}

// What cannot be stored fails for good: it would be the same again.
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

// How one ends that stopped because it was told to. null: nothing is to be said, the job is not ours any more.
export function ofStop(reason) {
  if (reason === "cancelled") return ["fail", {reason, confirm_cancel: true}];
  if (reason === "time limit") return ["fail", {reason}];
  return reason === "shutdown" ? ["release", {}] : null;
}

// How an attempt ends that threw this. By name, since an error of a thread has lost its class.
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
  const forGood = discardOn.some((kind) => error instanceof kind || name === kind.name);
  return ["fail", {reason: reasonOf(error), ...(forGood ? {permanent: true} : {})}];
}

// With the time until the next attempt, by the handler's options: a list, or a function of the attempt.
export function delayed(outcome, backoffMs, attempt) {
  if (!outcome || backoffMs === undefined) return outcome;
  const [verb, words] = outcome;
  if (verb !== "fail" || words.permanent || words.confirm_cancel || "retry_in_ms" in words) return outcome;
  const ms = typeof backoffMs === "function" ? backoffMs(attempt) : backoffMs[Math.min(attempt, backoffMs.length) - 1];
  return [verb, Number.isFinite(ms) ? {...words, retry_in_ms: Math.max(0, Math.round(ms))} : words];
}
