// Reports the outcomes of jobs. Completions and releases that are ready at the same time share a request, and completions can
// carry the next claim.
import {textOf} from "../base/json.js";
import {Invalid, Refused, isTransient} from "../errors.js";
import {afterRejection} from "../handler/outcome.js";
import {Coalescer} from "../transport/coalescer.js";

const pauseMsMax = 5000;
// The retries of large results take turns. If they all shared a narrow link, they would all time out again.
const largeLength = 4096;
const largeRetriesMax = 4;

export class Reporter {
  // `pool` provides `over`, `claimer`, until() and warn().
  constructor(transport, pool) {
    Object.assign(this, {transport, pool, turns: Array(largeRetriesMax).fill(Promise.resolve())});
    this.coalescers = {
      complete: new Coalescer(transport, "/v1/jobs/complete", () => pool.claimer.takeClaim()),
      release: new Coalescer(transport, "/v1/jobs/release"),
    };
  }

  // Reports an outcome, retrying until a node responds. Returns the stored outcome and the job's new state as
  // {outcome, state}, or null if nothing was stored. An invalid outcome is replaced by a simpler one.
  async report(id, token, outcome) {
    const {pool} = this;
    let takesTurns = false;
    for (let pause = 100; !pool.over; pause = Math.min(2 * pause, pauseMsMax)) {
      try {
        const {state} = await (takesTurns ? this._sendInTurn(id, token, outcome) : this._send(id, token, outcome));
        return {outcome, state};
      } catch (error) {
        const simpler = error instanceof Invalid && afterRejection(outcome, error.message);
        if (simpler) {
          pool.warn(`job ${id}: the cluster rejected the outcome`, error, 0);
          outcome = simpler;
          continue;
        }
        pool.warn(`job ${id}: cannot report the outcome`, error);
        if (!isTransient(error) && !(error instanceof Refused)) return null;
        takesTurns = outcome[0] === "complete" && textOf(outcome[1]).length > largeLength;
      }
      await pool.until(() => pool.over, pause);
    }
    return null;
  }

  _sendInTurn(id, token, outcome) {
    const sent = this.turns.shift().then(() => {
      if (this.pool.over) throw new Error("the worker has stopped");
      return this._send(id, token, outcome);
    });
    this.turns.push(sent.catch(() => undefined));
    return sent;
  }

  // Sends an outcome once. If a shared request is rejected, or rejects this job, a separate request finds out why.
  async _send(id, token, [verb, fields]) {
    const alone = () => this.transport.call("POST", `/v1/jobs/${id}/${verb}`, {token, ...fields});
    const coalescer = this.coalescers[verb];
    if (!coalescer) return alone();
    const {row, error} = await coalescer.send(textOf({id, token, ...fields}), alone);
    if (error && isTransient(error)) throw error;
    return error || row.status ? alone() : row;
  }
}
