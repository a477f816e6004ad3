// Validation of option names and types, so that a typo does not go unnoticed.

// Advice for the option names of other job queues, by the kind of option and its name.
const foreignNames = new Map([
  ["job attempts", 'did you mean "maxAttempts"?'],
  ["schedule timezone", 'did you mean "zone"?'],
  ...["job timeout", "job timeLimitMs"].map((name) => [name, "to limit a job's run time, pass timeLimitMs to worker.handle()."]),
  ["handler timeout", 'did you mean "timeLimitMs"?'],
  ...["job rate", "job rateLimit", "handler rate", "handler rateLimit"].map((name) =>
    [name, "a rate limit is a queue setting, as in `kathikon queues set mail --rate 100/1m`."]),
]);

// Returns the Levenshtein distance between two strings.
function distance(from, to) {
  let row = Array.from({length: to.length + 1}, (_, i) => i);
  for (let i = 0; i < from.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < to.length; j++) next.push(Math.min(next[j] + 1, row[j + 1] + 1, row[j] + Number(from[i] !== to[j])));
    row = next;
  }
  return row[to.length];
}

function describeUnknown(name, known, kind) {
  const given = name.slice(0, 64).toLowerCase();
  const distanceTo = (one) => Math.min(distance(given, one.toLowerCase()), distance(`${given}ms`, one.toLowerCase()));
  const [nearest] = known.toSorted((one, other) => distanceTo(one) - distanceTo(other));
  const isNear = nearest !== undefined && distanceTo(nearest) <= Math.max(2, given.length / 3);
  const advice = foreignNames.get(`${kind} ${name}`) || (isNear && `did you mean "${nearest}"?`);
  return `unknown option "${name}"${advice ? `; ${advice}` : "."} Valid ${kind} options: ${known.join(", ")}`;
}

// Returns the options, or {} if there are none. Throws TypeError if they set a name that is not in `known`. `kind` says
// whose options they are, such as "job".
export function checkNames(options, known, kind) {
  if (!options) return {};
  if (typeof options !== "object") throw wrongType(`the ${kind} options`, "an object", options);
  const name = Object.keys(options).find((one) => options[one] !== undefined && !known.includes(one));
  if (name !== undefined) throw new TypeError(describeUnknown(name, known, kind));
  return options;
}

// Returns the signal of a call that has no other options.
export const signalOf = (options) => checkNames(options, ["signal"], "request").signal;

// Returns the error for an argument of the wrong type. It omits the value, which may be a secret.
export const wrongType = (name, expected, value) => new TypeError(`${name} must be ${expected}, not ${value === null ? "null" : `a value of type ${typeof value}`}`);

// Throws TypeError if one of the values is set but is not a function.
export function checkFunctions(values) {
  for (const [name, value] of Object.entries(values)) {
    if (value && typeof value !== "function") throw wrongType(name, "a function", value);
  }
}
