// The Now page, an overview of current problems, throughput and the longest waits.
import {act, allowed_link, brief, button, count, el, get, many, may, may_open, note, now, only_monitors, quiet, section, sign, site,
  span, table, to, under, when} from "./kit.js";
import {last, points, spark, sum} from "./chart.js";
import {job_title} from "./job.js";
import {load_preview} from "./preview.js";
import {QUEUE} from "./queues.js";
import {worker_name} from "./serving.js";
import {find_worker} from "./workers.js";

function repair(fix) {
  if (fix.queue) {
    return button(fix.text, () => act(`Queue ${fix.queue} was resumed.`, "POST", ["queues", fix.queue, "resume"]),
      {needs: "operate", on: fix.queue});
  }
  return to(fix.text, fix.path, fix.query, "button");
}

function problem(item) {
  return el("li", {key: item.key, class: "problem " + item.severity},
    sign(item.severity),
    el("div.words",
      el("p", item.words),
      item.command && note("On ", item.command.host || "its machine", ": ", el("code", item.command.text)),
      note(item.is_older ? "since before " : "since ", when(item.since_ms), item.last_ms && " · " + lately(now() - item.last_ms),
        item.jobs && may_open(["jobs"], item.jobs) && [" · ", to("view jobs", ["jobs"], item.jobs)])),
    repair(item.fix));
}

// Describes whether a problem is ongoing, given the time since its last failure.
const lately = (ms) => (ms < CALM_MS ? "ongoing" : "no failures for " + span(ms));

const list = (key, problems) => el("ul.problems", {key}, problems.map(problem));

// Lists the problems. Paused queues get a separate section, because pausing is intentional.
function verdict() {
  const held = site.problems.filter((one) => one.is_wanted);
  const wrong = site.problems.filter((one) => !one.is_wanted);
  return [
    wrong.length > 0 ? list("problems", wrong) : !site.lost_ms && el("p.well", {key: "well"}, sign("good"), "No problems detected."),
    held.length > 0 && section("Paused", list("held", held)),
  ];
}

// Shows a value for the last minute, with a sparkline for the last hour.
function figure(title, values, fold, words, state, kind) {
  return el("a.figure", {href: allowed_link(["jobs"], {state})}, el("span.title", title),
    el("span.value", count(fold(values.slice(-MINUTE)) || 0)), quiet(words), spark(points(values, fold), kind));
}

function figures({counts, sessions}, queues, history) {
  const first = Math.min(...queues.map((queue) => queue.oldest_available_ms || Infinity));
  return el("section.figures", {"aria-label": "Jobs"},
    figure("Available", history.available.concat(counts.available), last, first < Infinity ? "oldest has waited " + brief(now() - first) :
      "no jobs are waiting", "available", "waits"),
    figure("Executing", history.executing.concat(counts.executing), last, sessions === 0 ? "no workers connected" : sessions && many(sessions, "worker") + " connected",
      "executing", "runs"),
    history.completed && [figure("Completed per minute", history.completed, sum, many(counts.completed, "completed job") + " retained", "completed", "done"),
      figure("Failures per minute", history.failed, sum, `${count(counts.retryable)} retryable, ${count(counts.discarded)} discarded`, "discarded", "fails")]);
}

const MINUTE = 6; // The number of 10-second history steps in a minute.
const LATE_MS = 10000; // Shorter waits are not listed, because they change too quickly to be read.
const CALM_MS = 60000;
const SHOWN = 8;

// ---- Long-running jobs ----

const LONG_MS = 60000;
const QUEUES_MAX = 20;

const usual_ms = (job) => site.tasks.find((task) => task.worker === (job.task ?? job.worker))?.usual_ms;

async function load_long(signal) {
  const busy = site.queues.filter((queue) => queue.counts.executing > 0 && !only_monitors(queue.name)).slice(0, QUEUES_MAX);
  const pages = await Promise.all(busy.map(({name}) => get(["jobs"], {state: "executing", queue: name, limit: 3}, signal)));
  const jobs = pages.flatMap((page) => page.jobs).filter((job) => now() - job.started_at_ms > LONG_MS)
    .sort((a, b) => a.started_at_ms - b.started_at_ms).slice(0, SHOWN);
  return Promise.all(jobs.map(async (job) => ({...job, preview: await load_preview(job, signal),
    by: may("monitor", "*") && await find_worker(job.session, signal)}))); // The list of workers requires access to all queues.
}

const LONG = [
  ["Job", (job) => [job_title(job), under(job.preview.args),
    under(usual_ms(job) > 0 && `usually ${span(usual_ms(job))}`)], "wide"],
  ["Worker", (job) => (job.by ? to(worker_name(job.by), ["workers"]) : "–"), "low"],
  ["Duration", (job) => span(now() - job.started_at_ms), "n"],
];

const COLUMNS = [
  QUEUE,
  ["Longest wait", (queue) => span(now() - queue.oldest_available_ms), "n"],
  ["Available", (queue) => count(queue.counts.available), "n"],
  ["Executing", (queue) => count(queue.counts.executing), "n low"],
];

const failing_columns = (title) => [
  [title, (row) => [to(row.worker || row.queue, ["errors"], {worker: row.worker, queue: row.queue}, "lead"),
    under(row.error && row.error.reason)], "wide"],
  ["Failed attempts", (row) => `${count(row.failed)} of ${count(row.completed + row.failed)}`, "n"],
];

export default {
  title: () => "Now",
  pace_ms: 10000,
  load: (at, signal) => load_long(signal).catch(() => []), // The rest of the data comes from site.js.
  view(at, long) {
    const {history, queues} = site;
    const failing = (history.workers.length > 0 ? history.workers : history.queues).filter((row) => row.failed > 0).sort((a, b) => b.failed - a.failed);
    const late = queues.filter((queue) => queue.oldest_available_ms && now() - queue.oldest_available_ms > LATE_MS).sort((a, b) => a.oldest_available_ms - b.oldest_available_ms);
    return [
      verdict(),
      figures(site.cluster, queues, history),
      section("Longest waits",
        table({label: "Queues with the longest waits", columns: COLUMNS, rows: late.slice(0, SHOWN),
          empty: `No job has been waiting for more than ${span(LATE_MS)}.`})),
      long && long.length > 0 && section("Long-running jobs",
        table({label: "Long-running jobs", columns: LONG, rows: long})),
      history.completed && el("section",
        el("h2", history.workers.length > 0 ? "Failing tasks" : "Failures", el("span.aside", "in the last " + span(history.recent_ms))),
        table({label: "Most failed attempts", columns: failing_columns(history.workers.length > 0 ? "Task" : "Queue"),
          rows: failing.slice(0, SHOWN), key: (row) => row.worker || row.queue,
          empty: "No failed attempts."})),
    ];
  },
};
