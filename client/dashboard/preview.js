// One-line previews of a job's arguments and result, for lists. A row of a list does not contain the full payloads, so the job is
// fetched once and only its previews are cached.
import {get_known} from "./api.js";

const PREVIEW_MAX = 200; // Characters.
const CACHED_MAX = 500; // Jobs.
const cache = new Map();

function preview(job, name) {
  const text = job[name + "_text"];
  if (text === undefined) return job[name + "_base64"] ? "(binary data)" : "";
  const line = (name === "args" && job.task_args) || text;
  return line.length > PREVIEW_MAX ? line.slice(0, PREVIEW_MAX) + "…" : line;
}

// Returns {args, result} for a row of a list. Both are empty if the job has been deleted. Without args, a list shows the job's id.
export async function load_preview(row, signal) {
  if (row.contents_hidden) return {args: "", result: "Hidden"};
  const key = [row.id, row.seq, row.completed_at_ms].join();
  if (cache.has(key)) return cache.get(key);
  const job = await get_known(["jobs", row.id], signal, {payloads: "text"}) || {};
  const found = {args: preview(job, "args"), result: preview(job, "result")};
  if (cache.size >= CACHED_MAX) cache.delete(cache.keys().next().value);
  cache.set(key, found);
  return found;
}

// Replaces args_start with the real arguments in each row whose arguments are a framework's envelope. Also adds them to
// executing jobs, for which a search omits compressed or binary arguments. Returns the rows.
export async function unwrap_previews(rows, signal) {
  const needs_job = (row) => row.task || (row.args_start ? /^\s*\{\s*"job_class"/.test(row.args_start) : row.state === "executing");
  await Promise.all(rows.filter(needs_job).map(async (row) => {
    const {args} = await load_preview(row, signal);
    if (args) Object.assign(row, {args_start: args});
  }));
  return rows;
}
