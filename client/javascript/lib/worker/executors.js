// Executors for handler modules: a worker thread or a child process for each running job. Either can be terminated
// immediately, even in a busy loop. A thread is reused for the module's next job. A process is not reused, so nothing
// that a job starts outlives the job.
import process from "node:process";
import {Worker as Thread} from "node:worker_threads";
import {shared} from "../base/shared.js";
import {handlerOptions} from "../watchdog/node_options.js";
import {executorProgram} from "../watchdog/program.js";
import {descendantsOf, kill, killSession} from "../watchdog/subprocesses.js";
import {sendTo, startProcess} from "../watchdog/supervisor.js";

// Rebuilds an error, with its causes, from the copy that a thread or process sent.
function errorOf({cause, errors, ...fields}) {
  const inner = {...(cause && {cause: errorOf(cause)}), ...(errors && {errors: errors.filter(Boolean).map(errorOf)})};
  return Object.assign(new Error(fields.message), fields, inner);
}

class Executor {
  // With asProcess, starts a process in a new session and registers the session with the watchdog.
  constructor(module, asProcess, {tell, onLateError}) {
    Object.assign(this, {module, asProcess, tell, onLateError, alive: true, task: null, jobs: 0});
    this.running = null; // the current job's {lease, signal, progress, resolve, reject}
    this.runner = asProcess
      ? startProcess(executorProgram, {execArgv: handlerOptions(process.execArgv), stdout: "inherit"})
      : new Thread(executorProgram, {eval: true, name: "kathikon handler"});
    if (this.runner.pid) tell({group: this.runner.pid});
    this.runner.on("message", (message) => this._receive(message?.kathikon || {})).on("error", (error) => this._fail(error));
    this.runner.on("exit", (code, by) => {
      const how = asProcess ? `its process ended: ${by || `exit code ${code}`}` : `the handler's thread exited: exit code ${code}`;
      this._fail(this.running?.signal.aborted ? this.running.signal.reason : Object.assign(new Error(how), {name: "Ended"}));
    });
    this.runner.unref();
  }

  _send(fields) {
    sendTo(this.runner, {kathikon: fields});
  }

  _fail(error) {
    this.end();
    this.running?.reject(error);
  }

  _receive(fields) {
    if (fields.task) this.task = fields.task;
    if (fields.late) this.onLateError(fields.id, errorOf(fields.late));
    if (fields.fatal) this.end();
    if (!this.running) return;
    const {lease, progress, resolve, reject} = this.running;
    if (fields.progress) progress(...fields.progress);
    else if (fields.started) lease.restartLimit();
    else if (fields.request) this._serve(fields, lease);
    else if (fields.uncaught) lease.onUncaught(errorOf(fields.uncaught));
    else if (fields.error) reject(errorOf(fields.error));
    else if (fields.dropped || "value" in fields) resolve(fields);
  }

  // Performs a request for the thread or process, which has no client. Its steps and saves are never part of a transaction.
  async _serve({request, name: method, given}, lease) {
    const receiver = method === "fetchBefore" ? lease : lease.checkpoint;
    try {
      this._send({request, response: await receiver[method](...given)});
    } catch ({name, message, type, status}) {
      this._send({request, error: {name, message, type, status}});
    }
  }

  // Resolves to {value}, or to {dropped} with an explanation if the return value cannot be sent. Rejects if the handler
  // throws or its thread or process exits.
  run(args, {id, worker, queue, attempt, maxAttempts, tags, batch, group, schedule, occurrence, meta, progress}, {stopping, isLast}) {
    const job = {id, worker, queue, attempt, maxAttempts, tags, batch, group, schedule, occurrence, meta};
    const lease = shared.attempts.getStore();
    const {token, cluster, restartLimit, handlerSignal: signal} = lease;
    const {testNodes, testAddresses} = shared;
    const stop = () => this.end();
    return new Promise((resolve, reject) => {
      this.running = {lease, signal, progress, resolve, reject};
      signal.addEventListener("abort", stop);
      this.announce(stopping);
      if (signal.aborted) stop();
      else this._send({module: this.module, args, job, token, cluster, isLimited: Boolean(restartLimit), isLast, testNodes, testAddresses});
    }).finally(() => {
      this.running = null;
      signal.removeEventListener("abort", stop);
    });
  }

  // Sends the flag behind `job.stopping`. A thread shares its memory, and a process gets a copy.
  announce(stopping) {
    this._send({stopping: this.asProcess ? Int32Array.from(stopping) : stopping});
  }

  // Terminates the thread or process, and kills the thread's descendants or the process's session.
  async end() {
    if (!this.alive) return;
    this.alive = false;
    if (!this.asProcess) {
      // The thread is terminated before the processes are killed, so that it cannot react by starting others.
      const descendants = this.task ? descendantsOf(this.task) : [];
      const exited = this.runner.terminate();
      for (const pid of descendants) kill(pid);
      await exited;
    } else if (this.runner.pid) {
      killSession(this.runner.pid);
      this.tell({noGroup: this.runner.pid});
    }
  }
}

export class Executors {
  // tell(fields): sends a message to the watchdog.
  // onLateError(id, error): receives an error that a job's code threw after the job had finished.
  constructor(callbacks, maxJobsPerThread = Infinity) {
    Object.assign(this, {callbacks, maxJobsPerThread, idle: [], busy: new Set(), stopping: new Int32Array(new SharedArrayBuffer(4))});
  }

  async run(url, wantsProcess, args, job) {
    const asProcess = wantsProcess || Boolean(process.versions.bun); // Bun 1.3 can crash when a thread exits
    const at = asProcess ? -1 : this.idle.findIndex((one) => one.alive && one.module === url.href);
    // An executor outlives the attempt that starts it, so its events must not belong to that attempt.
    const start = () => shared.attempts.run(undefined, () => new Executor(url.href, asProcess, this.callbacks));
    const executor = at < 0 ? start() : this.idle.splice(at, 1)[0];
    this.busy.add(executor);
    executor.jobs += 1;
    const isLast = asProcess || executor.jobs >= this.maxJobsPerThread;
    try {
      return await executor.run(args, job, {stopping: this.stopping, isLast});
    } finally {
      this.busy.delete(executor);
      if (isLast) executor.end();
      this.idle = this.idle.filter((one) => one.alive);
      if (executor.alive) this.idle.push(executor);
    }
  }

  // Makes `job.stopping` true in all handler modules.
  announceShutdown() {
    Atomics.store(this.stopping, 0, 1);
    for (const executor of this.busy) executor.announce(this.stopping);
  }

  end() {
    return Promise.all([...this.idle.splice(0), ...this.busy].map((executor) => executor.end()));
  }
}
