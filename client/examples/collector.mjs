// Lets concurrent jobs share one function call, such as a bulk insert. Copy this file into your application:
//
//     const insert = collector(insertMany, {size: 100});
//     worker.handle("view", ({page}, job) => insert([job.id, page], job));
import {AsyncResource} from "node:async_hooks";

/**
 * Returns a function that submits a job's item, and resolves to that item's result.
 * @template Item, Result
 * @param {(items: Item[]) => Promise<(Result | Error)[]>} run Returns a result or an Error for each item, in order.
 * @param {{size: number, waitMs?: number}} limits The most items in one call, and how long a call waits for more items.
 * @returns {(item: Item, job: {signal: AbortSignal}) => Promise<Result>}
 */
export function collector(run, {size, waitMs = 0}) {
  /** @type {{item: Item, signal: AbortSignal, resolve: (result: Result) => void, reject: (error: Error) => void}[]} */
  const waiting = [];
  /** @type {ReturnType<typeof setTimeout>} */
  let timer;
  // The call must not inherit one job's transaction or trace.
  const flush = AsyncResource.bind(async () => {
    clearTimeout(timer);
    for (const {signal, reject} of waiting) if (signal.aborted) reject(signal.reason);
    const live = waiting.splice(0).filter(({signal}) => !signal.aborted);
    if (live.length === 0) return;
    try {
      const results = await run(live.map(({item}) => item));
      if (results.length !== live.length) throw new TypeError(`expected ${live.length} results, not ${results.length}`);
      for (const [i, result] of results.entries()) {
        if (result instanceof Error) live[i].reject(result);
        else live[i].resolve(result);
      }
    } catch (cause) {
      for (const {reject} of live) reject(Object.assign(new Error(`the shared call failed: ${cause}`), {cause}));
    }
  });
  return (item, {signal}) => new Promise((resolve, reject) => {
    if (waiting.push({item, signal, resolve, reject}) >= size) flush();
    else if (waiting.length === 1) timer = setTimeout(flush, waitMs);
  });
}
