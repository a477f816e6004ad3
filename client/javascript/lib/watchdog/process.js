// The watchdog's program; supervisor.js starts it. It renews leases even while a handler blocks the event loop, and
// reports a crash if the worker's process dies.
//
// The worker runs the copy in program.js. After changing this module or one that it imports, run `make js-watchdog`.
import fs from "node:fs";
import {devNull} from "node:os";
import process from "node:process";
import {setImmediate} from "node:timers";
import {parentPort} from "node:worker_threads";
import {now} from "../base/clock.js";
import {Certificates} from "../base/tls.js";
import {seed} from "../transport/resolver.js";
import {Transport} from "../transport/transport.js";
import {crashReport} from "./crash_rule.js";
import {isSuspended, killSession} from "./subprocesses.js";
import {WatchedSession} from "./watched_session.js";

const port = parentPort || process;
const parent = process.ppid;
const blockedMs = 5000; // warn when the event loop has been blocked for this long
const hangsMs = 600000; // fail all jobs when it stays blocked for this long
const tickMs = 200;
const pingMs = 1000; // interval between pings to the worker's event loop
const lookupMs = 10000; // a job of an unreachable cluster delays the crash reports to other clusters by this long
const leaders = new Set(); // handler processes, each of which leads a Unix session
let clients = []; // for each of the worker's clients: {transport, workerCluster}
let pools = []; // for each of the worker's pools: WatchedSession
let crash = {}; // what the worker has said about its crash; see crash_rule.js
let clockOffsetMs = -Infinity; // how far the worker's clock is ahead; each message gives a lower bound
let pingAt = 0;
let pingSentAt = 0; // when the ping that awaits a reply was sent, or 0
let warned = false;
let ending = false;

const workerNow = () => now() + clockOffsetMs;
const heard = () => ([pingSentAt, warned, pingAt] = [0, false, now() + pingMs]);
const notify = (fields) => (parentPort ? parentPort.postMessage(fields) : process.connected && process.send(fields, () => undefined));
const openSessions = () => pools.filter(({session}) => session);

function configure({settings, clientOfPool}) {
  clients = settings.map((one) => ({transport: new Transport({...one, tls: new Certificates({})})}));
  pools = clientOfPool.map((at, pool) => new WatchedSession(clients[at].transport, (fields) => notify({...fields, pool}), workerNow));
}

// Takes the cluster's id, the hosts' known addresses and the TLS files from one of the worker's clients.
function useRoute(client, {cluster, addresses, tls}) {
  if (cluster !== client.workerCluster) client.transport.cluster = client.workerCluster = cluster;
  for (const [host, known] of addresses) seed(host, known);
  client.transport.settings.tls.replace(tls);
}

// Pings the worker's event loop. Warns once if the loop is blocked, and fails all jobs if it stays blocked.
function watchLoop() {
  if (!pingSentAt && now() >= pingAt) {
    pingSentAt = now();
    notify({ask: true});
  }
  const held = pingSentAt ? now() - pingSentAt : 0;
  if (held < (warned ? hangsMs : blockedMs)) return;
  const hangs = warned;
  [pingSentAt, warned] = [now(), true]; // the time now counts toward hangsMs
  let isLogged = false;
  const check = async (watched) => {
    const jobs = await watched.beat();
    if (hangs) for (const {id, token} of jobs) watched.fail(id, token, "the worker hangs");
    else if (jobs.length > 0 && !isLogged) {
      isLogged = true;
      fs.writeSync(2, "kathikon: a handler has blocked the event loop for " + Math.round(held / 1000) + " s; move it to a handler module\n");
    }
  };
  for (const watched of openSessions()) check(watched).catch((error) => watched.notify({trouble: error.message}));
}

// Returns the records of these jobs by id. The first cluster that has a job decides, so an unreachable one delays no other.
async function historiesOf(ids) {
  const transports = [...new Set(openSessions().map(({transport}) => transport))];
  const lookUp = (id) => Promise.any(transports.map((one) => one.call("GET", `/v1/jobs/${id}`, undefined, {timeoutMs: lookupMs})));
  return Object.fromEntries(await Promise.all(ids.map(async (id) => [id, await lookUp(id).catch(() => undefined)])));
}

// Reports the worker's crash to all of its clusters in parallel.
async function end() {
  if (ending) return;
  ending = true;
  // Close stderr, so that a process reading the worker's stderr from a pipe does not wait for the watchdog.
  fs.closeSync(2);
  fs.openSync(devNull, "w"); // reuses file descriptor 2
  for (const leader of leaders) killSession(leader);
  const renewals = setInterval(() => openSessions().forEach((watched) => watched.beatIfDue()), tickMs); // lookups can outlast a lease
  const {needs = []} = crashReport(crash);
  const report = crashReport(crash, await historiesOf(needs));
  clearInterval(renewals);
  await Promise.allSettled(openSessions().map((watched) => watched.reportCrash(report)));
  process.exit();
}
const gone = () => end().catch(() => process.exit(1));

function tick() {
  // A fork of the worker may hold the IPC channel open. The event loop first reads the worker's last messages.
  const isOrphan = !parentPort && process.ppid !== parent;
  if (isOrphan) setImmediate(gone);
  if (isOrphan || ending || openSessions().length === 0) return;
  if (!parentPort && pingSentAt && now() > pingSentAt + pingMs && isSuspended(parent)) return; // let its leases expire
  watchLoop();
  for (const watched of openSessions()) watched.tick();
}

port.on("message", (fields) => {
  if (fields.settings) configure(fields);
  if (fields.time) clockOffsetMs = Math.max(clockOffsetMs, fields.time - now());
  // A restarted watchdog can get messages before its settings. The worker then sends its whole state again.
  if (fields.routes) clients.forEach((client, at) => useRoute(client, fields.routes[at]));
  if (pools[fields.pool]) pools[fields.pool].receive(fields);
  if (fields.group) leaders.add(fields.group);
  if (fields.noGroup) leaders.delete(fields.noGroup);
  if (fields.crash) crash = fields.crash;
  if (fields.heard) heard();
  if (fields.bye) process.exit();
});
if (!parentPort) {
  process.on("disconnect", gone).on("error", gone); // Deno emits an error if the worker left a message unread
  for (const name of ["SIGTERM", "SIGINT", "SIGHUP", "SIGUSR2"]) process.on(name, () => undefined); // nodemon sends SIGUSR2
}
setInterval(tick, tickMs);
notify({ready: true});
