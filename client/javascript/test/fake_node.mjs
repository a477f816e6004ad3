// A scriptable node, and other helpers for tests without a cluster.
import {createServer} from "node:http";
import process from "node:process";
import {setTimeout as sleep} from "node:timers/promises";
import {Client} from "kathikon";

export const factor = Number(process.env.KTH_TIME_FACTOR || 1);
export const hangMs = 60000 * factor;
export const never = new Promise(() => undefined);

// Waits until the condition holds.
export async function until(condition) {
  for (const end = performance.now() + hangMs; !condition(); await sleep(2)) {
    if (performance.now() > end) throw new Error(`timed out waiting for ${condition}`);
  }
}

// Starts a server on loopback that ends with the test, and returns its port.
export async function listen(t, server) {
  const sockets = new Set();
  server.on("connection", (socket) => sockets.add(socket.on("error", () => undefined)));
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return server.address().port;
}

// Starts a node that responds with `respond({method, path, headers, body})`, which returns [status, body, headers] or a
// promise of it. Health checks are only counted. While `isSilent` is set, the node responds to nothing.
export async function fakeNode(t, respond = () => [200, {}]) {
  const node = {requests: [], checks: 0, isSilent: false};
  const server = createServer(async (incoming, response) => {
    let text = "";
    for await (const part of incoming) text += part;
    const request = {method: incoming.method, path: incoming.url.split("?")[0], headers: incoming.headers, body: text && JSON.parse(text)};
    request.timeoutMs = Number(new URL(incoming.url, node.url).searchParams.get("timeout_ms"));
    const isCheck = request.path === "/healthz";
    if (isCheck) node.checks += 1;
    else node.requests.push(request);
    if (node.isSilent) return;
    const [status, body, headers] = isCheck ? [200, {}] : await respond(request);
    response.writeHead(status, {"Content-Type": status < 300 ? "application/json" : "application/problem+json", ...headers}).end(JSON.stringify(body));
  });
  server.keepAliveTimeout = 0; // only the test closes an idle connection
  return Object.assign(node, {url: `http://127.0.0.1:${await listen(t, server)}`});
}

function orderedClientOf(t, nodes, options) {
  const client = new Client({url: nodes.map(({url}) => url).join(), timeoutMs: hangMs, ...options});
  Object.assign(client.transport._route(), {first: 0, nearest: null});
  t.after(() => client.close());
  return client;
}

// Returns a client that tries the nodes in the given order. It sends no health checks, because on a busy machine they
// would move a request away from a healthy node.
export function clientOf(t, nodes, options) {
  const client = orderedClientOf(t, nodes, options);
  client.transport._route().scouts = null;
  return client;
}

// Returns a client that sends health checks. Nothing times out, so only a health check can move a request.
export function checkingClientOf(t, nodes) {
  let ms = hangMs;
  t.after(() => (ms = 0)); // closing the client can start one more check, which must not keep the process alive
  const client = orderedClientOf(t, nodes);
  for (const endpoint of client.transport._route().endpoints) {
    const {send} = endpoint;
    t.mock.method(endpoint, "send", (request, times, signal) => send.call(endpoint, request, {...times, ms}, signal));
  }
  return client;
}
