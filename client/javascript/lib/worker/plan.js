// Divides a worker's queues among its pools. It does no I/O.
import {isPlain} from "../base/json.js";
import {addressOf, countOf} from "../base/typed.js";
import {isEquivalent, sharesCluster} from "../transport/routing.js";

export const defaultConcurrency = 4;
const poolsMax = 64;

export const nameOf = (entry) => String(entry).replace(/=\d+$/, ""); // without the weight

// Validates the option `concurrency`, and returns a number or a Map from queue names to numbers.
export function concurrencyOf(option) {
  if (!option || !isPlain(option)) return countOf(option, "concurrency", 1);
  return new Map(Object.entries(option).map(([name, value]) => {
    if (!name || name !== nameOf(name)) throw new TypeError(`concurrency: ${JSON.stringify(name)} is not a queue name`);
    return [name, countOf(value, `concurrency.${name}`, 1)];
  }));
}

// Returns one client for each cluster and user. It prefers more addresses, which survive more failures.
function distinct(clients) {
  const all = [...new Set(clients)].sort((one, other) => other.transport.settings.nodes.length - one.transport.settings.nodes.length);
  return all.filter((client) => all.find((other) => isEquivalent(client, other)) === client);
}

// Returns each pool's {client, queues, optional, exclusive, concurrency}, given the worker's options and each task's {client, queue}.
export function planPools({client: ownClient, queues: listed, concurrency}, tasks) {
  const [named, others] = concurrency instanceof Map ? [concurrency, defaultConcurrency] : [new Map(), concurrency];
  const served = tasks.filter(({queue}) => !listed || listed.some((entry) => nameOf(entry) === queue)).map(({client}) => client);
  const elsewhere = served.filter((client) => !sharesCluster(client, ownClient));
  const pools = [];
  for (const entry of listed || new Set([...tasks.map(({queue}) => queue), ...named.keys()])) {
    const name = nameOf(entry);
    const only = named.has(name) ? name : null;
    const clients = tasks.filter(({queue}) => queue === name).map(({client}) => client);
    // Any task that the worker serves can have jobs in a queue that is no task's default.
    const candidates = clients.length > 0 ? clients : [ownClient, ...elsewhere];
    const isExclusive = named.has(name) || clients.length === 0;
    for (const client of isExclusive ? distinct(candidates) : new Set(candidates)) {
      let pool = pools.find((one) => one.client === client && one.only === only);
      if (!pool) pools.push((pool = {client, only, queues: [], optional: [], exclusive: [], concurrency: named.get(name) || others}));
      pool.queues.push(entry);
      if (isExclusive) pool.exclusive.push(name);
      if (clients.length === 0 && elsewhere.includes(client)) pool.optional.push(entry);
    }
  }
  if (pools.filter(({queues, optional}) => queues.length > optional.length).length > poolsMax) {
    throw new RangeError(`the worker needs ${pools.length} pools, and the limit is ${poolsMax}; name fewer queues in concurrency, or let tasks share clients`);
  }
  for (const pool of pools) if (!listed && pool.queues.length > 1) pool.queues = pool.queues.map((name) => `${name}=1`);
  return pools.length > 0 ? pools : [{client: ownClient, queues: listed, concurrency: others}];
}

// Returns a warning for each queue in `concurrency` that may be misspelled, and for each task's cluster that no pool serves
// although a listed queue may have its jobs there.
export function warningsOf({queues: listed, concurrency}, tasks, pools) {
  const defaults = tasks.map(({queue}) => queue);
  const names = listed ? listed.map(nameOf) : defaults;
  const unused = concurrency instanceof Map ? [...concurrency.keys()].filter((name) => !names.includes(name)) : [];
  const why = listed ? "the worker does not serve" : "no task uses";
  const unnamed = names.find((name) => !defaults.includes(name));
  const unserved = distinct(tasks.map(({client}) => client)).filter((one) => unnamed && !pools.some(({client}) => sharesCluster(client, one)));
  return [
    ...unused.map((name) => `kathikon: concurrency names the queue "${name}", which ${why}; check its spelling, or list it in queues`),
    ...unserved.map(({transport}) => `kathikon: not serving the queue "${unnamed}" at ${addressOf(transport.settings.nodes[0])}; ` +
      "if its jobs are on that cluster, give the worker that cluster's client"),
  ];
}

// Returns the log messages that say how the pools serve their queues. A worker with one queue has none.
export function describePools(pools) {
  return pools.filter(({queues}) => pools.length > 1 || queues.length > 1).map(({client, queues, concurrency}) => {
    const list = queues.join(", ");
    const what = queues.length > 1 ? `queues ${list} ${list.includes("=") ? "by weight" : "in strict order"}` : `queue ${list}`;
    const where = pools.length > 1 ? ` at ${addressOf(client.transport.settings.nodes[0])} with concurrency ${concurrency}` : "";
    return `kathikon: serving ${what}${where}`;
  });
}
