// What a program can ask of the cluster.
import {Buffer} from "node:buffer";
import process from "node:process";
import {Conflict, Full, JobFailed, NotFound, OutcomeUnknown, TimeoutError, Unavailable, fromAnswer} from "./errors.js";
import {Job, asked, laterBody, newBody, newId, withId} from "./job.js";
import {textOf} from "./json.js";
import {members, paged, resultsGone} from "./results.js";
import {settings} from "./settings.js";
import {Spool, dated} from "./spool.js";
import {here, mayTrace} from "./trace.js";
import {Transport} from "./transport.js";
import {numberOf, payload} from "./typed.js";

const groupJobs = 1000; // of a request
const groupBytes = 4 << 20;
const ended = ["completed", "cancelled", "discarded", "succeeded", "failed"]; // jobs and batches
const waitMs = 30000; // so long an answer may wait; proxies bear that
const tryMs = 1000; // while no node answers a client with a spool: between two tries, and for each of them
const withoutTracesMs = 600000; // after a node older than 0.3 has refused one

// Jobs and their lines, as much as goes into a request. They are kept until it is answered: a generator cannot be read twice.
async function* groupsOf(jobs, change) {
  let group = [];
  let lines = [];
  let size = 0;
  for await (const one of jobs) {
    const job = change(withId(one));
    const line = textOf(newBody(job));
    const bytes = Buffer.byteLength(line) + 1;
    if (group.length === groupJobs || (group.length > 0 && size + bytes > groupBytes)) {
      yield {group, lines};
      [group, lines, size] = [[], [], 0];
    }
    group.push(job);
    lines.push(line);
    size += bytes;
  }
  if (group.length > 0) yield {group, lines};
}

const hasNoTraces = (text) => /^trace: no such key/.test(text);

const pause = (ms) => new Promise((resolve) => void setTimeout(resolve, ms));

const jobPath = (id, verb = "") => `/v1/jobs/${encodeURIComponent(id)}${verb}`;

export class Client {
  // {url, timeoutMs, token, tokenFile, tls: {ca, cert, key}, spool}; what is missing comes from the environment: KATHIKON_URL, else
  // KATHIKON_NODES; KATHIKON_TIMEOUT; KATHIKON_TOKEN, else _TOKEN_FILE; KATHIKON_TLS_CA, _CERT, _KEY; KATHIKON_SPOOL.
  constructor(options = {}) {
    this.transport = new Transport(settings(options));
    const folder = options.spool || process.env.KATHIKON_SPOOL;
    this.spool = folder ? new Spool(folder) : null;
    this.awayUntil = 0; // no node has answered, and none is asked before; 0: one has
    this.tracesFrom = 0; // when nodes may take traces
  }

  // Connections that are kept do not hold up the end of the program; this closes them at once.
  close() {
    this.transport.close();
  }
  [Symbol.dispose || Symbol("dispose")]() {
    this.close();
  }

  // Each call takes {signal} among its last options, an AbortSignal. Nobody knows then what became of the call.

  // Stores a job, on most nodes when this resolves: (worker's name, args, options), or (a job of newJob()).
  async enqueue(worker, args, options) {
    const {job: given, signal} = asked(worker, args, options);
    const job = this.spool ? dated(given) : given;
    const body = newBody(job);
    try {
      const answer = await this._stored([job], (timeoutMs) =>
        this._traced((trace) => this.transport.call("POST", "/v1/jobs", {...body, ...trace}, {signal, timeoutMs})));
      return new Job(this, answer || {id: job.id, outcome: "spooled"});
    } catch (error) {
      if (error instanceof Conflict && error.type === "duplicate") return new Job(this, {id: error.holder, outcome: "duplicate"});
      if (error instanceof OutcomeUnknown) error.job = job;
      throw error;
    }
  }

  // Stores any number of jobs, 1,000 with each request. If one is refused the others are stored all the same, up to the end of its
  // request; then the error names it.
  async enqueueMany(jobs, {signal} = {}) {
    const made = {new: 0, exists: 0, spooled: 0, duplicates: new Map()};
    const headers = {"Content-Type": "application/x-ndjson"};
    for await (const {group, lines} of groupsOf(jobs, this.spool ? dated : (job) => job)) {
      const textOfAll = (trace) => (trace ? lines.map((line) => `${line.slice(0, -1)},${JSON.stringify(trace).slice(1)}`) : lines).join("\n");
      let answer;
      try {
        answer = await this._stored(group, (timeoutMs) =>
          this._traced((trace) => this.transport.call("POST", "/v1/jobs", textOfAll(trace), {headers, signal, timeoutMs})));
      } catch (error) {
        if (error instanceof OutcomeUnknown) error.job = group;
        throw error;
      }
      if (!answer) {
        made.spooled += group.length;
        continue;
      }
      made.new += answer.new;
      made.exists += answer.exists;
      for (const problem of answer.errors) {
        const job = group[problem.line - 1];
        const error = fromAnswer(problem.status, problem);
        if (error instanceof Full && (await this._spooled([job]))) {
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

  // What the cluster answers; null: it could not be reached, or has no room, and the jobs are spooled. While no node answers, one call a
  // second tries, and not for long.
  async _stored(jobs, send) {
    if (performance.now() < this.awayUntil && (await this._spooled(jobs))) return null;
    const isAway = this.awayUntil > 0;
    if (isAway) this.awayUntil = performance.now() + 2 * tryMs; // the others spool meanwhile
    try {
      const answer = await send(isAway ? tryMs : undefined);
      this.awayUntil = 0;
      return answer;
    } catch (error) {
      const mayWait = error instanceof Unavailable || error instanceof OutcomeUnknown;
      if (!this.spool || !mayWait) throw error;
      this.awayUntil = error instanceof Full ? 0 : performance.now() + tryMs;
      if (await this._spooled(jobs)) return null;
      throw error;
    }
  }

  // Whether there is a spool that has taken them. A batch may have ended when the relay comes.
  async _spooled(jobs) {
    if (!this.spool || jobs.some((job) => job.batch)) return false;
    try {
      await this.spool.write(jobs);
      return true;
    } catch (error) {
      process.emitWarning(`cannot spool ${jobs.length} jobs: ${error.message}`);
      return false;
    }
  }

  // Sends {trace} along if the program is in one, and nothing to nodes that know no traces.
  async _traced(send) {
    const trace = mayTrace() && performance.now() >= this.tracesFrom ? await here() : undefined;
    if (!trace) return send();
    try {
      const answer = await send({trace});
      if (!answer.errors || !answer.errors.some(({detail}) => hasNoTraces(detail))) return answer;
    } catch (error) {
      if (!hasNoTraces(error.message)) throw error;
    }
    this.tracesFrom = performance.now() + withoutTracesMs;
    return send();
  }

  // All that is known of a job.
  get(id, options) {
    return this.request("GET", jobPath(id), undefined, undefined, options);
  }

  // What the handler of a job returned, once it has ended. Waits for as long as it takes, if no `timeoutMs` is given. With {coming: true} it
  // waits also while the cluster does not have the job, which is on its way from a spool.
  async result(id, {coming = false, timeoutMs = Infinity, ...options} = {}) {
    const until = performance.now() + numberOf(timeoutMs, "timeoutMs", {endless: true});
    while (coming) {
      try {
        await this.get(id, options);
        break;
      } catch (error) {
        if (!(error instanceof NotFound || error instanceof Unavailable)) throw error;
        if (performance.now() >= until) throw new TimeoutError(`job ${id} has not reached the cluster yet: ${error.message}`);
        await pause(Math.min(tryMs, Math.max(0, until - performance.now())));
      }
    }
    const job = await this._whenEnded(jobPath(id), {...options, timeoutMs: Math.max(0, until - performance.now())});
    if (job.state === "completed") return payload(job, "result");
    if (!ended.includes(job.state)) throw new TimeoutError(`job ${id} has not finished yet: it is ${job.state}`);
    const last = job.errors.length > 0 ? job.errors[job.errors.length - 1].reason : "no error was reported";
    throw new JobFailed(`job ${id} was ${job.state}: ${last}`, job);
  }

  // A job or a batch once it has ended, or as it is when the time is over.
  async _whenEnded(path, {timeoutMs = Infinity, signal} = {}) {
    const until = performance.now() + numberOf(timeoutMs, "timeoutMs", {endless: true});
    for (;;) {
      const left = Math.max(0, until - performance.now());
      const found = await this.transport.call("GET", path, undefined, {waitMs: Math.min(waitMs, left), signal});
      if (ended.includes(found.state) || performance.now() >= until) return found;
    }
  }

  // The job does not run, or is asked to stop if it does. One that has ended stays as it is: Conflict.
  async cancel(id, options) {
    await this.request("POST", jobPath(id, "/cancel"), {request: true}, undefined, options);
  }

  // A job that failed or was cancelled runs again now.
  async retry(id, options) {
    await this.request("POST", jobPath(id, "/retry"), undefined, undefined, options);
  }

  // Removes a job that has ended.
  async delete(id, options) {
    try {
      await this.request("DELETE", jobPath(id), undefined, undefined, options);
    } catch (error) {
      if (!(error instanceof NotFound)) throw error; // that is as good, and what a second try finds
    }
  }

  // Has the cluster make such a job by the calendar: "0 6 * * *" in {zone: "Asia/Tokyo"}. The same name changes the schedule.
  async schedule(name, cron, job, {zone, missed, skipOverlap, signal} = {}) {
    const body = {cron, zone, missed, skip_overlap: skipOverlap, job: laterBody(job)};
    await this.request("PUT", `/v1/schedules/${encodeURIComponent(name)}`, body, undefined, {signal});
  }

  // Jobs that belong together, and one that follows them when all have ended, also if some failed, unless `when` says
  // "succeeded" or "failed". With {ifFailed: "wait"} the batch does not end while jobs that failed can be retried. With `fill`, which gets
  // the batch, it is closed when that is over, and cancelled if it throws.
  async batch({then, when, ifFailed, note, signal} = {}, fill) {
    const id = newId();
    await this.transport.call("POST", "/v1/batches", {id, when, if_failed: ifFailed, note, job: then && laterBody(then)}, {signal});
    const batch = new Batch(this, id);
    if (!fill) return batch;
    try {
      await fill(batch);
    } catch (error) {
      // What was thrown says more than why it cannot be cancelled.
      await batch.cancel().catch((trouble) => process.emitWarning(`cannot cancel batch ${id}, so it stays open: ${trouble.message}`));
      throw error;
    }
    await batch.close({signal});
    return batch;
  }

  // Any other route of the API (`/openapi.yaml` at each node): with the same deadline, tries and errors.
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
    const {job, signal} = asked(worker, args, options);
    return this.client.enqueue({...job, batch: this.id}, {signal});
  }
  enqueueMany(jobs, options) {
    const batch = this.id;
    async function* own() {
      for await (const job of jobs) yield {...job, batch};
    }
    return this.client.enqueueMany(own(), options);
  }
  // It takes no more jobs: when those that it has have ended, so has the batch.
  async close({signal} = {}) {
    await this.client.transport.call("POST", `/v1/batches/${this.id}/close`, undefined, {signal});
  }
  // Its state and counts, once it is closed and all its jobs have ended. One that failed is an answer, too.
  async wait(options) {
    const found = await this.client._whenEnded(`/v1/batches/${this.id}`, options);
    if (ended.includes(found.state)) return found;
    const done = `${found.completed} of ${found.members} jobs are completed`;
    throw new TimeoutError(`batch ${this.id} has not finished yet: it is ${found.state}, and ${done}`);
  }
  // What became of its jobs, as far as they are.
  results({signal, ...options} = {}) {
    return paged(members(this.client.transport, this.id, signal), resultsGone, options);
  }
  // Its jobs that have not ended are cancelled, those that run are asked to stop, and none follows them.
  async cancel({signal} = {}) {
    await this.client.transport.call("POST", `/v1/batches/${this.id}/cancel`, undefined, {signal});
  }
}
