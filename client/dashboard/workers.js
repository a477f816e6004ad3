// The Workers page, which lists the worker processes with their queues and jobs, and lets an operator shut them down.
import {ask, bar, button, count, el, get, get_all, lead_in, many, next_page, note, now, quiet, send, site, span, table, tag,
  to, under, UNKNOWN} from "./kit.js";
import {is_pooled, load_claims, merge_pooled, worker_name} from "./serving.js";

// Returns the session with this id from a cache, which is refilled on a miss. Returns undefined if the session is unknown.
const known = new Map();
export async function find_worker(id, signal) {
  let page = {cursor: known.has(id) ? null : undefined};
  while (page.cursor !== null) {
    page = await get(["sessions"], {limit: 1000, cursor: page.cursor}, signal);
    for (const session of page.sessions) known.set(session.id, session);
  }
  return known.get(id);
}

const WISHES = {quiet: "quiet", stop: "stopping"};
const QUEUES_SHOWN = 12;
const PAGE_ROWS = 1000;

const busy_sessions = (row) => row.members?.filter((one) => one.jobs > 0) ?? [row];

// Loads a page of workers. Pooled sessions share one row, so they do not count toward the page's size.
async function load_page(cursor, signal) {
  const sessions = [];
  do {
    const page = await get(["sessions"], {limit: PAGE_ROWS, cursor}, signal);
    sessions.push(...page.sessions);
    cursor = page.cursor;
  } while (cursor && merge_pooled(sessions).length < PAGE_ROWS);
  return {sessions: merge_pooled(sessions), cursor};
}

async function end_sessions(sessions) {
  let released = 0;
  for (const {id} of sessions) released += (await send("DELETE", ["sessions", id])).released;
  return {released};
}

// Requeues the jobs of a quiet or stopping worker, and keeps its session, which holds that request. Any other worker could claim
// the jobs again while it hangs, so its session has to end.
async function release_held({id: session}) {
  const held = (await get_all(["jobs"], {state: "executing", session, stale: false})).map(({id, token}) => ({id, token}));
  let released = 0;
  while (held.length > 0) {
    const {jobs: rows} = await send("POST", ["jobs", "release"], {jobs: held.splice(0, PAGE_ROWS)});
    if (rows.some((row) => row.status >= 500)) throw new Error(UNKNOWN);
    released += rows.filter((row) => !row.type).length;
  }
  return {released};
}

// Links to the worker's jobs, unless they belong to several sessions.
function jobs(row) {
  const busy = busy_sessions(row);
  return row.jobs > 0 && busy.length === 1 ? to(count(row.jobs), ["jobs"], {state: "executing", session: busy[0].id}, "lead") : count(row.jobs);
}

function release(session) {
  const stays = session.wish && !session.members;
  ask({
    title: `Release the jobs of ${worker_name(session)}?`, button: "Release jobs", is_danger: true,
    body: (session.members ? "This affects all SQS consumers and all workers without a session. " : "") +
      `Use this if the worker has hung or crashed. ${many(session.jobs, "job is", "jobs are")} requeued immediately. If the worker is still ` +
      "alive, those jobs may run twice." + (stays ? "" : " Its session is closed, so it leaves this list until it opens a new one."),
    submit: () => (stays ? release_held(session) : end_sessions(busy_sessions(session))),
    said: ({released}) => `${many(released, "job was", "jobs were")} requeued.`,
  });
}

function buttons(session) {
  const who = worker_name(session);
  const wish = (verb, text, words) => button(text + "…", () => ask({
    title: `${text} ${who}?`, button: text, body: `${words} This cannot be undone, but you can start a new worker.`,
    submit: () => send("POST", ["sessions", session.id, verb]),
    said: () => `${who} will receive the request within 20 s.`,
  }), {class: "small", on: "*", whom: who});
  return bar(
    !is_pooled(session) && session.wish === null && wish("quiet", "Quiet", "The worker stops claiming jobs and finishes its current jobs. The process keeps running."),
    !is_pooled(session) && session.wish !== "stop" &&
      wish("stop", "Shut down", "The worker stops claiming jobs and exits. Jobs that do not finish within its grace period are requeued."),
    session.jobs > 0 && button("Release jobs…", () => release(session), {class: "small careful", on: "*", whom: who}));
}

// Lists the worker's queues. A queue gets a link only if it exists, because a worker can wait on a queue that has never had a job.
function queues({queues: names, is_unknown}) {
  if (names.length === 0) return quiet(is_unknown ? "unknown" : "no claims yet");
  const shown = names.slice(0, QUEUES_SHOWN).map((name) => (site.queues.some((queue) => queue.name === name) ? to(name, ["queues", name]) : name));
  return [shown.map((name, i) => [i > 0 && ", ", name]), names.length > QUEUES_SHOWN && quiet(` and ${names.length - QUEUES_SHOWN} more`)];
}

const COLUMNS = [
  ["Worker", (session) => [el("span.lead", worker_name(session)), session.wish && !is_pooled(session) && tag(WISHES[session.wish], "held"),
    is_pooled(session) && under("shared by SQS consumers and workers without a session")], "",
  (session) => worker_name(session) + " " + session.opened_at_ms],
  ["Queues", queues, "names"],
  ["Jobs", jobs, "n"],
  ["Uptime", (session) => span(now() - session.opened_at_ms), "n low"],
  ["", buttons, "n stack"],
];

export default {
  title: () => "Workers",
  for_all: true,
  async load(at, signal) {
    const [page, claims] = await Promise.all([load_page(at.query.cursor, signal), load_claims(signal)]);
    const names = new Map(claims.rows.map(({session}) => [session, []]));
    for (const {session, queue} of claims.rows) names.get(session).push(queue);
    for (const session of page.sessions) {
      session.queues = [...new Set((session.members ?? [session]).flatMap(({id}) => names.get(id) ?? []))].sort();
      session.is_unknown = session.queues.length === 0 && (session.jobs > 0 || !claims.is_complete);
    }
    return page;
  },
  view: (at, {sessions, cursor}) => [
    sessions.length > 0 && lead_in(`${many(sessions.length, "worker is", "workers are")} executing ${many(sessions.reduce((sum, one) => sum + one.jobs, 0), "job")}.`),
    table({label: "Workers", columns: COLUMNS, rows: sessions, sort: "Worker",
      empty: "No workers are connected, so no jobs are being processed."}),
    sessions.some((session) => session.is_unknown) &&
      note("The leader learns a worker's queues from its next claim."),
    next_page("workers", {cursor}),
  ],
};
