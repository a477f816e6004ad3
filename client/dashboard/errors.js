// The Errors page, which groups jobs by the message of their last error, or by its type. With the `error` filter, the page groups the
// matching jobs by message and task.
import {bar, button, clock_text, count, el, error_text, get, get_known, many, may_apply, note, now, permission_note, refine, site, STATES,
  stderr_end, table, to, under, when} from "./kit.js";
import {tabs} from "./jobs.js";
import {is_dead_letter_queue} from "./problems.js";
import {redrive_button, start_run} from "./run.js";

const EVERY_ERROR = "0:"; // With this filter, the node groups all errors by message.
const SHOWN = 200;
const STDERR_ROWS = 20; // Each takes one request.
const STDERR_LINES = 3;
const TASKS_SHOWN = 5;
const LOOKS = 10; // Maximum requests per state. Each request takes up to two seconds.
const REST_FACTOR = 50; // Each refresh scans all failed jobs, so the page then rests this many times as long.
const FILTERS = {worker: "task", queue: "queue", error: "error"};
const FAILED = ["discarded", "retryable"];

const states_of = (at) => (STATES[at.query.state] ? [at.query.state] : FAILED);
const in_lifecycle_order = (at) => states_of(at).slice().reverse();
const where_of = (at, row, state) => ({state, queue: at.query.queue, worker: at.query.error ? row.worker : at.query.worker, error: row.error});
const has_dead_letters = ({query}) => site.queues.some((queue) => queue.name === query.queue && is_dead_letter_queue(queue, site.queues));

const latest = (row) => row.reason && row.reason !== error_text(row.error) &&
  el("span.under.latest", "Latest: ", to(row.reason, ["jobs", row.job]));
const tasks_of = ({tasks}) => under(tasks.slice(0, TASKS_SHOWN).join(", "), tasks.length > TASKS_SHOWN && ` and ${count(tasks.length - TASKS_SHOWN)} more`);

function actions(at, row) {
  const props = {class: "small", whom: `${row.worker}, ${row.reason}`};
  const verb = (name, text, states, more) => button(text, () => start_run(name, states.map((state) => where_of(at, row, state))),
    {needs: "operate", ...props, ...more});
  if (["available", "retryable"].includes(at.query.state) && has_dead_letters(at)) return bar(redrive_button(where_of(at, row, at.query.state), props));
  return may_apply("retry", at.query.queue) && FAILED.includes(states_of(at)[0]) && bar(verb("retry", "Retry…", in_lifecycle_order(at)),
    row.discarded > 0 && may_apply("delete", at.query.queue) && verb("delete", "Delete…", ["discarded"], {class: "small careful low"}));
}

function columns(at) {
  const filled = (row) => states_of(at).filter((state) => row[state]);
  const jobs = (text, row, state, kind) => to(text, ["jobs"], where_of(at, row, state), kind);
  return [
    [at.query.error ? "Message" : "Error", (row) => [at.query.error ? jobs(error_text(row.error), row, filled(row)[0], "lead") :
      to(error_text(row.error), ["errors"], {...at.query, error: row.error}, "lead"), tasks_of(row), latest(row)], "wide"],
    // A list of jobs has one state, so a sum of two states has no link.
    ["Jobs", (row) => (filled(row).length === 1 ? jobs(count(row.count), row, filled(row)[0]) : count(row.count)), "n", (row) => row.count],
    ...states_of(at).length > 1 ? FAILED.map((state) => [STATES[state], (row) => (row[state] ? jobs(count(row[state]), row, state) : "–"), "n low"]) : [],
    ["Last seen", (row) => [when(row.last_at_ms), under("first seen ", when(row.first_at_ms))], "n low"],
    ["", (row) => actions(at, row)],
  ];
}

// Replaces the first line of a shell job's error with the end of its stderr, where a program usually reports the cause.
async function add_stderr(row, signal) {
  const job = await get_known(["jobs", row.job], signal);
  Object.assign(row, {reason: stderr_end(job?.errors.at(-1)?.reason ?? "", STDERR_LINES) || row.reason});
}

// Adds the error groups of one state to `groups`. Returns false if the scan is incomplete.
async function add(groups, at, state, signal) {
  const error = at.query.error || (at.query.by ? "" : EVERY_ERROR);
  let cursor;
  for (let i = 0; i < LOOKS && cursor !== null; i++) {
    const page = await get(["jobs", "errors"], {state, queue: at.query.queue, task: at.query.worker, error, cursor, by_type: true}, signal);
    for (const row of page.errors) {
      const key = JSON.stringify([at.query.error && row.worker, row.error]);
      const {[state]: counted = 0, ...before} = groups.get(key) || {count: 0, tasks: [], first_at_ms: Infinity, last_at_ms: 0};
      groups.set(key, {...before.last_at_ms > row.last_at_ms ? {...row, ...before} : {...before, ...row}, key,
        [state]: counted + row.count, count: before.count + row.count, tasks: [...new Set([...before.tasks, row.worker])],
        first_at_ms: Math.min(before.first_at_ms, row.first_at_ms), last_at_ms: Math.max(before.last_at_ms, row.last_at_ms)});
    }
    ({cursor} = page);
  }
  return cursor === null;
}

export default {
  title: () => "Errors",
  pace_ms: (took_ms) => Math.min(Math.max(10000, REST_FACTOR * took_ms), 600000),
  async load(at, signal) {
    const groups = new Map();
    const are_whole = await Promise.all(states_of(at).map((state) => add(groups, at, state, signal)));
    const rows = Array.from(groups.values()).sort((a, b) => b.count - a.count);
    await Promise.all(rows.filter((row) => stderr_end(row.reason, 1)).slice(0, STDERR_ROWS).map((row) => add_stderr(row, signal)));
    return {rows, is_whole: are_whole.every((one) => one), at_ms: now()};
  },
  view(at, {rows, is_whole, at_ms}) {
    const filters = Object.keys(FILTERS).filter((name) => at.query[name]);
    const jobs = rows.reduce((all, row) => all + row.count, 0);
    return [
      tabs(null, at.query, states_of(at).length > 1 ? "" : at.query.state, "errors", [...new Set(["", ...FAILED, ...states_of(at)])]),
      filters.length > 0 && el("p.words", "Only ", filters.map((name, i) => [i > 0 && ", ", FILTERS[name], " ",
        el("code", name === "error" ? error_text(at.query.error) : at.query[name])]),
      " ", el("button.small", {onclick: () => refine({worker: "", queue: "", error: ""})}, "Show all")),
      (jobs > 0 || !is_whole) && note(`${many(jobs, "job")}, ${many(rows.length, at.query.error ? "message" : "error")}`, !is_whole && " (partial result: there are too many jobs to scan)", ". ",
        rows.length > SHOWN && `The ${SHOWN} most frequent are listed. `,
        !at.query.error && to(at.query.by ? "Group by message" : "Group by exception type", ["errors"], {...at.query, by: at.query.by ? "" : "type"})),
      jobs > 0 && permission_note("retry", at.query.queue),
      table({label: "Errors", columns: columns(at), rows: rows.slice(0, SHOWN), key: (row) => row.key, sort: "-Jobs", empty: `No ${in_lifecycle_order(at).join(" or ")} jobs match.`}),
      note("See also the errors of ", to("available jobs, as in dead-letter queues", ["errors"], {...at.query, state: "available"}), ", or of ",
        to("jobs that completed after a retry", ["errors"], {...at.query, state: "completed"}), "."),
      el("div.pages", {key: "loaded"}, note("Loaded at ", clock_text(at_ms), "."), el("button", {onclick: site.again}, "Refresh")),
    ];
  },
};
