// A worker's handlers, by task name and queue.

/** @typedef {{handler: Function | URL, place: string, origin: string, queue: string, client: object, hasServed: boolean}} Entry */

let turn = 0; // rises after each synchronous run of code that has registered a handler

const sourceOf = (/** @type {Entry} */ {handler}) => (handler instanceof URL ? handler.href : `${handler.name} ${handler}`);

/**
 * Describes the call of the function that created `error`. `place` is the file name, line and column, without the query that
 * a reload can add. `origin` differs between the copies of a module, because each has another URL or loads at another time.
 */
export function callerOf(/** @type {Error} */ {stack = ""}) {
  Promise.resolve().then(() => (turn += 1));
  const place = (String(stack).split("\n")[2] || "").replace(/\?.*(?=:\d+:\d+)|\)$/g, "").replace(/.*[/\\]/, "");
  return {place, origin: turn + String(stack).replace(/:\d+:\d+/g, "")};
}

// A module that is imported twice registers a copy of its function at the same place, for the same queue. Otherwise, the same
// source text is more likely a closure with other values, as from a loop.
const isSame = (/** @type {Entry} */ one, /** @type {Entry} */ other) => one.handler === other.handler || (sourceOf(one) === sourceOf(other) &&
  (one.handler instanceof URL || (one.place === other.place && one.queue === other.queue && one.origin !== other.origin)));

export class Handlers {
  /** @type {Map<string, Entry[]>} */ byName = new Map(); // newest first
  /** @type {string | null} */ conflict = null; // the name of a task that has two different handlers

  /** Adds a handler. It may replace one that has served jobs, as in hot reloading. */
  add(/** @type {string} */ name, /** @type {Entry} */ entry) {
    const earlier = this.byName.get(name) || [];
    if (earlier.some(({client}) => client !== entry.client)) {
      throw new TypeError(`${name} already has a handler with another client; give the two tasks different names`);
    }
    const isKnown = earlier.some((one) => isSame(one, entry));
    if (!isKnown && earlier.some(({hasServed}) => !hasServed)) this.conflict = name;
    this.byName.set(name, [entry, ...earlier.filter(({queue}) => isKnown && queue !== entry.queue)]);
  }

  find(/** @type {string} */ name, /** @type {string} */ queue) {
    const entries = this.byName.get(name) || [];
    return entries.find((one) => one.queue === queue) || entries[0];
  }

  checkConflict() {
    if (this.conflict !== null) throw new TypeError(`the task ${this.conflict} has two different handlers; give the two tasks different names`);
  }

  /** Returns all entries for a worker that starts, or throws if the worker cannot serve them. */
  serve() {
    if (this.byName.size === 0) throw new Error("no handlers are registered; call handle() first");
    this.checkConflict();
    return [...this.byName.values()].flat().map((entry) => Object.assign(entry, {hasServed: true}));
  }
}
