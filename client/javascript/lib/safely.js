// Calls an application's callback and returns its value. Passes an exception or a later rejection to `onError`.
export function safely(callback, onError) {
  try {
    const value = callback();
    if (value && typeof value.then === "function") value.then(undefined, onError);
    return value;
  } catch (error) {
    onError(error);
    return undefined;
  }
}
