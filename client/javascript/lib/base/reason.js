// Formats a thrown value as a failure reason.
import {Buffer} from "node:buffer";
import {inspect} from "node:util";

export const reasonBytes = 4096; // the cluster's limit on a failure reason
const innerMax = 10; // the most causes and members of an AggregateError in one reason
const innerBytes = 300;
const innerFrames = 2;
const ownFrame = /[/\\](kathikon|client[/\\]javascript)[/\\]lib[/\\]((base|transport|handler|producer|watchdog|worker)[/\\])?\w+\.js/;

// Truncates a string to `bytes` bytes of UTF-8 at a character boundary. A lone surrogate becomes U+FFFD.
export function cut(text, bytes) {
  const all = Buffer.from(String(text));
  return all.length <= bytes ? all.toString() : all.subarray(0, bytes).toString().replace(/\uFFFD+$/, "");
}

// Returns a line such as `TypeError: text`.
function headOf(error) {
  if (error?.name) return `${error.name}: ${error.message || error.code || ""}`;
  return `Error: ${typeof error === "object" ? inspect(error, {depth: 1, breakLength: Infinity}) : String(error)}`;
}

// Returns headOf(error). The message of an AggregateError or a SuppressedError does not say what failed, so the first line
// also names the first error inside.
function headWithMember(error) {
  let member = error;
  for (let depth = 0; member && depth < innerMax; depth++) {
    if (member.name === "AggregateError" && Array.isArray(member.errors)) member = member.errors[0];
    else if (member.name === "SuppressedError") member = member.error;
  }
  if (!member || member === error) return headOf(error);
  return headOf(error).replace(/(: )?$/m, () => `: ${cut(headOf(member), innerBytes).split("\n")[0]}`);
}

const framesOf = (error) => String(error?.stack || "").split("\n").filter((line) => /^\s+at /.test(line) && !ownFrame.test(line));

// Yields a label and an error for each cause and each member of a group, depth first. Each error appears once.
function* innerErrors(error, seen) {
  const {cause, errors, error: hiding, suppressed} = Object(error);
  const group = Array.isArray(errors) ? errors.slice(0, innerMax).map((one, i) => [`Error ${i + 1} of ${errors.length}`, one]) : [];
  const disposal = suppressed === undefined ? [] : [["Caused by", hiding], ["Suppressed", suppressed]]; // a SuppressedError
  for (const [label, inner] of [["Caused by", cause], ...disposal, ...group]) {
    if (inner === undefined || inner === null || seen.has(inner) || seen.size > innerMax) continue;
    seen.add(inner);
    yield [label, inner];
    yield* innerErrors(inner, seen);
  }
}

function causesOf(error) {
  const format = ([label, inner]) => cut([`${label}: ${headOf(inner)}`, ...framesOf(inner).slice(0, innerFrames)].join("\n"), innerBytes);
  try {
    return [...innerErrors(error, new Set([error]))].map((one) => `\n${format(one)}`).join("");
  } catch {
    return "\nCaused by: a value that cannot be formatted";
  }
}

// Returns `text` followed by the error's causes. If both do not fit, the text is truncated.
export function withCauses(text, error) {
  const causes = causesOf(error);
  return cut(text, reasonBytes - Buffer.byteLength(causes)) + causes;
}

// Returns the reason for any thrown value, and never throws. The first line is used to group similar failures. The
// stack trace follows, innermost frame first, and then the causes.
export function reasonOf(error) {
  try {
    return withCauses([headWithMember(error), ...framesOf(error)].join("\n"), error);
  } catch {
    return "Error: the handler threw a value that cannot be formatted";
  }
}
