// The watchdog's work for one pool: heartbeats, polls for control requests, time limits and the crash report.
import {now} from "../base/clock.js";
import {Conflict, NotFound} from "../errors.js";

const controlPollMs = 20000; // interval between polls for control requests
export const stoppingMs = 30000; // a job keeps its lease for at most this long after its time limit
const lateMs = stoppingMs + 1000; // the watchdog fails a job that the worker has not failed by then
const crashReportMs = 30000;
const lookupMs = 10000; // a job of an unreachable cluster delays the crash reports to other clusters by this long

const hasEnded = (error) => error instanceof NotFound || error instanceof Conflict;

export class WatchedSession {
  // notify(fields): sends a message to the pool.
  // workerNow(): returns the time on the worker's clock.
  constructor(transport, notify, workerNow) {
    Object.assign(this, {transport, notify, workerNow, session: null, everyMs: controlPollMs, beatAt: 0, controlPollAt: 0, isPollDue: false});
    this.soonMs = Infinity; // limits the interval until a heartbeat succeeds
    this.limits = new Map(); // by lease token: {id, at}
  }

  // Applies a message from the pool. `elapsedMs` is the part of the first interval that has already passed.
  receive({session, everyMs, elapsedMs = 0, soonMs, beat, limit, ended, echo}) {
    if (echo) this.notify({echo});
    if (session !== undefined) Object.assign(this, {session, controlPollAt: now() + controlPollMs});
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
    if (now() >= this.controlPollAt) Object.assign(this, {isPollDue: true, controlPollAt: now() + controlPollMs, beatAt: 0});
    this.beatIfDue();
  }

  beatIfDue() {
    if (now() >= this.beatAt) this.beat();
  }

  // Renews the session's leases, and returns its jobs.
  async beat() {
    this.beatAt = Infinity;
    const began = now();
    const {id} = this.session;
    const reply = await this._ask("POST", "/heartbeat", {});
    if (reply) this.notify({...reply, id});
    if (reply && this.isPollDue && this.session) this._pollControl(); // only now, because a poll would reopen an expired session
    if (reply) this.soonMs = Infinity;
    this.beatAt = began + Math.min(this.everyMs, this.soonMs);
    return reply ? reply.jobs : [];
  }

  // Fails a job in the background.
  fail(id, token, reason) {
    this._finish("fail", id, {token, reason}).catch((error) => this.notify({trouble: error.message}));
  }

  // Returns whether a job has neither crashed in its previous attempt nor been requeued `requeues` times in a row.
  async seemsHealthy(id, crashReason, requeues) {
    const {errors, history} = await this.transport.call("GET", `/v1/jobs/${id}`, undefined, {timeoutMs: lookupMs});
    const hasCrashed = errors.length > 0 && errors.at(-1).reason === crashReason;
    return !hasCrashed && history.filter(({event}) => event !== "claimed").slice(-requeues).some(({event}) => event !== "released");
  }

  // Fails the session's jobs and closes the session. If one job caused the crash, releases the others instead. Also releases
  // the jobs that the process never received, if `held` lists those that it did.
  async reportCrash({job, reason, held}) {
    const isSpared = (id) => (job ? id !== job : held && !held.includes(id));
    const path = `/v1/sessions/${this.session.id}`;
    const {jobs} = await this._report("POST", `${path}/heartbeat`, {});
    await Promise.all(jobs.map(({id, token}) => (isSpared(id) ? this._finish("release", id, {token}) : this._finish("fail", id, {token, reason}))));
    await this._report("DELETE", path, {});
  }

  _report(method, path, body) {
    return this.transport.call(method, path, body, {timeoutMs: crashReportMs});
  }

  // Fails or releases a job, unless its lease has already ended.
  async _finish(outcome, id, body) {
    try {
      await this._report("POST", `/v1/jobs/${id}/${outcome}`, body);
    } catch (error) {
      if (!hasEnded(error)) throw error;
    }
  }

  // Sends a request about the session and returns the response. On failure, notifies the pool and returns null.
  async _ask(method, path, body, headers) {
    const sent = this.workerNow();
    const {transport, everyMs, session: {id}} = this;
    const shares = Math.min(transport.settings.nodes.length, 2); // one of several nodes gets only half of a call's time
    try {
      return {sent, ...(await transport.call(method, `/v1/sessions/${id}${path}`, body, {headers, timeoutMs: Math.max(everyMs, 1000) * shares}))};
    } catch (error) {
      this.notify(hasEnded(error) ? {over: id} : {trouble: error.message});
      return null;
    }
  }

  // Polls for control requests, which also keeps the session alive. A changed session number means that the session
  // expired.
  async _pollControl() {
    this.isPollDue = false;
    const {id, number, who, headers} = this.session;
    const reply = await this._ask("PUT", "", who, headers);
    if (reply && reply.number !== number) this.notify({over: id});
    else if (reply && reply.wish) this.notify({wish: reply.wish});
  }
}
