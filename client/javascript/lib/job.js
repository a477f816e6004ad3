// Jobs as a producer sees them: one to be made, and one that was.
import {Buffer} from "node:buffer";
import {createHash, randomUUID} from "node:crypto";
import {check} from "./json.js";
import {numberOf, timeOf} from "./typed.js";

export function newId() {
  return randomUUID().replace(/-/g, "");
}

// The id that a node makes of an `Idempotency-Key`: the first 16 bytes of its SHA-256, as a UUIDv8.
export function idOfKey(key) {
  const size = Buffer.byteLength(key);
  if (size < 1 || size > 255) throw new RangeError(`key must be 1 to 255 bytes long, not ${size}`);
  const digest = createHash("sha256").update(key).digest().subarray(0, 16);
  digest[6] = (digest[6] & 0x0f) | 0x80;
  digest[8] = (digest[8] & 0x3f) | 0x80;
  return digest.toString("hex");
}

// How the options of a job are called in the API.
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
};

const counts = ["priority", "maxAttempts"];
const durations = ["leaseMs", "delayMs"]; // a program computes them, and so they may have fractions

function idsOf(jobs) {
  if (!Array.isArray(jobs)) throw new TypeError("after takes an array of jobs or job ids, not a single value");
  return jobs.map((job) => {
    const id = typeof job === "string" ? job : job && job.id;
    if (!id) throw new TypeError("after: a job has no id; create the job with newJob()");
    return id;
  });
}

function valueOf(option, value) {
  if (option === "at") return timeOf(value, option);
  if (option === "after") return idsOf(value);
  if (counts.includes(option)) return numberOf(value, option);
  if (durations.includes(option) || (option === "uniqueUntil" && typeof value === "number")) return Math.round(numberOf(value, option));
  return value;
}

// What jobs of one name have in common: `enqueue` and `handle` take it in place of the name.
export class DefinedJob {
  constructor(name, options) {
    Object.assign(this, {name, options});
  }
}

export function defineJob(name, options = {}) {
  laterBody({worker: name, ...options}); // so that a mistyped option is found here
  return new DefinedJob(name, {...options});
}

const whole = (job) => (job.worker instanceof DefinedJob ? {...job.worker.options, ...job, worker: job.worker.name} : job);

// The body of a job that the cluster makes later by itself, under an id of its own. A mistyped option is an error.
export function laterBody(given, body = {}) {
  const job = whole(given);
  for (const [option, value] of Object.entries(job)) {
    if (value === undefined || option === "args" || option === "id" || option === "key") continue;
    if (!(option in names)) throw new TypeError(`${option} is not a job option; valid options: ${Object.keys(names).join(", ")}, id, key`);
    if (value !== null || option === "meta") body[names[option]] = valueOf(option, value);
  }
  if (typeof job.worker !== "string" || !job.worker) throw new TypeError("worker (the task name) must be a non-empty string");
  if (body.meta !== undefined) check(body.meta, "meta");
  body.args = job.args === undefined ? {} : job.args;
  check(body.args, "args");
  return body;
}

// A job that is not sent yet. It has its id already, so that it can be stored beside what it belongs to, and sent again.
export function newJob(worker, args = {}, options = {}) {
  return withId({worker, args, ...options});
}

export function withId(given) {
  const job = whole(given);
  return job.id ? job : {...job, id: job.key ? idOfKey(job.key) : newId()};
}

// What enqueue() was given, (name, args, options) or (job, options), as a job and the signal that ends the call.
export function asked(worker, args, options) {
  if (typeof worker === "object" && !(worker instanceof DefinedJob)) return {job: withId(worker), signal: args && args.signal};
  const {signal, ...rest} = options || {};
  return {job: newJob(worker, args, rest), signal};
}

export function newBody(job) {
  return laterBody(job, {id: job.id});
}

// A job that the cluster has. `outcome`: new; exists, if it was sent before; duplicate: then this is the job that holds the
// unique key; or spooled: it is on this machine's disk, and on its way.
export class Job {
  constructor(client, {id, state = "", outcome}) {
    Object.defineProperty(this, "client", {value: client});
    this.id = id;
    this.state = state;
    this.outcome = outcome;
  }
  // What its handler returned, once it has ended.
  result(options) {
    return this.client.result(this.id, {coming: this.outcome === "spooled", ...options});
  }
  // It does not run, or is asked to stop if it does.
  cancel(options) {
    return this.client.cancel(this.id, options);
  }
}
