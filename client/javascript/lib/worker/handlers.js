// A worker's handlers, by task name and queue.

/** @typedef {{handler: Function | URL, place: string, queue: string, client: object, hasServed: boolean}} Entry */

const sourceOf = (/** @type {Entry} */ {handler}) => (handler instanceof URL ? handler.href : `${handler.name} ${handler}`);

/** Returns the file name, line and column of the call of the function that created `error`. A reload can add a query to the name. */
export const callerOf = (/** @type {Error} */ error) => (String(error.stack).split("\n")[2] || "").replace(/\?.*(?=:\d+:\d+)|\)$/g, "").replace(/.*[/\\]/, "");

// A module that is imported twice registers a copy of its function at the same place, for the same queue. Otherwise, the same
// source text is more likely a closure with other values.
const isSame = (/** @type {Entry} */ one, /** @type {Entry} */ other) =>
  one.handler === other.handler || (sourceOf(one) === sourceOf(other) && (one.handler instanceof URL || (one.place === other.place && one.queue === other.queue)));

export class Handlers {
  constructor() {
    /** @type {Map<string, Entry[]>} */ this.byName = new Map(); // newest first
    /** @type {string | null} */ this.conflict = null; // the name of a task that has two different handlers
  }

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
