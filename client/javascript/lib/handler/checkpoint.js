// A running job's checkpoint, and the steps that are stored in it as a JSON object from names to results.
import {Buffer} from "node:buffer";
import {textOf, toJson} from "../base/json.js";
import {checkNames} from "../base/options.js";
import {payload} from "../base/typed.js";
import {Full, Invalid, NotFound, Refused, isTransient} from "../errors.js";

const checkpointBytes = 32768; // the cluster's limit
const pauseMsMax = 5000; // between the tries of a save

// Returns the JSON round trip of a value. A value that JSON omits, such as undefined, becomes null.
const roundTrip = (value, replacer, reviver) => JSON.parse(textOf([value], replacer), reviver)[0];

// A Set, a Map or a Response is saved as a marker. JSON's {} would hide the loss, as null would from `new Set(null)`. An error
// would discard the job of a step that returns such a value unused, as `() => fetch(url)` does.
const mark = (/** @type {string} */ key, /** @type {any} */ value) =>
  (value?.[Symbol.toStringTag] && typeof value === "object" && Object.keys(value).length === 0 ? {kathikon_unsaved: value[Symbol.toStringTag]} : value);

// Makes a marker throw when a property of its lost type is read. It can still be logged, passed on and awaited.
function guard(/** @type {string} */ key, /** @type {any} */ value) {
  const get = () => { throw new TypeError(`a step cannot save this ${value.kathikon_unsaved}; return plain data from the step`); };
  const lost = Object(globalThis)[value?.kathikon_unsaved]?.prototype || {};
  for (const name of Object.getOwnPropertyNames(lost)) if (!(name in value) && name !== "then") Object.defineProperty(value, name, {get});
  if (lost[Symbol.iterator]) Object.defineProperty(value, Symbol.iterator, {value: get}); // Array.from() would return []
  return value;
}

const isSteps = (value) => typeof value === "object" && !Array.isArray(value) && !Buffer.isBuffer(value);

export const stepOptionsOf = (options) => checkNames(options, ["external", "cleanup"], "step");
export const saveOptionsOf = (options) => checkNames(options, ["external"], "saveCheckpoint");

// Resolves to the step's saved result. If there is none, calls `does` and saves its result first. Either result has been
// through JSON. With `awaitsCommit`, the result is saved only by commit(). watch() calls `does`, and resolves to {value, isCutShort}.
export async function runStep(checkpoint, name, does, {awaitsCommit, isCleanup, watch = async () => ({value: await does()})} = {}) {
  if (typeof does !== "function") throw new TypeError(`step ${String(name)}: the second argument must be a function`);
  const saved = await checkpoint.beginStep(name, isCleanup);
  if (saved) return roundTrip(saved.result, undefined, guard);
  let ran, result;
  try {
    ran = await watch();
    result = roundTrip(ran.value, mark);
    if (!ran.isCutShort) await checkpoint.finishStep(name, result, awaitsCommit);
    return roundTrip(result, undefined, guard);
  } catch (error) {
    const isUnsavable = ran && !ran.isCutShort && result === undefined; // the value is not JSON
    await checkpoint.abandonStep(name, isUnsavable);
    throw error;
  }
}

// Returns the store of a leased job's checkpoint in the cluster.
export function clusterStore(transport, lease) {
  const path = `/v1/jobs/${lease.id}/checkpoint`;
  const explain = (error) => {
    if (error.type === "fenced" || error instanceof NotFound) throw lease.see(lease.stop("lost"));
    throw error;
  };
  let number = 0; // rises with each save, so that a delayed request cannot undo a later save
  // A save is retried like an outcome: until the cluster responds, or the worker gives up the job.
  const write = async (fields) => {
    const {pool} = lease;
    const body = {token: lease.token, number: (number += 1), ...fields};
    for (let pause = 100; ; pause = Math.min(2 * pause, pauseMsMax)) {
      try {
        return await transport.call("PUT", path, body);
      } catch (error) {
        if (pool.over || lease.ended || error instanceof Full || !(isTransient(error) || error instanceof Refused)) return explain(error);
        pool.warn(`job ${lease.id}: cannot save the checkpoint yet`, error);
      }
      await pool.until(() => pool.over, pause);
    }
  };
  return {read: () => transport.call("GET", path).catch(explain), write};
}

// Returns a checkpoint's JSON, or throws if it is too large.
function encode(value) {
  const text = textOf(value);
  const size = Buffer.byteLength(text);
  if (size <= checkpointBytes) return text;
  throw new Invalid(`the checkpoint has ${size} bytes, and the limit is ${checkpointBytes}; store large data elsewhere`, {type: "too_large", field: "checkpoint"});
}

export class Checkpoint {
  // The store has read() and write(fields), where the fields are {checkpoint} or {}. admit(name, isCleanup) throws if a
  // step must not start. warn(text, error) is called for the first step that a full cluster cannot save.
  constructor(store, admit, warn) {
    Object.assign(this, {store, admit, warn, hasWarned: false, fields: null});
    this.idle = Promise.resolve(); // resolves once the loads and saves that have begun are over, and never rejects
    this.names = new Map(); // by the name of each step in use: whether the step has finished
    this.pending = null; // the {value} that waits for the transaction hook's commit, with the transaction's saves and steps
    this.hasUnsavable = false; // a step's result can never be saved, so a retry would repeat its work
  }

  // Resolves to the saved value, or undefined if there is none.
  load() {
    return this._inTurn(() => this._current());
  }

  // Saves a JSON value. Null or undefined clears the checkpoint. With `awaitsCommit`, the value is saved only by commit().
  async save(value = null, awaitsCommit = false) {
    const copy = JSON.parse(toJson(value, "the checkpoint"));
    await this._inTurn(async () => {
      if (awaitsCommit) encode(copy);
      else await this._write(copy);
      this.pending = awaitsCommit ? {value: copy} : null;
    });
  }

  // Saves the value and the steps whose transaction has committed.
  commit() {
    return this._inTurn(async () => {
      const {pending} = this;
      this.pending = null;
      if (pending) await this._writeSteps(pending.value);
    });
  }

  // Forgets the value and the steps whose transaction was rolled back, and lets the handler start over.
  rollBack() {
    this.pending = null;
    this.names.clear();
  }

  // Lets another call of the handler use the finished steps. A step that is still running must not start twice.
  forgetFinishedNames() {
    for (const [name, isFinished] of this.names) if (isFinished) this.names.delete(name);
  }

  // The three parts of runStep(), which a handler module calls from its thread or process.

  // Resolves to {result} if an earlier attempt has saved the step, and otherwise to null.
  async beginStep(name, isCleanup = false) {
    if (typeof name !== "string" || name === "") throw new TypeError("a step's name must be a non-empty string");
    if (this.names.has(name)) throw new Error(`step ${JSON.stringify(name)} was already used in this attempt; give each step its own name`);
    this.names.set(name, false);
    try {
      const steps = await this._inTurn(() => this._readSteps());
      this.admit(name, isCleanup);
      const key = roundTrip(name);
      if (!Object.hasOwn(steps, key)) return null;
      this.names.set(name, true);
      return {result: steps[key]};
    } catch (error) {
      this.abandonStep(name);
      throw error;
    }
  }

  // Saves the result, which must have been through JSON.
  async finishStep(name, result, awaitsCommit = false) {
    try {
      await this._inTurn(async () => {
        const steps = {...(await this._readSteps()), [name]: result};
        encode(steps);
        const stored = await this._read(); // an external step must not save the value that waits for the commit
        if (!awaitsCommit) await this._writeSteps({...(isSteps(stored) && stored), [name]: result});
        if (awaitsCommit || this.pending) this.pending = {value: steps};
      });
      if (this.names.has(name)) this.names.set(name, true);
    } catch (error) {
      if (error instanceof Invalid) this.hasUnsavable = true;
      throw error;
    }
  }

  // Frees the name of a step that failed, so that the handler can try the step again.
  abandonStep(name, isUnsavable) {
    if (isUnsavable) this.hasUnsavable = true;
    this.names.delete(name);
  }

  // Runs one read or write at a time, so that concurrent steps keep each other's results.
  _inTurn(does) {
    const result = this.idle.then(does);
    this.idle = result.catch(() => undefined);
    return result;
  }

  async _read() {
    this.fields ||= await this.store.read();
    return payload(roundTrip(this.fields), "checkpoint");
  }

  // Returns the value that this attempt sees, which may still wait for the commit.
  _current() {
    return this.pending ? roundTrip(this.pending.value) ?? undefined : this._read();
  }

  async _readSteps() {
    const steps = (await this._current()) ?? {};
    if (isSteps(steps)) return steps;
    throw new TypeError("the job's checkpoint is not a JSON object, so it cannot hold steps; use either step() or saveCheckpoint()");
  }

  // Saves the steps. If the cluster is full, keeps them for the next save, so that the job can finish.
  async _writeSteps(steps) {
    const checkpoint = roundTrip(steps);
    try {
      await this._write(checkpoint);
    } catch (error) {
      if (!(error instanceof Full)) throw error;
      if (!this.hasWarned) this.warn("the cluster is too full to save a step, so a retry may repeat the step", error);
      Object.assign(this, {fields: {checkpoint}, hasWarned: true});
    }
  }

  async _write(value) {
    const text = encode(value);
    const fields = value === null ? {} : {checkpoint: JSON.parse(text)};
    await this.store.write(fields);
    this.fields = fields;
  }
}
