// The cluster's rules for a new job. Only the spool applies them, because a node checks every other job.
import {Buffer} from "node:buffer";
import {textOf} from "../base/json.js";

const dayMs = 86400000;
const delayMsMax = 3650 * dayMs;
const timeMsMax = 253402300799999;

const isWithin = (value, low, high) => Number.isInteger(value) && value >= low && value <= high;
const matches = (value, pattern) => typeof value === "string" && pattern.test(value);

// A rule is a description of what is expected, and its test.
const integer = (low, high) => [`an integer from ${low} to ${high}`, (value) => isWithin(value, low, high)];
const text = (size) => [`1 to ${size} bytes of printable UTF-8`, (value) => matches(value, /^[ -~\x80-\uffff]+$/) && Buffer.byteLength(value) <= size];
const json = (size) => [`at most ${size} bytes of JSON`, (value) => Buffer.byteLength(textOf(value)) <= size];
const list = (count, [each, test]) => [`at most ${count} items, each ${each}`, (all) => Array.isArray(all) && all.length <= count && all.every(test)];
// A node rejects milliseconds that look like seconds.
const time = (low) => ["a time from 1974 to 9999", (value) => isWithin(value, low, timeMsMax) && !isWithin(value, 1e9, 1e11 - 1)];
const id = ["32 hex digits or a UUID", (value) => matches(value, /^(?![0-]*$)([0-9a-f]{32}|[0-9a-f]{8}(-[0-9a-f]{4}){4}[0-9a-f]{8})$/i)];
const boolean = ["true or false", (value) => typeof value === "boolean"];

const rules = {
  id: [`${id[0]}; for any other value, use the option key`, id[1]],
  worker: text(255),
  queue: ["at most 128 characters from A-Z a-z 0-9 . _ : / -", (value) => matches(value, /^[\s\u200b]*([\w.:/-]{1,128}[\s\u200b]*)?$/)],
  args: json(1 << 20),
  meta: json(4096),
  priority: integer(0, 65535),
  max_attempts: integer(1, 65535),
  lease_ms: integer(1000, dayMs),
  schedule_in_ms: integer(0, delayMsMax),
  schedule_at_ms: time(0),
  tags: list(16, text(64)),
  unique_key: text(255),
  unique_until: ['"start", "done" or a duration of at most 10 years',
    (value) => isWithin(value, 1, delayMsMax) || matches(value, /^(start|done|\s*0*[1-9]\d*\s*(ms|sec|min|[smhdw])\s*)$/)],
  unique_replace: boolean,
  after: list(64, id),
  if_failed: ['"cancel", "run" or "wait"', (value) => ["cancel", "run", "wait"].includes(value)],
  group: text(128),
  group_limit: integer(1, 65535),
  group_ordered: boolean,
  group_rate_count: integer(1, 1000000),
  group_rate_period_ms: integer(1, 31 * dayMs),
  expires_in_ms: integer(1, delayMsMax),
  expires_at_ms: time(1),
};
const needs = {
  unique_until: "unique_key", unique_replace: "unique_key", if_failed: "after", group_limit: "group", group_ordered: "group", group_rate_count: "group",
};
const excludes = {group_limit: "group_ordered", expires_at_ms: "expires_in_ms"};

// Returns why a node would reject this request body, as "field: reason", or null.
export function findProblem({args, meta, ...options}) {
  const body = {...JSON.parse(textOf(options)), args, meta}; // applies toJSON(), as for the id objects of databases
  for (const [field, [expected, isValid]] of Object.entries(rules)) {
    const value = body[field];
    if (value === undefined || value === null) continue;
    if (!isValid(value)) return `${field}: expected ${expected}`;
    if (needs[field] && !body[needs[field]] && value !== false && value !== "done") return `${needs[field]}: is required with ${field}`;
    if (excludes[field] && body[excludes[field]]) return `${field}: cannot be combined with ${excludes[field]}`;
  }
  const delayMs = Number(body.schedule_at_ms) ? body.schedule_at_ms - Date.now() : Number(body.schedule_in_ms);
  if (body.expires_in_ms && delayMs >= body.expires_in_ms) return "expires_in_ms: must be longer than the job's delay, because it counts from the enqueue";
  return null;
}
