// Settles like the promise, or rejects earlier when the signal is aborted.
export function unlessAborted(/** @type {Promise<any>} */ promise, /** @type {AbortSignal=} */ signal) {
  if (!signal) return promise;
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    if (signal.aborted) onAbort();
    else signal.addEventListener("abort", onAbort, {once: true});
    promise.finally(() => signal.removeEventListener("abort", onAbort)).then(resolve, reject);
  });
}

// Resolves after `ms`, or earlier with the value of the promise `sooner`. Rejects when the signal is aborted.
export function sleep(/** @type {number} */ ms, /** @type {AbortSignal=} */ signal, /** @type {Promise<unknown>=} */ sooner) {
  const {promise: slept, resolve} = Promise.withResolvers();
  const timer = setTimeout(resolve, ms);
  sooner?.then(resolve);
  return unlessAborted(slept, signal).finally(() => clearTimeout(timer));
}
