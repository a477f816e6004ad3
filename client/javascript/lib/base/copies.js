// Cross-copy `instanceof`. A bundler can put several copies of this package into one process, each with its own classes.

const isInstance = Function.prototype[Symbol.hasInstance];

/**
 * Makes `instanceof` accept the instances of each class from every copy. A subclass that is not listed, such as an
 * application's, still accepts only its own instances.
 * @param {Record<string, Function>} classes The classes by their names, which a minifier would otherwise change.
 */
export function recognizeCopies(classes) {
  for (const [name, kind] of Object.entries(classes)) {
    const brand = Symbol.for(`kathikon.class.${name}`);
    Object.defineProperty(kind.prototype, brand, {value: true});
    Object.defineProperty(kind, Symbol.hasInstance, {
      configurable: true,
      value(/** @type {unknown} */ value) {
        if (this !== kind) return isInstance.call(this, value);
        return typeof value === "object" && value !== null && brand in (Object.getPrototypeOf(value) || {});
      },
    });
  }
}
