// Validation of option names and types, so that a typo is an error instead of a silently ignored setting.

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

// Throws TypeError if `options` sets a name that is not in `known`. `kind` says whose options they are, such as "job".
export function checkNames(options, known, kind) {
  const name = Object.keys(options).find((one) => options[one] !== undefined && !known.includes(one));
  if (name === undefined) return;
  const given = name.slice(0, 64).toLowerCase();
  const near = known.find((one) => one.toLowerCase() === `${given}ms`) || known.find((one) => distance(given, one.toLowerCase()) <= 2);
  throw new TypeError(`${name} is not a ${kind} option; ${near ? `did you mean ${near}? Valid` : "valid"} options: ${known.join(", ")}`);
}

// Throws TypeError if one of the values is set but is not a function.
export function checkFunctions(values) {
  for (const [name, value] of Object.entries(values)) {
    if (value && typeof value !== "function") throw new TypeError(`${name} must be a function, not a value of type ${typeof value}`);
  }
}
