// The order of an action on selected jobs, which follows the passes of an action by filter (rpc/client/bulk/bulk_passes.c). The action
// must unblock no selected job, and must keep the order of each ordered group.
import {get_known} from "./api.js";

/** @typedef {Record<string, any>} Job A job of the HTTP API, or a row of a search. */

const FINISHED = ["completed", "discarded", "cancelled"];
const STATE_ORDER = ["executing", "retryable", "available", "scheduled", ...FINISHED];
const PAGES_MAX = 200; // For all groups together. The remaining jobs are sorted by time.

/** Reads from the leader. @param {string[]} path @param {object} [query] */
const read = (path, query) => get_known(path, undefined, {stale: false, ...query});

/** Splits jobs by a key, and keeps their order. @param {Job[]} jobs @param {(job: Job) => unknown} key @returns {Job[][]} */
function split(jobs, key) {
  const parts = new Map(jobs.map((job) => [key(job), /** @type {Job[]} */ ([])]));
  for (const job of jobs) parts.get(key(job))?.push(job);
  return Array.from(parts.values());
}

/** Returns true if a job was claimed since it last joined the end of its ordered group. @param {Job} job */
function is_head(job) {
  if (!job.group_ordered) return false;
  for (const {event, from, to} of job.history.slice().reverse()) {
    const is_dead_letter = event === "changed" && from === "retryable" && to === "available";
    if (event === "claimed") break; // A redrive clears the start time.
    if (FINISHED.includes(from) || is_dead_letter) return false;
  }
  return Boolean(job.started_at_ms);
}

/** Updates a row whose order matters, because a row has no history and can be out of date. @param {Job} row @returns {Promise<Job>} */
async function refresh(row) {
  const job = (row.group || row.after || row.link) && await read(["jobs", row.id]);
  if (!job) return row;
  const {state, queue, available_at_ms, link, history} = job;
  return {...row, state, queue, available_at_ms, link, since_at_ms: history.at(-1)?.at_ms ?? row.since_at_ms, is_head: is_head(job),
    was_scheduled: history.at(-1)?.from === "scheduled"};
}

/** Maps the ids of ordered jobs to their order in the cluster's lists. Times cannot show it, because one write has one time. @param {Job[]} jobs */
async function load_positions(jobs) {
  const positions = new Map();
  let pages = 0;
  const listed = jobs.filter((job) => job.group_ordered && job.state !== "scheduled");
  for (const members of split(listed, (job) => [job.state, job.queue, job.group].join())) {
    const [{state, queue, group}] = members;
    const times = members.map((job) => job.since_at_ms);
    const query = {state, queue, group, since_ms: Math.min(...times), until_ms: Math.max(...times) + 1, limit: 1000};
    const missing = new Set(members.map((job) => job.id));
    for (let cursor = ""; cursor !== null && missing.size > 1 && pages < PAGES_MAX; pages++) {
      const page = await read(["jobs"], {...query, cursor});
      for (const {id} of page?.jobs ?? []) if (missing.delete(id)) positions.set(id, positions.size);
      cursor = page?.cursor ?? null;
    }
  }
  return positions;
}

/** @param {Job} a @param {Job} b */
const oldest_first = (a, b) => a.inserted_at_ms - b.inserted_at_ms || a.seq - b.seq;

/** Returns the current jobs, with each group in the order in which it would run. @param {Job[]} rows */
async function load_sorted(rows) {
  const jobs = await Promise.all(rows.map(refresh));
  const positions = await load_positions(jobs);
  /** @type {((job: Job) => number)[]} */
  const keys = [(job) => Number(!job.is_head), (job) => STATE_ORDER.indexOf(job.state), (job) => positions.get(job.id) ?? positions.size,
    (job) => (job.state === "scheduled" ? job.available_at_ms ?? 0 : job.since_at_ms)];
  return jobs.sort((a, b) => keys.map((key) => key(a) - key(b)).find(Boolean) ?? oldest_first(a, b));
}

/** @param {Job} job */
function role_of(job) {
  if (job.state === "scheduled" && job.link) return "cleanup"; // A follower starts if its holder is cancelled.
  if (job.is_head || ["retryable", "executing"].includes(job.state)) return "head";
  if (job.state !== "scheduled" || !job.after) return "plain";
  return job.if_failed === "run" ? "cleanup" : "dependent";
}

/** Returns the ids that a job waits for. @param {Job} job @returns {string[]} */
const upstream_of = (job) => [...job.after ?? [], ...job.link?.job ? [job.link.job] : []].sort();

/** Returns the steps that cancel each job before the jobs that block it. @param {Job[]} jobs */
function cancel_steps(jobs) {
  const [cleanups, ...others] = ["cleanup", "dependent", "plain", "head"].map((role) => jobs.filter((job) => role_of(job) === role));
  // A cleanup can wait for an older one. Those with the same dependencies keep their order, which a later retry follows.
  const siblings = split(cleanups.sort(oldest_first), (job) => upstream_of(job).join());
  // A follower can also wait for a newer job, so a depth-first search puts each step after those that it waits for.
  const unvisited = new Map(jobs.map((job) => [job.id, job]));
  const steps = new Set();
  const visit = (/** @type {string} */ id) => {
    const job = unvisited.get(id);
    if (!job) return;
    unvisited.delete(id);
    upstream_of(job).forEach(visit);
    steps.add(siblings.find((step) => step.includes(job)) ?? []);
  };
  for (const {id} of cleanups) visit(id);
  return [...Array.from(steps).reverse(), ...others].filter((step) => step.length > 0);
}

/**
 * Returns the jobs for each request of an action. The caller must send the requests one after another, because a node runs the
 * cancels of one request in parallel unless their jobs share an ordered group.
 * @param {string} verb @param {Job[]} rows @returns {Promise<Job[][]>}
 */
export async function plan_steps(verb, rows) {
  if (verb === "delete" || rows.length < 2) return [rows]; // Only finished jobs can be deleted.
  const jobs = await load_sorted(rows);
  if (verb === "cancel") return cancel_steps(jobs);
  // A retry must be one request, or a dependent would override a selected dependency that has failed again.
  const ids = new Set(jobs.map((job) => job.id));
  // A dependent that was cancelled while scheduled had no place in its group, so its enqueue order counts too.
  const waits = (/** @type {Job} */ job) => verb === "retry" &&
    job.after?.some((/** @type {string} */ id) => ids.has(id) || (job.was_scheduled && !job.is_head));
  return [[...jobs.filter((job) => !waits(job)), ...jobs.filter(waits).sort(oldest_first)]];
}
