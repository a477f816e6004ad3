// One run of a worker: its pools, and the watchdog, executors and grace period that they share.
import {reasonOf} from "../base/reason.js";
import {shared} from "../base/shared.js";
import {isEquivalent} from "../transport/routing.js";
import {Supervisor} from "../watchdog/supervisor.js";
import {Executors} from "./executors.js";
import {nameOf} from "./plan.js";
import {Pool} from "./pool.js";

export class Engine {
  // `plans` has each pool's {client, queues, concurrency}. The pools share the other options, which Pool describes.
  // A plan's `exclusive` names the queues that only one of several equivalent clients serves.
  constructor(plans, {maxJobsPerThread, ...options}) {
    this.log = options.log;
    const opened = (pool) => {
      // Only the cluster's id shows that different addresses belong to one cluster. The first pool keeps an exclusive queue.
      for (const other of this.pools) {
        if (other === pool || !other.session || !isEquivalent(other.client, pool.client)) continue;
        pool.claimer.dropQueues(other.claimer.queues.map(nameOf).filter((name) => pool.options.exclusive.includes(name)));
      }
      options.opened();
    };
    this.pools = plans.map((plan, pool) => new Pool({...options, ...plan, opened, tell: (fields) => this.watchdog.tell({pool, ...fields})}));
    this.watchdog = new Supervisor(this.pools, this.log);
    const onLateError = (id, error) => this.pools[0].logLateError(id, error);
    this.executors = new Executors({tell: (fields) => this.watchdog.tell(fields), onLateError}, maxJobsPerThread);
  }

  // Resolves when a shutdown begins. Rejects if the watchdog cannot start or the worker's only cluster rejects it.
  run() {
    const [first] = this.pools;
    return Promise.race([first.until(() => first.stopping), ...this.pools.map((pool) => this.watchdog.ready.then(() => pool.run()))]);
  }

  stopClaiming() {
    for (const pool of this.pools) pool.claimer.stop();
  }

  // Stops claiming jobs and makes `job.stopping` true.
  announceShutdown() {
    for (const pool of this.pools) pool.stopping = true;
    this.executors.announceShutdown();
    this.stopClaiming();
  }

  // Tells the watchdog which attempt is about to end the process, and why; see crash_rule.js.
  blame(attempt, error, isCertain) {
    if (!attempt) return;
    const jobOf = ({claimed}) => [claimed.id, claimed.attempt, claimed.max_attempts];
    const jobs = [...shared.workers].flatMap(({engine}) => engine.pools).flatMap(({leases}) => [...leases.held.values()].map(jobOf));
    const {ended, isInterrupted} = attempt;
    this.watchdog.tell({crash: {guess: jobOf(attempt), jobs, reason: reasonOf(error), ended, isInterrupted, isCertain}});
  }

  // Shuts down all pools in parallel.
  async end(graceMs, isForced) {
    this.announceShutdown();
    this.log(`kathikon: shutting down; running jobs: ${this.pools.reduce((sum, {leases}) => sum + leases.held.size, 0)}`, "info");
    await Promise.all(this.pools.map((pool) => pool.end(graceMs, isForced)));
    this.watchdog.end();
    await this.executors.end();
  }
}
