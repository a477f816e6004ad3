// Tells a cancelled job's cleanup steps from its ordinary steps.
//
// JavaScript has no identity for an async task, and a listener on the signal proves nothing, because fetch() leaves one
// behind. So code has received the cancellation if it reads the aborted signal, or if it starts a step in the same turn of
// the event loop in which the cancellation was delivered. An async context then carries that fact to its later steps.
import {AsyncLocalStorage} from "node:async_hooks";
import process from "node:process";

const receivers = new AsyncLocalStorage();
const interruptedMax = 1000;

export class Cleanup {
  // Must be created in the turn in which the signal has aborted.
  constructor(/** @type {AbortSignal} */ signal) {
    this.restart();
    this.interrupted = new Set(); // the source code of the ordinary steps that have failed since the cancellation
    for (const name of ["aborted", "reason", "throwIfAborted"]) {
      const value = signal[name];
      Object.defineProperty(signal, name, {configurable: true, get: () => this._receive() && value});
    }
    this._deliver();
  }

  // Starts another call of the handler, which has not received the cancellation.
  restart() {
    Object.assign(this, {call: Symbol("call"), isDelivering: false});
  }

  // Returns whether the caller's step is cleanup. A loop that catches a step's error and continues is not.
  admits(/** @type {Function} */ does) {
    return !this.interrupted.has(String(does)) && (this.isDelivering || receivers.getStore() === this.call) && this._receive();
  }

  // Passes the cancellation on to the caller of a cleanup step that has ended, or of an ordinary step that has failed.
  passOn(/** @type {Function} */ does, /** @type {boolean} */ isCleanup) {
    if (!isCleanup) {
      if (this.interrupted.has(String(does)) || this.interrupted.size >= interruptedMax) return;
      this.interrupted.add(String(does));
    }
    this._deliver();
  }

  _receive() {
    receivers.enterWith(this.call);
    this._deliver();
    return true;
  }

  _deliver() {
    if (this.isDelivering) return;
    this.isDelivering = true;
    // A tick that a microtask schedules runs after all microtasks, but before any timer or I/O callback.
    Promise.resolve().then(() => process.nextTick(() => (this.isDelivering = false)));
  }
}
