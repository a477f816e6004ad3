// One request, sent until it is answered: connections, which node is asked, and what is sent again.
//
// Every request may be sent again, since the cluster knows it again: what is made by its id, a claim by its number, the end of an
// attempt by its token.
import {Buffer} from "node:buffer";
import http from "node:http";
import https from "node:https";
import {Invalid, KathikonError, OutcomeUnknown, Unavailable, fromAnswer} from "./errors.js";
import {textOf} from "./json.js";
import {notShown} from "./secret.js";
import {aboveClientPort, whoIs} from "./settings.js";

const pauseMs = 50; // before the second try; doubles up to a second
const pauseMsMax = 1000;
const silenceMs = 4000; // so long a node may be silent before another one is asked; doubles when all were asked
const listenMs = 1000; // a node that holds a request is silent: so often another one finds out whether it hangs
const longestMs = 600000; // so long a node takes at most, whatever it is told
const forTheWayMs = 500; // so much earlier than we the node gives up, and can still say that nothing was done
const atOnce = 16384; // bytes that a connection takes at once: the least that Linux gives one to begin with (tcp_wmem)
const idleMax = 32; // connections that are kept

// When a request is sent again, and for how long each try may take. Knows neither sockets nor a clock.
export class Tries {
  constructor(nodes, untilMs, waitUntilMs, chance = Math.random) {
    Object.assign(this, {nodes, untilMs, waitUntilMs, chance, failed: 0});
  }
  // So long the node may hold the request until there is something to tell.
  waitMs(nowMs) {
    return Math.max(0, this.waitUntilMs - nowMs);
  }
  // So long the node may be silent beside that. It may hang: if there is another one, that is asked soon.
  patienceMs(nowMs) {
    const most = this.toSendMs(nowMs);
    return this.nodes === 1 ? most : Math.min(most, silenceMs * 2 ** Math.floor(this.failed / this.nodes));
  }
  // So long the request may be on its way: half of what is left, if there is another node to ask.
  toSendMs(nowMs) {
    const left = Math.max(this.untilMs - Math.max(nowMs, this.waitUntilMs), 1);
    return Math.min(this.nodes > 1 ? left / 2 : left, longestMs);
  }
  // Before the next try; null if there is no time for one. A node's wish counts when all were asked.
  pauseMs(nowMs, retryAfterMs) {
    let pause = Math.min(pauseMs * 2 ** this.failed, pauseMsMax) * (0.5 + this.chance() / 2);
    this.failed += 1;
    if (this.failed % this.nodes === 0) pause = Math.max(pause, Math.min(retryAfterMs, pauseMsMax));
    return nowMs + pause < this.untilMs ? pause : null;
  }
}

// Resolves after `ms`, or to what `sooner` gives before; rejects at once when the signal says so.
export function sleep(ms, signal, sooner) {
  return new Promise((resolve, reject) => {
    if (signal && signal.aborted) {
      reject(signal.reason);
      return;
    }
    const done = () => {
      clearTimeout(timer);
      if (signal) signal.removeEventListener("abort", stopped);
    };
    const stopped = () => {
      done();
      reject(signal.reason);
    };
    const timer = setTimeout(() => {
      done();
      resolve();
    }, ms);
    if (signal) signal.addEventListener("abort", stopped);
    if (sooner) {
      sooner.then((found) => {
        done();
        resolve(found);
      });
    }
  });
}

// Whether this came from a client port: its answers begin with their size, 1 KiB at most (rpc/README.md).
const isFrame = (bytes) => Boolean(bytes) && bytes.length >= 4 && bytes.readUInt32LE(0) <= 1024;
const wrongPort = (text) => ({error: new Invalid(text, {field: "url"}), wrongPort: true});

// Whether a node gave this answer, and no proxy on the way: the API speaks JSON, but for a backup; metrics and probes do not.
function isOfANode(path, {statusCode, headers}) {
  const type = String(headers["content-type"]).split(";")[0];
  if (statusCode >= 300) return type === "application/problem+json";
  return type === "application/json" || !path.startsWith("/v1") || path.startsWith("/v1/cluster/backup?");
}

export class Transport {
  constructor(settings) {
    this.settings = settings;
    this.first = Math.floor(Math.random() * settings.nodes.length); // stays while that works
    // autoSelectFamily: Node.js 18 tries only the first address of a name without it.
    const kept = {keepAlive: true, maxFreeSockets: idleMax, autoSelectFamily: true};
    this.heard = new Map(); // by node: {at, lives}, when it was last asked whether it lives, and the answer
    this.greeted = new Map(); // by node: true if it speaks plain HTTP, so that a token may go there; or the answer that is to say it
    this.plain = new http.Agent(kept);
    // See settings.js: the purpose of a certificate, not its name.
    const named = settings.tls && settings.tls.ca ? {checkServerIdentity: () => undefined} : {};
    this.secure = new https.Agent({...kept, ...settings.tls, ...named});
  }

  close() {
    this.plain.destroy();
    this.secure.destroy();
  }

  // What the cluster answers. `body`: an object, or a text as it is. `waitMs`: the node may hold the request for so long until
  // there is something to tell; `timeoutMs` is for all else. `signal` ends it, and nobody knows then what became of it.
  async call(method, path, body, {query = {}, headers = {}, timeoutMs = this.settings.timeoutMs, waitMs = 0, signal} = {}) {
    const {nodes} = this.settings;
    const start = performance.now();
    const tries = new Tries(nodes.length, start + waitMs + timeoutMs, start + waitMs);
    let at = this.first % nodes.length;
    let maybeDone = false;
    let heard = null;
    const wrong = new Set(); // nodes whose other port was given
    for (;;) {
      const now = performance.now();
      const held = Math.round(tries.waitMs(now));
      const patience = tries.patienceMs(now);
      const asked = {...query, timeout_ms: Math.round(Math.max(patience - forTheWayMs, patience / 2))};
      let content = body;
      if (waitMs && method === "GET") asked.wait_ms = held;
      else if (waitMs) content = {...body, wait_ms: held};
      const target = `${path}?${Object.entries(asked).map((pair) => pair.map(encodeURIComponent).join("=")).join("&")}`;
      const ms = held + patience;
      const times = {ms, toSendMs: tries.toSendMs(now), listens: ms > silenceMs && nodes.length > 1};
      const answer = await this._try(nodes[at], method, target, content, headers, times, signal);
      if (answer.status >= 200 && answer.status < 300) {
        this.first = at;
        return answer.content();
      }
      const trouble = answer.error || fromAnswer(answer.status, answer.problem());
      if (answer.wrongPort && wrong.add(at).size === nodes.length) throw trouble;
      if (answer.status && answer.status !== 503 && answer.status !== 504) throw trouble;
      if (answer.sent || answer.status === 504) maybeDone = true;
      if (heard === null || !answer.silent) heard = trouble; // silence says less than an earlier error
      const pause = tries.pauseMs(performance.now(), answer.retryAfterMs || 0);
      if (pause === null) {
        const text = `request timed out; last error: ${heard.message}`;
        if (maybeDone && method !== "GET") throw new OutcomeUnknown(text, {type: "unknown"});
        throw new Unavailable(text, {type: "unavailable"});
      }
      await sleep(pause, signal);
      at = (at + 1) % nodes.length;
    }
  }

  // One answer, or {error, sent, silent}. A kept connection that the node had closed is no trouble: a new one is made at once.
  async _try(node, method, target, body, headers, times, signal) {
    const text = body === undefined || typeof body === "string" ? body : textOf(body);
    const all = {...headers, ...whoIs(this.settings)};
    for (;;) {
      const greets = all.Authorization && !node.tls && this.greeted.get(node) !== true;
      const trouble = greets && (await this._greet(node, times, signal));
      const answer = trouble || (await this._send(node, method, target, text, all, times, signal));
      if (answer.error) this.greeted.delete(node);
      if (signal && signal.aborted) throw signal.reason;
      if (answer.refused && node.clientPort) return (await this._checkClientPort(node, signal)) || answer;
      if (!answer.stale || (greets && !trouble)) return answer; // what has just greeted us was no old connection
    }
  }

  // Before a token goes out in clear text: a node answers without it, and a port that speaks TLS does not. Calls that wait share the
  // answer. Null, or what is wrong.
  async _greet(node, {ms}, signal) {
    if (!this.greeted.has(node)) {
      const asked = this._send(node, "GET", "/v1", undefined, {}, {ms: silenceMs}).then((answer) => {
        if (answer.status) this.greeted.set(node, true);
        else this.greeted.delete(node);
        return answer;
      });
      this.greeted.set(node, asked);
    }
    const answer = (await sleep(ms, signal, this.greeted.get(node))) || {sent: true, silent: true};
    if (answer.status) return null;
    return answer.sent && !answer.stale ? {error: new KathikonError(notShown(node)), silent: answer.silent} : answer;
  }

  // Nobody listens where HTTP should be. If the port in KATHIKON_NODES speaks HTTP, it is the wrong one.
  async _checkClientPort({host, tls, clientPort}, signal) {
    const answer = await this._send({host, tls, port: clientPort}, "GET", "/healthz", undefined, {}, {ms: 1000}, signal);
    if (!answer.status) return null;
    const usual = clientPort - aboveClientPort;
    return wrongPort(`${host}:${clientPort} is a node's HTTP port; KATHIKON_NODES needs its client port (${usual} by default)`);
  }

  // Whether the node says anything. All calls that wait share what was found within the last second.
  _lives(node) {
    const known = this.heard.get(node);
    if (known && performance.now() - known.at < listenMs) return known.lives;
    const lives = this._send(node, "GET", "/healthz", undefined, {}, {ms: 2 * listenMs}).then(({status}) => Boolean(status));
    this.heard.set(node, {at: performance.now(), lives});
    return lives;
  }

  // ms: so long the node may be silent. toSendMs: so long the request may be on its way. listens: the node is asked now and then whether
  // it lives.
  _send(node, method, path, text, headers, {ms, toSendMs = ms, listens = false}, signal) {
    if (text !== undefined) {
      headers["Content-Length"] = Buffer.byteLength(text);
      if (!headers["Content-Type"]) headers["Content-Type"] = "application/json";
    }
    const isLong = headers["Content-Length"] > atOnce; // it may be on its way for a while
    return new Promise((resolve) => {
      const options = {host: node.host, port: node.port, method, path, headers};
      const request = node.tls ? https.request({...options, agent: this.secure}) : http.request({...options, agent: this.plain});
      let sent = false;
      const stop = () => request.destroy(new Error("ended"));
      let silent = false;
      const late = () => {
        silent = true;
        request.destroy(new Error("no response"));
      };
      const listen = listens && setInterval(() => this._lives(node).then((lives) => lives || over || late()), listenMs);
      let timer = setTimeout(late, ms);
      let allowed = ms;
      const within = (time) => {
        if (over) return;
        if (time === allowed) {
          timer.refresh(); // cheaper than a new one
          return;
        }
        clearTimeout(timer);
        timer = setTimeout(late, time);
        allowed = time;
      };
      let over = false;
      const done = (answer) => {
        over = true;
        clearTimeout(timer);
        clearInterval(listen);
        if (signal) signal.removeEventListener("abort", stop);
        resolve(answer);
      };
      const failed = (error) => {
        const stale = request.reusedSocket && (error.code === "ECONNRESET" || error.code === "EPIPE");
        const where = `${node.host}:${node.port}`;
        if (isFrame(error.rawPacket)) {
          const usual = node.port + aboveClientPort;
          done(wrongPort(`${where} is a node's client port; use its HTTP port (${usual} by default)`));
        } else {
          const refused = error.code === "ECONNREFUSED";
          done({error: new KathikonError(`${where}: ${error.message || error.code}`), sent, silent, stale, refused});
        }
      };
      if (signal) signal.addEventListener("abort", stop);
      request.on("socket", (socket) => {
        const connected = () => {
          sent = true;
          if (isLong && !request.writableFinished) within(Math.max(ms, toSendMs));
        };
        if (socket.connecting) {
          socket.once(node.tls ? "secureConnect" : "connect", connected);
          socket.once("end", () => this.greeted.delete(node)); // who starts next on this port may speak TLS
        } else connected();
      });
      if (isLong) request.on("finish", () => within(ms));
      request.on("error", failed);
      request.on("response", (response) => {
        const parts = [];
        response.on("data", (part) => {
          parts.push(part);
          within(ms);
        });
        response.on("error", failed);
        response.on("end", () => {
          const {statusCode, statusMessage} = response;
          const what = `HTTP status ${statusCode} (${statusMessage}) did not come from a node`;
          if (isOfANode(path, response)) done(new Answer(response, Buffer.concat(parts)));
          else done({error: new KathikonError(`${node.host}:${node.port}: ${what}`), sent});
        });
      });
      request.end(text);
      if (signal && signal.aborted) stop();
    });
  }
}

class Answer {
  constructor(response, bytes) {
    this.status = response.statusCode;
    this.json = String(response.headers["content-type"]).includes("json");
    this.retryAfterMs = Number(response.headers["retry-after"] || 0) * 1000;
    this.bytes = bytes;
  }
  get text() {
    return this.bytes.toString();
  }
  content() {
    return this.json ? JSON.parse(this.text) : this.text;
  }
  problem() {
    try {
      return JSON.parse(this.text);
    } catch {
      return {title: this.text.slice(0, 200)};
    }
  }
}
