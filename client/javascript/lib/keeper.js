// The watchdog process. It renews leases even while a handler blocks the event loop, polls for control requests, and
// reports a crash if the worker's process dies.
import {spawn} from "node:child_process";
import process from "node:process";
import {Worker as Thread} from "node:worker_threads";
import {authorization, tokenWithheld} from "./secret.js";

// Set in the environment of helper processes. In a single-executable application, starting a helper runs the
// application again, and Worker uses this variable to detect that and exit.
export const mark = "KTH_JS_SECOND";
const startTimeoutMs = 15000;
const restartMs = 500; // delay before restarting the watchdog

// The watchdog's entry point. It is evaluated from its source so that bundlers need no extra file. It must therefore
// not refer to anything else in this module.
function watchdogMain(require, authHeader, withheldMessage) {
  const {parentPort} = require("node:worker_threads");
  const {Buffer} = require("node:buffer");
  const fs = require("node:fs");
  const web = {true: require("node:https"), false: require("node:http")};
  const port = parentPort || process;
  const parent = process.ppid;
  const blockedMs = 5000; // warn when the event loop has been blocked for this long
  const hangsMs = 600000; // fail all jobs when it stays blocked for this long
  const controlPollMs = 20000; // interval between polls for control requests
  const pingMs = 1000; // interval between pings to the worker's event loop
  const lateMs = 1000; // the watchdog fails a job this long after its time limit
  const crashReportMs = 30000;
  const limits = new Map(); // by lease token: {id, at}
  const groups = new Set(); // process groups of handler processes
  const plainHttp = new Set(); // nodes known to use plain HTTP. Only these nodes get the access token without TLS
  let settings, agents, session, last;
  let first = 0;
  let everyMs = controlPollMs;
  let beatAt = 0;
  let controlPollAt = 0;
  let pingAt = 0;
  let pingSentAt = 0; // when the ping that awaits a reply was sent, or 0
  let warned = false;
  let ending = false;

  const nextNode = () => (first = (first + 1) % settings.nodes.length);
  const heard = () => ([pingSentAt, warned, pingAt] = [0, false, now() + pingMs]);
  // After a warning, restarts the blocked-loop timer, which then counts toward hangsMs.
  const warn = () => ([pingSentAt, warned] = [now(), true]);
  // The system's monotonic clock, which the worker also uses.
  const now = () => Number(process.hrtime.bigint() / BigInt(1000000));
  const notify = (fields) => (parentPort ? parentPort.postMessage(fields) : process.connected && process.send(fields, () => undefined));
  const jobsOf = (reply) => JSON.parse(reply.text).jobs;

  function exchange(node, method, path, text, who, ms) {
    return new Promise((resolve, reject) => {
      const headers = {"Content-Type": "application/json", "Content-Length": Buffer.byteLength(text), ...who};
      const options = {host: node.host, port: node.port, method, path, headers, agent: agents[node.tls], autoSelectFamily: true};
      const failed = (error) => {
        clearTimeout(late);
        plainHttp.delete(node);
        reject(error);
      };
      const request = web[node.tls].request(options, (response) => {
        const parts = [];
        response.on("data", (part) => parts.push(part));
        response.on("error", failed);
        response.on("end", () => {
          clearTimeout(late);
          const status = response.statusCode;
          const type = String(response.headers["content-type"]).split(";")[0];
          if (type === (status < 300 ? "application/json" : "application/problem+json")) resolve({status, text: Buffer.concat(parts).toString()});
          else failed(new Error(`HTTP status ${status} did not come from a node`));
        });
      });
      const late = setTimeout(() => request.destroy(new Error("no response")), ms);
      request.on("socket", (socket) => socket.connecting && socket.once("end", () => plainHttp.delete(node)));
      request.on("error", failed);
      request.end(text);
    });
  }

  // Sends one request. Before sending the access token without TLS, checks with an anonymous request that the port uses
  // plain HTTP, as transport.js does.
  async function post(node, method, path, text, ms) {
    const who = authHeader(fs, settings.secret);
    if (who.Authorization && !node.tls && !plainHttp.has(node)) {
      await exchange(node, "GET", "/v1", "", {}, ms).catch((error) => {
        throw error.code === "ECONNREFUSED" ? error : new Error(withheldMessage(node));
      });
      plainHttp.add(node);
    }
    return exchange(node, method, path, text, who, ms);
  }

  // Tries the nodes in turn and returns the first response below status 500. Throws after `ms`.
  async function send(method, path, body, ms) {
    const until = now() + ms;
    const {nodes} = settings;
    for (let failed = 0; ; failed++) {
      const left = Math.max(until - now(), 1);
      const timeoutMs = nodes.length > 1 ? Math.min(left / 2, 4000) : left;
      let why;
      try {
        const reply = await post(nodes[first], method, `${path}?timeout_ms=${Math.round(timeoutMs)}`, JSON.stringify(body), timeoutMs + 500);
        if (reply.status < 500) return reply;
        why = reply.text;
      } catch (error) {
        why = error.message || error.code;
      }
      nextNode();
      const pause = Math.min(50 * 2 ** failed, 1000);
      if (now() + pause >= until) throw new Error(why);
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  const fail = (id, token, reason) => send("POST", `/v1/jobs/${id}/fail`, {token, reason}, crashReportMs);

  // Sends a request about the session and returns the response. On failure, notifies the worker and returns null.
  async function ask(method, path, body) {
    const sent = now();
    const {id} = session;
    try {
      const reply = await send(method, `/v1/sessions/${id}${path}`, body, Math.max(everyMs, 1000));
      if (reply.status < 300) return {sent, ...JSON.parse(reply.text)};
      if (reply.status === 404 || reply.status === 409) notify({over: id});
      else notify({trouble: reply.text, sent});
    } catch (error) {
      notify({trouble: error.message, sent});
    }
    return null;
  }

  async function beat() {
    beatAt = Infinity;
    const {id} = session;
    const reply = await ask("POST", "/heartbeat", {});
    if (reply) notify({...reply, id});
    beatAt = now() + everyMs;
    return reply ? reply.jobs : [];
  }

  // Polls for control requests, which also keeps the session alive. A changed session number means that the session
  // expired.
  async function pollControl() {
    controlPollAt = now() + controlPollMs;
    const {id, number, who} = session;
    const reply = await ask("PUT", "", who);
    if (reply && reply.number !== number) notify({over: id});
    else if (reply && reply.wish) notify({wish: reply.wish});
  }

  // Pings the worker's event loop. Warns once if the loop is blocked, and fails all jobs if it stays blocked.
  async function watchLoop() {
    if (!pingSentAt && now() >= pingAt) {
      pingSentAt = now();
      notify({ask: true});
    }
    const held = pingSentAt ? now() - pingSentAt : 0;
    if (held < (warned ? hangsMs : blockedMs)) return;
    const hangs = warned;
    warn();
    const jobs = await beat();
    if (hangs) await Promise.all(jobs.map(({id, token}) => fail(id, token, "the worker hangs")));
    else if (jobs.length > 0) {
      fs.writeSync(2, `kathikon: a handler has blocked the event loop for ${Math.round(held / 1000)} s; move it to a handler module\n`);
    }
  }

  // Returns whether Ctrl+Z or a debugger has suspended the worker. Its leases should then be left to expire.
  function isStopped() {
    try {
      return !parentPort && /\) [Tt] /.test(fs.readFileSync(`/proc/${parent}/stat`, "latin1"));
    } catch {
      return false;
    }
  }

  // Reports the worker's crash. If an uncaught exception came from one job, fails that job and releases the others.
  async function end() {
    if (ending) return;
    ending = true;
    // Close stderr, so that a process reading the worker's stderr from a pipe does not wait for the watchdog.
    fs.closeSync(2);
    fs.openSync(require("node:os").devNull, "w"); // reuses file descriptor 2
    for (const group of groups) {
      try {
        process.kill(-group, "SIGKILL");
      } catch {
        // the group has already exited
      }
    }
    if (session) {
      const path = `/v1/sessions/${session.id}`;
      const jobs = jobsOf(await send("POST", `${path}/heartbeat`, {}, crashReportMs)) || [];
      const named = last && jobs.some(({id}) => id === last.job);
      await Promise.all(jobs.map(({id, token}) => {
        if (named && id !== last.job) return send("POST", `/v1/jobs/${id}/release`, {token}, crashReportMs);
        return fail(id, token, last ? last.reason : "the worker's process ended");
      }));
      await send("DELETE", path, {}, crashReportMs);
    }
    process.exit();
  }
  const gone = () => end().catch(() => process.exit(1));

  function tick() {
    if (!parentPort && process.ppid !== parent) gone(); // a fork of the worker may hold the IPC channel open
    if (ending || !session || (pingSentAt && now() > pingSentAt + pingMs && isStopped())) return;
    for (const [token, {id, at}] of limits) {
      if (now() < at + lateMs) continue;
      limits.delete(token);
      fail(id, token, "time limit").catch((error) => notify({trouble: error.message}));
    }
    watchLoop().catch((error) => notify({trouble: error.message}));
    if (now() >= controlPollAt) pollControl();
    if (now() >= beatAt) beat();
  }

  port.on("message", (fields) => {
    if (fields.settings) {
      settings = fields.settings;
      const {tls} = settings;
      const named = tls && tls.ca ? {checkServerIdentity: () => undefined} : {};
      agents = {true: new web.true.Agent({keepAlive: true, ...tls, ...named}), false: new web.false.Agent({keepAlive: true})};
    }
    if ("session" in fields) [session, controlPollAt] = [fields.session, now() + controlPollMs];
    if (fields.everyMs) [everyMs, beatAt] = [fields.everyMs, Math.min(beatAt, now() + fields.everyMs)];
    if (fields.beat) beatAt = Math.min(beatAt, now());
    if (fields.limit) limits.set(fields.limit.token, fields.limit);
    if (fields.ended) limits.delete(fields.ended);
    if (fields.group) groups.add(fields.group);
    if (fields.noGroup) groups.delete(fields.noGroup);
    if (fields.last) last = fields.last;
    if (fields.heard) heard();
    if (fields.bye) process.exit();
  });
  if (!parentPort) {
    process.on("disconnect", gone);
    for (const name of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(name, () => undefined);
  }
  setInterval(tick, 200);
  notify({ready: true});
}

// Starts the watchdog and restarts it if it exits. `said` receives its messages. `hello` returns the messages that
// bring a new watchdog up to date.
export class Keeper {
  constructor(settings, {said, hello, log}) {
    Object.assign(this, {said, hello, log, over: false, inThread: false, groups: new Set()});
    const {nodes, tls, secret} = settings;
    this.settings = {nodes, tls, secret};
    this.ready = new Promise((resolve) => (this.isReady = resolve));
    this._start();
  }

  _start() {
    const text = `(${watchdogMain})(require, ${authorization}, ${tokenWithheld})`;
    if (this.inThread) {
      const thread = new Thread(text, {eval: true, name: "kathikon keeper"});
      this.send = (fields) => thread.postMessage(fields);
      this._listen(thread);
      return;
    }
    // Send the source over IPC, so that `pkill -f kathikon` does not match the command line.
    const script = 'process.once("message", (text) => eval(text))';
    const env = {...process.env, NODE_OPTIONS: "", [mark]: "1"};
    const child = spawn(process.execPath, ["-e", script], {
      detached: true, stdio: ["ignore", "ignore", "inherit", "ipc"], serialization: "advanced", env,
    });
    this.send = (fields) => child.connected && child.send(fields, () => undefined);
    this.send(text);
    this._listen(child);
    child.channel.unref();
  }

  _listen(one) {
    let ready = false;
    const late = setTimeout(() => one.kill && one.kill("SIGKILL"), startTimeoutMs);
    const ended = () => {
      clearTimeout(late);
      if (this.over || one.ended) return;
      one.ended = true;
      if (!ready && !this.inThread) {
        this.inThread = true;
        this.log("kathikon: cannot start the watchdog process; if the worker is killed, its jobs will wait until their leases expire", "warning");
      }
      setTimeout(() => this.over || this._start(), restartMs).unref();
    };
    one.on("message", (fields) => {
      if (fields.ready) {
        ready = true;
        clearTimeout(late);
        this.send({settings: this.settings});
        for (const each of [...this.hello(), ...[...this.groups].map((group) => ({group}))]) this.send(each);
        this.isReady();
      } else if (fields.ask) this.send({heard: true});
      else this.said(fields);
    });
    one.on("exit", ended);
    one.on("error", (error) => {
      this.log(`kathikon: the watchdog failed: ${error.message}`, "warning");
      ended();
    });
    one.unref();
  }

  tell(fields) {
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
