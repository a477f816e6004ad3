// The client's methods that declare, inspect and manage queues, schedules and sets of jobs. index.d.ts is the API reference.
import {checkNames} from "../base/options.js";
import {NotFound} from "../errors.js";
import {declarationBody} from "./declaration.js";
import {Selection, allStates, nonempty, rows} from "./selection.js";

const pathOf = (kind, name, verb = "") => `/v1/${kind}/${encodeURIComponent(nonempty("name", name))}${verb}`;

export function ignoreNotFound(error) {
  if (!(error instanceof NotFound)) throw error;
}

// The base class of Client, which provides request().
export class Management {
  async declare(declaration, options = {}) {
    const all = {...declaration, ...options};
    if (declaration?.dryRun) all.dryRun = declaration.dryRun;
    return (await this.request("POST", "/v1/declare", declarationBody(this, all), undefined, {signal: all.signal})).changes || [];
  }

  jobs(filter = {}, ...extra) {
    if (extra.length > 0) throw new TypeError("jobs() takes all its filters in one object");
    return new Selection(this, filter);
  }

  async find(options) {
    checkNames(options, ["unique", "queue", "task", "signal"], "find");
    const query = {key: nonempty("unique", options.unique), queue: "queue" in options ? nonempty("queue", options.queue) : ""};
    if ("task" in options) query.worker = nonempty("task", options.task);
    return (await this.request("GET", "/v1/unique", undefined, query, {signal: options.signal})).job;
  }

  async queue(name, options) {
    const found = await this.request("GET", pathOf("queues", name), undefined, undefined, options).catch(ignoreNotFound);
    return found || {name, counts: Object.fromEntries(allStates.map((state) => [state, 0])), paused: false};
  }

  queues(options) {
    return rows(this, "/v1/queues", {whole: true}, options);
  }

  async pauseQueue(name, options) {
    const {reason, signal} = checkNames(options, ["reason", "signal"], "pauseQueue");
    await this.request("POST", pathOf("queues", name, "/pause"), {reason}, undefined, {signal});
  }

  async resumeQueue(name, options) {
    await this.request("POST", pathOf("queues", name, "/resume"), undefined, undefined, options);
  }

  schedules(options) {
    return rows(this, "/v1/schedules", {}, options);
  }

  async pauseSchedule(name, options) {
    await this.request("POST", pathOf("schedules", name, "/pause"), undefined, undefined, options);
  }

  async resumeSchedule(name, options) {
    await this.request("POST", pathOf("schedules", name, "/resume"), undefined, undefined, options);
  }

  async deleteSchedule(name, options) {
    await this.request("DELETE", pathOf("schedules", name), undefined, undefined, options).catch(ignoreNotFound);
  }

  async workers(options) {
    const byId = new Map();
    for await (const worker of rows(this, "/v1/sessions", {}, options)) byId.set(worker.id, {...worker, queues: []});
    for await (const {session, queue} of rows(this, "/v1/sessions/queues", {}, options)) if (byId.has(session)) byId.get(session).queues.push(queue);
    for (const {queues} of byId.values()) queues.sort();
    return [...byId.values()];
  }
}
