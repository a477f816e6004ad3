// HTTP connections, request retries and failover between nodes.
//
// Every request is safe to resend, because the cluster detects repeats. It recognizes a create request by its id, a
// claim by its sequence number, and an outcome by its lease token.
import {Buffer} from "node:buffer";
import http from "node:http";
import https from "node:https";
import {Invalid, KathikonError, OutcomeUnknown, Unavailable, fromResponse} from "./errors.js";
import {textOf} from "./json.js";
import {tokenWithheld} from "./secret.js";
import {httpPortOffset, authHeader} from "./settings.js";
import {addressOf} from "./typed.js";

const pauseMs = 50; // initial retry backoff; doubles up to pauseMsMax
const pauseMsMax = 1000;
// How long to wait for a response before trying another node. The time doubles whenever all nodes have been tried.
const responseTimeoutMs = 4000;
const livenessMs = 1000; // interval between liveness probes during a long poll
const maxMs = 600000; // the longest timeout that a node accepts
// The timeout sent to the node is this much shorter than the client's timeout, so that the node has time to report that
// the request had no effect.
const transitMarginMs = 500;
const sendBufferBytes = 16384; // a body up to this size fits in Linux's default socket send buffer (tcp_wmem)
const idleMax = 32; // maximum idle connections per node

// The retry policy for one request: backoff and per-try timeouts. It does no I/O and reads no clock.
export class RetryPolicy {
  constructor(nodes, untilMs, waitUntilMs, rand = Math.random) {
    Object.assign(this, {nodes, untilMs, waitUntilMs, rand, failed: 0});
  }
  // Returns the remaining long-poll time.
  waitMs(nowMs) {
    return Math.max(0, this.waitUntilMs - nowMs);
  }
  // Returns the response timeout, excluding long-poll time. It is short if there is another node to try.
  receiveMs(nowMs) {
    const most = this.toSendMs(nowMs);
    return this.nodes === 1 ? most : Math.min(most, responseTimeoutMs * 2 ** Math.floor(this.failed / this.nodes));
  }
  // Returns the send timeout: the time remaining, or half of it if there is another node to try.
  toSendMs(nowMs) {
    const left = Math.max(this.untilMs - Math.max(nowMs, this.waitUntilMs), 1);
    return Math.min(this.nodes > 1 ? left / 2 : left, maxMs);
  }
  // Returns the backoff before the next try, or null if time has run out. A Retry-After header is honored only after
  // every node has been tried.
  pauseMs(nowMs, retryAfterMs) {
    let pause = Math.min(pauseMs * 2 ** this.failed, pauseMsMax) * (0.5 + this.rand() / 2);
    this.failed += 1;
    if (this.failed % this.nodes === 0) pause = Math.max(pause, Math.min(retryAfterMs, pauseMsMax));
    return nowMs + pause < this.untilMs ? pause : null;
  }
}

// Resolves after `ms`, or earlier with the value of the promise `sooner`. Rejects when the signal is aborted.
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

// Returns whether the bytes came from a node's binary client port instead of its HTTP port. Responses from the client
// port start with a length field of at most 1,024 (see rpc/README.md).
const isFrame = (bytes) => Boolean(bytes) && bytes.length >= 4 && bytes.readUInt32LE(0) <= 1024;
const wrongPort = (text) => ({error: new Invalid(text, {field: "url"}), wrongPort: true});

// Returns whether the response came from a node rather than a proxy. A node responds with JSON, except for backups,
// metrics and health checks.
function isFromNode(path, {statusCode, headers}) {
  const type = String(headers["content-type"]).split(";")[0];
  if (statusCode >= 300) return type === "application/problem+json";
  return type === "application/json" || !path.startsWith("/v1") || path.startsWith("/v1/cluster/backup?");
}

export class Transport {
  constructor(settings) {
    this.settings = settings;
    this.first = Math.floor(Math.random() * settings.nodes.length); // the node to try first; changes only on failure
    // Without autoSelectFamily, Node.js 18 tries only the first address of a host name.
    const kept = {keepAlive: true, maxFreeSockets: idleMax, autoSelectFamily: true};
    this.probes = new Map(); // by node: {at, alive}, the time and result of the last liveness probe
    this.plainHttp = new Map(); // by node: true once confirmed to use plain HTTP, or the pending probe
    this.plain = new http.Agent(kept);
    // With the cluster's CA, skip the host name check; see readTls() in settings.js.
    const named = settings.tls && settings.tls.ca ? {checkServerIdentity: () => undefined} : {};
    this.secure = new https.Agent({...kept, ...settings.tls, ...named});
  }

  close() {
    this.plain.destroy();
    this.secure.destroy();
  }

  // Sends a request, with retries, and returns the decoded response. `body` is an object or a raw string. `waitMs` is
  // the long-poll time, which does not count toward `timeoutMs`. If `signal` aborts, the outcome is unknown.
  async call(method, path, body, {query = {}, headers = {}, timeoutMs = this.settings.timeoutMs, waitMs = 0, signal} = {}) {
    const {nodes} = this.settings;
    const start = performance.now();
    const tries = new RetryPolicy(nodes.length, start + waitMs + timeoutMs, start + waitMs);
    let at = this.first % nodes.length;
    let maybeDone = false;
    let lastError = null;
    const wrong = new Set(); // nodes configured with the wrong port
    for (;;) {
      const now = performance.now();
      const held = Math.round(tries.waitMs(now));
      const responseMs = tries.receiveMs(now);
      const asked = {...query, timeout_ms: Math.round(Math.max(responseMs - transitMarginMs, responseMs / 2))};
      let content = body;
      if (waitMs && method === "GET") asked.wait_ms = held;
      else if (waitMs) content = {...body, wait_ms: held};
      const target = `${path}?${Object.entries(asked).map((pair) => pair.map(encodeURIComponent).join("=")).join("&")}`;
      const ms = held + responseMs;
      const times = {ms, toSendMs: tries.toSendMs(now), checksLiveness: ms > responseTimeoutMs && nodes.length > 1};
      const reply = await this._try(nodes[at], method, target, content, headers, times, signal);
      if (reply.status >= 200 && reply.status < 300) {
        this.first = at;
        return reply.content();
      }
      const failure = reply.error || fromResponse(reply.status, reply.problem());
      if (reply.wrongPort && wrong.add(at).size === nodes.length) throw failure;
      if (reply.status && reply.status !== 503 && reply.status !== 504) throw failure;
      if (reply.sent || reply.status === 504) maybeDone = true;
      if (reply.resend && performance.now() < tries.untilMs) continue;
      if (lastError === null || !reply.silent) lastError = failure; // prefer an earlier error to a timeout
      const pause = tries.pauseMs(performance.now(), reply.retryAfterMs || 0);
      if (pause === null) {
        const text = `request timed out; last error: ${lastError.message}`;
        if (maybeDone && method !== "GET") throw new OutcomeUnknown(text, {type: "unknown"});
        throw new Unavailable(text, {type: "unavailable"});
      }
      await sleep(pause, signal);
      at = (at + 1) % nodes.length;
    }
  }

  // Sends one try to one node and returns the response or {error, sent, silent}. If a pooled connection fails,
  // retries a GET immediately and sets `resend` for a write. Usually the node had closed the idle connection,
  // but the node may also have applied the write and then died.
  async _try(node, method, target, body, headers, times, signal) {
    const text = body === undefined || typeof body === "string" ? body : textOf(body);
    const all = {...headers, ...authHeader(this.settings)};
    for (;;) {
      const needsProbe = all.Authorization && !node.tls && this.plainHttp.get(node) !== true;
      const failure = needsProbe && (await this._probePlainHttp(node, times, signal));
      const reply = failure || (await this._send(node, method, target, text, all, times, signal));
      if (reply.error) this.plainHttp.delete(node);
      if (signal && signal.aborted) throw signal.reason;
      if (reply.refused && node.clientPort) return (await this._checkClientPort(node, signal)) || reply;
      if (!reply.stale || (needsProbe && !failure)) return reply; // the probe's connection cannot be stale
      if (!failure && method !== "GET") return {...reply, resend: true};
    }
  }

  // Checks with an anonymous request that the port uses plain HTTP, before the access token is sent without TLS.
  // Concurrent calls share one probe. Returns null if a node responds, and otherwise the failure.
  async _probePlainHttp(node, {ms}, signal) {
    if (!this.plainHttp.has(node)) {
      const asked = this._send(node, "GET", "/v1", undefined, {}, {ms: responseTimeoutMs}).then((reply) => {
        if (reply.status) this.plainHttp.set(node, true);
        else this.plainHttp.delete(node);
        return reply;
      });
      this.plainHttp.set(node, asked);
    }
    const reply = (await sleep(ms, signal, this.plainHttp.get(node))) || {sent: true, silent: true};
    if (reply.status) return null;
    return reply.sent && !reply.stale ? {error: new KathikonError(tokenWithheld(node)), silent: reply.silent} : reply;
  }

  // After a refused connection, returns an error if the port in KATHIKON_NODES is really the HTTP port.
  async _checkClientPort({host, tls, clientPort}, signal) {
    const reply = await this._send({host, tls, port: clientPort}, "GET", "/healthz", undefined, {}, {ms: 1000}, signal);
    if (!reply.status) return null;
    const usual = clientPort - httpPortOffset;
    return wrongPort(`${addressOf({host, port: clientPort})} is a node's HTTP port; KATHIKON_NODES needs its client port (${usual} by default)`);
  }

  // Resolves to whether the node responds to a probe. All waiting calls share the result for one second.
  _isAlive(node) {
    const known = this.probes.get(node);
    if (known && performance.now() - known.at < livenessMs) return known.alive;
    const alive = this._send(node, "GET", "/healthz", undefined, {}, {ms: 2 * livenessMs}).then(({status}) => Boolean(status));
    this.probes.set(node, {at: performance.now(), alive});
    return alive;
  }

  // Performs one HTTP exchange. `ms` is the receive timeout and `toSendMs` the send timeout. With `checksLiveness`, probes the
  // node periodically while waiting.
  _send(node, method, path, text, headers, {ms, toSendMs = ms, checksLiveness = false}, signal) {
    if (text !== undefined) {
      headers["Content-Length"] = Buffer.byteLength(text);
      if (!headers["Content-Type"]) headers["Content-Type"] = "application/json";
    }
    const isLong = headers["Content-Length"] > sendBufferBytes; // a large body may take a while to send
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
      const listen = checksLiveness && setInterval(() => this._isAlive(node).then((alive) => alive || over || late()), livenessMs);
      let timer = setTimeout(late, ms);
      let allowed = ms;
      const within = (time) => {
        if (over) return;
        if (time === allowed) {
          timer.refresh(); // cheaper than creating a timer
          return;
        }
        clearTimeout(timer);
        timer = setTimeout(late, time);
        allowed = time;
      };
      let over = false;
      const done = (reply) => {
        over = true;
        clearTimeout(timer);
        clearInterval(listen);
        if (signal) signal.removeEventListener("abort", stop);
        resolve(reply);
      };
      const failed = (error) => {
        const stale = request.reusedSocket && (error.code === "ECONNRESET" || error.code === "EPIPE");
        const where = addressOf(node);
        if (isFrame(error.rawPacket)) {
          const usual = node.port + httpPortOffset;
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
          // The next server on this port may use TLS. Node.js 26 closes an idle socket without an "end" event.
          for (const event of ["end", "close"]) socket.once(event, () => this.plainHttp.delete(node));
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
          if (isFromNode(path, response)) done(new Reply(response, Buffer.concat(parts)));
          else done({error: new KathikonError(`${addressOf(node)}: ${what}`), sent});
        });
      });
      request.end(text);
      if (signal && signal.aborted) stop();
    });
  }
}

class Reply {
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
