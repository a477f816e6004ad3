// Latency-based node selection. While a client is in use, it times its nodes in the background, and moves to a node that
// is twice as near. Clients that are equally far from all nodes stay spread over them.
import {Endpoint} from "./connections.js";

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
    Object.assign(this, {endpoints, headers, move, dueAt: null, intervalMs: firstMs, survey: null, at: null});
    this.streak = 0; // the intervals since the client changed its node or a node failed a survey
  }

  // Starts a survey if one is due. `at` is the index of the endpoint that has just served a request.
  noteSuccess(at, now) {
    if (this.dueAt === null) this.dueAt = now + firstMs;
    if (now < this.dueAt) return;
    this.intervalMs = Math.min(4 * this.intervalMs, everyMs);
    this.dueAt = now + this.intervalMs;
    this.streak = at === this.at ? this.streak + 1 : 1;
    this.at = at;
    if (this.streak > confirmations && this.streak % stride !== confirmations) return;
    this.survey = this.survey || new AbortController();
    this._survey(at, this.survey.signal).catch(() => (this.streak = 0)); // the client keeps its node
  }

  close() {
    if (this.survey) this.survey.abort();
    this.survey = null;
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

  // Returns a node's shortest response time on a separate connection, or Infinity if the node is not ready.
  async _time({node, certificates, knowsCluster}, signal) {
    const endpoint = new Endpoint(node, certificates, knowsCluster);
    let best = Infinity;
    try {
      for (let i = 0; i < probes; i++) {
        const start = performance.now();
        const {status} = await endpoint.send({method: "GET", target: "/readyz", headers: this.headers()}, {ms: probeMs, isBackground: true}, signal);
        if (status !== 200) {
          this.streak = 0;
          return Infinity;
        }
        best = Math.min(best, performance.now() - start);
      }
      return best;
    } finally {
      endpoint.close();
    }
  }
}
