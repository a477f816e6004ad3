// The Batches page, and the page for one batch with its members and its callback job.
import {act, ask, bar, button, changed_ms, count, drop, el, facts, find_members, get, get_known, headline, lead_in, link, load_list, many,
  may_apply, next_page, note, permission_note, quiet, return_to, section, send, short, span, state, STATES, table, to, under, when} from "./kit.js";
import {parts} from "./chart.js";
import {attempts, job_title} from "./job.js";
import {tabs} from "./jobs.js";
import {load_preview} from "./preview.js";
import {CANCELS_DEPENDENTS, start_run} from "./run.js";

const CANCELLED = 4294967295; // The value of `need` in a cancelled batch.
const STATUS = {open: "Open", closed: "Closed", succeeded: "Succeeded", failed: "Failed"};

const finished = (batch) => batch.completed + batch.cancelled + batch.discarded;
// Returns true if a batch with if_failed="wait" has no members left to run, but cannot finish.
const awaits_retry = (batch) => batch.state === "closed" && finished(batch) === batch.members && batch.completed < batch.members;
const name_of = (batch) => batch.note || `Batch of ${many(batch.members, "job")}` + (batch.job ? `, then ${batch.job.worker}` : "");

const progress = (batch) => parts(`${count(finished(batch))} of ${count(batch.members)} finished`, [["completed", batch.completed],
  ["discarded", batch.cancelled + batch.discarded], ["rest", batch.members - finished(batch)]]);

const COLUMNS = [
  ["Batch", (batch) => [to(name_of(batch), ["batches", batch.id], null, "lead"), under(STATUS[batch.state], " · ", short(batch.id))]],
  ["Progress", progress, "low bar"],
  ["Finished", (batch) => `${count(finished(batch))} of ${count(batch.members)}`, "n"],
  ["Discarded", (batch) => count(batch.discarded), "n low"],
  ["Cancelled", (batch) => count(batch.cancelled), "n low"],
  ["Opened", (batch) => when(batch.opened_at_ms), "n low"],
];

export const batches = {
  title: () => "Batches",
  load: load_list("batches"),
  view: (at, answer) => [
    table({label: "Batches", columns: COLUMNS, rows: answer.batches,
      empty: "There are no batches. A batch groups jobs, and can enqueue a callback job when all of them have finished."}),
    next_page("batches", answer),
  ],
};

// ---- Members ----

const PAGE = 25;
const REST_FACTOR = 20; // Filtering a large batch is slow, so the next search waits this many times as long as the last one took.
const members = {}; // The last page: {key, jobs, next, failed, loaded_ms, stale_ms}.

const state_of = (at) => (Object.hasOwn(STATES, at.query.state) ? at.query.state : "");

const FAILED = ["discarded", "cancelled"];

// Returns the states that have members to retry. The counts of a finished batch can be final, and then do not show retries.
async function load_failed(one, signal) {
  const found = await Promise.all(FAILED.map((name) => one[name] > 0 && one.ended_at_ms && find_members({batch: one.id, state: name}, 1, {}, signal)));
  return FAILED.filter((name, i) => !found[i] || found[i].jobs.length > 0 || found[i].next);
}

async function load_members(at, one, signal) {
  const key = link(at.path, at.query);
  const start_ms = Date.now();
  if (members.key === key && start_ms < members.stale_ms && changed_ms < members.loaded_ms) return {...members};
  const position = {cursor: at.query.cursor, skip: Math.max(0, parseInt(at.query.skip) || 0)};
  const {jobs, next} = await find_members({batch: at.path[1], state: state_of(at)}, PAGE, position, signal);
  const failed = await load_failed(one, signal);
  const stale_ms = start_ms + REST_FACTOR * (Date.now() - start_ms);
  const rows = await Promise.all(jobs.map(async (job) => ({...job, preview: await load_preview(job, signal)})));
  return {...Object.assign(members, {key, jobs: rows, next, failed, loaded_ms: start_ms, stale_ms})};
}

function outcome(job) {
  if (job.preview.dropped) return el("span.outcome", quiet(job.preview.dropped));
  if (job.state === "completed") return job.preview.result ? el("code.outcome", job.preview.result) : quiet("no result");
  const error = job.errors[job.errors.length - 1];
  return error ? el("span.outcome", headline(error.reason) || "(no message)") : quiet("–");
}

const MEMBER_COLUMNS = [
  ["Job", (job) => [job_title(job), under(job.preview.args || short(job.id))], "wide half"],
  ["State", (job) => state(job.state)],
  ["Result or last error", outcome, "wide half"],
  ["Attempts", attempts, "n low"],
];

function members_section(at, one) {
  const here = state_of(at);
  const {jobs, next} = one.page;
  const is_first = !at.query.cursor && !at.query.skip;
  const is_partial = !here && is_first && !next && jobs.length < one.members;
  return el("section.members", {key: "members"}, el("h2", "Members"),
    tabs(null, {}, here, at.path, ["", ...Object.keys(STATES)]),
    table({label: "Members", columns: MEMBER_COLUMNS, rows: jobs,
      empty: next ? "No matching members so far. The search continues on the next page." : `No ${here} members${is_first ? "" : " on this page"}.`}),
    is_partial && note("Nested batches, deleted jobs, and jobs in queues that you cannot inspect are not listed."),
    (next || !is_first) && el("div.pages",
      !is_first && to("First page", at.path, {state: here}, "button"),
      next && to("Next page", at.path, {state: here, ...next}, "button")));
}

// ---- The callback job ----

const is_callback_due = (one) => Boolean(one.job && one.ended_at_ms) && (one.when === "ended" || one.when === one.state);

// The cluster stores the callback job of a failed batch as cancelled.
const is_callback_withheld = (one) => Boolean(one.job) && one.state === "failed" && one.when === "succeeded" && one.need !== CANCELLED;

// Explains why the page cannot show the callback job.
function absence_text(one) {
  const condition = {ended: "finishes", succeeded: "succeeds", failed: "fails"}[one.when];
  if (is_callback_due(one)) return "was enqueued, but the job has been deleted or you cannot inspect its queue.";
  if (is_callback_withheld(one)) return "was withheld, because the batch failed. The job is not stored, or you cannot inspect its queue.";
  if (one.need === CANCELLED) return "will not run, because the batch was cancelled.";
  return one.ended_at_ms ? `was not enqueued, because it runs only if the batch ${condition}.` : `will be enqueued when the batch ${condition}.`;
}

function callback_section(one) {
  const job = one.callback;
  if (job) {
    return section("Callback job", table({label: "Callback job", columns: MEMBER_COLUMNS, rows: [job]}), is_callback_withheld(one) &&
      job.state === "cancelled" && note(job.link?.resumes ? "The job was stopped, because the batch failed. It resumes when the batch succeeds." :
        "The job was cancelled, because the batch failed. Retry it on its page after the members have completed."));
  }
  return section("Callback job", el("p", el("b", one.job.worker), " ", quiet(absence_text(one))));
}

async function load_callback(one, signal) {
  const job = (is_callback_due(one) || is_callback_withheld(one)) && await get_known(["jobs", one.job_id], signal);
  return job && {...job, preview: await load_preview(job, signal)};
}

// ---- Actions ----

const cancel = (batch) => ask({
  title: "Cancel this batch?", button: "Cancel the batch", is_danger: true,
  body: batch.may_reopen ? "The batch stays failed, even if its members are retried. Its stopped jobs and its callback job will not resume." :
    "All unfinished members are cancelled, also in nested batches, and workers are asked to cancel the executing ones. " +
    "The batch accepts no more jobs, and its callback job will not run. " + CANCELS_DEPENDENTS,
  submit: () => send("POST", ["batches", batch.id, "cancel"], {}),
  said: () => "The batch was cancelled.",
});

const remove = (batch) => drop("Delete this batch?", "Delete", "Only the batch record is deleted. Its jobs are not affected.", ["batches", batch.id],
  () => return_to("batches"));

function retry_remark(batch) {
  const needs_retry = is_callback_withheld(batch) && batch.callback?.state === "cancelled" && !batch.callback.link?.resumes;
  if (batch.may_reopen) return "The retry reopens this batch." + (batch.callback?.link?.resumes ? " Its callback job resumes when the batch succeeds." : "");
  return batch.ended_at_ms && "This batch has already finished. Retrying its jobs does not change its outcome" +
    (needs_retry ? ", so retry its callback job after they have completed." : " or enqueue its callback job again.");
}

const retry = (batch, job_state) => start_run("retry", {batch: batch.id, state: job_state}, {}, retry_remark(batch));

function buttons(one) {
  const on = one.job && one.job.queue;
  return bar(
    may_apply("retry") && one.page.failed.map((name) => one[name] > 0 &&
      button(`Retry ${name} jobs…`, () => retry(one, name), {needs: "operate", class: name === "discarded" && "main"})),
    one.state === "open" && button("Close", () => act("The batch was closed.", "POST", ["batches", one.id, "close"]), {needs: "enqueue", on}),
    (!one.ended_at_ms || one.may_reopen) && one.need !== CANCELLED && button("Cancel…", () => cancel(one), {class: "careful", on}),
    one.ended_at_ms && button("Delete…", () => remove(one), {class: "careful", on}));
}

export const batch = {
  title: (at, one) => (one ? name_of(one) : "Batch"),
  kind: "Batch",
  async load(at, signal) {
    const one = await get(["batches", at.path[1]], null, signal);
    const [page, callback] = await Promise.all([load_members(at, one, signal), load_callback(one, signal)]);
    return {...one, page, callback};
  },
  view: (at, one) => [
    lead_in(STATUS[one.state], one.need === CANCELLED && " (cancelled)", `. ${count(finished(one))} of ${many(one.members, "job")} finished`,
      one.may_reopen ? ". The retry of a failed member reopens the batch." : one.ended_at_ms ? ". The counts are final, even if members are retried." :
        awaits_retry(one) ? ". The batch is waiting for its failed members to be retried." : "."),
    progress(one),
    buttons(one),
    one.discarded + one.cancelled > 0 && permission_note("retry"),
    facts([
      ["Completed", count(one.completed)], ["Discarded", count(one.discarded)], ["Cancelled", count(one.cancelled)],
      one.need !== CANCELLED && ["Succeeds if", one.need ? `at least ${many(one.need, "job completes", "jobs complete")}` : "all jobs complete"],
      ["Opened", when(one.opened_at_ms)],
      one.closed_at_ms && ["Closed", when(one.closed_at_ms)],
      one.ended_at_ms && ["Finished", [when(one.ended_at_ms), ` after ${span(one.ended_at_ms - one.opened_at_ms)}`]],
      one.outer && ["Parent batch", to(one.outer, ["batches", one.outer], null, "id")],
      ["Id", el("span.id", one.id)],
    ]),
    one.job && callback_section(one),
    members_section(at, one),
  ],
};
