// Producer-side job types: job definitions, unsent jobs and enqueued jobs.
import {Buffer} from "node:buffer";
import {createHash, randomUUID} from "node:crypto";
import {recognizeCopies} from "./copies.js";
import {check} from "./json.js";
import {checkNames, warnIgnored, warnOnce, wrongType} from "./options.js";
import {safely} from "./safely.js";
import {numberOf, timeOf} from "./typed.js";

export function newId() {
  return randomUUID().replace(/-/g, "");
}

// Returns the id that a node derives from an `Idempotency-Key`: the first 16 bytes of its SHA-256, as a UUIDv8.
export function idOfKey(key) {
  if (typeof key !== "string" && !ArrayBuffer.isView(key)) throw wrongType("key", "a string", key);
  const size = Buffer.byteLength(key);
  if (size < 1 || size > 255) throw new RangeError(`key must be 1 to 255 bytes long, not ${size}`);
  const digest = createHash("sha256").update(key).digest().subarray(0, 16);
  digest[6] = (digest[6] & 0x0f) | 0x80;
  digest[8] = (digest[8] & 0x3f) | 0x80;
  return digest.toString("hex");
}

// Maps job options to API field names.
const names = {
  worker: "worker",
  queue: "queue",
  priority: "priority",
  maxAttempts: "max_attempts",
  leaseMs: "lease_ms",
  delayMs: "schedule_in_ms",
  at: "schedule_at_ms",
  tags: "tags",
  meta: "meta",
  unique: "unique_key",
  uniqueUntil: "unique_until",
  replace: "unique_replace",
  after: "after",
  ifFailed: "if_failed",
  batch: "batch",
  group: "group",
  groupLimit: "group_limit",
  groupOrdered: "group_ordered",
  expiresInMs: "expires_in_ms",
  expiresAt: "expires_at_ms",
};

const optionNames = [...Object.keys(names), "groupRate", "args", "id", "key"];
const counts = ["priority", "maxAttempts", "groupLimit"];
const withRandomId = new WeakSet(); // the jobs whose id withId() chose at random

function idsOf(jobs) {
  if (!Array.isArray(jobs)) throw new TypeError("after takes an array of jobs or job ids, not a single value");
  return jobs.map((job) => {
    const id = typeof job === "string" ? job : job && job.id;
    if (!id) throw new TypeError("after: a job has no id; create the job with newJob()");
    return id;
  });
}

// Returns the API's fields for the option groupRate.
function rateOf(rate) {
  if (typeof rate !== "object" || Array.isArray(rate)) throw new TypeError("groupRate must be an object, such as {count: 100, periodMs: 60000}");
  checkNames(rate, ["count", "periodMs"], "groupRate");
  return {group_rate_count: numberOf(rate.count, "groupRate.count"), group_rate_period_ms: Math.round(numberOf(rate.periodMs, "groupRate.periodMs"))};
}

function valueOf(option, value) {
  if (option === "group" && typeof value !== "string") throw wrongType(option, "a string", value);
  if (option === "expiresInMs") return Math.round(numberOf(value, option));
  if (option === "at" || option === "expiresAt") return timeOf(value, option);
  if (option === "after") return idsOf(value);
  if (counts.includes(option)) return numberOf(value, option);
  if (option === "delayMs") return Math.max(0, Math.round(numberOf(value, option))); // a computed time may have passed
  if (option === "leaseMs" || (option === "uniqueUntil" && typeof value === "number")) return Math.round(numberOf(value, option));
  return value;
}

// A task name with default options. `enqueue` and `handle` accept it instead of a name.
export class DefinedJob {
  constructor(name, options) {
    Object.assign(this, {name, options});
  }
}

// The key of a task's client in its options and jobs. A symbol survives the copying of a job, but stays out of its JSON.
export const taskClient = Symbol.for("kathikon.client");

// Returns the job with its task's name and options.
export function whole(job, name = "job") {
  if (Object(job) !== job) throw wrongType(name, "an object, such as newJob(task, args)", job);
  if (!(job.worker instanceof DefinedJob)) return job;
  const merged = {...job.worker.options, ...job, worker: job.worker.name};
  for (const [option, value] of Object.entries(job.worker.options)) {
    if (merged[option] !== undefined || value === undefined || value === null) continue;
    warnOnce(`undefined ${option}`, () => `${merged.worker}: the option ${option} is undefined, which erases the task's default; ` +
      "omit the option to keep the default, or pass null (in TypeScript, null!) to clear it");
  }
  return merged;
}

// Returns a job's body without an id, as a schedule or a batch's callback job needs. Throws on an unknown option.
export function laterBody(given, body = {}) {
  const job = whole(given);
  checkNames(job, optionNames, "job");
  for (const [option, value] of Object.entries(job)) {
    if (value === undefined || option === "args" || option === "id" || option === "key") continue;
    if (value === null && option !== "meta") continue;
    if (option === "groupRate") Object.assign(body, rateOf(value));
    else body[names[option]] = valueOf(option, value);
  }
  if (typeof job.worker !== "string" || !job.worker) throw new TypeError("worker (the task name) must be a non-empty string");
  if (body.meta !== undefined) check(body.meta, "meta");
  body.args = job.args === undefined ? {} : job.args;
  check(body.args, "args");
  return body;
}

// Returns an unsent job with its id assigned, so the caller can store the id and safely send the job more than once.
export function newJob(worker, args = {}, options = {}) {
  return withId({worker, args, ...options});
}

export function withId(given) {
  const job = whole(given);
  if (job.id && job.key && job.id !== safely(() => idOfKey(job.key), () => undefined)) {
    warnIgnored("key beside an id", () => `${job.worker}: key has no effect on a job that already has an id, so a repeated enqueue ` +
      "can double the job; pass the key to newJob(), without an id");
  }
  if (job.id) return job;
  const identified = Object.assign({}, job, {id: job.key ? idOfKey(job.key) : newId()}); // much faster than a spread
  if (!job.key) withRandomId.add(identified);
  return identified;
}

// Returns whether the application chose the id or key of a job from withId().
export const hasOwnId = (job) => !withRandomId.has(job);

/**
 * Warns about the options that enqueue() ignores beside a built job.
 * @param {{worker: string}} job
 * @param {unknown} options An index or an array is no mistake, because `jobs.map(enqueue)` passes both.
 * @param {string[]} known
 */
function warnBeside(job, options, known) {
  if (!options || typeof options !== "object" || Array.isArray(options)) return;
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name)) continue;
    warnIgnored("option beside a job", () => `${job.worker}: ${name} has no effect beside a built job; pass job options to newJob(), ` +
      "and call enqueue(job) or enqueue(job, {signal})");
  }
}

// Normalizes the arguments of enqueue(), either (name, args, options) or (job, options), to {job, signal}. Only
// a batch passes `duplicates`.
export function parseEnqueueArgs(worker, args, options) {
  if (typeof worker === "object" && !(worker instanceof DefinedJob)) {
    const job = withId(worker);
    warnBeside(job, args, ["signal", "duplicates"]);
    warnBeside(job, options, []);
    return {...args, job};
  }
  const {signal, ...rest} = options || {};
  return {job: newJob(worker, args, rest), signal};
}

export function newBody(job) {
  return laterBody(job, {id: job.id});
}

// An enqueued job. `outcome` is "new", "exists", "duplicate" or "spooled"; see index.d.ts.
export class Job {
  constructor(client, {id, state = "", outcome}) {
    Object.defineProperty(this, "client", {value: client});
    this.id = id;
    this.state = state;
    this.outcome = outcome;
  }
  // Waits for the job to finish and returns its handler's return value.
  result(options) {
    return this.client.result(this.id, {coming: this.outcome === "spooled", ...options});
  }
  // Cancels the job, or asks it to stop if it is running.
  cancel(options) {
    return this.client.cancel(this.id, options);
  }
}

recognizeCopies({DefinedJob, Job});
