// The watchdog's program; keeper.js starts it. It renews leases even while a handler blocks the event loop, polls for
// control requests, and reports a crash if the worker's process dies.
//
// The program is a string, because bundlers rewrite functions and do not copy extra files. It therefore cannot contain
// template literals.
export const watchdogProgram = String.raw`
const {parentPort} = require("node:worker_threads");
const {Buffer} = require("node:buffer");
const dns = require("node:dns");
const fs = require("node:fs");
const {isIP} = require("node:net");
const {setTimeout: sleep} = require("node:timers/promises");
const web = {true: require("node:https"), false: require("node:http")};
const plainAgent = new web.false.Agent({keepAlive: true});
const port = parentPort || process;
const parent = process.ppid;
const blockedMs = 5000; // warn when the event loop has been blocked for this long
const hangsMs = 600000; // fail all jobs when it stays blocked for this long
const controlPollMs = 20000; // interval between polls for control requests
const pingMs = 1000; // interval between pings to the worker's event loop
const lateMs = 1000; // the watchdog fails a job this long after its time limit
const crashReportMs = 30000;
const killRoundsMax = 100; // how many times to look for process groups that started while others were being killed
const staggerMs = 500; // the delay before a request also goes to the next node
const slowLookupMs = 100; // after this long, a connection uses the name's last known addresses
const names = new Map(); // by host name: {known, pending}, its last addresses and its pending DNS lookup
const failedAt = new Map(); // by node: the IP address that most recently did not serve a request
const limits = new Map(); // by lease token: {id, at}
const leaders = new Set(); // handler processes, each of which leads a Unix session
const plainHttp = new Set(); // nodes known to use plain HTTP. Only these nodes get the access token without TLS
let settings, route, secureAgent, session, last;
let first = 0; // the node that a new request tries first
let everyMs = controlPollMs;
let beatAt = 0;
let controlPollAt = 0;
let pingAt = 0;
let pingSentAt = 0; // when the ping that awaits a reply was sent, or 0
let warned = false;
let ending = false;

const heard = () => ([pingSentAt, warned, pingAt] = [0, false, now() + pingMs]);
// After a warning, restarts the blocked-loop timer, which then counts toward hangsMs.
const warn = () => ([pingSentAt, warned] = [now(), true]);
// The system's monotonic clock, which the worker also uses.
const now = () => Number(process.hrtime.bigint() / BigInt(1000000));
const notify = (fields) => (parentPort ? parentPort.postMessage(fields) : process.connected && process.send(fields, () => undefined));
const jobsOf = (reply) => JSON.parse(reply.text).jobs;

// Returns the Authorization header, if any. A token file is read every time, as authorization() in secret.js does.
function authorization() {
  const {secret} = settings;
  try {
    const text = secret.file && fs.statSync(secret.file).isFile() ? fs.readFileSync(secret.file, "utf8") : "";
    const token = text.replace(/^\W+|\W+$/g, ""); // without quotes and invisible characters
    if (settings.tokenPattern.test(token)) secret.good = {Authorization: "Bearer " + token};
  } catch {
    // keep the last valid token
  }
  return secret.good || {};
}

const lastKnown = (host) => (names.get(host) || {}).known || route.addresses.get(host);
const mayHaveSeveralAddresses = (host) => (lastKnown(host) ? lastKnown(host).length > 1 : !isIP(host));

// Returns the addresses of a node's host, as lookup.js does. A lookup cannot be cancelled, so requests share a pending
// one. If it is slow or fails, the result is the last known addresses, which may come from the worker.
async function addressesOf(node, hints) {
  if (!names.has(node.host)) names.set(node.host, {known: null, pending: null});
  const name = names.get(node.host);
  const known = () => lastKnown(node.host);
  const lookUp = async () => (name.known = await dns.promises.lookup(node.host, {all: true, hints}));
  name.pending = name.pending || lookUp().finally(() => (name.pending = null));
  if (known()) await Promise.race([name.pending.catch(() => undefined), sleep(slowLookupMs)]);
  else await name.pending;
  const start = known().findIndex(({address}) => address === failedAt.get(node)) + 1;
  return [...known().slice(start), ...known().slice(0, start)];
}

// Returns the "lookup" option for a connection to the node.
const lookupFor = (node) => (host, {all, hints}, callback) =>
  addressesOf(node, hints).then((found) => (all ? callback(null, found) : callback(null, found[0].address, found[0].family)), callback);

// Returns whether the status means that another node should be tried. Status 421 comes from another cluster.
const isUnserved = (status) => status >= 500 || status === 421;

// Steers later requests away from an IP address. Each idle connection to that address would cost another timeout.
function leave(node, agent, remoteAddress) {
  if (remoteAddress) failedAt.set(node, remoteAddress);
  for (const idle of Object.values(agent.freeSockets).flat()) {
    if (idle.remoteAddress === remoteAddress && idle.remotePort === node.port) idle.destroy();
  }
}

// Ends a request that has timed out.
function abandon(node, agent, request) {
  leave(node, agent, (request.socket || {}).remoteAddress);
  request.destroy(new Error("no response"));
}

// Takes the cluster's id, known addresses and TLS files from the worker. New connections use the changed files.
function useRoute({cluster, addresses, tls}) {
  if (!route || ["ca", "cert", "key"].some((file) => tls[file] !== route.tls[file])) {
    secureAgent = new web.true.Agent({keepAlive: true, ...tls, ...(tls.ca && {checkServerIdentity: () => undefined})});
  }
  route = {cluster, addresses, tls};
}

function exchange(node, method, path, text, who, ms) {
  return new Promise((resolve, reject) => {
    const headers = {"Content-Type": "application/json", "Content-Length": Buffer.byteLength(text), ...who};
    if (route.cluster) headers["Kathikon-Cluster"] = route.cluster;
    const agent = node.tls ? secureAgent : plainAgent;
    const options = {host: node.host, port: node.port, method, path, headers, agent, lookup: lookupFor(node), autoSelectFamily: true};
    const failed = (error) => {
      clearTimeout(late);
      plainHttp.delete(node);
      reject(error);
    };
    const request = web[node.tls].request(options, (response) => {
      const parts = [];
      const {socket} = response;
      const {remoteAddress} = socket;
      response.on("data", (part) => parts.push(part));
      response.on("error", failed);
      response.on("end", () => {
        clearTimeout(late);
        const status = response.statusCode;
        if (isUnserved(status)) {
          socket.destroy();
          leave(node, agent, remoteAddress);
        }
        const type = String(response.headers["content-type"]).split(";")[0];
        if (type === (status < 300 ? "application/json" : "application/problem+json")) resolve({status, text: Buffer.concat(parts).toString()});
        else failed(new Error("HTTP status " + status + " did not come from a node"));
      });
    });
    const late = setTimeout(abandon, ms, node, agent, request);
    request.on("socket", (socket) => socket.connecting && ["end", "close"].forEach((event) => socket.once(event, () => plainHttp.delete(node))));
    request.on("error", failed);
    request.end(text);
  });
}

// Sends one request. Before sending the access token without TLS, checks with an anonymous request that the port uses
// plain HTTP, as endpoint.js does.
async function post(node, method, path, text, ms) {
  const who = authorization();
  if (who.Authorization && !node.tls && !plainHttp.has(node)) {
    await exchange(node, "GET", "/v1", "", {}, ms).catch((error) => {
      throw error.code === "ECONNREFUSED" ? error : new Error(node.withheld);
    });
    plainHttp.add(node);
  }
  return exchange(node, method, path, text, who, ms);
}

// Tries each node once, and resolves to the first final response. The next try starts when a try fails or is slow,
// because the watchdog's requests have the same effect if two nodes receive them.
function tryAll(method, path, text, ms) {
  const {nodes} = settings;
  const start = first; // concurrent requests also move the shared index
  let [started, failed, isOver] = [0, 0, false];
  let timer;
  return new Promise((resolve, reject) => {
    const accept = (at, reply) => {
      if (!isOver) first = at;
      isOver = true;
      resolve(reply);
    };
    const tryNext = async () => {
      clearTimeout(timer);
      if (isOver || started === nodes.length) return;
      const at = (start + started++) % nodes.length;
      timer = setTimeout(tryNext, staggerMs);
      try {
        const reply = await post(nodes[at], method, path + "?timeout_ms=" + ms, text, ms + 500);
        if (isUnserved(reply.status)) throw new Error(reply.text);
        accept(at, reply);
      } catch (error) {
        if (++failed === nodes.length) reject(new Error(error.message || error.code));
        else tryNext();
      }
    };
    tryNext();
  });
}

// Sends a request, with retries, and returns the response. Throws once the time is up.
async function send(method, path, body, ms) {
  const until = now() + ms;
  for (let pause = 50; ; pause = Math.min(2 * pause, 1000)) {
    const left = Math.max(until - now(), 1);
    const hasAlternative = settings.nodes.length > 1 || mayHaveSeveralAddresses(settings.nodes[0].host);
    try {
      return await tryAll(method, path, JSON.stringify(body), Math.round(hasAlternative ? Math.min(left, 4000) : left));
    } catch (error) {
      if (now() + pause >= until) throw error;
    }
    await sleep(pause);
  }
}

const fail = (id, token, reason) => send("POST", "/v1/jobs/" + id + "/fail", {token, reason}, crashReportMs);

// Sends a request about the session and returns the response. On failure, notifies the worker and returns null.
async function ask(method, path, body) {
  const sent = now();
  const {id} = session;
  try {
    const reply = await send(method, "/v1/sessions/" + id + path, body, Math.max(everyMs, 1000));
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
  const began = now();
  const {id} = session;
  const reply = await ask("POST", "/heartbeat", {});
  if (reply) notify({...reply, id});
  beatAt = (reply ? now() : began) + everyMs; // a heartbeat that timed out has already used up one interval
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
    fs.writeSync(2, "kathikon: a handler has blocked the event loop for " + Math.round(held / 1000) + " s; move it to a handler module\n");
  }
}

// Returns whether Ctrl+Z or a debugger has suspended the worker. Its leases should then be left to expire.
function isStopped() {
  try {
    return !parentPort && /\) [Tt] /.test(fs.readFileSync("/proc/" + parent + "/stat", "latin1"));
  } catch {
    return false;
  }
}

// Returns the result of an action, or an empty array if the process has exited or the system has no /proc.
function orEmpty(action) {
  try {
    return action();
  } catch {
    return [];
  }
}

// Kills every process group in the handlers' Unix sessions, as killSession() in subprocesses.js does.
function killHandlerProcesses() {
  const statOf = (pid) => orEmpty(() => fs.readFileSync("/proc/" + pid + "/stat", "latin1").split(") ").pop().split(" ", 4).map(Number));
  const groups = new Set(leaders);
  for (let round = 0, killed = 0; round < killRoundsMax && killed < groups.size; round++) {
    for (const group of [...groups].slice(killed)) orEmpty(() => process.kill(-group, "SIGKILL"));
    killed = groups.size;
    for (const [, , group, leader] of orEmpty(() => fs.readdirSync("/proc")).filter(Number).map(statOf)) {
      if (leaders.has(leader)) groups.add(group);
    }
  }
}

// Reports the worker's crash. If one job caused it, fails that job and releases the others.
async function end() {
  if (ending) return;
  ending = true;
  // Close stderr, so that a process reading the worker's stderr from a pipe does not wait for the watchdog.
  fs.closeSync(2);
  fs.openSync(require("node:os").devNull, "w"); // reuses file descriptor 2
  killHandlerProcesses();
  if (session) {
    const path = "/v1/sessions/" + session.id;
    const jobs = jobsOf(await send("POST", path + "/heartbeat", {}, crashReportMs)) || [];
    await Promise.all(jobs.map(({id, token}) => {
      if (last && last.job && id !== last.job) return send("POST", "/v1/jobs/" + id + "/release", {token}, crashReportMs);
      return fail(id, token, last ? last.reason : "the worker's process ended");
    }));
    await send("DELETE", path, {}, crashReportMs);
  }
  process.exit();
}
const gone = () => end().catch(() => process.exit(1));

function tick() {
  // A fork of the worker may hold the IPC channel open. The event loop first reads the worker's last messages.
  const isOrphan = !parentPort && process.ppid !== parent;
  if (isOrphan) setImmediate(gone);
  if (isOrphan || ending || !session || (pingSentAt && now() > pingSentAt + pingMs && isStopped())) return;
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
  if (fields.settings) settings = fields.settings;
  if (fields.route) useRoute(fields.route);
  if ("session" in fields) [session, controlPollAt] = [fields.session, now() + controlPollMs];
  if (fields.everyMs) [everyMs, beatAt] = [fields.everyMs, Math.min(beatAt, now() + fields.everyMs)];
  if (fields.beat) beatAt = Math.min(beatAt, now());
  if (fields.limit) limits.set(fields.limit.token, fields.limit);
  if (fields.ended) limits.delete(fields.ended);
  if (fields.group) leaders.add(fields.group);
  if (fields.noGroup) leaders.delete(fields.noGroup);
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
`;
