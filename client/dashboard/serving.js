// Loads what only the leader knows: why jobs wait, and which queues each worker has claimed from.
import {get, get_from_leader} from "./api.js";
import {is_led} from "./problems.js";
import {may, site} from "./site.js";

const PAGES_MAX = 10; // Of 1,000 rows each. In a larger cluster, the result is marked as incomplete.
const POOLED_TTL_MS = 86400000;

export const worker_name = ({name, number, host, pid}) => (name || "#" + number) + (host ? ` (${host})` : "") + (pid ? " pid " + pid : "");

const has_leader = () => !site.cluster || is_led(site.cluster);

// Reads why jobs wait. Without a leader, this node still knows the causes that do not concern workers.
export function get_cause(path, query, signal) {
  const local = () => get(path, query, signal).then((row) => (row.cause === "ready" ? {} : row));
  return has_leader() ? get_from_leader(path, query, signal).catch(local) : local();
}

// Returns the queues, and adds `cause` and `message` to those with due jobs.
export async function add_causes(queues, signal) {
  const waiting = queues.filter((queue) => queue.oldest_available_ms);
  if (waiting.length === 0) return queues;
  const {causes} = await get_cause(["causes"], waiting.length === 1 ? {queue: waiting[0].name} : {limit: 1000}, signal);
  const by_name = new Map(causes.map((row) => [row.queue, row]));
  return queues.map((queue) => ({...queue, ...queue.oldest_available_ms && by_name.get(queue.name)}));
}

// Returns a cause for each queue with a job that waits for an unknown task.
export async function load_unknown_tasks(signal) {
  const {causes} = await get_cause(["causes"], {unknown_tasks: true, limit: 1000}, signal).catch((error) => {
    if (error.status !== 403) throw error;
    return {causes: []};
  });
  return causes.filter((row) => row.cause);
}

async function load_rows(read, path, key, signal) {
  let rows = [];
  let page = {};
  for (let i = 0; i < PAGES_MAX && page.cursor !== null; i++) {
    page = await read(path, {limit: 1000, cursor: page.cursor}, signal);
    rows = rows.concat(page[key]);
  }
  return {rows, is_complete: page.cursor === null && page.complete !== false};
}

// Returns true for a session that a node opened for claims without a session. Unrelated workers share it, and none of them receives its
// control requests.
export const is_pooled = ({name, host, ttl_ms}) => name === "http" && !host && ttl_ms === POOLED_TTL_MS;

// Returns the sessions with one row in place of all pooled sessions. That row lists them as its `members`.
export function merge_pooled(sessions) {
  const members = sessions.filter(is_pooled);
  if (members.length === 0) return sessions;
  return [...sessions.filter((one) => !is_pooled(one)), {...members[0], pid: 0, jobs: members.reduce((sum, one) => sum + one.jobs, 0), members}];
}

// Returns {rows, is_complete}, with a row {session, queue, idle_ms} for each queue that a worker has claimed from.
export async function load_claims(signal) {
  const unknown = {rows: [], is_complete: false};
  if (!site.me || !may("monitor", "*") || !has_leader()) return unknown;
  return load_rows(get_from_leader, ["sessions", "queues"], "queues", signal).catch(() => unknown);
}

// Returns the workers that have claimed from `queue`, each with its idle_ms.
export async function load_workers(queue, signal) {
  const idle = new Map((await load_claims(signal)).rows.filter((row) => row.queue === queue).map((row) => [row.session, row.idle_ms]));
  if (idle.size === 0) return [];
  const {rows} = await load_rows(get, ["sessions"], "sessions", signal);
  const least_idle = (row) => Math.min(...(row.members ?? [row]).map(({id}) => idle.get(id)));
  return merge_pooled(rows.filter(({id}) => idle.has(id))).map((row) => ({...row, idle_ms: least_idle(row)}));
}
