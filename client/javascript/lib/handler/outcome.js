// Maps a handler's return value or error to a job outcome: an API verb and its request body.
import {Buffer} from "node:buffer";
import {toJson} from "../base/json.js";
import {cut, reasonBytes, reasonOf, withCauses} from "../base/reason.js";
import {safely} from "../base/safely.js";

const resultBytes = 65536; // the cluster's limit on a result
const causeBytes = 200; // of a dropped result
const snoozeReasonBytes = 255;
const rejected = "the cluster rejected the outcome";
const delayMsMax = 315360000000; // the cluster's limit on a delay: 10 years

const isRetry = (error) => Boolean(error) && error.name === "Retry" && "afterMs" in error;
const clamped = (ms) => Math.min(Math.max(0, Math.round(ms)), delayMsMax);

// Returns a handler's value, or throws if it is a generator, whose job would complete without having run.
export function notGenerator(value) {
  if (typeof value?.next !== "function" || typeof value.throw !== "function") return value;
  throw new TypeError("the handler is a generator function or returned a generator, whose body never runs; use an async function");
}

// Returns the outcome that completes a job with the marker of a dropped result.
export const ofDropped = (cause) => ["complete", {result: {kathikon_dropped_result: cut(cause, causeBytes)}}];

// Returns the cause if the result is such a marker, and otherwise undefined.
export function droppedCause(result) {
  const cause = result?.kathikon_dropped_result;
  return typeof cause === "string" && Object.keys(result).length === 1 ? cause : undefined;
}

// Returns the outcome for a return value. The work has succeeded, so a value that cannot be stored still completes the job.
export function ofResult(value) {
  if (value === undefined || value === null) return ["complete", {}];
  try {
    const text = toJson(value, "the result");
    const size = Buffer.byteLength(text);
    if (size <= resultBytes) return ["complete", {result: JSON.parse(text)}]; // a copy, which the application cannot change
    return ofDropped(`the result has ${size} bytes, but the limit is ${resultBytes}`);
  } catch (error) {
    return ofDropped(`the result is not JSON: it has ${error?.what || "a part that cannot be read"}`);
  }
}

// Returns the outcome for a handler that stopped on request, or null if the lease is lost.
export function ofStop(reason) {
  if (reason === "cancelled") return ["fail", {reason, confirm_cancel: true}];
  if (reason === "time limit") return ["fail", {reason}];
  return reason === "shutdown" ? ["release", {}] : null;
}

function ofSnooze({delayMs, throttle, reason}) {
  const details = {...(throttle ? {throttle} : {}), ...(reason ? {reason: cut(String(reason), snoozeReasonBytes)} : {})};
  return ["snooze", {delay_ms: Math.max(1, clamped(delayMs)), ...details}];
}

// Errors are matched by name, because an error from a thread or from another copy of this package has another class.
function classify(error, stopped, discardOn) {
  const name = error && error.name;
  if (stopped && (error === stopped || name === "AbortError")) return ofStop(stopped.message);
  if (name === "Ended") return ["fail", {reason: cut(error.message, reasonBytes)}];
  if (name === "Snooze" && !Number.isNaN(Number(error.delayMs))) return ofSnooze(error);
  if (isRetry(error)) {
    const later = Number.isFinite(error.afterMs) ? {retry_in_ms: clamped(error.afterMs)} : {};
    return ["fail", {reason: withCauses(error.message || "Retry", error), ...later}];
  }
  if (name === "Discard") return ["fail", {reason: withCauses(error.message || "Discard", error), permanent: true}];
  const isPermanent = discardOn.some((kind) => error instanceof kind || name === kind.name);
  return ["fail", {reason: reasonOf(error), ...(isPermanent ? {permanent: true} : {})}];
}

// Returns the outcome for any thrown value, and never throws. `stopped` is the Stopped of the attempt, if any.
export function ofError(error, stopped, discardOn = []) {
  return safely(() => classify(error, stopped, discardOn), () => ["fail", {reason: reasonOf(error)}]);
}

// Returns whether the outcome is a failure other than a time limit, a discard or a requested retry.
export function isOrdinaryFailure([verb, fields], error) {
  return verb === "fail" && !fields.permanent && fields.reason !== "time limit" && !safely(() => isRetry(error), () => undefined);
}

// Returns the outcome with the retry delay that `backoff()` returns, unless the outcome already decides the retry.
export function delayed(outcome, backoff) {
  const [verb, fields] = outcome || [];
  if (verb !== "fail" || fields.permanent || fields.confirm_cancel || "retry_in_ms" in fields) return outcome;
  const ms = backoff();
  return Number.isFinite(ms) ? [verb, {...fields, retry_in_ms: clamped(ms)}] : outcome;
}

// Returns the outcome with a failure made permanent.
export function withoutRetry([verb, fields]) {
  return [verb, verb === "fail" && !fields.confirm_cancel ? {reason: fields.reason, permanent: true} : fields];
}

// Returns the outcome to report after the cluster has rejected one as invalid, or null if there is no simpler one. It
// never discards a job that the handler did not discard.
export function afterRejection([verb, {result, reason = "", permanent}], why) {
  if (verb !== "complete") return reason.startsWith(rejected) ? null : ["fail", {reason: cut(`${rejected}: ${why}`, reasonBytes), ...(permanent && {permanent})}];
  if (result === undefined) return null;
  return droppedCause(result) === undefined ? ofDropped(`the cluster rejected the result: ${why}`) : [verb, {}];
}
