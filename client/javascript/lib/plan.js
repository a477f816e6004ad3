// Divides a worker's queues among its pools. It does no I/O.
import {isEquivalent, sharesCluster} from "./clusters.js";
import {isPlain} from "./json.js";
import {addressOf, countOf} from "./typed.js";

export const defaultConcurrency = 4;
const poolsMax = 64;

export const nameOf = (entry) => String(entry).replace(/=\d+$/, ""); // without the weight

// Validates the option `concurrency`, and returns a number or a Map from queue names to numbers.
export function concurrencyOf(option, queues) {
  if (!option || !isPlain(option)) return countOf(option, "concurrency", 1);
  return new Map(Object.entries(option).map(([name, value]) => {
    if (!name || name !== nameOf(name)) throw new TypeError(`concurrency: ${JSON.stringify(name)} is not a queue name`);
    if (queues && !queues.map(nameOf).includes(name)) throw new TypeError(`concurrency names the queue ${name}, which is not in queues`);
    return [name, countOf(value, `concurrency.${name}`, 1)];
  }));
}

// Returns each pool's {client, queues, optional, concurrency}, given the worker's options and each task's {client, queue}.
export function planPools({client: ownClient, queues: listed, concurrency}, tasks) {
  const [named, others] = concurrency instanceof Map ? [concurrency, defaultConcurrency] : [new Map(), concurrency];
  const all = [...new Set([ownClient, ...tasks.map(({client}) => client)])];
  all.sort((one, other) => other.transport.settings.nodes.length - one.transport.settings.nodes.length); // more addresses survive more failures
  const elsewhere = all.filter((client) => !sharesCluster(client, ownClient));
  const representative = (client) => all.find((other) => isEquivalent(client, other));
  const pools = [];
  for (const entry of listed || new Set([...tasks.map(({queue}) => queue), ...named.keys()])) {
    const name = nameOf(entry);
    const only = named.has(name) ? name : null;
    const clients = tasks.filter(({queue}) => queue === name).map(({client}) => client);
    // Any task can have jobs in a queue that is no task's default.
    for (const client of new Set((clients.length > 0 ? clients : [ownClient, ...elsewhere]).map(representative))) {
      let pool = pools.find((one) => one.client === client && one.only === only);
      if (!pool) pools.push((pool = {client, only, queues: [], optional: [], concurrency: named.get(name) || others}));
      pool.queues.push(entry);
      if (clients.length === 0 && elsewhere.includes(client)) pool.optional.push(entry);
    }
  }
  if (pools.filter(({queues, optional}) => queues.length > optional.length).length > poolsMax) {
    throw new RangeError(`the worker needs ${pools.length} pools, and the limit is ${poolsMax}; name fewer queues in concurrency, or let tasks share clients`);
  }
  for (const pool of pools) if (!listed && pool.queues.length > 1) pool.queues = pool.queues.map((name) => `${name}=1`);
  return pools.length > 0 ? pools : [{client: ownClient, queues: listed, concurrency: others}];
}

// Returns a warning for each queue in `concurrency` that may be misspelled.
export function unusedLimits({queues: listed, concurrency}, tasks) {
  if (listed || !(concurrency instanceof Map)) return [];
  return [...concurrency.keys()].filter((name) => !tasks.some(({queue}) => queue === name))
    .map((name) => `kathikon: concurrency names the queue "${name}", which no task uses; check its spelling, or list it in queues`);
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
