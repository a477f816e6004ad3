// State that belongs to the whole program. A bundler can put several copies of this package into one process, so the
// state is stored under a global symbol.
import {AsyncLocalStorage} from "node:async_hooks";

export const shared = (/** @type {any} */ (globalThis)[Symbol.for("kathikon.shared.1")] ??= {
  attempts: new AsyncLocalStorage(), // the attempt that the calling code belongs to: {id, token, cluster, ended}
  workers: new Set(), // the running workers
  processId: null, // a random id that all sessions of this process send
  testNodes: null, // the node that testing.js started, for the tasks' clients and the clients without a url
  testAddresses: [], // of all nodes that testing.js has started
});
