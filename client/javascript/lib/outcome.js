// Maps a handler's return value or error to a job outcome: an API verb and its request body.
import {Buffer} from "node:buffer";
import {toJson} from "./json.js";
import {cut, reasonBytes, reasonOf, withCauses} from "./reason.js";
import {safely} from "./safely.js";

const resultBytes = 65536; // the cluster's limit on a result
const delayMsMax = 315360000000; // the cluster's limit on a delay: 10 years

const isDelay = (ms) => typeof ms === "number" && !Number.isNaN(ms);
const isRetry = (error) => Boolean(error) && error.name === "Retry" && "afterMs" in error;
const clamped = (ms) => Math.min(Math.max(0, Math.round(ms)), delayMsMax);

// Returns the handler, or throws if it is a generator function, whose job would complete without having run.
export function runnable(handler) {
  if (!/GeneratorFunction$/.test(handler[Symbol.toStringTag])) return handler;
  throw new TypeError("the handler is a generator function, so its body never runs; use an async function");
}

// Returns the outcome for a return value. The work has succeeded, so a value that cannot be stored still completes the
// job. `onDropped` then receives the explanation.
export function ofResult(value, onDropped) {
  if (value === undefined || value === null) return ["complete", {}];
  try {
    const text = toJson(value, "the result");
    const size = Buffer.byteLength(text);
    if (size <= resultBytes) return ["complete", {result: JSON.parse(text)}]; // a copy, which the application cannot change
    onDropped(`the result has ${size} bytes, and the limit is ${resultBytes}`);
  } catch (error) {
    onDropped(reasonOf(error).split("\n")[0]);
  }
  return ["complete", {}];
}

// Returns the outcome for a handler that stopped on request, or null if the lease is lost.
export function ofStop(reason) {
  if (reason === "cancelled") return ["fail", {reason, confirm_cancel: true}];
  if (reason === "time limit") return ["fail", {reason}];
  return reason === "shutdown" ? ["release", {}] : null;
}

// Errors are matched by name, because an error from a thread or from another copy of this package has another class.
function classify(error, signal, discardOn) {
  const name = error && error.name;
  if (signal.aborted && (error === signal.reason || name === "AbortError")) return ofStop(signal.reason.message);
  if (name === "Ended") return ["fail", {reason: cut(error.message, reasonBytes)}];
  if (name === "Snooze" && isDelay(Number(error.delayMs))) return ["snooze", {delay_ms: Math.max(1, clamped(error.delayMs))}];
  if (isRetry(error)) {
    const later = Number.isFinite(error.afterMs) ? {retry_in_ms: clamped(error.afterMs)} : {};
    return ["fail", {reason: withCauses(error.message || "Retry", error), ...later}];
  }
  if (name === "Discard") return ["fail", {reason: withCauses(error.message || "Discard", error), permanent: true}];
  const isPermanent = discardOn.some((kind) => error instanceof kind || name === kind.name);
  return ["fail", {reason: reasonOf(error), ...(isPermanent ? {permanent: true} : {})}];
}

// Returns the outcome for any thrown value, and never throws.
export function ofError(error, signal, discardOn = []) {
  try {
    return classify(error, signal, discardOn);
  } catch {
    return ["fail", {reason: reasonOf(error)}];
  }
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
export function withoutRetry(outcome) {
  const [verb, fields] = outcome || [];
  return verb === "fail" && !fields.confirm_cancel ? [verb, {reason: fields.reason, permanent: true}] : outcome;
}

// Returns the outcome to report after the cluster has rejected one as invalid. It never discards a job that the
// handler did not discard.
export function afterRejection([verb, fields], why) {
  if (verb === "complete") return [verb, {}];
  return ["fail", {reason: cut(`the cluster rejected the outcome: ${why}`, reasonBytes), ...(fields.permanent ? {permanent: true} : {})}];
}
