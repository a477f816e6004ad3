// One-line previews of a job's arguments and result, for lists. A row of a list does not contain the full payloads, so the job is
// fetched once and only its previews are cached.
import {get} from "./api.js";

const PREVIEW_MAX = 200; // Characters.
const CUT_BYTES_MIN = 197; // A search returns 200 bytes of the arguments, without a partial character.
const CACHED_MAX = 500; // Entries in each of the two maps.
const RETRY_MS = 60000; // The wait after a job could not be read.
const cache = new Map();
const uses_envelopes = new Map(); // Maps a task to whether any of its fetched jobs had a framework's envelope.

function remember(map, key, value) {
  map.set(key, value);
  if (map.size > CACHED_MAX) map.delete(map.keys().next().value);
}

// Returns a note if the job's result is the marker that a worker stores instead of a dropped result, and otherwise "".
export function dropped_note({result_text: text}) {
  const [, cause] = /^\s*\{\s*"kathikon_dropped_result"\s*:\s*("(?:[^"\\]|\\.)*")\s*\}\s*$/.exec(text) ?? [];
  try {
    return cause ? `Not stored: ${JSON.parse(cause)}` : "";
  } catch {
    return ""; // The text is not JSON.
  }
}

function preview(job, name) {
  const text = (name === "args" && job.task_args) || job[name + "_text"];
  if (text === undefined) return job[name + "_base64"] ? "(binary data)" : "";
  return text.length > PREVIEW_MAX ? text.slice(0, PREVIEW_MAX) + "…" : text;
}

// Returns {args, result, dropped} for a row of a list. Without args, a list shows the job's id. A hidden job is not requested.
export async function load_preview(row, signal) {
  if (row.contents_hidden) return {args: "", result: "Hidden"};
  const key = [row.id, row.seq, row.completed_at_ms].join();
  if (Date.now() < cache.get(key)?.stale_ms) return cache.get(key);
  let found;
  try {
    const job = await get(["jobs", row.id], {payloads: "text"}, signal);
    found = {args: preview(job, "args"), result: preview(job, "result"), dropped: dropped_note(job).slice(0, 2 * PREVIEW_MAX), stale_ms: Infinity};
    remember(uses_envelopes, row.worker, uses_envelopes.get(row.worker) || Boolean(job.framework));
  } catch (error) {
    if (!error.status) throw error;
    found = {args: "", result: "(not available)", stale_ms: Date.now() + RETRY_MS};
  }
  remember(cache, key, found);
  return found;
}

// Returns true if a row lacks its arguments, or if they may be an envelope. Only the rows of a search have since_at_ms and args_start,
// and a search omits the compressed or binary arguments of executing jobs.
function needs_job({task, worker, state, meta, since_at_ms, args_start}) {
  if (task || args_start?.includes('"job_class"')) return true;
  if (!args_start) return state === "executing" || !since_at_ms;
  if (uses_envelopes.get(worker) === false) return false; // A busy list of large jobs would otherwise download them all.
  return meta?.sqs ? /^(\{|ey)/.test(args_start) : args_start[0] === "{" && new TextEncoder().encode(args_start).length >= CUT_BYTES_MIN;
}

// Sets args_start to the job's own arguments in each row that does not show them. Returns the rows.
export async function unwrap_previews(rows, signal) {
  await Promise.all(rows.filter(needs_job).map(async (row) => {
    const {args} = await load_preview(row, signal);
    if (args) Object.assign(row, {args_start: args});
  }));
  return rows;
}
