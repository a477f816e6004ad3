// One run of a worker: its pools, and the watchdog, executors and grace period that they share.
import {reasonOf} from "../base/reason.js";
import {shared} from "../base/shared.js";
import {isEquivalent} from "../transport/routing.js";
import {crashReport} from "../watchdog/crash_rule.js";
import {Keeper} from "../watchdog/supervisor.js";
import {Executors} from "./executors.js";
import {nameOf} from "./plan.js";
import {Pool} from "./pool.js";

const cleanupMs = 2000; // the last part of the grace period, in which aborted handlers can clean up

export class Engine {
  // `plans` has each pool's {client, queues, concurrency}. The pools share the other options, which Pool describes.
  constructor(plans, {maxJobsPerThread, ...options}) {
    this.log = options.log;
    const opened = (pool) => {
      // Only the cluster's id shows that different addresses belong to one cluster. The first pool keeps an exclusive queue.
      for (const other of this.pools) {
        if (other === pool || !other.session || !isEquivalent(other.client, pool.client)) continue;
        pool.dropQueues(other.queues.filter((queue) => pool.exclusive.includes(nameOf(queue))));
      }
      options.opened();
    };
    this.pools = plans.map((plan, pool) => new Pool({...options, ...plan, opened, tell: (fields) => this.keeper.tell({pool, ...fields})}));
    this.keeper = new Keeper(this.pools, this.log);
    const onLateError = (id, error) => this.pools[0].logLateError(id, error);
    this.executors = new Executors({tell: (fields) => this.keeper.tell(fields), onLateError}, maxJobsPerThread);
  }

  // Resolves when a shutdown begins. Rejects if the watchdog cannot start or the worker's only cluster rejects it.
  run() {
    const [first] = this.pools;
    return Promise.race([first.until(() => first.stopping), ...this.pools.map((pool) => this.keeper.ready.then(() => pool.run()))]);
  }

  stopClaiming() {
    for (const pool of this.pools) pool.stopClaiming();
  }

  // Stops claiming jobs and makes `job.stopping` true.
  announceShutdown() {
    for (const pool of this.pools) pool.stopping = true;
    this.executors.announceShutdown();
    this.stopClaiming();
  }

  // Tells the watchdog which attempt is about to end the process, and why. Without a guess, the watchdog keeps its
  // usual crash report, by which the cluster separates a poison job from the others.
  blame(attempt, error, isCertain = false) {
    if (!attempt) return;
    const pools = [...shared.workers].flatMap(({engine}) => engine.pools);
    const jobs = pools.flatMap(({held}) => [...held.values()].map(({claimed}) => claimed));
    const reason = reasonOf(error);
    this.keeper.tell({last: isCertain ? {job: attempt.id, reason} : crashReport(attempt, jobs, reason)});
  }

  // Shuts down all pools in parallel. The grace period ends early once `isForced()` holds.
  async end(graceMs, isForced) {
    const cleanup = Math.min(cleanupMs, graceMs / 2);
    this.announceShutdown();
    this.log(`kathikon: shutting down; running jobs: ${this.pools.reduce((sum, {held}) => sum + held.size, 0)}`, "info");
    await Promise.all(this.pools.map(async (pool) => {
      const done = () => pool.held.size === 0 || isForced();
      await pool.until(done, graceMs - cleanup);
      for (const held of pool.held.values()) held.stop("shutdown");
      await pool.until(done, cleanup);
      for (const held of pool.held.values()) if (!pool.overdue.has(held)) pool.released.add(held.id);
      if (pool.released.size > 0) this.log(`kathikon: requeuing unfinished jobs: ${pool.released.size}`, "info");
      await pool.end();
    }));
    this.keeper.end();
    await this.executors.end();
  }
}
