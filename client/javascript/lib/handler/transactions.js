// An attempt's database transaction, which the worker's `transaction` hook opens. Saves and steps inside it wait for the commit.
import {callHook} from "./hooks.js";

export const snoozeLoop = "the job snoozed in a transaction, which rolled back its checkpoint, so it would repeat its work forever; " +
  "pass {external: true} to saveCheckpoint() to save at once, or {external: false} if the rollback undoes the work";

export class Transaction {
  isOpen = false; // the handler has begun, and the hook has not committed
  hasUnmarkedSave = false; // the latest save waits for a commit, and did not say so with the option `external`

  /**
   * Calls hook(next), where next() runs the handler. A hook can call next() again after a rollback.
   * @param {import("./attempt.js").Lease} lease
   * @param {(next: () => Promise<void>) => unknown} hook
   * @param {() => Promise<void>} handle
   */
  async run(lease, hook, handle) {
    let hasSucceeded = false;
    try {
      await callHook(hook, async () => {
        if (this.isOpen) lease.saved?.rollBack();
        [this.isOpen, this.hasUnmarkedSave, hasSucceeded] = [true, false, false];
        await handle();
        hasSucceeded = true;
      });
      if (hasSucceeded) this.isOpen = this.hasUnmarkedSave = false;
    } finally {
      // A failed save only warns, because it must not fail a job whose work is committed.
      if (this.isOpen) lease.saved?.rollBack();
      else await lease.saved?.commit().catch((/** @type {unknown} */ error) => lease.warn("its progress was committed but not saved, so a retry may repeat its work", error));
    }
  }
}
