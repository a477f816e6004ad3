// The keeper: a process beside the worker's. It renews the leases while handlers hold the loop, hears what operators wish, and has the last
// word when the worker's process dies.
import {spawn} from "node:child_process";
import process from "node:process";
import {Worker as Thread} from "node:worker_threads";
import {authorization, notShown} from "./secret.js";

// In the environment of a second program: one that finds it there was started in place of the keeper, as a program in a single file is.
export const mark = "KTH_JS_SECOND";
const toStartMs = 15000;
const againMs = 500; // before another one is started

// Runs in that process, from its text, so that no bundler has to find a file: nothing in it may be of this module.
function keeps(require, whoIs, whyNot) {
  const {parentPort} = require("node:worker_threads");
  const {Buffer} = require("node:buffer");
  const fs = require("node:fs");
  const web = {true: require("node:https"), false: require("node:http")};
  const port = parentPort || process;
  const parent = process.ppid;
  const blockedMs = 5000; // so long handlers may hold the loop before we say it
  const hangsMs = 600000; // after that nothing moves any more
  const wishMs = 20000; // so often the session is asked for
  const askMs = 1000; // so often the loop is asked whether it moves
  const lateMs = 1000; // after its time limit a job is failed from here
  const lastWordsMs = 30000;
  const limits = new Map(); // by token: {id, at}
  const groups = new Set(); // of the processes that handlers have
  const greeted = new Set(); // nodes that speak plain HTTP, so that a token may go there
  let settings, agents, session, last;
  let first = 0;
  let everyMs = wishMs;
  let beatAt = 0;
  let wishAt = 0;
  let askAt = 0;
  let asked = 0; // since when the loop owes an answer
  let warned = false;
  let ending = false;

  const another = () => (first = (first + 1) % settings.nodes.length);
  const heard = () => ([asked, warned, askAt] = [0, false, now() + askMs]);
  const warn = () => ([asked, warned] = [now(), true]); // and says no more before it has lasted for long
  // The clock of the machine, which the worker reads, too.
  const now = () => Number(process.hrtime.bigint() / BigInt(1000000));
  const say = (words) => (parentPort ? parentPort.postMessage(words) : process.connected && process.send(words, () => undefined));
  const jobsOf = (answer) => JSON.parse(answer.text).jobs;

  function exchange(node, method, path, text, who, ms) {
    return new Promise((resolve, reject) => {
      const headers = {"Content-Type": "application/json", "Content-Length": Buffer.byteLength(text), ...who};
      const options = {host: node.host, port: node.port, method, path, headers, agent: agents[node.tls], autoSelectFamily: true};
      const failed = (error) => {
        clearTimeout(late);
        greeted.delete(node);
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
      request.on("socket", (socket) => socket.connecting && socket.once("end", () => greeted.delete(node)));
      request.on("error", failed);
      request.end(text);
    });
  }

  // As transport.js has it: before a token goes out in clear text, the node answers without it.
  async function post(node, method, path, text, ms) {
    const who = whoIs(fs, settings.secret);
    if (who.Authorization && !node.tls && !greeted.has(node)) {
      await exchange(node, "GET", "/v1", "", {}, ms).catch((error) => {
        throw error.code === "ECONNREFUSED" ? error : new Error(whyNot(node));
      });
      greeted.add(node);
    }
    return exchange(node, method, path, text, who, ms);
  }

  // The answer of the first node that has one, within `ms`.
  async function send(method, path, body, ms) {
    const until = now() + ms;
    const {nodes} = settings;
    for (let failed = 0; ; failed++) {
      const left = Math.max(until - now(), 1);
      const patience = nodes.length > 1 ? Math.min(left / 2, 4000) : left;
      let why;
      try {
        const answer = await post(nodes[first], method, `${path}?timeout_ms=${Math.round(patience)}`, JSON.stringify(body), patience + 500);
        if (answer.status < 500) return answer;
        why = answer.text;
      } catch (error) {
        why = error.message || error.code;
      }
      another();
      const pause = Math.min(50 * 2 ** failed, 1000);
      if (now() + pause >= until) throw new Error(why);
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  const fail = (id, token, reason) => send("POST", `/v1/jobs/${id}/fail`, {token, reason}, lastWordsMs);

  // Asks for a session, and passes the answer on. What no node knows any more is over.
  async function ask(method, path, body) {
    const sent = now();
    const {id} = session;
    try {
      const answer = await send(method, `/v1/sessions/${id}${path}`, body, Math.max(everyMs, 1000));
      if (answer.status < 300) return {sent, ...JSON.parse(answer.text)};
      if (answer.status === 404 || answer.status === 409) say({over: id});
      else say({trouble: answer.text, sent});
    } catch (error) {
      say({trouble: error.message, sent});
    }
    return null;
  }

  async function beat() {
    beatAt = Infinity;
    const {id} = session;
    const answer = await ask("POST", "/heartbeat", {});
    if (answer) say({...answer, id});
    beatAt = now() + everyMs;
    return answer ? answer.jobs : [];
  }

  // Asking is a sign of life; another number is another session.
  async function wishes() {
    wishAt = now() + wishMs;
    const {id, number, who} = session;
    const answer = await ask("PUT", "", who);
    if (answer && answer.number !== number) say({over: id});
    else if (answer && answer.wish) say({wish: answer.wish});
  }

  // Says once that the loop is held, and fails what it has when that lasts.
  async function watchLoop() {
    if (!asked && now() >= askAt) {
      asked = now();
      say({ask: true});
    }
    const held = asked ? now() - asked : 0;
    if (held < (warned ? hangsMs : blockedMs)) return;
    const hangs = warned;
    warn();
    const jobs = await beat();
    if (hangs) await Promise.all(jobs.map(({id, token}) => fail(id, token, "the worker hangs")));
    else if (jobs.length > 0) {
      fs.writeSync(2, `kathikon: a handler has blocked the event loop for ${Math.round(held / 1000)} s; move it to a handler module\n`);
    }
  }

  // One that was stopped (Ctrl+Z, a debugger) does not work: others may have its jobs.
  function isStopped() {
    try {
      return !parentPort && /\) [Tt] /.test(fs.readFileSync(`/proc/${parent}/stat`, "latin1"));
    } catch {
      return false;
    }
  }

  // The worker's process is gone. If a stray exception has named its job, the others are not to blame.
  async function end() {
    if (ending) return;
    ending = true;
    // What reads the worker's errors from a pipe is not to wait for this process, too.
    fs.closeSync(2);
    fs.openSync(require("node:os").devNull, "w"); // takes that place
    for (const group of groups) {
      try {
        process.kill(-group, "SIGKILL");
      } catch {
        // it has ended
      }
    }
    if (session) {
      const path = `/v1/sessions/${session.id}`;
      const jobs = jobsOf(await send("POST", `${path}/heartbeat`, {}, lastWordsMs)) || [];
      const named = last && jobs.some(({id}) => id === last.job);
      await Promise.all(jobs.map(({id, token}) => {
        if (named && id !== last.job) return send("POST", `/v1/jobs/${id}/release`, {token}, lastWordsMs);
        return fail(id, token, last ? last.reason : "the worker's process ended");
      }));
      await send("DELETE", path, {}, lastWordsMs);
    }
    process.exit();
  }
  const gone = () => end().catch(() => process.exit(1));

  function tick() {
    if (!parentPort && process.ppid !== parent) gone(); // forks of the worker may hold the connection open
    if (ending || !session || (asked && now() > asked + askMs && isStopped())) return;
    for (const [token, {id, at}] of limits) {
      if (now() < at + lateMs) continue;
      limits.delete(token);
      fail(id, token, "time limit").catch((error) => say({trouble: error.message}));
    }
    watchLoop().catch((error) => say({trouble: error.message}));
    if (now() >= wishAt) wishes();
    if (now() >= beatAt) beat();
  }

  port.on("message", (words) => {
    if (words.settings) {
      settings = words.settings;
      const {tls} = settings;
      const named = tls && tls.ca ? {checkServerIdentity: () => undefined} : {};
      agents = {true: new web.true.Agent({keepAlive: true, ...tls, ...named}), false: new web.false.Agent({keepAlive: true})};
    }
    if ("session" in words) [session, wishAt] = [words.session, now() + wishMs];
    if (words.everyMs) [everyMs, beatAt] = [words.everyMs, Math.min(beatAt, now() + words.everyMs)];
    if (words.beat) beatAt = Math.min(beatAt, now());
    if (words.limit) limits.set(words.limit.token, words.limit);
    if (words.ended) limits.delete(words.ended);
    if (words.group) groups.add(words.group);
    if (words.noGroup) groups.delete(words.noGroup);
    if (words.last) last = words.last;
    if (words.heard) heard();
    if (words.bye) process.exit();
  });
  if (!parentPort) {
    process.on("disconnect", gone);
    for (const name of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(name, () => undefined);
  }
  setInterval(tick, 200);
  say({ready: true});
}

// Starts it, and again if it dies. `said` gets its words; `hello` gives those that a new one has to hear.
export class Keeper {
  constructor(settings, {said, hello, log}) {
    Object.assign(this, {said, hello, log, over: false, alone: false, groups: new Set()});
    const {nodes, tls, secret} = settings;
    this.settings = {nodes, tls, secret};
    this.ready = new Promise((resolve) => (this.isReady = resolve));
    this._start();
  }

  _start() {
    const text = `(${keeps})(require, ${authorization}, ${notShown})`;
    if (this.alone) {
      const thread = new Thread(text, {eval: true, name: "kathikon keeper"});
      this.send = (words) => thread.postMessage(words);
      this._listen(thread);
      return;
    }
    // The text goes another way than the command line, which `pkill -f kathikon` reads.
    const script = 'process.once("message", (text) => eval(text))';
    const env = {...process.env, NODE_OPTIONS: "", [mark]: "1"};
    const child = spawn(process.execPath, ["-e", script], {
      detached: true, stdio: ["ignore", "ignore", "inherit", "ipc"], serialization: "advanced", env,
    });
    this.send = (words) => child.connected && child.send(words, () => undefined);
    this.send(text);
    this._listen(child);
    child.channel.unref();
  }

  _listen(one) {
    let ready = false;
    const late = setTimeout(() => one.kill && one.kill("SIGKILL"), toStartMs);
    const ended = () => {
      clearTimeout(late);
      if (this.over || one.ended) return;
      one.ended = true;
      if (!ready && !this.alone) {
        this.alone = true;
        this.log("kathikon: cannot start the watchdog process; if the worker is killed, its jobs will wait until their leases expire", "warning");
      }
      setTimeout(() => this.over || this._start(), againMs).unref();
    };
    one.on("message", (words) => {
      if (words.ready) {
        ready = true;
        clearTimeout(late);
        this.send({settings: this.settings});
        for (const each of [...this.hello(), ...[...this.groups].map((group) => ({group}))]) this.send(each);
        this.isReady();
      } else if (words.ask) this.send({heard: true});
      else this.said(words);
    });
    one.on("exit", ended);
    one.on("error", (error) => {
      this.log(`kathikon: the watchdog failed: ${error.message}`, "warning");
      ended();
    });
    one.unref();
  }

  tell(words) {
    if (words.group) this.groups.add(words.group);
    if (words.noGroup) this.groups.delete(words.noGroup);
    this.send(words);
  }

  // The worker ends in order: there are no last words.
  end() {
    this.over = true;
    this.send({bye: true});
  }
}
