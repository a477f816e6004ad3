// Latency-based node selection. While a client is in use, it times its nodes in the background, and moves to a node that
// is twice as near. Clients that are equally far from all nodes stay spread over them. The same probes find the leader.
import {Endpoint} from "./connections.js";
import {invites} from "./leader.js";

const firstMs = 1000; // a program that uses its client for less time sends no probes
const everyMs = 60000; // the interval quadruples up to this time, because a survey can fail while a program starts
const confirmations = 3; // a busy node can seem distant, so this many surveys must confirm the current node
const stride = 10; // after that, only one interval in so many has a survey
const nearMs = 0.5; // no node can be noticeably nearer than this
const probes = 3; // per node; the first one also connects
const probeMs = 2000; // timeout of one probe

export class Nearest {
  // headers(): returns the headers for a probe.
  // move(from, to): receives the indexes of the current endpoint and of a nearer one.
  constructor(endpoints, headers, move) {
    Object.assign(this, {endpoints, headers, move, dueAt: null, intervalMs: firstMs, closing: new AbortController(), at: null});
    this.streak = 0; // the intervals since the client changed its node or a node failed a survey
  }

  // Starts a survey if one is due. `at` is the index of the client's home endpoint.
  noteSuccess(at, now) {
    if (this.dueAt === null) this.dueAt = now + firstMs;
    if (now < this.dueAt) return;
    this.intervalMs = Math.min(4 * this.intervalMs, everyMs);
    this.dueAt = now + this.intervalMs;
    this.streak = at === this.at ? this.streak + 1 : 1;
    this.at = at;
    if (this.streak > confirmations && this.streak % stride !== confirmations) return;
    this._survey(at, this.closing.signal).catch(() => (this.streak = 0)); // the client keeps its node
  }

  // Looks for another endpoint that invites this client, and reports it to `leader`.
  async search(home, leader) {
    const {signal} = this.closing;
    for (const [at, endpoint] of this.endpoints.entries()) {
      const ms = at === home ? Infinity : await this._time(endpoint, signal, invites);
      if (ms === Infinity) continue;
      leader.noteFound(at, ms, home, await this._time(this.endpoints[home], signal));
      return;
    }
  }

  close() {
    this.closing.abort();
    this.closing = new AbortController(); // a closed client can be used again
  }

  async _survey(at, signal) {
    const current = this.endpoints[at];
    const own = await this._time(current, signal);
    if (own < nearMs || own === Infinity) return;
    const times = [];
    for (const endpoint of this.endpoints) times.push(endpoint === current ? own : await this._time(endpoint, signal));
    const best = Math.min(...times);
    // This process may have been busy during the first measurement.
    if (2 * best < own && 2 * best < (await this._time(current, signal))) this.move(at, times.indexOf(best));
  }

  // Returns a node's shortest response time on a separate connection, or Infinity if the node is not ready or its reply is not wanted.
  async _time({node, certificates, knowsCluster}, signal, isWanted = () => true) {
    const endpoint = new Endpoint(node, certificates, knowsCluster);
    let best = Infinity;
    try {
      for (let i = 0; i < probes; i++) {
        const start = performance.now();
        const reply = await endpoint.send({method: "GET", target: "/readyz", headers: this.headers()}, {ms: probeMs, isBackground: true}, signal);
        if (reply.status !== 200) {
          this.streak = 0;
          return Infinity;
        }
        if (!isWanted(reply)) return Infinity;
        best = Math.min(best, performance.now() - start);
      }
      return best;
    } finally {
      endpoint.close();
    }
  }
}
