// Limits the damage that application code can do to the worker's other jobs.
//
// An unhandled rejection or a call to process.exit() in a handler fails only that handler's attempt. An uncaught
// exception still ends the process, because Node.js cannot safely resume after one. In that case, crash_rule.js decides
// which jobs spend an attempt. If the program continues after the exception, the handler has 10 seconds to finish.
import modules from "node:module";
import process from "node:process";
import {setImmediate} from "node:timers";
import {shared} from "../base/shared.js";

const handlesExceptions = () => process.listenerCount("uncaughtException") > 0 || process.hasUncaughtExceptionCaptureCallback();

// Installs the guards, once for the program. They have no effect on code that a handler did not start. An attempt in
// `shared.attempts` has fail(error), which ends the attempt.
export function guardProcess() {
  if (shared.isGuarded) return;
  shared.isGuarded = true;
  const exitCalls = new WeakSet(); // the errors that process.exit() has thrown
  const guesses = new WeakSet(); // the attempts in whose context an exception or a rejection went unhandled
  let isCrashing = false;

  const {exit} = process;
  process.exit = (...given) => {
    const attempt = shared.attempts.getStore();
    // An application's own crash handler runs in the failed handler's context, and must be able to exit.
    if (!attempt || attempt.ended || handlesExceptions() || process.listenerCount("unhandledRejection") > 0) return exit.apply(process, given);
    const error = new Error(`the handler called process.exit(${given.join()}); call worker.stop() to stop the worker`);
    exitCalls.add(error);
    attempt.fail(error);
    throw error;
  };
  if (!process.versions.deno) modules.syncBuiltinESMExports(); // for `import {exit} from "node:process"`; Deno lacks this

  // Rejections have no monitor event, and a listener would keep them from ending the process.
  const {emit} = process;
  function watchedEmit(...given) {
    const attempt = given[0] === "unhandledRejection" && shared.attempts.getStore();
    if (attempt) guesses.add(attempt);
    return emit.apply(this, given);
  }
  process.emit = watchedEmit;
  // Bun does not call process.emit(), and signal-exit replaces it with a copy that can be older.
  const mayMissRejections = () => process.listenerCount("unhandledRejection") > 0 && (process.versions.bun || process.emit !== watchedEmit);

  process.on("uncaughtExceptionMonitor", (error, origin) => {
    const attempt = shared.attempts.getStore();
    if (attempt) guesses.add(attempt);
    // If the process outlives the exception, the program has handled it, but the handler may wait forever.
    if (attempt && origin !== "unhandledRejection" && !exitCalls.has(error)) setImmediate(() => attempt.onUncaught(error));
    if (handlesExceptions()) return;
    if (attempt && (origin === "unhandledRejection" || exitCalls.has(error))) {
      process.once("uncaughtException", () => undefined); // Node.js emits this event next, and continues if it has a listener
      if (!exitCalls.has(error)) attempt.fail(error);
      return;
    }
    isCrashing = true;
    for (const worker of shared.workers) worker.engine.blame(attempt, error);
  });

  process.on("exit", (code) => {
    const attempt = shared.attempts.getStore();
    if (!attempt || isCrashing) return;
    const error = new Error(`the handler called process.exit(${code})`);
    for (const worker of shared.workers) worker.engine.blame(attempt, error, !attempt.ended && !guesses.has(attempt) && !mayMissRejections());
  });
}
