// The Errors page, which groups jobs by task and last error. The grouping ignores numbers in the message, so similar errors share a
// row.
import {bar, button, count, el, get, many, may_change, note, refine, STATES, table, to, under, when} from "./kit.js";
import {tabs} from "./jobs.js";
import {start_run} from "./run.js";

const LOOKS = 10; // Maximum requests per state. Each request takes up to two seconds.
const FAILED = ["discarded", "retryable"];

const states_of = (at) => (FAILED.includes(at.query.state) ? [at.query.state] : FAILED);
const where_of = (at, row, state) => ({state, queue: at.query.queue, worker: row.worker, error: row.error});

function columns(at) {
  const verb = (name, text, row, states, props) => button(text, () => start_run(name, states.map((state) => where_of(at, row, state))),
    {class: "small", whom: `${row.worker}, ${row.reason}`, ...props});
  return [
    ["Error", (row) => [to(row.reason || "(no message)", ["jobs"], where_of(at, row, states_of(at).find((state) => row[state])), "lead"),
      under(row.worker)], "wide"],
    ["Jobs", (row) => count(row.count), "n", (row) => row.count],
    ...states_of(at).length > 1 ? FAILED.map((state) => [STATES[state], (row) => (row[state] ?
      to(count(row[state]), ["jobs"], where_of(at, row, state)) : "–"), "n low"]) : [],
    ["Last seen", (row) => [when(row.last_at_ms), under("first seen ", when(row.first_at_ms))], "n low"],
    // An empty message cannot be used as a filter, so its row has no actions.
    ["", (row) => row.error && may_change(at.query.queue) && bar(verb("retry", "Retry…", row, states_of(at)),
      row.discarded > 0 && verb("delete", "Delete…", row, ["discarded"], {class: "small careful low"}))],
  ];
}

// Adds the error groups of one state to `groups`. Returns false if the scan is incomplete.
async function add(groups, at, state, signal) {
  let cursor;
  for (let i = 0; i < LOOKS && cursor !== null; i++) {
    const page = await get(["jobs", "errors"], {state, queue: at.query.queue, worker: at.query.worker, cursor}, signal);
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
  pace_ms: 10000,
  async load(at, signal) {
    const groups = new Map();
    const are_whole = await Promise.all(states_of(at).map((state) => add(groups, at, state, signal)));
    return {rows: Array.from(groups.values()), is_whole: are_whole.every((one) => one)};
  },
  view(at, {rows, is_whole}) {
    const jobs = rows.reduce((all, row) => all + row.count, 0);
    return [
      tabs(null, at.query, states_of(at).length > 1 ? "" : at.query.state, "errors", ["", ...FAILED]),
      ["worker", "queue"].filter((name) => at.query[name]).map((name) => el("p", {key: name}, `Only ${name === "worker" ? "task" : name} `, el("code", at.query[name]),
        el("button.plain", {onclick: () => refine({[name]: ""})}, "Show all"))),
      jobs > 0 && note(`${many(jobs, "job")}, ${many(rows.length, "error")}`, !is_whole && " (partial result: there are too many jobs to scan)", "."),
      table({label: "Errors", columns: columns(at), rows, key: (row) => row.key, sort: "-Jobs", empty: "No retryable or discarded jobs match."}),
    ];
  },
};
