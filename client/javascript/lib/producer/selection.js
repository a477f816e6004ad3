// Lists, counts and changes the jobs that match a filter. index.d.ts is the API reference.
import {checkNames} from "../base/options.js";
import {NotFound} from "../errors.js";

export const WAITING = Object.freeze(["scheduled", "retryable", "available"]);
const final = ["completed", "discarded", "cancelled"];
export const allStates = [...WAITING, "executing", ...final]; // in the order in which jobs advance, so that a scan follows them

// Yields the rows of a list, one page at a time.
export async function* rows(client, path, query, options) {
  for (let at = {}; at;) {
    const page = await client.request("GET", path, undefined, {limit: 1000, ...query, ...at}, options);
    yield* page[path.split("/").pop()];
    at = page.cursor && {cursor: page.cursor};
  }
}

export function nonempty(name, value) {
  if (typeof value !== "string" || !value) throw new TypeError(`${name} must be a non-empty string, not ${JSON.stringify(value)}`);
  return value;
}

// An ignored filter or option would change more jobs than the caller intended.
function checkNoArguments(method, extra) {
  if (extra.length > 0) throw new TypeError(`${method}() takes no arguments; pass filters to jobs(), and preview a change with count()`);
}

export class Selection {
  // Rejects even an undefined filter, because a missing value must not select all jobs.
  constructor(client, filter) {
    checkNames(filter, ["queue", "task", "tag", "group", "batch", "states", "signal"], "jobs");
    const {states, signal, ...where} = filter;
    if ("states" in filter && !(Array.isArray(states) && states.length > 0 && states.every((state) => allStates.includes(state)))) {
      throw new TypeError(`states must be an array with some of ${allStates.join(", ")}`);
    }
    Object.defineProperty(this, "client", {value: client});
    this.options = {signal};
    this.states = states && allStates.filter((state) => states.includes(state));
    this.where = Object.fromEntries(Object.entries(where).map(([name, value]) => [name, nonempty(name, value)]));
  }

  [Symbol.asyncIterator]() {
    return this._list({});
  }

  full(...extra) {
    checkNoArguments("full", extra);
    return this._list({whole: true});
  }

  async count(...extra) {
    checkNoArguments("count", extra);
    return (await this._run("retry", this.states || allStates, {dry: true})).done; // a dry cancel would also scan for stopped jobs
  }

  async cancelAll(...extra) {
    checkNoArguments("cancelAll", extra);
    return this._run("cancel", this.states || [...WAITING, "executing"], {request: true});
  }

  async retryAll(...extra) {
    checkNoArguments("retryAll", extra);
    return this._run("retry", this.states || ["discarded"], {});
  }

  async deleteAll(...extra) {
    checkNoArguments("deleteAll", extra);
    return this._run("delete", this.states || final, {});
  }

  async* _list(query) {
    try {
      for (const state of this.states || allStates) yield* rows(this.client, "/v1/jobs", {...this.where, ...query, state}, this.options);
    } catch (error) {
      this._throwUnlessUnused(error);
    }
  }

  async _run(action, states, fields) {
    if (!fields.dry && !this.states && Object.keys(this.where).length === 0) throw new TypeError(`${action}All() needs a filter, such as jobs({queue})`);
    const total = {done: 0, refused: 0, givenUp: 0, resumed: 0, stopped: 0, expired: 0};
    try {
      for (let body = {where: {...this.where, states}, ...fields}; body;) {
        // A delete gets its continuation token first, so that a resent request finds the jobs that a failed node has cancelled.
        const query = action === "delete" && body.where ? {run_ms: 0} : undefined;
        const {refused = 0, detail, more, next, ...counts} = await this.client.request("POST", `/v1/jobs/${action}`, body, query, this.options);
        for (const name of ["done", "resumed", "stopped", "expired"]) total[name] += counts[name] ?? 0;
        total.givenUp += counts.given_up ?? 0;
        if (refused > 0) Object.assign(total, {refused: total.refused + refused, reason: total.reason || detail});
        body = more && {next};
      }
    } catch (error) {
      this._throwUnlessUnused(error);
    }
    return total;
  }

  _throwUnlessUnused(error) {
    if (!(error instanceof NotFound && this.where.queue)) throw error;
  }
}
