// Supervises the watchdog, a helper process that runs process.js.
import {spawn} from "node:child_process";
import process from "node:process";
import {Worker as Thread} from "node:worker_threads";
import {now} from "../base/clock.js";
import {lastKnown} from "../transport/resolver.js";
import {networkOptions} from "./node_options.js";
import {watchdogProgram} from "./program.js";

// Set in the environment of helper processes. In a single-executable application, starting a helper runs the
// application again, and Worker uses this variable to detect that and exit.
export const mark = "KTH_JS_SECOND";
// BUN_BE_BUN makes a program from `bun build --compile` act as the runtime, so that its helpers do not run the application.
const isCompiledByBun = Boolean(process.versions.bun) && String(process.argv[1]).startsWith("/$bunfs/");
const helperVariables = isCompiledByBun ? {[mark]: "bun", BUN_BE_BUN: "1"} : {[mark]: "1"};
const startTimeoutMs = 15000;
const restartMs = 500; // delay before restarting the watchdog

// Sends a message to a thread, or to a process unless it has disconnected.
export const sendTo = (helper, message) => (helper.postMessage ? helper.postMessage(message) : helper.connected && helper.send(message, () => undefined));

// Starts a helper process in a new session.
export function startProcess(program, {execArgv, stdout, env}) {
  const evaluate = process.versions.deno ? "eval" : "-e"; // under -e, Deno 2.9 cannot import a module
  const child = spawn(process.execPath, [...execArgv, evaluate, program], {
    detached: true, stdio: ["ignore", stdout, "inherit", "ipc"], serialization: "advanced", env: {...process.env, ...env, ...helperVariables},
  });
  child.channel?.unref?.();
  return child;
}

function startWatchdog(inThread) {
  if (inThread) return new Thread(watchdogProgram, {eval: true, name: "kathikon watchdog", execArgv: []});
  const inherited = networkOptions((process.env.NODE_OPTIONS || "").match(/(?:[^\s"]|"[^"]*")+/g) || []);
  // The program is sent over IPC, so that `pkill -f kathikon` does not match the command line.
  const receiver = 'process.once("message", (text) => eval(text))';
  const child = startProcess(receiver, {execArgv: networkOptions(process.execArgv), stdout: "ignore", env: {NODE_OPTIONS: inherited.join(" ")}});
  sendTo(child, watchdogProgram);
  return child;
}

// Starts the watchdog of the pools, and restarts it if it exits. A message to or from a pool has the pool's index in
// `pool`. If no process can be started, the watchdog runs in a thread. `ready` rejects if that fails too.
export class Supervisor {
  constructor(pools, log) {
    Object.assign(this, {pools, log, over: false, inThread: false, groups: new Set()});
    this.transports = [...new Set(pools.map(({client}) => client.transport))];
    this.settings = this.transports.map(({settings: {nodes, secret}}) => ({nodes, secret}));
    this.send = () => undefined;
    this.ready = new Promise((resolve, reject) => Object.assign(this, {isReady: resolve, cannotStart: reject}));
    this._start();
  }

  _start() {
    try {
      this._listen(startWatchdog(this.inThread));
    } catch (error) {
      this._restart(false, error.message);
    }
  }

  _restart(wasReady, why) {
    if (this.over) return;
    if (!wasReady && this.inThread) {
      this.cannotStart(new Error(`cannot start the watchdog, which renews the worker's leases, in a process or in a thread: ${why}`));
    } else if (!wasReady) {
      this.inThread = true;
      this.log(`kathikon: cannot start the watchdog process (${why}); if the worker is killed, its jobs will wait until their leases expire`, "warning");
    }
    setTimeout(() => this.over || this._start(), restartMs).unref();
  }

  _listen(one) {
    this.send = (fields) => sendTo(one, fields);
    let ready = false;
    let hasEnded = false;
    const late = setTimeout(() => (one.kill ? one.kill("SIGKILL") : one.terminate()), startTimeoutMs);
    const ended = (why) => {
      clearTimeout(late);
      if (!hasEnded) this._restart(ready, why);
      hasEnded = true;
    };
    one.on("message", (fields) => {
      if (fields.ready) {
        ready = true;
        clearTimeout(late);
        this._sendState();
        this.isReady();
      } else if (fields.ask) this.send({heard: true, ...this._routes()});
      else if ("pool" in fields) this.pools[fields.pool].onWatchdogMessage(fields); // `node --watch` sends other messages
    });
    one.on("exit", (code, signal) => ended(signal || `exit code ${code}`));
    one.on("error", (error) => {
      this.log(`kathikon: the watchdog failed: ${error.message}`, "warning");
      ended(error.message);
    });
    one.unref();
  }

  // Brings a new watchdog up to date.
  _sendState() {
    const clientOfPool = this.pools.map(({client}) => this.transports.indexOf(client.transport));
    this.send({settings: this.settings, clientOfPool, ...this._routes()});
    for (const [pool, one] of this.pools.entries()) for (const fields of one.watchdogState()) this.send({pool, ...fields});
    for (const group of this.groups) this.send({group});
  }

  // Returns the time, and each client's connection settings that can change: the cluster's id, the hosts' last known
  // addresses, and the contents of the TLS files.
  _routes() {
    const routes = this.transports.map(({cluster, settings: {nodes, tls}}) =>
      ({cluster, addresses: nodes.map(({host}) => [host, lastKnown(host)]), tls: tls ? tls.current() : {}}));
    return {time: now(), routes};
  }

  tell(fields) {
    if (fields.session) this.send(this._routes());
    if (fields.group) this.groups.add(fields.group);
    if (fields.noGroup) this.groups.delete(fields.noGroup);
    this.send(fields);
  }

  // Stops the watchdog after a graceful shutdown, without a crash report.
  end() {
    this.over = true;
    this.send({bye: true});
  }
}
