// The page for one queue: its status, job counts, charts, workers and settings.
import {ask, bar, brief, button, count, drop, el, exact_span, facts, get, get_known, lead_in, many, now, pause_button, quiet, read_figure,
  return_to, section, send, site, span, to} from "./kit.js";
import {duration_chart, rate_chart} from "./chart.js";
import {enqueue_button} from "./enqueue.js";
import {groups_of, load_groups} from "./groups.js";
import {cause_box} from "./job.js";
import {tabs} from "./jobs.js";
import {dead_letter_errors, is_dead_letter_queue, is_unserved, who_paused} from "./problems.js";
import {is_limited} from "./queues.js";
import {RETENTION, retention_warning} from "./retention.js";
import {redrive_button, start_run} from "./run.js";
import {add_causes, load_workers, worker_name} from "./serving.js";

// The queue settings. `none` describes the default, which the API reports as 0. The two rate limit fields are displayed as one row.
const SETTINGS = [
  {name: "executing_max", label: "Concurrency limit", none: "unlimited", hint: "Maximum number of executing jobs in the whole cluster"},
  {name: "rate_count", label: "Rate limit", none: "unlimited", hint: "Maximum number of jobs claimed per period"},
  {name: "rate_period_ms", label: "Rate limit period", none: "none", hint: "For example 1 s or 5 min"},
  {name: "waiting_max", label: "Waiting limit", none: "unlimited", hint: "New jobs are rejected while this many are waiting"},
  {name: "lease_ms", label: "Lease", none: "30 s", hint: "For jobs that do not set their own"},
  {name: "max_attempts", label: "Max attempts", none: "20", hint: "For jobs that do not set their own. Ordered jobs default to 65,535"},
  {name: "backoff", label: "Backoff", hint: "How the delay between attempts grows",
    options: [["quadratic", "quadratic"], ["exponential", "exponential"], ["fixed", "fixed"]]},
  {name: "backoff_base_ms", label: "First retry delay", none: "5 s"},
  {name: "backoff_cap_ms", label: "Max retry delay", none: "1 d"},
  {name: "jitter_percent", label: "Jitter", none: "none", hint: "Shortens each delay randomly, by up to this percentage"},
  {name: "dead_letter_queue", label: "Dead-letter queue", none: "none", is_queue: true, terms: ["queue name"], hint: "Jobs that keep failing move to this queue"},
  {name: "dead_letter_after", label: "Dead-letter after", none: "never", hint: "Failed attempts before a job moves. Keep it below Max attempts"},
  ...RETENTION,
];

const is_span = ({name}) => name.endsWith("_ms");

// Formats a setting as the user would type it.
function write(setting, queue) {
  const value = queue[setting.name];
  return setting.options ? value : !value ? "" : is_span(setting) ? exact_span(value) : String(value);
}

function show(setting, queue) {
  const text = write(setting, queue);
  if (setting.name === "backoff" && queue.sqs && text === "fixed" && queue.backoff_base_ms === 1 && queue.backoff_cap_ms === 1) {
    return "fixed for timeouts, and the default if a native worker fails a job";
  }
  if (setting.options) return setting.options.find((option) => option[0] === text)[1];
  if (!text) return quiet(setting.none);
  if (setting.unit) return many(queue[setting.name], setting.unit);
  if (setting.is_queue) return to(text, ["queues", text]);
  return text + (setting.name === "rate_count" ? " per " + exact_span(queue.rate_period_ms) : setting.name === "jitter_percent" ? "%" : "");
}

function read(setting, text) {
  if (setting.options) return text;
  if (text.trim() === "") return null;
  return setting.is_queue ? text.trim() : read_figure(setting.label, text, is_span(setting));
}

// Asks the leader for the queue, because a change would create a deleted queue again.
async function load_current({name}) {
  const queue = await get_known(["queues", name], undefined, {stale: false});
  if (!queue) throw new Error(`Queue ${name} has been deleted, so nothing was saved.`);
  return queue;
}

function change(queue) {
  const changes_of = (values) => Object.fromEntries(SETTINGS.filter((setting) => values[setting.name] !== write(setting, queue))
    .map((setting) => [setting.name, read(setting, values[setting.name])]));
  ask({
    title: `Settings for ${queue.name}`, button: "Save", is_wide: true,
    fields: SETTINGS.map((setting) => ({...setting, value: write(setting, queue), kind: setting.options ? "select" : "text",
      props: {placeholder: setting.none}})),
    warn: async (values) => retention_warning(await load_current(queue), changes_of(values)),
    submit: (values) => Object.keys(changes_of(values)).length > 0 && send("PATCH", ["queues", queue.name], changes_of(values)),
    said: (saved) => (saved ? "The settings were saved." : "Nothing was changed."),
  });
}

const remove = (queue) => drop(`Delete queue ${queue.name}?`, "Delete", "The queue is empty. Its settings are deleted permanently.", ["queues", queue.name],
  () => return_to("queues"));

function state_of(queue) {
  const waits = queue.oldest_available_ms ? `The oldest job has waited for ${brief(now() - queue.oldest_available_ms)}.` : "No jobs are waiting.";
  if (queue.paused) return `Paused${who_paused(queue)}. Workers cannot claim jobs. ` + waits;
  const {scheduled, available, retryable} = queue.counts;
  if (queue.waiting_max && scheduled + available + retryable >= queue.waiting_max) {
    return `Full. New jobs are rejected, because the limit is ${many(queue.waiting_max, "waiting job")}. ` + waits;
  }
  return (is_limited(queue) ? "Active, with limits. " : "Active. ") + waits;
}

const WORKERS_SHOWN = 10;
const RECENT_MS = 10000;

function workers_of(workers) {
  if (workers.length === 0) return null;
  return section("Workers", el("ul.plain", workers.slice(0, WORKERS_SHOWN).map((worker) => el("li", {key: worker.id},
    to(worker_name(worker), ["workers"]),
    worker.idle_ms >= RECENT_MS && quiet(` (last claim ${span(worker.idle_ms)} ago)`))),
  workers.length > WORKERS_SHOWN && el("li", {key: "more"}, quiet(`and ${count(workers.length - WORKERS_SHOWN)} more`))));
}

// Shows a queue that the SQS API has configured. The node that serves this page also serves that API.
function sqs_of({name, sqs}) {
  if (!sqs) return null;
  const rows = (values, prefix) => Object.entries(values ?? {}).map(([key, value]) => [prefix + key, String(value)]);
  return section("SQS", facts([["Queue URL", `${location.origin}/000000000000/${name}`], ...rows(sqs.attributes, ""), ...rows(sqs.tags, "Tag ")]));
}

export default {
  title: (at) => at.path[1],
  kind: "Queue",
  load: (at, signal) => Promise.all([get(["queues", at.path[1]], null, signal).then((queue) => add_causes([queue], signal)),
    get(["history"], {queue: at.path[1]}, signal), load_groups(at.path[1]), load_workers(at.path[1], signal)]),
  view(at, [[queue], history, groups, workers]) {
    const where = {state: "available", queue: queue.name};
    const has_jobs = Object.values(queue.counts).some((jobs) => jobs > 0);
    const has_dead_letters = is_dead_letter_queue(queue, site.queues) && queue.counts.available + queue.counts.retryable > 0;
    return [
      lead_in(state_of(queue), queue.message && !["paused", "no_worker", "ready"].includes(queue.cause) && " " + queue.message),
      is_unserved(queue) && cause_box(queue.dead_letter ? {...queue, message: "No worker is serving this dead-letter queue."} : queue),
      bar(
        pause_button("queues", queue, {class: queue.paused && "main"}),
        has_dead_letters && redrive_button({queue: queue.name}, {class: "main"}),
        enqueue_button(queue.name),
        button("Settings…", () => change(queue), {on: queue.name}),
        queue.counts.available > 0 && button("Cancel available jobs…", () => start_run("cancel", where), {needs: "operate", on: queue.name}),
        (has_dead_letters || queue.counts.discarded + queue.counts.retryable > 0) &&
          to("View errors", ["errors"], has_dead_letters ? dead_letter_errors(queue) : {queue: queue.name}, "button"),
        !has_jobs && button("Delete…", () => remove(queue), {on: queue.name})),
      tabs(queue.counts, {queue: queue.name}),
      history.available.length > 0 && el("div.charts", {key: "charts"},
        rate_chart("Jobs", history, [{name: "enqueued", kind: "waits", values: history.enqueued},
          {name: "completed", kind: "done", values: history.completed}, {name: "failed attempts", kind: "fails", values: history.failed}]),
        duration_chart("Longest wait", history, [{name: "now", kind: "waits", values: history.oldest_ms}])),
      groups_of(queue.name, groups),
      workers_of(workers),
      section("Settings",
        facts(SETTINGS.map((setting) => setting.name !== "rate_period_ms" && [setting.label, show(setting, queue)]))),
      sqs_of(queue),
    ];
  },
};
