// Calls a worker's `around` or `transaction` hook, so that a missing `return` or `await` cannot repeat a successful job.

/**
 * Calls hook(next), and resolves once the hook and its last call of next() have ended. Rejects only if the hook does.
 * @param {(next: () => Promise<void>) => unknown} hook
 * @param {() => Promise<void>} inner What next() runs. It records its own error.
 */
export async function callHook(hook, inner) {
  let latest, isOver = false;
  try {
    await hook(() => {
      if (isOver) return Promise.reject(new Error("the hook called next() after it had returned; return or await the hook's promise"));
      const running = inner();
      latest = running.catch(() => undefined);
      return running;
    });
    for (let awaited; awaited !== latest; ) await (awaited = latest);
  } finally {
    isOver = true;
  }
}
