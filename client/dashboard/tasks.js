// The Tasks page, which compares the runs of each task with the previous period, and the page with one task's charts.
import {bar, count, duration, el, facts, get, lead_in, link, many, note, refine, rounded, sign, span, table, tag, to, under, when} from "./kit.js";
import {duration_chart, rate_chart, sum} from "./chart.js";
import {slowdown_text} from "./problems.js";

const PERIODS = {300000: "5 minutes", 3600000: "1 hour", 86400000: "1 day"};

const failure_share = ({runs, failed}) => failed / runs || 0;
const percent = (share) => (share >= 0.995 && share < 1 ? ">99" : rounded(100 * share)) + "%";
const failure_rate = (period) => (period.runs > 0 ? percent(failure_share(period)) : "–");
const growth = ({current, previous}) => (current.runs > 0 && previous.p50_ms > 0 ? Math.round(100 * current.p50_ms / previous.p50_ms - 100) : null);
const change = (task) => (growth(task) === null ? "–" : ["−", "", "+"][Math.sign(growth(task)) + 1] + count(Math.abs(growth(task))) + "%");

const columns = (at, {tasks_max}) => [
  ["Task", (task) => (task.worker ? [to(task.worker, ["tasks", task.worker], {period_ms: at.query.period_ms}, "lead"),
    task.slow_ms && [tag("slow", "held"), under(`now ${duration(task.slow_ms)}, usually ${duration(task.usual_ms)}`)]] :
    ["Other tasks", under(`the sum of all tasks beyond the limit of ${tasks_max}`)]), "wide", (task) => task.worker],
  ["Runs", ({current}) => count(current.runs), "n low", ({current}) => current.runs],
  ["Failed", ({current}) => failure_rate(current), "n", ({current}) => failure_share(current)],
  ["p50", ({current}) => duration(current.p50_ms), "n", ({current}) => current.p50_ms],
  ["p99", ({current}) => duration(current.p99_ms), "n low", ({current}) => current.p99_ms],
  ["Change", change, "n", growth],
];

const periods = (at, {period_ms}) => el("nav.tabs", {"aria-label": "Periods"}, Object.entries(PERIODS).map(([ms, name]) =>
  el("a", {href: link(at.path, {...at.query, period_ms: ms}), "aria-current": Number(ms) === period_ms && "page"}, name)));

const coverage = ({from_ms, known_ms, period_ms, complete}) => [
  known_ms > from_ms - period_ms && [" This node's records begin at ", when(known_ms), "."],
  !complete && " Some runs may be missing, because the cluster has too many combinations of task and queue."];

const load = (at, signal) => get(["tasks"], {worker: at.path[1], period_ms: at.query.period_ms}, signal);

export const tasks = {
  title: () => "Tasks",
  pace_ms: 10000,
  load,
  view(at, data) {
    const name = at.query.name || "";
    const rows = data.tasks.filter((task) => task.worker.toLowerCase().includes(name.toLowerCase()))
      .sort((a, b) => !a.slow_ms - !b.slow_ms || b.current.runs - a.current.runs);
    return [
      lead_in(`${many(sum(data.tasks.map((task) => task.current.runs)), "run")} since `, when(Math.max(data.from_ms, data.known_ms)),
        `. Change compares the median run time (p50) with the previous ${span(data.period_ms)}.`, coverage(data)),
      periods(at, data),
      el("div.filter", {role: "search"}, el("label", {for: "by-name"}, "Name"),
        el("input.search", {id: "by-name", type: "search", autocomplete: "off", oncreate: (input) => input.value = name,
          oninput: (event) => refine({name: event.target.value.trim()})})),
      table({label: "Tasks", columns: columns(at, data), rows, key: (task) => task.worker, sort: at.query.sort,
        on_sort: (sort) => refine({sort}), empty: name ? "No tasks match." : "No task has run yet."}),
    ];
  },
};

function charts(data) {
  const start_ms = data.from_ms - data.period_ms;
  const unknown = Math.max(0, Math.floor((data.known_ms - start_ms) / data.step_ms));
  const range = {...data, from_ms: start_ms + unknown * data.step_ms};
  const line = (name, kind, key = name) => ({name, kind, values: data.steps.slice(unknown).map((step) => step[key])});
  return el("div.charts", duration_chart("Run time", range, [line("p99", "waits", "p99_ms"), line("p50", "runs", "p50_ms")]),
    rate_chart("Runs", range, [line("all", "waits", "runs"), line("failed", "fails")]));
}

export const task = {
  kind: "Task",
  title: (at) => at.path[1],
  pace_ms: 10000,
  load,
  view(at, data) {
    const [row] = data.tasks;
    const where = {worker: at.path[1]};
    const fact = (name, show) => [name, [show(row.current), row.previous.runs > 0 && under(`${show(row.previous)} in the previous ${span(data.period_ms)}`)]];
    return [
      lead_in(row?.slow_ms ? [sign("warning"), slowdown_text(row)] : row?.current.runs ? `A run usually takes ${duration(row.usual_ms)}.` :
        row ? "No run of this task has finished in this period. Its jobs may still be executing." :
          `No runs of this task are recorded. If there are more than ${data.tasks_max} tasks, its runs may be among “Other tasks”.`),
      bar(to("View jobs", ["jobs"], where, "button"), to("View errors", ["errors"], where, "button")),
      row && [periods(at, data), charts(data), facts([fact("Runs", ({runs}) => count(runs)), fact("Failed", failure_rate),
        fact("Run time, p50", ({p50_ms}) => duration(p50_ms)), fact("Run time, p99", ({p99_ms}) => duration(p99_ms))])],
      note(coverage(data)),
    ];
  },
};
