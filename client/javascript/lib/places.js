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
function runs(require, name, resultsOf) {
  const {parentPort} = require("node:worker_threads");
  const port = parentPort || process;
  const say = (words) => (parentPort ? parentPort.postMessage(words) : process.send(words));
  const progress = async (percent, note = "") => say({progress: [percent, note]});
  const asked = new Map(); // by request number: pending requests for pages of upstream results
  let count = 0;
  const ask = (cursor) =>
    new Promise((resolve, reject) => {
      asked.set((count += 1), {resolve, reject});
      say({ask: count, cursor});
    });
  const gone = (message) => Object.assign(new Error(message), {name: "ResultsGone"});
  const before = (options) => resultsOf(ask, gone, options);
  delete process.env[name];
  // The thread's /proc path distinguishes its child processes from those of other threads.
  const task = parentPort && process.platform === "linux" ? require("node:fs").readlinkSync("/proc/thread-self") : null;
  say({task});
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
      say({value: await handler(args, {...job, progress, before})});
    } catch (error) {
      const {name: kind = "Error", message = String(error), stack = ""} = error || {};
      const own = {};
      for (const key of ["afterMs", "delayMs"]) if (error && key in error) own[key] = error[key];
      say({error: {name: kind, message, stack, ...own}});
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

class Place {
  // With asProcess, starts a process in a new process group and registers the group with the watchdog.
  constructor(module, asProcess, tell) {
    Object.assign(this, {module, asProcess, tell, alive: true, task: null});
    const text = `(${runs})(require, ${JSON.stringify(mark)}, ${paged})`;
    if (asProcess) {
      this.there = spawn(process.execPath, [...optionsOfNode(), "-e", text], {
        detached: true, stdio: ["ignore", "inherit", "inherit", "ipc"], serialization: "advanced", env: {...process.env, [mark]: "1"},
      });
      if (this.there.channel) this.there.channel.unref();
      if (this.there.pid) tell({group: this.there.pid});
    } else {
      this.there = new Thread(text, {eval: true, name: "kathikon handler"});
    }
    this.there.unref();
    this.there.on("error", () => undefined); // run() handles errors
    this.there.on("exit", () => this.end());
  }

  _send(words) {
    if (this.asProcess) this.there.send(words, () => undefined);
    else this.there.postMessage(words);
  }

  // Fetches a page of upstream results for the thread or process, which has no client.
  async _answer({ask: asked, cursor}, pages) {
    try {
      this._send({asked, page: await pages(cursor)});
    } catch ({name, message, type, status}) {
      this._send({asked, refused: {name, message, type, status}});
    }
  }

  // Resolves to the handler's return value. Rejects if the handler throws or its thread or process exits. pages(cursor)
  // fetches upstream results.
  run(args, {id, worker, queue, attempt, maxAttempts, tags, batch, meta, signal, progress}, pages) {
    const {there} = this;
    const facts = {id, worker, queue, attempt, maxAttempts, tags, batch, meta};
    return new Promise((resolve, reject) => {
      const stop = () => this.end();
      const done = (settle, value) => {
        signal.removeEventListener("abort", stop);
        there.removeListener("message", hear).removeListener("error", failed).removeListener("exit", ended);
        settle(value);
      };
      const hear = (said) => {
        if ("task" in said) this.task = said.task;
        else if (said.progress) progress(...said.progress);
        else if (said.ask) this._answer(said, pages);
        else if (said.error) done(reject, Object.assign(new Error(said.error.message), said.error));
        else done(resolve, said.value);
      };
      const failed = (error) => done(reject, error);
      const ended = (code, by) => {
        const how = this.asProcess ? `its process ended: ${by || `exit code ${code}`}` : `the handler's thread exited: exit code ${code}`;
        done(reject, signal.aborted ? signal.reason : Object.assign(new Error(how), {name: "Ended"}));
      };
      there.on("message", hear).on("error", failed).on("exit", ended);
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
      return this.there.terminate();
    }
    if (!this.there.pid) return undefined;
    kill(-this.there.pid);
    this.tell({noGroup: this.there.pid});
    return undefined;
  }
}

export class Places {
  constructor(tell) {
    Object.assign(this, {tell, idle: []});
  }

  async run(url, asProcess, args, job, pages) {
    const at = asProcess ? -1 : this.idle.findIndex((one) => one.alive && one.module === url.href);
    const place = at < 0 ? new Place(url.href, asProcess, this.tell) : this.idle.splice(at, 1)[0];
    try {
      return await place.run(args, job, pages);
    } finally {
      if (asProcess) place.end();
      this.idle = this.idle.filter((one) => one.alive);
      if (place.alive) this.idle.push(place);
    }
  }

  end() {
    return Promise.all(this.idle.splice(0).map((place) => place.end()));
  }
}
