// The Errors page, which groups jobs by task and the type of their last error. With the `error` filter, the page groups the jobs of
// one type by message.
import {bar, button, clock_text, count, el, error_text, get, many, may_apply, note, now, permission_note, refine, site, STATES, table, to, under,
  when} from "./kit.js";
import {tabs} from "./jobs.js";
import {start_run} from "./run.js";

const LOOKS = 10; // Maximum requests per state. Each request takes up to two seconds.
const REST_FACTOR = 50; // Each refresh scans all failed jobs, so the page then rests this many times as long.
const FILTERS = {worker: "task", queue: "queue", error: "error"};
const FAILED = ["discarded", "retryable"];

const states_of = (at) => (STATES[at.query.state] ? [at.query.state] : FAILED);
const in_lifecycle_order = (at) => states_of(at).slice().reverse();
const where_of = (at, row, state) => ({state, queue: at.query.queue, worker: row.worker, error: row.error});

const latest = (row) => row.reason && row.reason !== error_text(row.error) && under("Latest: ", to(row.reason, ["jobs", row.job]));

function columns(at) {
  const jobs_of = (row) => where_of(at, row, states_of(at).find((state) => row[state]));
  const verb = (name, text, row, states, props) => button(text, () => start_run(name, states.map((state) => where_of(at, row, state))),
    {needs: "operate", class: "small", whom: `${row.worker}, ${row.reason}`, ...props});
  return [
    at.query.error ? ["Message", (row) => [to(error_text(row.error), ["jobs"], jobs_of(row), "lead"), latest(row)], "wide"] :
      ["Error", (row) => [to(error_text(row.error), ["errors"], {...at.query, worker: row.worker, error: row.error}, "lead"),
        under(row.worker), latest(row)], "wide"],
    ["Jobs", (row) => to(count(row.count), ["jobs"], jobs_of(row)), "n", (row) => row.count],
    ...states_of(at).length > 1 ? FAILED.map((state) => [STATES[state], (row) => (row[state] ?
      to(count(row[state]), ["jobs"], where_of(at, row, state)) : "–"), "n low"]) : [],
    ["Last seen", (row) => [when(row.last_at_ms), under("first seen ", when(row.first_at_ms))], "n low"],
    ["", (row) => may_apply("retry", at.query.queue) && FAILED.includes(states_of(at)[0]) && bar(verb("retry", "Retry…", row, in_lifecycle_order(at)),
      row.discarded > 0 && may_apply("delete", at.query.queue) &&
        verb("delete", "Delete…", row, ["discarded"], {class: "small careful low"}))],
  ];
}

// Adds the error groups of one state to `groups`. Returns false if the scan is incomplete.
async function add(groups, at, state, signal) {
  let cursor;
  for (let i = 0; i < LOOKS && cursor !== null; i++) {
    const page = await get(["jobs", "errors"], {state, queue: at.query.queue, task: at.query.worker, error: at.query.error, by_type: true, cursor}, signal);
    for (const row of page.errors) {
      const key = JSON.stringify([row.worker, row.error]);
      const {[state]: counted = 0, ...before} = groups.get(key) || {count: 0, first_at_ms: Infinity, last_at_ms: 0};
      groups.set(key, {...before.last_at_ms > row.last_at_ms ? {...row, ...before} : {...before, ...row}, key,
        [state]: counted + row.count, count: before.count + row.count,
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
    return {rows: Array.from(groups.values()), is_whole: are_whole.every((one) => one), at_ms: now()};
  },
  view(at, {rows, is_whole, at_ms}) {
    const filters = Object.keys(FILTERS).filter((name) => at.query[name]);
    const jobs = rows.reduce((all, row) => all + row.count, 0);
    return [
      tabs(null, at.query, states_of(at).length > 1 ? "" : at.query.state, "errors", [...new Set(["", ...FAILED, ...states_of(at)])]),
      filters.length > 0 && el("p.words", "Only ", filters.map((name, i) => [i > 0 && ", ", FILTERS[name], " ",
        el("code", name === "error" ? error_text(at.query.error) : at.query[name])]),
      " ", el("button.small", {onclick: () => refine({worker: "", queue: "", error: ""})}, "Show all")),
      (jobs > 0 || !is_whole) && note(`${many(jobs, "job")}, ${many(rows.length, at.query.error ? "message" : "error")}`, !is_whole && " (partial result: there are too many jobs to scan)", "."),
      jobs > 0 && permission_note("retry", at.query.queue),
      table({label: "Errors", columns: columns(at), rows, key: (row) => row.key, sort: "-Jobs", empty: `No ${in_lifecycle_order(at).join(" or ")} jobs match.`}),
      note("See also the errors of ", to("available jobs, as in dead-letter queues", ["errors"], {...at.query, state: "available"}), ", or of ",
        to("jobs that completed after a retry", ["errors"], {...at.query, state: "completed"}), "."),
      el("div.pages", {key: "loaded"}, note("Loaded at ", clock_text(at_ms), "."), el("button", {onclick: site.again}, "Refresh")),
    ];
  },
};
