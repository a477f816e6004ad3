// The page for one job: its status, errors, payloads, history and actions.
import {act, ask, bar, button, complain, count, create_job, drop, el, facts, get, get_known, go, headline, lead_in, many, may, note, now, quiet,
  read_figure, report, return_to, say, section, send, sign, site, span, table, to, until, when} from "./kit.js";
import {last, parts, sum} from "./chart.js";
import {casualties_warning, dependents_section, dependents_text, has_casualties, load_casualties, load_dependents, stopped_section,
  stopped_text} from "./dependents.js";
import {copy_button} from "./enqueue.js";
import {EVENT} from "./events.js";
import {group_link, rules} from "./groups.js";
import {indent} from "./json.js";
import {dropped_note} from "./preview.js";
import {FREES_KEYS, other_counts_text} from "./run.js";
import {get_cause, worker_name} from "./serving.js";
import {load_upstream, upstream} from "./upstream.js";
import {find_worker} from "./workers.js";

const FOLDED_LINES = 24;
const FRAMEWORKS = {celery: "Celery", laravel: "Laravel", active_job: "Active Job"};
const VISIBILITY_DEFAULT_S = 30;

const ENDED = ["completed", "cancelled", "discarded"];

export const is_held = (queue) => site.queues.some(({name, paused}) => name === queue && paused);

// Shows why a job or a queue's oldest job waits. Omits the causes that the job's state already explains.
export function cause_box({cause, message, job, batch, until_at_ms}) {
  if (!cause || ["scheduled", "backoff"].includes(cause)) return null;
  const kind = ["no_worker", "unknown_task", "disk_full", "crashes", "lost_worker"].includes(cause) ? "warning" : "info";
  return el("div", {key: "cause", class: "problem " + kind}, sign(kind),
    el("p.words", message, cause.endsWith("_rate") && until_at_ms > now() + 1000 && ` The next job can start in ${until(until_at_ms)}.`,
      cause === "lost_worker" && until_at_ms > now() && ` The lease expires in ${until(until_at_ms)}.`),
    job && cause !== "dependency" && to("View that job", ["jobs", job], null, "button"),
    batch && to("View the batch", ["batches", batch], null, "button"));
}

// Formats the number of attempts. The API counts only finished attempts, so this adds the one in progress.
export const attempts = (job) => `${job.attempts + (job.state === "executing" ? 1 : 0)} of ${job.max_attempts}`;

// Returns the progress of an executing job, for a row of a list.
const progress_of = ({state, progress}) => state === "executing" && progress && el("span.progress",
  el("progress", {max: 100, value: progress.percent, "aria-label": "Progress"}), ` ${progress.percent}% `, progress.note);

// Returns the link to a job and its progress. They share a line, so that the first report does not change the height of a row.
export const job_title = (job, after = progress_of(job)) => el("span.job-title", to(job.task ?? job.worker, ["jobs", job.id], null, "lead"), after);

const awaits_job = (job) => ["dependency", "unique_key"].includes(job.waiting.cause);
const is_stopped = (job) => Boolean(job.link?.resumes);

// Returns the sentence that follows any statement about a job's start.
const pause_note = (job) => (job.is_paused ? ` Queue ${job.queue} is paused, so the job cannot start until the queue is resumed.` : "");

function next(job) {
  const attempt = (number) => `attempt ${number} of ${job.max_attempts}`;
  const due = job.available_at_ms || job.scheduled_at_ms;
  const soon = "in " + until(due);
  if (job.is_paused && job.state === "scheduled" && !awaits_job(job)) return ["Scheduled. Due ", soon, ", at ", when(due), "."];
  if (job.waiting.cause === "unique_key") return "Scheduled. Waiting for another job with its unique key.";
  switch (job.state) {
  case "scheduled": return awaits_job(job) && job.after ? `Scheduled to run after its ${many(job.after.length, "dependency completes", "dependencies complete")}.` :
    ["Scheduled to run ", soon, ", at ", when(due), "."];
  case "available": return ["Available since ", when(job.available_at_ms), `. Waiting for ${span(now() - job.available_at_ms)}.`];
  case "executing": return ["Executing since ", when(job.started_at_ms),
    job.by && [" on worker ", to(worker_name(job.by), ["workers"])], `. This is ${attempt(job.attempts + 1)}.`,
    job.cancel_requested && " Cancellation was requested."];
  case "retryable": return [`Retryable. Attempt ${job.attempts + 1} of ${job.max_attempts} `, due > now() ? `is due ${soon}, at ` : "has been due since ", when(due), "."];
  case "completed": return ["Completed at ", when(job.completed_at_ms), job.started_at_ms && ` after ${span(job.completed_at_ms - job.started_at_ms)}`, "."];
  case "cancelled": return ["Cancelled at ", when(job.cancelled_at_ms), last(job.history)?.event === "expired" && ", because it had expired", "."];
  default: return ["Discarded at ", when(job.discarded_at_ms), ` after ${many(job.attempts, "attempt")}.`];
  }
}

// ---- Payloads ----

export function payload(job, name, title) {
  const text = job[name + "_text"];
  const bytes = job[name + "_base64"];
  if (text === undefined && bytes === undefined) return null;
  const shown = text === undefined ? bytes : indent(text);
  const lines = shown.split("\n").length;
  const words = title + (text === undefined ? " (binary, shown as base64)" : "");
  const box = el("pre", {tabindex: "0", "aria-label": title}, shown === "" ? "(empty)" : shown);
  return el("section", {key: name}, lines <= FOLDED_LINES ? [el("h2", words), box] :
    el("details", el("summary", el("h2", words), quiet(many(lines, "line"))), box));
}

const result_section = (job) => (dropped_note(job) ? section("Result", note(dropped_note(job))) : payload(job, "result", "Result"));

// Shows the job's arguments. A framework's envelope goes into a collapsed section.
export function args_section(job) {
  if (job.contents_hidden) return section("Contents", note("Hidden. Viewing the job's arguments and other data requires the inspect permission."));
  if (job.task_args === undefined) return payload(job, "args", "Arguments");
  const title = FRAMEWORKS[job.framework] + " envelope";
  return [payload({args_text: job.task_args}, "args", "Arguments"), el("details", {key: "envelope"}, el("summary", title),
    el("pre", {tabindex: "0", "aria-label": title}, indent(job.args_text ?? job.args_base64)))];
}

// Returns the section for a job that dropped all its errors or events.
function none_kept(title, dropped, noun) {
  return dropped > 0 && section(title, note(many(dropped, noun + " was", noun + "s were") + " not kept, because the cluster's memory was full."));
}

function worker_of(error) {
  const shown = [error.worker_name, error.host && `on ${error.host}`, error.pid && `(pid ${error.pid})`].filter(Boolean);
  return shown.length > 0 && note("Worker " + shown.join(" "));
}

function errors(job) {
  if (job.errors.length === 0) return none_kept("Error", job.errors_dropped, "error");
  const [latest, ...others] = job.errors.slice().reverse();
  const attempt = (error) => [`attempt ${error.attempt}, `, when(error.at_ms)];
  const whole = (error) => el("pre", {tabindex: "0", "aria-label": "Error of attempt " + error.attempt}, error.reason || "(no message)");
  return el("section", {key: "errors"}, el("h2", "Error", el("span.aside", attempt(latest))), whole(latest), worker_of(latest),
    others.map((error) => el("details.error", {key: error.attempt + " " + error.at_ms},
      el("summary", el("span.reason", headline(error.reason)), el("span.aside", attempt(error))), whole(error), worker_of(error))),
    job.errors_dropped > 0 && note(many(job.errors_dropped, "earlier error was", "earlier errors were") + " not kept."));
}

// Returns the content of an expanded row in a list of jobs.
export function job_texts(job) {
  return [errors(job), args_section(job), result_section(job)];
}

// ---- History ----

// Draws a bar that shows how long the job spent in each state.
function time_line({state: is, history: events, history_dropped}) {
  const end_ms = ENDED.includes(is) ? last(events).at_ms : now();
  const stays = events.map((event, i) => [event.to, (events[i + 1] || {at_ms: end_ms}).at_ms - event.at_ms]);
  const ran_ms = sum(stays.map(([to_state, ms]) => (to_state === "executing" ? ms : 0)));
  const words = `Execution time: ${span(ran_ms)}. Waiting time: ${span(end_ms - events[0].at_ms - ran_ms)}.` +
    (history_dropped > 0 ? " These times cover only the events below." : "");
  return [parts(words, stays), note(words)];
}

function history(job) {
  if (job.history.length === 0) return none_kept("History", job.history_dropped, "event");
  return section("History", time_line(job),
    table({label: "History", columns: EVENT, rows: job.history.map((event, i) => ({...event, id: i + 1})).reverse()}),
    job.history_dropped > 0 && note(many(job.history_dropped, "earlier event was", "earlier events were") + " not kept."));
}

// ---- Actions ----

function change(job) {
  ask({
    title: "Edit this job", button: "Save",
    fields: [
      {name: "priority", label: "Priority", value: String(job.priority), hint: "Jobs with a higher priority run first"},
      {name: "queue", label: "Queue", value: job.queue},
      {name: "wait", label: "Run in", terms: ["schedule_in_ms"],
        hint: awaits_job(job) ? "For example 10 min. The job still waits for other jobs" : "For example 10 min, or 0 s. Leave empty to keep the current time"},
    ],
    async submit(values) {
      const body = {};
      if (values.priority !== String(job.priority)) body.priority = read_figure("Priority", values.priority);
      if (values.queue !== job.queue) body.queue = values.queue.trim();
      if (values.wait.trim()) body.schedule_in_ms = read_figure("Run in", values.wait, true);
      return Object.keys(body).length > 0 && send("PATCH", ["jobs", job.id], body);
    },
    said: (saved) => (saved ? "The job was updated." : "Nothing was changed."),
  });
}

async function rerun(job) {
  const place = job.moved_from ? ` in the dead-letter queue ${job.queue}` : "";
  const holder = job.unique_key && (await get(["unique"], {key: job.unique_key, queue: job.queue, worker: job.worker}).catch(() => null))?.job;
  const made = await report(`A copy of the job was enqueued${place}.`, create_job(["jobs", job.id, "rerun"]));
  if (!made) return;
  go(["jobs", made.id]);
  if (holder && (await get(["jobs", holder.id]).catch(() => null))?.state === "cancelled") {
    say(`The copy replaced job ${holder.id}, which was waiting with the same unique key. If you still need that job, run a copy of it.`, true);
  }
}

// Cancels a job. Asks first if that cancels other jobs too.
async function cancel(job) {
  const request = job.state === "executing";
  const words = request ? "The worker was asked to cancel the job." : "The job was cancelled.";
  const submit = () => send("POST", ["jobs", job.id, "cancel"], {request});
  const casualties = await load_casualties([job]);
  if (!has_casualties(casualties)) report(words, submit());
  else {
    ask({title: "Cancel this job and its dependents?", button: "Cancel the jobs", is_danger: true, body: () => casualties_warning(casualties), submit,
      said: () => (request ? words : `The job and ${dependents_text(casualties)} were cancelled.`)});
  }
}

const give_up = (job) => ask({title: "Give up this job?", button: "Give up the job", is_danger: true,
  body: "The job stays cancelled, and will not resume when its cause is retried.",
  submit: () => send("POST", ["jobs", job.id, "cancel"], {}), said: () => "The job was given up."});

// A dependent that waits for the retry of a job is cancelled if that job is deleted.
async function remove(job) {
  const casualties = await load_casualties([job]);
  const stopped = stopped_text(job.dependents);
  drop("Delete this job?", "Delete", () => [el("p", "Its arguments, result and errors are deleted permanently. " + FREES_KEYS),
    casualties_warning(casualties), stopped && el("p", `This also gives up ${stopped}.`)], ["jobs", job.id], () => return_to("jobs", {state: job.state}));
}

const retry_text = (job) => ({state, resumed}) => (state === "cancelled" ? "The job stopped again, because its cause has still failed." :
  "The job was queued for a retry." + other_counts_text({resumed}) + pause_note(job));

function buttons(job) {
  const put = (text, onclick, kind) => button(text, onclick, {on: job.queue, class: kind});
  const operate = (text, onclick, kind) => button(text, onclick, {needs: "operate", on: job.queue, class: kind});
  const has_ended = ENDED.includes(job.state);
  return bar(
    ["retryable", "cancelled", "discarded"].includes(job.state) &&
      operate("Retry now", () => act(retry_text(job), "POST", ["jobs", job.id, "retry"]), !is_stopped(job) && "main"),
    is_stopped(job) && operate("Cancel…", () => give_up(job)),
    job.state === "scheduled" && !awaits_job(job) && put("Run now", () => act("The job is now due." + pause_note(job), "PATCH", ["jobs", job.id], {schedule_in_ms: 0})),
    has_ended && operate("Run a copy", () => rerun(job)),
    job.state === "executing" && !job.cancel_requested && operate("Request cancellation", () => cancel(job).catch(complain)),
    !has_ended && job.state !== "executing" && [put("Edit…", () => change(job)), operate("Cancel", () => cancel(job).catch(complain))],
    !job.contents_hidden && copy_button(job, has_ended),
    has_ended && put("Delete…", () => remove(job).catch(complain), "careful"));
}

// ---- The page ----

// The API reports the reason for a snooze as the note of the job's progress.
const is_snoozed = (job) => job.state !== "executing" && job.progress?.percent === 0 && job.history.some(({event}) => event === "snoozed");

// Returns the fact that names the job or batch that this job waits for, or that has stopped or replaced it.
function link_fact({state, link}) {
  const id = link?.job ?? link?.batch;
  if (!id) return null;
  const label = link.kind === "replaced" ? "Replaced by" : state === "cancelled" ? "Stopped by" : "Waits for";
  return [label, [link.batch && "Batch ", to(id, [link.batch ? "batches" : "jobs", id], null, "id")]];
}

function about(job) {
  return facts([
    ["Queue", to(job.queue, ["queues", job.queue])],
    job.moved_from && ["Moved from", to(job.moved_from, ["queues", job.moved_from])],
    job.group && ["Group", [group_link(job.queue, job.group), " ", quiet(rules(job))]],
    is_snoozed(job) && job.progress.note && ["Snooze reason", job.progress.note],
    job.expires_at_ms && ["Expires", when(job.expires_at_ms)],
    ["Priority", String(job.priority)],
    ["Attempts", attempts(job)],
    job.visibility_ms === undefined ? ["Lease", span(job.lease_ms)] : ["Visibility timeout", span(job.visibility_ms) + " (queue default)"],
    ["Enqueued", when(job.inserted_at_ms)],
    job.tags.length > 0 && ["Tags", job.tags.map((tag) => to(tag, ["jobs"], {state: job.state, tag}, "tag")).flatMap((one) => [one, " "])],
    job.unique_key !== undefined && ["Unique key", job.unique_key],
    job.batch && ["Batch", to(job.batch, ["batches", job.batch], null, "id")],
    link_fact(job),
    job.rerun_of && ["Copy of", to(job.rerun_of, ["jobs", job.rerun_of], null, "id")],
    job.task_id && [FRAMEWORKS[job.framework] + " id", el("span.id", job.task_id)],
    ["Id", el("span.id", job.id)],
  ]);
}

function shell(job) {
  const verb = is_stopped(job) ? "cancel" : {scheduled: "cancel", available: "cancel", retryable: "retry", cancelled: "retry", discarded: "retry"}[job.state];
  const header = job.contents_hidden ? "-H 'Kathikon-Accept-Hidden: true' " : "";
  const lines = [`kathikon show ${job.id}`, `curl ${header}${location.origin}/v1/jobs/${job.id}`];
  if (verb) lines.push(`kathikon ${verb} ${job.id}`, `curl -X POST ${location.origin}/v1/jobs/${job.id}/${verb}`);
  return el("details", {key: "shell"}, el("summary", "Command line"),
    el("pre", {tabindex: "0", "aria-label": "Commands"}, lines.join("\n")));
}

// Returns the visibility timeout of an SQS message's queue. The consumer can override that timeout for a message that it receives.
const visibility_ms = (queue) => 1000 * (queue.sqs?.attributes?.VisibilityTimeout ?? VISIBILITY_DEFAULT_S);

export default {
  title: (at, job) => (job ? job.task ?? job.worker : "Job"),
  kind: "Job",
  async load(at, signal) {
    const job = await get(["jobs", at.path[1]], {payloads: "text"}, signal);
    if (job.state === "executing" && may("monitor", "*")) job.by = await find_worker(job.session, signal);
    job.waiting = ENDED.includes(job.state) && !job.link ? {} : await get_cause(["jobs", job.id, "cause"], null, signal);
    const [queue, dependents] = await Promise.all([get_known(["queues", job.queue], signal), load_dependents(job.id, signal)]);
    Object.assign(job, {dependents, is_paused: Boolean(queue?.paused)});
    if (queue && job.meta_text?.startsWith('{"sqs":{')) job.visibility_ms = visibility_ms(queue);
    if (job.started_at_ms && job.state !== "completed" && !job.contents_hidden) {
      Object.assign(job, await get(["jobs", job.id, "checkpoint"], {payloads: "text"}, signal).catch(() => null));
    }
    await load_upstream(job);
    return job;
  },
  view(at, job) {
    return [
      lead_in(sign(job.state), next(job), ["scheduled", "retryable"].includes(job.state) && job.waiting.cause !== "paused" && pause_note(job)),
      cause_box(job.waiting),
      job.state === "completed" && ["celery", "laravel"].includes(job.framework) && note(`${FRAMEWORKS[job.framework]} also deletes ` +
        "the message of a task that has failed permanently, so this task may have failed. The application has its outcome."),
      job.progress && !is_snoozed(job) && el("div", {key: "progress"},
        el("progress", {max: 100, value: job.progress.percent, "aria-label": "Progress"}),
        note(`${count(job.progress.percent)}% `, job.progress.note)),
      buttons(job),
      is_stopped(job) && ["dependency", "batch"].includes(job.link.kind) &&
        note(`Retry now runs this job although its ${job.link.kind} has failed.`),
      errors(job),
      upstream(job), dependents_section(job.dependents, ENDED.includes(job.state)), stopped_section(job.dependents),
      about(job),
      args_section(job), result_section(job), payload(job, "checkpoint", "Checkpoint"), payload(job, "meta", "Meta"),
      history(job), shell(job),
    ];
  },
};
