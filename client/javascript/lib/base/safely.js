// Calls a callback and returns its value. Passes an exception or a later rejection to `onError`, whose value
// replaces that of a callback that throws.
export function safely(callback, onError) {
  try {
    const value = callback();
    if (typeof value?.then === "function") value.then(undefined, onError);
    return value;
  } catch (error) {
    return onError(error);
  }
}
