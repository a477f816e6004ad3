// Works out which workers serve which queues, from the leader's record of claims (GET /v1/sessions/queues).
import {get, get_from_leader} from "./api.js";
import {is_led, is_unserved} from "./problems.js";
import {may, site} from "./site.js";

const PAGES_MAX = 10; // Of 1,000 rows each. In a larger cluster, the result is marked as incomplete.
const ACTIVE_MS = 10000; // A worker that holds no jobs is considered gone after this long without a claim.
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

// Returns {by_session, by_queue, is_complete}. by_session maps a session id to the names of the queues that it has claimed from.
// by_queue maps a queue name to the sessions that serve it now. is_complete is false if by_queue may lack a worker.
export function match_workers(sessions, claims) {
  const by_id = new Map(sessions.rows.map((session) => [session.id, session]));
  const by_session = new Map();
  const by_queue = new Map();
  const add = (map, key, value) => map.get(key)?.push(value) || map.set(key, [value]);
  for (const {session: id, queue, idle_ms} of claims.rows) {
    const session = by_id.get(id);
    add(by_session, id, queue);
    // A worker whose slots are all full sends no claims, but still serves its queues.
    if (session && !session.wish && (session.jobs > 0 || idle_ms < ACTIVE_MS)) add(by_queue, queue, session);
  }
  // After a failover, the new leader does not know the queues of a busy worker until its next claim.
  const has_unknown = sessions.rows.some((session) => session.jobs > 0 && !session.wish && !by_session.has(session.id));
  return {by_session, by_queue, is_complete: sessions.rows.length === 0 || (sessions.is_complete && claims.is_complete && !has_unknown)};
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
    store(is_led(site.cluster) ? match_workers(...await Promise.all([load_rows(get, ["sessions"], "sessions", signal),
      load_rows(get_from_leader, ["sessions", "queues"], "queues", signal)])) : null);
  } catch (error) {
    if (error.name === "AbortError") throw error;
    store(null);
  }
}
