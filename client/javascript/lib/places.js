// Executors for handler modules: a worker thread or a child process for each running job. Either can be terminated
// immediately, even in a busy loop. A thread is reused for the module's next job. A process is not reused, so nothing
// that a job starts outlives the job.
import {spawn} from "node:child_process";
import {readFileSync, readdirSync} from "node:fs";
import process from "node:process";
import {Worker as Thread} from "node:worker_threads";
import {mark} from "./keeper.js";
import {paged} from "./results.js";

// The entry point of the thread or process. It is evaluated from its source so that bundlers need no extra file. It
// must therefore not refer to anything else in this module.
function executorMain(require, name, resultsOf) {
  const {parentPort} = require("node:worker_threads");
  const port = parentPort || process;
  const notify = (fields) => (parentPort ? parentPort.postMessage(fields) : process.send(fields));
  const progress = async (percent, note = "") => notify({progress: [percent, note]});
  const asked = new Map(); // by request number: pending requests for pages of upstream results
  let count = 0;
  const ask = (cursor) =>
    new Promise((resolve, reject) => {
      asked.set((count += 1), {resolve, reject});
      notify({ask: count, cursor});
    });
  const gone = (message) => Object.assign(new Error(message), {name: "ResultsGone"});
  const before = (options) => resultsOf(ask, gone, options);
  delete process.env[name];
  // The thread's /proc path distinguishes its child processes from those of other threads.
  const task = parentPort && process.platform === "linux" ? require("node:fs").readlinkSync("/proc/thread-self") : null;
  notify({task});
  port.on("message", async ({module, args, job, asked: number, page, refused}) => {
    if (number) {
      const {resolve, reject} = asked.get(number);
      asked.delete(number);
      if (page) resolve(page);
      else reject(Object.assign(new Error(refused.message), refused));
      return;
    }
    try {
      const handler = (await import(module)).default;
      notify({value: await handler(args, {...job, progress, before})});
    } catch (error) {
      const {name: kind = "Error", message = String(error), stack = ""} = error || {};
      const own = {};
      for (const key of ["afterMs", "delayMs"]) if (error && key in error) own[key] = error[key];
      notify({error: {name: kind, message, stack, ...own}});
    }
  });
}

function kill(pid) {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // the process has already exited
  }
}

// Kills all descendant processes of a thread. Does nothing on systems without /proc.
function killChildren(task) {
  let pids;
  try {
    pids = readFileSync(`/proc/${task}/children`, "latin1").split(" ").filter(Boolean).map(Number);
  } catch {
    return;
  }
  for (const pid of pids) {
    let tasks = [];
    try {
      tasks = readdirSync(`/proc/${pid}/task`);
    } catch {
      // the process has already exited
    }
    for (const one of tasks) killChildren(`${pid}/task/${one}`);
    kill(pid);
  }
}

// Returns this process's Node.js options, except those for inline scripts, debugging, tests and watch mode.
function optionsOfNode() {
  const left = [];
  for (let i = 0; i < process.execArgv.length; i++) {
    const option = process.execArgv[i];
    if (/^(-e|-p|-pe|--eval|--print)$/.test(option)) i += 1;
    else if (!/^(--eval=|--print=|--input-type|--inspect|--test|--watch)/.test(option)) left.push(option);
  }
  return left;
}

class Executor {
  // With asProcess, starts a process in a new process group and registers the group with the watchdog.
  constructor(module, asProcess, tell) {
    Object.assign(this, {module, asProcess, tell, alive: true, task: null});
    const text = `(${executorMain})(require, ${JSON.stringify(mark)}, ${paged})`;
    if (asProcess) {
      this.runner = spawn(process.execPath, [...optionsOfNode(), "-e", text], {
        detached: true, stdio: ["ignore", "inherit", "inherit", "ipc"], serialization: "advanced", env: {...process.env, [mark]: "1"},
      });
      if (this.runner.channel) this.runner.channel.unref();
      if (this.runner.pid) tell({group: this.runner.pid});
    } else {
      this.runner = new Thread(text, {eval: true, name: "kathikon handler"});
    }
    this.runner.unref();
    this.runner.on("error", () => undefined); // run() handles errors
    this.runner.on("exit", () => this.end());
  }

  _send(fields) {
    if (this.asProcess) this.runner.send(fields, () => undefined);
    else this.runner.postMessage(fields);
  }

  // Fetches a page of upstream results for the thread or process, which has no client.
  async _sendPage({ask: asked, cursor}, pages) {
    try {
      this._send({asked, page: await pages(cursor)});
    } catch ({name, message, type, status}) {
      this._send({asked, refused: {name, message, type, status}});
    }
  }

  // Resolves to the handler's return value. Rejects if the handler throws or its thread or process exits. pages(cursor)
  // fetches upstream results.
  run(args, {id, worker, queue, attempt, maxAttempts, tags, batch, meta, signal, progress}, pages) {
    const {runner} = this;
    const facts = {id, worker, queue, attempt, maxAttempts, tags, batch, meta};
    return new Promise((resolve, reject) => {
      const stop = () => this.end();
      const done = (settle, value) => {
        signal.removeEventListener("abort", stop);
        runner.removeListener("message", onMessage).removeListener("error", failed).removeListener("exit", ended);
        settle(value);
      };
      const onMessage = (received) => {
        if ("task" in received) this.task = received.task;
        else if (received.progress) progress(...received.progress);
        else if (received.ask) this._sendPage(received, pages);
        else if (received.error) done(reject, Object.assign(new Error(received.error.message), received.error));
        else done(resolve, received.value);
      };
      const failed = (error) => done(reject, error);
      const ended = (code, by) => {
        const how = this.asProcess ? `its process ended: ${by || `exit code ${code}`}` : `the handler's thread exited: exit code ${code}`;
        done(reject, signal.aborted ? signal.reason : Object.assign(new Error(how), {name: "Ended"}));
      };
      runner.on("message", onMessage).on("error", failed).on("exit", ended);
      signal.addEventListener("abort", stop);
      if (signal.aborted) stop();
      else this._send({module: this.module, args, job: facts});
    });
  }

  // Terminates the thread or process, and all processes that it started.
  end() {
    if (!this.alive) return undefined;
    this.alive = false;
    if (!this.asProcess) {
      if (this.task) killChildren(this.task);
      return this.runner.terminate();
    }
    if (!this.runner.pid) return undefined;
    kill(-this.runner.pid);
    this.tell({noGroup: this.runner.pid});
    return undefined;
  }
}

export class Executors {
  constructor(tell) {
    Object.assign(this, {tell, idle: []});
  }

  async run(url, asProcess, args, job, pages) {
    const at = asProcess ? -1 : this.idle.findIndex((one) => one.alive && one.module === url.href);
    const executor = at < 0 ? new Executor(url.href, asProcess, this.tell) : this.idle.splice(at, 1)[0];
    try {
      return await executor.run(args, job, pages);
    } finally {
      if (asProcess) executor.end();
      this.idle = this.idle.filter((one) => one.alive);
      if (executor.alive) this.idle.push(executor);
    }
  }

  end() {
    return Promise.all(this.idle.splice(0).map((executor) => executor.end()));
  }
}
