// The engine of a worker: one table of the jobs that it holds, on the program's loop. Each heartbeat is compared with it, in both directions, so
// that no job is forgotten.
import {AsyncLocalStorage} from "node:async_hooks";
import {hostname} from "node:os";
import process from "node:process";
import {Invalid, KathikonError, NotFound, OutcomeUnknown, Refused, Stopped, Unavailable} from "./errors.js";
import {newId} from "./job.js";
import {Keeper} from "./keeper.js";
import {cut, delayed, ofStop, reasonOf} from "./outcome.js";
import {Places} from "./places.js";
import {before, paged, resultsGone} from "./results.js";
import {payload} from "./typed.js";

const waitMs = 2000; // so long a claim waits for jobs: one that is lost costs little more
const busyWaitMs = 1000; // where there have just been some, perhaps with short leases
const overdueMs = 300; // after that a heartbeat renews, and names, what a lost answer may have had
const hungMs = 2000; // so much longer than it waits a claim may take
const strangeMs = 600; // so often the cluster hears of a worker that may have lost an answer
const beatMs = 20000; // at least so often the cluster hears of a worker
const pauseMsMax = 5000;
const sayMs = 5000; // so often at most the same trouble is told
const refusedMs = 60000; // so long a program of its own asks a cluster that refuses it
const unknownMs = 600000; // so long a job that nobody here knows goes back, for newer workers
const unknownDelayMs = 10000;
const progressMs = 500;
const namesMax = 1000; // that are remembered, of jobs and of troubles
const longestMs = 2 ** 31 - 1; // Node makes 1 ms of a longer time

export const running = new AsyncLocalStorage(); // the job, for what its handler leaves behind

const isOver = (error) => error instanceof NotFound || error.type === "session";
const isPassing = (error) => error instanceof Unavailable || error instanceof OutcomeUnknown || error.status >= 500;
const now = () => Number(process.hrtime.bigint() / BigInt(1000000)); // the keeper's clock
const nap = (ms) => new Promise((resolve) => setTimeout(resolve, Math.min(ms, longestMs)));

export class Engine {
  // lasts: a refusal does not end it. does(name): {run(args, job, trace), timeLimitMs, backoffMs}, or undefined if the name is unknown; run() gives
  // {outcome, error, value}, which ended(job, ...) gets, too. wish(text): what an operator wants. log(text, level).
  constructor({client, name, concurrency, lasts, does, ended, wish, log}) {
    Object.assign(this, {client, name, concurrency, lasts, does, ended, wish, log, free: concurrency});
    this.held = new Map(); // by token: {job, since, until, leaseMs, controller}
    this.strange = new Map(); // by token: since when the cluster says that a job is ours which is not here
    this.unknown = new Map(); // by name: since when jobs come that nobody here knows
    this.told = new Map(); // by text: when it was said
    this.asked = []; // who waits for a change
    this.session = null;
    this.number = 1;
    this.count = 0; // of the claim that is not answered yet
    this.careful = 0; // so many claims ask for a single job
    this.waitMs = busyWaitMs;
    this.overdue = false; // the answer
    this.quiet = false;
    this.over = false;
    this.everyMs = beatMs;
    const said = (words) => this._said(words);
    this.keeper = new Keeper(client.transport.settings, {said, hello: () => this._hello(), log});
    this.places = new Places((words) => this.keeper.tell(words));
  }

  // ---- What others wait for ----

  // Resolves once the condition holds, or after that time.
  async until(condition, ms) {
    let late = false;
    const timer = ms === undefined ? null : setTimeout(() => this.wake((late = true)), Math.min(ms, longestMs));
    while (!condition() && !late) await new Promise((resolve) => this.asked.push(resolve));
    clearTimeout(timer);
  }

  wake() {
    for (const resolve of this.asked.splice(0)) resolve();
  }

  // The same trouble is told now and then.
  _trouble(about, error, everyMs = sayMs, level = "warning") {
    if (now() < (this.told.get(about) || -Infinity) + everyMs) return;
    if (this.told.size >= namesMax) this.told.clear();
    this.told.set(about, now());
    this.log(`kathikon: ${about}: ${error instanceof KathikonError ? error.message : error.stack || error}`, level, error);
  }

  // ---- Claims ----

  // Claims until the end. Whatever goes wrong is told, and tried again; only a refusal can end it.
  async run(queues) {
    await this.keeper.ready;
    let began = false;
    let refusedAt = 0;
    for (let pause = 100; !this.over; ) {
      try {
        await this._claim(queues);
        [pause, began, refusedAt] = [100, true, 0];
        continue;
      } catch (error) {
        if (this.over) return;
        if (isOver(error)) this._lose();
        else if (error instanceof KathikonError && !isPassing(error)) {
          refusedAt = refusedAt || now();
          if (!this.lasts && (!began || now() > refusedAt + refusedMs)) throw error;
          this._trouble("the cluster rejected this worker", error, refusedMs, "error");
          pause = pauseMsMax;
        } else this._trouble("cannot claim jobs", error);
      }
      await this.until(() => this.over, pause);
      pause = Math.min(2 * pause, pauseMsMax);
    }
  }

  async _openSession() {
    const id = newId();
    const who = {name: cut(this.name, 64), host: cut(hostname(), 64), pid: process.pid};
    const {number} = await this.client.transport.call("PUT", `/v1/sessions/${id}`, who);
    Object.assign(this, {session: {id, number, who}, number: 1, free: this.free + this.count, count: 0});
    this.keeper.tell({session: this.session});
    this.keeper.tell({everyMs: this.everyMs});
  }

  // A claim keeps its number and its count until it is answered: what a lost answer had comes again, and has its places.
  async _claim(queues) {
    if (!this.session) await this._openSession();
    const {transport} = this.client;
    const mayAsk = () => {
      if (this.quiet) return this.count > 0 && this.strange.size > 0; // a lost answer may have had them
      return this.count > 0 || (this.free > 0 && this.held.size < 2 * this.concurrency);
    };
    await this.until(() => this.over || !this.session || mayAsk());
    if (this.over || !this.session) return;
    if (this.count === 0) {
      this.careful = Math.max(0, this.careful - 1);
      this.count = this.careful > 0 ? 1 : this.free;
      this.free -= this.count;
    }
    const body = {queues, count: this.count, session: this.session.id, number: this.number};
    const times = {waitMs: this.quiet ? 0 : this.waitMs, timeoutMs: transport.settings.nodes.length > 1 ? 2 * hungMs : hungMs};
    this.claims = new AbortController();
    const {signal} = this.claims;
    const overdue = setTimeout(() => this.keeper.tell({beat: (this.overdue = true)}), times.waitMs + overdueMs);
    let jobs;
    try {
      ({jobs} = await transport.call("POST", "/v1/jobs/claim", body, {...times, signal}));
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof KathikonError) throw error;
      jobs = await this._part(error);
    } finally {
      clearTimeout(overdue);
      this.overdue = false;
    }
    this.number += 1;
    this.free += this.count - jobs.length;
    this.count = 0;
    this.waitMs = jobs.length > 0 ? busyWaitMs : waitMs;
    for (const job of jobs) this._job(job);
  }

  // Jobs have come, and cannot be read. A heartbeat tells which they are: they go back, to come one by one; one that came alone fails.
  async _part(error) {
    const {jobs} = await this.client.transport.call("POST", `/v1/sessions/${this.session.id}/heartbeat`, {});
    const strange = jobs.filter(({token}) => !this.held.has(token));
    this._trouble(`cannot decode ${strange.length} claimed jobs`, error, 0, "error");
    const alone = ["fail", {reason: `its worker cannot read it: ${error.message}`, permanent: true}];
    await Promise.all(strange.map(({id, token}) => this._tell(id, token, this.count === 1 ? alone : ["release", {}])));
    this.careful = 2 * strange.length + 1;
    return [];
  }

  // Claims nothing more; what runs goes on.
  rest() {
    this.quiet = true;
    if (this.claims) this.claims.abort(new Stopped("quiet"));
    this.wake();
  }

  _lose() {
    this._trouble("the worker's session expired", "its jobs have lost their leases", 0);
    this.session = null;
    this.keeper.tell({session: null});
    for (const {controller} of this.held.values()) controller.abort(new Stopped("lost"));
    this.wake();
  }

  // ---- The keeper ----

  // What a new keeper has to know.
  _hello() {
    const limits = [...this.held.values()].filter(({limit}) => limit).map(({limit}) => ({limit}));
    return [...(this.session ? [{session: this.session}] : []), {everyMs: this.everyMs}, ...limits];
  }

  _said({jobs, id, sent, over, wish, trouble}) {
    if (this.over) return;
    if (trouble) {
      this._trouble("heartbeat failed", trouble);
      // No node for a whole lease. What has held the loop for so long is another matter: then an answer waits behind this word.
      for (const {until, controller} of this.held.values()) if (sent > until) controller.abort(new Stopped("lost"));
    }
    if (over && this.session && over === this.session.id) this._lose();
    if (wish) this.wish(wish);
    if (jobs && this.session && id === this.session.id) this._compare(new Map(jobs.map((job) => [job.token, job])), sent);
  }

  _compare(theirs, sent) {
    for (const [token, held] of this.held) {
      const job = theirs.get(token);
      if (job) held.until = sent + held.leaseMs;
      if (job && job.cancel_requested) held.controller.abort(new Stopped("cancelled"));
      if (!job && held.since < sent && !held.ended) held.controller.abort(new Stopped("lost"));
    }
    for (const token of this.strange.keys()) if (!theirs.has(token) || this.held.has(token)) this.strange.delete(token);
    for (const [token, {id}] of theirs) {
      if (this.held.has(token)) continue;
      // Perhaps the answer that had it was lost. Then it comes again with the same claim, which is asked again at once.
      if (!this.strange.has(token)) {
        this.strange.set(token, sent);
        if (this.overdue) this.claims.abort(new Stopped("lost"));
      } else if (sent > this.strange.get(token) + 2 * (waitMs + hungMs)) {
        this._trouble(`job ${id}`, "the cluster assigned it to this worker, but it is not running here", 0, "error");
        this._tell(id, token, ["fail", {reason: "the worker lost track of the job"}]);
      }
    }
    this._beats();
    this.wake();
  }

  // The shortest lease says how often the cluster has to hear of this worker.
  _beats() {
    const shortest = Math.min(beatMs, ...[...this.held.values()].map(({leaseMs}) => leaseMs / 3), this.strange.size > 0 ? strangeMs : beatMs);
    if (shortest !== this.everyMs) this.keeper.tell({everyMs: (this.everyMs = shortest)});
  }

  // ---- Jobs ----

  async _job(claimed) {
    const {id, token, lease_ms: leaseMs} = claimed;
    const controller = new AbortController();
    const held = {id, token, leaseMs, controller, since: now(), until: now() + leaseMs, ended: false, word: null, limit: null};
    held.job = this._facts(claimed, held);
    this.held.set(token, held);
    if (leaseMs / 3 < this.everyMs) this.keeper.tell({everyMs: (this.everyMs = leaseMs / 3)});
    let end;
    try {
      const known = this.does(claimed.worker);
      end = known ? await this._run(known, claimed, held) : {outcome: this._unknown(claimed), unknown: true};
    } catch (error) {
      end = {outcome: ["fail", {reason: reasonOf(error)}], error};
    }
    held.ended = true;
    this.free += 1;
    this.wake();
    const completes = end.outcome && end.outcome[0] === "complete"; // which it is once that is stored
    if (!completes && !end.unknown) this.ended(held.job, end);
    if (end.outcome && held.word) await this._sayProgress(held);
    const stored = end.outcome && (await this._tell(id, token, end.outcome));
    if (completes) this.ended(held.job, {...end, outcome: stored});
    this.held.delete(token);
    this.wake();
  }

  _facts(claimed, held) {
    return {
      id: claimed.id,
      worker: claimed.worker,
      queue: claimed.queue,
      attempt: claimed.attempt,
      maxAttempts: claimed.max_attempts,
      tags: claimed.tags,
      batch: claimed.batch,
      meta: payload(claimed, "meta"),
      signal: held.controller.signal,
      before: (options) => paged(before(this.client.transport, claimed.id, held.controller.signal), resultsGone, options),
      // For people who look: the newest word, twice a second at most. Never fails.
      progress: async (percent, note = "") => {
        const first = !held.word && !held.speaks;
        held.word = {percent, note: cut(note, 255)};
        if (first) this._progress(held);
      },
    };
  }

  async _progress(held) {
    held.speaks = true;
    while (held.word && !held.ended) {
      await this._sayProgress(held);
      await nap(progressMs);
    }
    held.speaks = false;
  }

  async _sayProgress(held) {
    const body = {token: held.token, ...held.word};
    held.word = null;
    await this.client.transport.call("POST", `/v1/jobs/${held.id}/progress`, body, {timeoutMs: waitMs}).catch((error) =>
      this._trouble(`job ${held.id}: progress was not stored`, error),
    );
  }

  // How the attempt ended, {outcome, error, value}: at its time limit at the latest, whatever its handler does.
  async _run({run, timeLimitMs, backoffMs}, claimed, held) {
    const {controller, job} = held;
    const given = payload(claimed, "args"); // nothing, or no bytes, if it was made by `kathikon enqueue report`
    const args = given === undefined || given === null || given === "" ? {} : given;
    const began = now();
    let timer;
    const late = new Promise((resolve) => {
      if (timeLimitMs === Infinity) return;
      held.limit = {id: job.id, token: held.token, at: began + timeLimitMs};
      this.keeper.tell({limit: held.limit}); // it counts while the loop is held
      timer = setTimeout(() => {
        controller.abort(new Stopped("time limit"));
        resolve({outcome: ofStop("time limit"), error: controller.signal.reason});
      }, Math.min(timeLimitMs, longestMs));
    });
    const end = await Promise.race([running.run(job, run, args, job, claimed.trace), late]);
    clearTimeout(timer);
    if (held.limit) this.keeper.tell({ended: held.token});
    return {...end, outcome: delayed(end.outcome, backoffMs, job.attempt), tookMs: now() - began};
  }

  // Perhaps a newer worker knows it: during a deploy jobs go back, and no attempt counts.
  _unknown({id, worker}) {
    const since = this.unknown.get(worker) || now();
    if (this.unknown.size >= namesMax) this.unknown.clear();
    this.unknown.set(worker, since);
    this._trouble(`no handler for task ${worker}`, `requeuing job ${id}`, refusedMs);
    if (now() < since + unknownMs) return ["snooze", {delay_ms: unknownDelayMs}];
    return ["fail", {reason: `this worker has had no handler for ${worker} for ${unknownMs / 60000} minutes`}];
  }

  // Says how it ended until a node has answered, and gives what was stored; null if it is somebody else's. What cannot be stored fails for
  // good, with the refusal as its reason.
  async _tell(id, token, [verb, words]) {
    let refused = false;
    for (let pause = 100; !this.over; pause = Math.min(2 * pause, pauseMsMax)) {
      try {
        await this.client.transport.call("POST", `/v1/jobs/${id}/${verb}`, {token, ...words});
        return [verb, words];
      } catch (error) {
        if (error instanceof Invalid && !refused) {
          this._trouble(`job ${id}: the cluster rejected the outcome`, error, 0);
          refused = true;
          [verb, words] = ["fail", {reason: cut(`the cluster rejected the outcome: ${error.message}`, 4096), permanent: true}];
          continue;
        }
        this._trouble(`job ${id}: cannot report the outcome`, error);
        if (!isPassing(error) && !(error instanceof Refused)) return null;
      }
      await this.until(() => this.over, pause);
    }
    return null;
  }

  // ---- The end ----

  // Ends the session: what is held goes back, and the attempt does not count.
  async end(lastWordsMs) {
    this.over = true;
    this.wake();
    if (this.claims) this.claims.abort(new Stopped("quiet"));
    if (this.session) {
      const path = `/v1/sessions/${this.session.id}`;
      await this.client.transport.call("DELETE", path, undefined, {timeoutMs: lastWordsMs}).catch((error) =>
        this._trouble("cannot close the session; its jobs will be requeued when their leases expire", error, 0),
      );
    }
    this.keeper.end();
    await this.places.end();
  }
}
