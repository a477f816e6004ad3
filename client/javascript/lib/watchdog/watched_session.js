// The watchdog's work for one pool: heartbeats, time limits and the crash report.
import {now} from "../base/clock.js";
import {Conflict, NotFound} from "../errors.js";

export const stoppingMs = 30000; // a job keeps its lease for at most this long after its time limit
const lateMs = stoppingMs + 1000; // the watchdog fails a job that the worker has not failed by then
const crashReportMs = 30000;

const hasEnded = (error) => error instanceof NotFound || error instanceof Conflict;

export class WatchedSession {
  // notify(fields): sends a message to the pool.
  // workerNow(): returns the time on the worker's clock.
  constructor(transport, notify, workerNow) {
    Object.assign(this, {transport, notify, workerNow, session: null, everyMs: Infinity, beatAt: 0});
    this.soonMs = Infinity; // limits the interval until a heartbeat succeeds
    this.limits = new Map(); // by lease token: {id, at}
  }

  // Applies a message from the pool. `elapsedMs` is the part of the first interval that has already passed.
  receive({session, everyMs, elapsedMs = 0, soonMs, beat, limit, ended, echo}) {
    if (echo) this.notify({echo});
    if (session !== undefined) this.session = session;
    if (everyMs) Object.assign(this, {everyMs, beatAt: Math.min(this.beatAt, now() + everyMs - elapsedMs)});
    if (soonMs) Object.assign(this, {soonMs, beatAt: Math.min(this.beatAt, now() + soonMs)});
    if (beat) this.beatAt = Math.min(this.beatAt, now());
    if (limit) this.limits.set(limit.token, limit);
    if (ended) this.limits.delete(ended);
  }

  // Starts the requests that are due, without waiting for them.
  tick() {
    for (const [token, {id, at}] of this.limits) {
      if (this.workerNow() < at + lateMs) continue;
      this.limits.delete(token);
      this.fail(id, token, "time limit");
      this.notify({timedOut: id});
    }
    this.beatIfDue();
  }

  beatIfDue() {
    if (now() >= this.beatAt) this.beat();
  }

  // Renews the session's leases, and returns its jobs. The pool gets the response, which also has any control request.
  async beat() {
    this.beatAt = Infinity;
    const [began, sent] = [now(), this.workerNow()];
    const {transport, session} = this;
    const shares = Math.min(transport.settings.nodes.length, 2); // one of several nodes gets only half of a call's time
    try {
      const reply = await transport.call("POST", `/v1/sessions/${session}/heartbeat`, {}, {timeoutMs: Math.max(this.everyMs, 1000) * shares});
      this.notify({...reply, id: session, sent});
      this.soonMs = Infinity;
      return reply.jobs;
    } catch (error) {
      this.notify(hasEnded(error) ? {over: session} : {trouble: error.message});
      return [];
    } finally {
      this.beatAt = began + Math.min(this.everyMs, this.soonMs);
    }
  }

  // Fails a job in the background.
  fail(id, token, reason) {
    this._finish("fail", id, {token, reason}).catch((error) => this.notify({trouble: error.message}));
  }

  // Fails the session's jobs and closes the session. If one job caused the crash, releases the others instead. Also releases
  // the jobs that the process never received, if `held` lists those that it did.
  async reportCrash({job, reason, held}) {
    const isSpared = (id) => (job ? id !== job : held && !held.includes(id));
    const path = `/v1/sessions/${this.session}`;
    const {jobs} = await this._report("POST", `${path}/heartbeat`, {});
    await Promise.all(jobs.map(({id, token}) => (isSpared(id) ? this._finish("release", id, {token}) : this._finish("fail", id, {token, reason}))));
    await this._report("DELETE", path, {});
  }

  _report(method, path, body) {
    return this.transport.call(method, path, body, {timeoutMs: crashReportMs});
  }

  // Fails or releases a job, unless its lease has already ended.
  _finish(outcome, id, body) {
    return this._report("POST", `/v1/jobs/${id}/${outcome}`, body).catch((error) => {
      if (!hasEnded(error)) throw error;
    });
  }
}
