// Undoes a handler's changes to its arguments before a hook calls the handler again. The hook's own changes stay.
import {isPlain} from "../base/json.js";

const copyOf = (value) => (Array.isArray(value) ? [...value] : {...value});

export class Changes {
  // Starts to watch the plain objects and arrays in `args`.
  constructor(/** @type {unknown} */ args) {
    this.before = new Map(); // by object: its shallow copy
    this.changed = []; // [object, key]
    const watch = (value) => value && (Array.isArray(value) || isPlain(value)) && !this.before.has(value) && this.before.set(value, copyOf(value));
    watch(args);
    for (const copy of this.before.values()) Object.values(copy).forEach(watch);
  }

  // Notes what has changed so far.
  finish() {
    for (const [object, copy] of this.before) {
      for (const key of [...Object.keys(object), ...Object.getOwnPropertyNames(copy)]) if (object[key] !== copy[key]) this.changed.push([object, key]);
    }
  }

  undo() {
    for (const [object, key] of this.changed.splice(0)) {
      const copy = this.before.get(object);
      if (Object.hasOwn(copy, key)) Reflect.set(object, key, copy[key]);
      else Reflect.deleteProperty(object, key);
    }
  }
}
