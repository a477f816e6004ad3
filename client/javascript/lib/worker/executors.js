// Executors for handler modules: a worker thread or a child process for each running job. Either can be terminated
// immediately, even in a busy loop. A thread is reused for the module's next job. A process is not reused, so nothing
// that a job starts outlives the job.
import {spawn} from "node:child_process";
import process from "node:process";
import {Worker as Thread} from "node:worker_threads";
import {checkNames} from "../base/options.js";
import {shared} from "../base/shared.js";
import {saveOptionsOf, stepOptionsOf} from "../handler/checkpoint.js";
import {handlerOptions} from "../watchdog/node_options.js";
import {descendantsOf, kill, killSession} from "../watchdog/subprocesses.js";
import {helperVariables} from "../watchdog/supervisor.js";
import {executorProgram} from "./executor_program.js";

// Returns the functions that a thread or process can call. Its steps and saves are never part of a transaction.
const servicesOf = (lease) => ({
  pages: (cursor, options) => checkNames(options, ["partial"], "before") && lease.fetchBefore(cursor),
  load: () => lease.checkpoint.load(),
  save: (value, options) => saveOptionsOf(options) && lease.checkpoint.save(value),
  beginStep: (name, options) => stepOptionsOf(options) && lease.checkpoint.beginStep(name),
  finishStep: (...given) => lease.checkpoint.finishStep(...given),
  abandonStep: (...given) => lease.checkpoint.abandonStep(...given),
});

// Rebuilds an error, with its causes, from the copy that a thread or process sent.
function errorOf({cause, errors, ...fields}) {
  const inner = {...(cause && {cause: errorOf(cause)}), ...(errors && {errors: errors.filter(Boolean).map(errorOf)})};
  return Object.assign(new Error(fields.message), fields, inner);
}

class Executor {
  // With asProcess, starts a process in a new session and registers the session with the watchdog.
  constructor(module, asProcess, {tell, onLateError}) {
    Object.assign(this, {module, asProcess, tell, alive: true, task: null, jobs: 0});
    if (asProcess) {
      const evaluate = process.versions.deno ? "eval" : "-e"; // under -e, Deno 2.9 cannot import a module
      this.runner = spawn(process.execPath, [...handlerOptions(process.execArgv), evaluate, executorProgram], {
        detached: true, stdio: ["ignore", "inherit", "inherit", "ipc"], serialization: "advanced", env: {...process.env, ...helperVariables},
      });
      this.runner.channel?.unref?.();
      if (this.runner.pid) tell({group: this.runner.pid});
    } else {
      this.runner = new Thread(executorProgram, {eval: true, name: "kathikon handler"});
    }
    this.runner.on("error", () => this.end()).on("exit", () => this.end()); // run() reports both
    this.runner.on("message", (message) => {
      const fields = message?.kathikon || {};
      if (fields.task) this.task = fields.task;
      if (fields.late) onLateError(fields.id, errorOf(fields.late));
      if (fields.fatal) this.end();
      this.runner.emit("fields", fields);
    });
    this.runner.unref();
  }

  _send(fields) {
    if (!this.asProcess) this.runner.postMessage({kathikon: fields});
    else if (this.runner.connected) this.runner.send({kathikon: fields}, () => undefined);
  }

  // Performs a request for the thread or process, which has no client.
  async _serve({request, name: method, given}, services) {
    try {
      this._send({request, response: await services[method](...given)});
    } catch ({name, message, type, status}) {
      this._send({request, error: {name, message, type, status}});
    }
  }

  // Resolves to {value}, or to {dropped} with an explanation if the return value cannot be sent. Rejects if the handler
  // throws or its thread or process exits.
  run(args, {id, worker, queue, attempt, maxAttempts, tags, batch, group, meta, progress}, {stopping, isLast}) {
    const {runner} = this;
    const job = {id, worker, queue, attempt, maxAttempts, tags, batch, group, meta};
    const lease = shared.attempts.getStore();
    const {token, cluster, restartLimit, handlerSignal: signal} = lease;
    const {testNodes, testAddresses} = shared;
    return new Promise((resolve, reject) => {
      const stop = () => this.end();
      const done = (settle, value) => {
        signal.removeEventListener("abort", stop);
        runner.removeListener("fields", onFields).removeListener("error", failed).removeListener("exit", ended);
        settle(value);
      };
      const onFields = (fields) => {
        if (fields.progress) progress(...fields.progress);
        else if (fields.started) restartLimit();
        else if (fields.request) this._serve(fields, servicesOf(lease));
        else if (fields.uncaught) lease.onUncaught(errorOf(fields.uncaught));
        else if (fields.error) done(reject, errorOf(fields.error));
        else if (fields.dropped || "value" in fields) done(resolve, fields);
      };
      const failed = (error) => done(reject, error);
      const ended = (code, by) => {
        const how = this.asProcess ? `its process ended: ${by || `exit code ${code}`}` : `the handler's thread exited: exit code ${code}`;
        done(reject, signal.aborted ? signal.reason : Object.assign(new Error(how), {name: "Ended"}));
      };
      runner.on("fields", onFields).on("error", failed).on("exit", ended);
      signal.addEventListener("abort", stop);
      this.announce(stopping);
      if (signal.aborted) stop();
      else this._send({module: this.module, args, job, token, cluster, isLimited: Boolean(restartLimit), isLast, testNodes, testAddresses});
    });
  }

  // Sends the flag behind `job.stopping`. A thread shares its memory, and a process gets a copy.
  announce(stopping) {
    this._send({stopping: this.asProcess ? Int32Array.from(stopping) : stopping});
  }

  // Terminates the thread or process, and kills the thread's descendants or the process's session.
  end() {
    if (!this.alive) return undefined;
    this.alive = false;
    if (!this.asProcess) {
      // The thread is terminated before the processes are killed, so that it cannot react by starting others.
      const descendants = this.task ? descendantsOf(this.task) : [];
      const exited = this.runner.terminate();
      for (const pid of descendants) kill(pid);
      return exited;
    }
    if (!this.runner.pid) return undefined;
    killSession(this.runner.pid);
    this.tell({noGroup: this.runner.pid});
    return undefined;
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
