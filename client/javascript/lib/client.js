// The client: enqueues and manages jobs, batches and schedules. index.d.ts is the API reference.
import {Buffer} from "node:buffer";
import process from "node:process";
import {Conflict, Full, JobFailed, NotFound, OutcomeUnknown, TimeoutError, Unavailable, fromResponse} from "./errors.js";
import {Job, parseEnqueueArgs, laterBody, newBody, newId, withId} from "./job.js";
import {textOf} from "./json.js";
import {members, paged, resultsGone} from "./results.js";
import {settings} from "./settings.js";
import {Spool, dated} from "./spool.js";
import {here, mayTrace} from "./trace.js";
import {Transport} from "./transport.js";
import {numberOf, payload} from "./typed.js";

const bulkJobs = 1000; // maximum jobs per bulk request
const bulkBytes = 4 << 20;
const ended = ["completed", "cancelled", "discarded", "succeeded", "failed"]; // final states of jobs and batches
const waitMs = 30000; // long-poll duration, short enough for proxies
const probeMs = 1000; // while jobs are being spooled, how often to try the cluster again, and the timeout of each try
const withoutTracesMs = 600000; // how long to omit trace contexts after a node older than 0.3 rejects one

// Yields the jobs and lines of each bulk request. Callers need the jobs to resend or spool them, and cannot read the
// input again if it is a generator.
async function* bulkRequests(jobs, change) {
  let group = [];
  let lines = [];
  let size = 0;
  for await (const one of jobs) {
    const job = change(withId(one));
    const line = textOf(newBody(job));
    const bytes = Buffer.byteLength(line) + 1;
    if (group.length === bulkJobs || (group.length > 0 && size + bytes > bulkBytes)) {
      yield {group, lines};
      [group, lines, size] = [[], [], 0];
    }
    group.push(job);
    lines.push(line);
    size += bytes;
  }
  if (group.length > 0) yield {group, lines};
}

const rejectsTraces = (text) => /^trace: no such key/.test(text);

const pause = (ms) => new Promise((resolve) => void setTimeout(resolve, ms));

const jobPath = (id, verb = "") => `/v1/jobs/${encodeURIComponent(id)}${verb}`;

export class Client {
  // Takes {url, timeoutMs, token, tokenFile, tls: {ca, cert, key}, spool}. Omitted options come from the environment.
  constructor(options = {}) {
    this.transport = new Transport(settings(options));
    const folder = options.spool || process.env.KATHIKON_SPOOL;
    this.spool = folder ? new Spool(folder) : null;
    this.awayUntil = 0; // spool without trying the cluster until this time; 0 while the cluster responds
    this.tracesFrom = 0; // omit trace contexts until this time
  }

  // Closes the client's connections. Idle connections do not keep the process alive, so this is optional.
  close() {
    this.transport.close();
  }
  [Symbol.dispose || Symbol("dispose")]() {
    this.close();
  }

  // Every request method accepts an AbortSignal as {signal}. An aborted request may or may not have been applied.

  // Enqueues a job, given (task name, args, options) or a job from newJob(). Resolves once a majority of nodes have it.
  async enqueue(worker, args, options) {
    const {job: given, signal} = parseEnqueueArgs(worker, args, options);
    const job = this.spool ? dated(given) : given;
    const body = newBody(job);
    try {
      const reply = await this._storeOrSpool([job], (timeoutMs) =>
        this._traced((trace) => this.transport.call("POST", "/v1/jobs", {...body, ...trace}, {signal, timeoutMs})));
      return new Job(this, reply || {id: job.id, outcome: "spooled"});
    } catch (error) {
      if (error instanceof Conflict && error.type === "duplicate") return new Job(this, {id: error.holder, outcome: "duplicate"});
      if (error instanceof OutcomeUnknown) error.job = job;
      throw error;
    }
  }

  // Enqueues any number of jobs, up to 1,000 per request. If the cluster rejects a job, it still stores the other jobs
  // in that request, and the error names the rejected job.
  async enqueueMany(jobs, {signal} = {}) {
    const made = {new: 0, exists: 0, spooled: 0, duplicates: new Map()};
    const headers = {"Content-Type": "application/x-ndjson"};
    for await (const {group, lines} of bulkRequests(jobs, this.spool ? dated : (job) => job)) {
      const textOfAll = (trace) => (trace ? lines.map((line) => `${line.slice(0, -1)},${JSON.stringify(trace).slice(1)}`) : lines).join("\n");
      let reply;
      try {
        reply = await this._storeOrSpool(group, (timeoutMs) =>
          this._traced((trace) => this.transport.call("POST", "/v1/jobs", textOfAll(trace), {headers, signal, timeoutMs})));
      } catch (error) {
        if (error instanceof OutcomeUnknown) error.job = group;
        throw error;
      }
      if (!reply) {
        made.spooled += group.length;
        continue;
      }
      made.new += reply.new;
      made.exists += reply.exists;
      for (const problem of reply.errors) {
        const job = group[problem.line - 1];
        const error = fromResponse(problem.status, problem);
        if (error instanceof Full && (await this._trySpool([job]))) {
          made.spooled++;
          continue;
        }
        if (error.type !== "duplicate") {
          error.message = `job ${job.id} (${job.worker}): ${error.message}`;
          throw error;
        }
        made.duplicates.set(job.id, error.holder);
      }
    }
    return made;
  }

  // Returns the cluster's response, or null if the jobs were spooled because the cluster is unreachable or full. During
  // an outage, about one call per second probes the cluster with a short timeout.
  async _storeOrSpool(jobs, send) {
    if (performance.now() < this.awayUntil && (await this._trySpool(jobs))) return null;
    const isOffline = this.awayUntil > 0;
    if (isOffline) this.awayUntil = performance.now() + 2 * probeMs; // other calls spool in the meantime
    try {
      const reply = await send(isOffline ? probeMs : undefined);
      this.awayUntil = 0;
      return reply;
    } catch (error) {
      const canSpool = error instanceof Unavailable || error instanceof OutcomeUnknown;
      if (!this.spool || !canSpool) throw error;
      this.awayUntil = error instanceof Full ? 0 : performance.now() + probeMs;
      if (await this._trySpool(jobs)) return null;
      throw error;
    }
  }

  // Writes jobs to the spool and returns whether that succeeded. Batch members are not spooled, because the batch could
  // finish before they are relayed.
  async _trySpool(jobs) {
    if (!this.spool || jobs.some((job) => job.batch)) return false;
    try {
      await this.spool.write(jobs);
      return true;
    } catch (error) {
      process.emitWarning(`cannot spool ${jobs.length} jobs: ${error.message}`);
      return false;
    }
  }

  // Calls send() with the current trace context, if any. Retries without the context if the node does not support it.
  async _traced(send) {
    const trace = mayTrace() && performance.now() >= this.tracesFrom ? await here() : undefined;
    if (!trace) return send();
    try {
      const reply = await send({trace});
      if (!reply.errors || !reply.errors.some(({detail}) => rejectsTraces(detail))) return reply;
    } catch (error) {
      if (!rejectsTraces(error.message)) throw error;
    }
    this.tracesFrom = performance.now() + withoutTracesMs;
    return send();
  }

  // Returns the job's full record.
  get(id, options) {
    return this.request("GET", jobPath(id), undefined, undefined, options);
  }

  // Waits for a job to finish and returns its result. There is no timeout by default. With {coming: true}, also waits
  // for a spooled job to reach the cluster.
  async result(id, {coming = false, timeoutMs = Infinity, ...options} = {}) {
    const until = performance.now() + numberOf(timeoutMs, "timeoutMs", {endless: true});
    while (coming) {
      try {
        await this.get(id, options);
        break;
      } catch (error) {
        if (!(error instanceof NotFound || error instanceof Unavailable)) throw error;
        if (performance.now() >= until) throw new TimeoutError(`job ${id} has not reached the cluster yet: ${error.message}`);
        await pause(Math.min(probeMs, Math.max(0, until - performance.now())));
      }
    }
    const job = await this._waitFinished(jobPath(id), {...options, timeoutMs: Math.max(0, until - performance.now())});
    if (job.state === "completed") return payload(job, "result");
    if (!ended.includes(job.state)) throw new TimeoutError(`job ${id} has not finished yet: it is ${job.state}`);
    const last = job.errors.length > 0 ? `: ${job.errors[job.errors.length - 1].reason}` : "";
    throw new JobFailed(`job ${id} was ${job.state}${last}`, job);
  }

  // Waits for a job or batch to finish and returns its record. On timeout, returns the current record.
  async _waitFinished(path, {timeoutMs = Infinity, signal} = {}) {
    const until = performance.now() + numberOf(timeoutMs, "timeoutMs", {endless: true});
    for (;;) {
      const left = Math.max(0, until - performance.now());
      const found = await this.transport.call("GET", path, undefined, {waitMs: Math.min(waitMs, left), signal});
      if (ended.includes(found.state) || performance.now() >= until) return found;
    }
  }

  // Cancels a job, or asks it to stop if it is running. Rejects with Conflict if the job has already finished.
  async cancel(id, options) {
    await this.request("POST", jobPath(id, "/cancel"), {request: true}, undefined, options);
  }

  // Retries a failed or cancelled job immediately.
  async retry(id, options) {
    await this.request("POST", jobPath(id, "/retry"), undefined, undefined, options);
  }

  // Deletes a finished job.
  async delete(id, options) {
    try {
      await this.request("DELETE", jobPath(id), undefined, undefined, options);
    } catch (error) {
      if (!(error instanceof NotFound)) throw error; // already deleted, possibly by an earlier try of this request
    }
  }

  // Creates or updates a cron schedule, for example "0 6 * * *" with {zone: "Asia/Tokyo"}.
  async schedule(name, cron, job, {zone, missed, skipOverlap, signal} = {}) {
    const body = {cron, zone, missed, skip_overlap: skipOverlap, job: laterBody(job)};
    await this.request("PUT", `/v1/schedules/${encodeURIComponent(name)}`, body, undefined, {signal});
  }

  // Opens a batch with an optional callback job, `then`. If `fill` is given, calls it with the batch and then closes
  // the batch, or cancels the batch if `fill` throws.
  async batch({then, when, ifFailed, note, signal} = {}, fill) {
    const id = newId();
    await this.transport.call("POST", "/v1/batches", {id, when, if_failed: ifFailed, note, job: then && laterBody(then)}, {signal});
    const batch = new Batch(this, id);
    if (!fill) return batch;
    try {
      await fill(batch);
    } catch (error) {
      // A failure to cancel must not mask the original error.
      await batch.cancel().catch((failure) => process.emitWarning(`cannot cancel batch ${id}, so it stays open: ${failure.message}`));
      throw error;
    }
    await batch.close({signal});
    return batch;
  }

  // Calls any API route (see `/openapi.yaml` on a node) with the client's usual timeout, retries and errors.
  request(method, path, body, query, {signal} = {}) {
    const headers = method === "POST" ? {"Idempotency-Key": newId()} : {};
    return this.transport.call(method, path, body, {query, headers, signal});
  }
}

// An open batch.
export class Batch {
  constructor(client, id) {
    Object.defineProperty(this, "client", {value: client});
    this.id = id;
  }
  enqueue(worker, args, options) {
    const {job, signal} = parseEnqueueArgs(worker, args, options);
    return this.client.enqueue({...job, batch: this.id}, {signal});
  }
  enqueueMany(jobs, options) {
    const batch = this.id;
    async function* own() {
      for await (const job of jobs) yield {...job, batch};
    }
    return this.client.enqueueMany(own(), options);
  }
  // Closes the batch to new jobs. The batch finishes once all its members have finished.
  async close({signal} = {}) {
    await this.client.transport.call("POST", `/v1/batches/${this.id}/close`, undefined, {signal});
  }
  // Waits for the batch to finish and returns its state and counts. A failed batch also resolves.
  async wait(options) {
    const found = await this.client._waitFinished(`/v1/batches/${this.id}`, options);
    if (ended.includes(found.state)) return found;
    const done = `${found.completed} of ${found.members} jobs are completed`;
    throw new TimeoutError(`batch ${this.id} has not finished yet: it is ${found.state}, and ${done}`);
  }
  // Returns the members' current outcomes, without waiting for them to finish.
  results({signal, ...options} = {}) {
    return paged(members(this.client.transport, this.id, signal), resultsGone, options);
  }
  // Cancels all unfinished members and asks running members to stop. The callback job does not run.
  async cancel({signal} = {}) {
    await this.client.transport.call("POST", `/v1/batches/${this.id}/cancel`, undefined, {signal});
  }
}
