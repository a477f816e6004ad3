// Works out which workers serve which queues, from the leader's record of claims (GET /v1/sessions/queues).
import {get, get_from_leader} from "./api.js";
import {is_led, is_unserved} from "./problems.js";
import {may, site} from "./site.js";

const PAGES_MAX = 10; // Of 1,000 rows each. In a larger cluster, the result is marked as incomplete.
const ACTIVE_MS = 10000; // A worker that holds no jobs is considered gone after this long without a claim.
const SILENT_MS = 600000; // Until then, the warning mentions that the worker may only be polling rarely.
const SAME_CLAIM_MS = 1000; // Rows whose idle times differ by less than this are treated as one claim.
const POOLED_TTL_MS = 86400000;
const FRESH_MS = 1500; // The frame and the page share a result for this long.

export const worker_name = (session) => (session.name || "#" + session.number) + (session.host ? ` (${session.host})` : "");

export function has_no_worker(name) {
  const queue = site.queues.find((one) => one.name === name);
  return Boolean(queue) && is_unserved(queue, site.serving);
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

// Returns an object with these members. `executing` is the set of the names of queues that have executing jobs.
//   by_session   maps a session id to the names of the queues that it has claimed from
//   by_queue     maps a queue name to the sessions that serve it now
//   silent       maps a queue name to {name, idle_ms}, the last worker to claim from it among those that seem to be gone
//   uncertain    the names of queues that a busy worker without a session may be serving
//   is_complete  false if by_queue may lack a worker for any queue
export function match_workers(sessions, claims, executing) {
  const by_id = new Map(sessions.rows.map((session) => [session.id, session]));
  const [by_session, by_queue, silent, busy_claims] = [new Map(), new Map(), new Map(), new Map()];
  const add = (map, key, value) => map.get(key)?.push(value) || map.set(key, [value]);
  for (const {session: id, queue, idle_ms} of claims.rows) if (executing.has(queue)) add(busy_claims, id, idle_ms);
  for (const {session: id, queue, idle_ms} of claims.rows) {
    const session = by_id.get(id);
    add(by_session, id, queue);
    if (!session || (session.wish && !is_pooled(session))) continue;
    // A worker whose slots are all full sends no claims, but still serves its queues. In a pooled session, those are only the queues
    // that were claimed together with a queue that has executing jobs.
    const is_busy = session.jobs > 0 && (!is_pooled(session) || busy_claims.get(id)?.some((ms) => Math.abs(ms - idle_ms) < SAME_CLAIM_MS));
    if (is_busy || idle_ms < ACTIVE_MS) add(by_queue, queue, session);
    else if (idle_ms < (silent.get(queue)?.idle_ms ?? SILENT_MS)) silent.set(queue, {name: worker_name(session), idle_ms});
  }
  // After a failover, the new leader does not know the queues of a busy worker until its next claim.
  const busy = sessions.rows.filter((session) => session.jobs > 0);
  const has_unknown = busy.some((session) => !session.wish && !by_session.has(session.id));
  return {by_session, by_queue, silent, uncertain: busy.some(is_pooled) ? executing : new Set(),
    is_complete: sessions.rows.length === 0 || (sessions.is_complete && claims.is_complete && !has_unknown)};
}

let loaded_ms = 0;

function store(serving) {
  site.serving = serving;
  loaded_ms = Date.now();
}

// Updates site.serving. Sets it to null if the user cannot inspect all queues, or if the leader does not respond.
export async function load_serving(signal) {
  if (!site.me || !site.cluster || !may("inspect", "*") || Math.abs(Date.now() - loaded_ms) < FRESH_MS) return;
  try {
    if (!is_led(site.cluster)) return store(null);
    const [sessions, claims] = await Promise.all([load_rows(get, ["sessions"], "sessions", signal),
      load_rows(get_from_leader, ["sessions", "queues"], "queues", signal)]);
    // site.queues may be out of date, so the counts are read again if they are needed.
    const needs_counts = sessions.rows.some((session) => session.jobs > 0 && is_pooled(session));
    const queues = needs_counts ? (await load_rows(get, ["queues"], "queues", signal)).rows : [];
    store(match_workers(sessions, claims, new Set(queues.filter(({counts}) => counts.executing > 0).map(({name}) => name))));
  } catch (error) {
    if (error.name === "AbortError") throw error;
    store(null);
  }
}
