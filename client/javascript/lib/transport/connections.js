// One node's address: its connection pool, and single tries of a request.
//
// A try resolves to a reply, {status, headers, body, address}, or to a failure, {error}, with these flags:
// - sent: the node may have received the request.
// - silent: the node did not respond in time.
// - stale: a pooled connection was closed, usually because it had been idle.
// - wrongPort: the address names the node's other port.
// - better: the endpoint that responded while this one was silent.
import {httpPortOffset} from "../base/settings.js";
import {sleep} from "../base/sleep.js";
import {addressOf} from "../base/typed.js";
import {Invalid, KathikonError} from "../errors.js";
import {NotHttp, encodeRequest} from "./http1.js";
import {confirmRejection, mayHaveSeveralAddresses} from "./resolver.js";
import {Connection} from "./streams.js";

const idleMax = 256; // maximum idle connections
const freshMs = 2000; // a firewall may have dropped a connection that has been idle for longer
const plainCheckMs = 4000; // timeout of the check for plain HTTP
const portCheckMs = 1000; // timeout of the check for the wrong port

// Returns whether the bytes came from a node's binary client port instead of its HTTP port. Responses from the client
// port start with a length field of at most 1,024 (see rpc/README.md).
const isFrame = (bytes) => bytes.length >= 4 && bytes.readUInt32LE(0) <= 1024;
const wrongPort = (text) => ({error: new Invalid(text, {field: "url"}), wrongPort: true});

// Returns whether the response came from a node rather than a proxy. A node responds with JSON, except for backups,
// metrics and health checks. A 404 can end a lease or a session, so it must also have a node's problem type.
function isFromNode(target, {status, headers, body}) {
  const type = String(headers.get("content-type")).split(";")[0];
  if (status >= 300) return type === "application/problem+json" && (status !== 404 || /"type":\s*"urn:kathikon:/.test(body));
  return type === "application/json" || !target.startsWith("/v1") || target.startsWith("/v1/cluster/backup?");
}

export class Endpoint {
  // knowsCluster(): returns whether the client has a cluster id to send.
  constructor(node, certificates, knowsCluster) {
    Object.assign(this, {node, certificates, knowsCluster, connections: new Set(), idle: []});
    this.heardAt = -Infinity; // when the node last sent anything
    this.failedAddress = undefined; // the IP address that most recently did not serve a request
    this.heardFrom = undefined; // the IP address that last sent anything
    this.plainHttp = null; // true once the node is known to use plain HTTP, or the pending check
  }

  close() {
    for (const connection of this.connections) connection.close();
  }

  closeIdle() {
    for (const connection of this.idle.splice(0)) connection.close();
  }

  // Closes the idle connections that may be dead, before a try that leaves no time to recover from one.
  keepFresh() {
    while (this.idle.length > 0 && performance.now() - this.idle[0].heardAt > freshMs) this.idle.shift().close();
  }

  // Steers later requests away from the address that responded last, if the host has other addresses.
  leaveAddress() {
    if (!mayHaveSeveralAddresses(this.node.host)) return;
    this.failedAddress = this.heardFrom;
    this.closeIdle();
  }

  // Handles a reply from another cluster at an IP address. Returns that cluster's id, or undefined if the address may be
  // outdated. The next connection repeats the lookup.
  rejectedBy(cluster, address) {
    this.failedAddress = address;
    this.closeIdle();
    return confirmRejection(this.node.host, address, cluster) ? cluster : undefined;
  }

  // Tries a request, {method, target, headers, body}. If a pooled connection fails, repeats a GET immediately and sets
  // `resend` for a write, because the node may have applied the write and then died. Rejects if `signal` aborts.
  async send(request, times, signal) {
    for (;;) {
      const needsCheck = request.headers.Authorization && !this.node.tls && this.plainHttp !== true;
      const failure = needsCheck && (await this._checkPlainHttp(times, signal));
      const reply = failure || (await this._exchange(request, times, signal));
      if (signal?.aborted) throw signal.reason;
      if (reply.refused && this.node.clientPort) return (await this._checkClientPort(signal)) || reply;
      if (!reply.stale || (needsCheck && !failure)) return reply; // the check's connection cannot be stale
      if (!failure && request.method !== "GET") return {...reply, resend: true};
    }
  }

  // Checks with an anonymous request that the port uses plain HTTP, before the access token is sent without TLS.
  // Concurrent calls share one check. Returns null if a node responds, and otherwise the failure.
  async _checkPlainHttp({ms, watch}, signal) {
    if (!this.plainHttp) {
      this.plainHttp = this._exchange({method: "GET", target: "/v1"}, {ms: Math.min(ms, plainCheckMs), watch}).then((reply) => {
        this.plainHttp = reply.status ? true : null;
        return reply;
      });
    }
    const reply = (await sleep(ms, signal, this.plainHttp)) || {sent: true, silent: true};
    if (reply.status) return null;
    const {sent, ...failure} = reply; // the caller's own request was not sent
    const text = `${addressOf(this.node)} did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://`;
    return sent && !reply.stale ? {...failure, error: new KathikonError(text)} : failure;
  }

  // After a refused connection, returns a failure if the port in KATHIKON_NODES is really the HTTP port.
  async _checkClientPort(signal) {
    const other = new Endpoint({...this.node, port: this.node.clientPort}, this.certificates, this.knowsCluster);
    const reply = await other._exchange({method: "GET", target: "/healthz"}, {ms: portCheckMs}, signal);
    other.close();
    if (!reply.status) return null;
    const usual = other.node.port - httpPortOffset;
    return wrongPort(`${addressOf(other.node)} is a node's HTTP port; KATHIKON_NODES needs its client port (${usual} by default)`);
  }

  _connect() {
    const onClose = (connection) => {
      this.connections.delete(connection);
      if (this.idle.includes(connection)) this.idle.splice(this.idle.indexOf(connection), 1);
      if (this.plainHttp === true) this.plainHttp = null; // the next server on this port may use TLS
    };
    const onData = () => {
      this.heardAt = connection.heardAt = performance.now();
      this.heardFrom = connection.socket.remoteAddress;
    };
    const options = {onData, onClose, failedAddress: this.failedAddress, knowsCluster: this.knowsCluster()};
    const connection = new Connection(this.node, this.certificates, options);
    this.connections.add(connection);
    return connection;
  }

  // Performs one HTTP exchange. `ms` is the receive timeout and `uploadMs` the time until an upload's response.
  // `watch(leave)` starts to watch the node for silence, and returns a function that stops watching.
  // With `isBackground`, waiting for the response does not keep the process alive.
  _exchange(request, {ms, uploadMs, watch, isBackground}, signal) {
    if (signal?.aborted) return {error: signal.reason};
    const text = encodeRequest(this.node, request);
    const isReused = this.idle.length > 0;
    const connection = this.idle.pop() || this._connect();
    return new Promise((resolve) => {
      const flags = {sent: false, silent: false, better: undefined};
      const leave = (better) => {
        Object.assign(flags, {silent: true, better});
        this.failedAddress = connection.socket.remoteAddress || connection.firstAddress || this.failedAddress;
        connection.close(new Error("no response"));
      };
      let timer = setTimeout(leave, ms);
      const allow = (time) => {
        clearTimeout(timer);
        timer = setTimeout(leave, time);
      };
      const stop = () => connection.close(new Error("ended"));
      signal?.addEventListener("abort", stop);
      const unwatch = watch?.(leave);
      connection.send(request.method, text, {
        onSending: () => {
          flags.sent = true;
          if (uploadMs) allow(Math.max(ms, uploadMs));
        },
        onData: () => allow(ms),
        onDone: (error, response) => {
          clearTimeout(timer);
          unwatch?.();
          signal?.removeEventListener("abort", stop);
          if (connection.isOpen && this.idle.push(connection) > idleMax) this.idle[0].close();
          resolve(error ? this._failureOf(error, isReused, flags) : this._replyOf(request, response, connection));
        },
      });
      if (isBackground) for (const handle of [timer, connection.socket]) handle.unref();
    });
  }

  _replyOf({target}, response, {socket}) {
    const {status, reason} = response;
    if (isFromNode(target, response)) return Object.assign(response, {address: socket.remoteAddress});
    if (this.plainHttp === true) this.plainHttp = null;
    return {error: new KathikonError(`${addressOf(this.node)}: HTTP status ${status} (${reason}) did not come from a node`), sent: true};
  }

  _failureOf(error, isReused, flags) {
    const where = addressOf(this.node);
    if (error instanceof NotHttp && isFrame(error.bytes)) {
      return wrongPort(`${where} is a node's client port; use its HTTP port (${this.node.port + httpPortOffset} by default)`);
    }
    if (flags.silent) this.closeIdle(); // they lead to the same silent machine
    const stale = isReused && (error.code === "ECONNRESET" || error.code === "EPIPE");
    // A node delays its response to a failed login.
    const advice = flags.sent && flags.silent && !this.knowsCluster() ? "; the access token may be missing or wrong" : "";
    return {error: new KathikonError(`${where}: ${error.message || error.code}${advice}`), ...flags, stale, refused: error.code === "ECONNREFUSED"};
  }
}
