// Bulk actions on selected jobs, or on all jobs that match a filter. An action by filter runs in short steps, so it can handle millions
// of jobs. Its progress is saved in sessionStorage, so the user can continue after a reload.
import {ask, button, count, el, error_text, find_members, get, get_all, headline, inquire, many, missing_permission, note, queues_in_scope, quiet, say,
  send, short, site, STATES} from "./kit.js";
import {casualties_remark, casualties_warning, load_casualties} from "./dependents.js";
import {plan_steps} from "./order.js";
import {unwrap_previews} from "./preview.js";

const SAFE_TO_DELETE = 100; // To delete more jobs than this, the user must type their number.
export const FREES_KEYS = "Deleting a job frees its timed unique key, if it has one. To prevent duplicates, keep the job until the key expires.";
export const CANCELS_DEPENDENTS = "By default, the jobs that depend on these jobs are cancelled too.";
const STEP_MS = 100; // The duration of one step, which limits how long Stop takes.
const SHOWN = 5; // The number of sample jobs in the confirmation dialog.
const VERBS = {
  retry: {title: "Retry", doing: "Retrying", done: "retried"},
  cancel: {title: "Cancel", doing: "Cancelling", done: "cancelled"},
  delete: {title: "Delete", doing: "Deleting", done: "deleted"},
  change: {title: "Run now", doing: "Rescheduling", done: "rescheduled"},
  redrive: {title: "Redrive", doing: "Redriving", done: "redriven"},
};

// A running job can still complete after a request to cancel it.
const outcome_of = (verb, extra) => (extra?.request ? "asked to stop" : VERBS[verb].done);

// The counts of a response besides `done` and `refused`.
const OTHER_COUNTS = {
  given_up: (jobs) => `${many(jobs, "stopped job was", "stopped jobs were")} given up.`,
  resumed: (jobs) => `${many(jobs, "stopped job was", "stopped jobs were")} resumed.`,
  stopped: (jobs) => `${many(jobs, "job")} stopped again, because the cause has still failed.`,
  expired: (jobs) => `${many(jobs, "job")} had expired.`,
};
export const other_counts_text = (counts) =>
  Object.entries(OTHER_COUNTS).map(([name, text]) => (counts[name] ? " " + text(counts[name]) : "")).join("");
const handled = (a_run) => a_run.done + a_run.refused + (a_run.stopped ?? 0) + (a_run.verb === "retry" ? a_run.expired ?? 0 : 0);

function say_outcome({verb, extra, done, refused, detail, unknown = 0, remark = "", ...counts}, missing = "") {
  const rejections = refused ? ` ${many(refused, "was", "were")} rejected${missing ? ". " + missing : ": " + detail}` : "";
  const doubts = unknown ? ` The outcome for ${many(unknown, "job")} is unknown.` : "";
  say(`${many(done, "job was", "jobs were")} ${outcome_of(verb, extra)}.` + remark + other_counts_text(counts) + doubts + rejections,
    refused + unknown > 0);
}

const reload_permissions = async () => Object.assign(site, {me: await get(["whoami"])});

// Applies an action to the jobs of some rows, and shows the outcome and the `remark`. Throws an error if the user has to repeat the action.
export async function apply_to_rows(verb, rows, extra, remark = "") {
  const [steps] = await Promise.all([plan_steps(verb, rows), reload_permissions()]);
  const missing = missing_permission(verb, steps.flat().map((job) => job.queue));
  if (missing) throw new Error(`No job was ${outcome_of(verb, extra)}. ${missing}`);
  const results = [];
  for (const step of steps) {
    const {jobs} = await send("POST", ["jobs", verb], {jobs: step.map(({id}) => ({id, ...extra}))});
    // The next step could unblock a job that this step has failed to cancel.
    const failure = step !== steps.at(-1) && jobs.find((row) => row.status === 429 || row.status >= 500);
    if (failure) throw new Error(`The action was interrupted, so repeat it: ${failure.detail || failure.title}`);
    results.push(...jobs);
  }
  const rejected = results.filter((row) => row.type && row.done !== "maybe");
  const blocked = verb === "change" ? results.filter((row) => row.state === "scheduled").length : 0;
  const stopped = verb === "retry" ? results.filter((row) => row.state === "cancelled").length : 0;
  say_outcome({verb, extra, done: results.filter((row) => !row.type).length - blocked - stopped, refused: rejected.length,
    stopped, resumed: results.reduce((sum, row) => sum + (row.resumed ?? 0), 0),
    detail: rejected[0]?.detail || rejected[0]?.title, unknown: results.filter((row) => row.done === "maybe").length,
    remark: blocked ? ` ${many(blocked, "job still waits", "jobs still wait")} for a dependency.` : remark});
}

// Counts the jobs that an action would reach. Returns {total, given_up, dependents, until_ms}, where until_ms limits a filter to those jobs.
// on_step(jobs) receives each part of the total, and ends the count by returning false.
export async function count_jobs(verb, where, extra = {}, on_step = () => true) {
  let step = {};
  let total = 0;
  let given_up = 0;
  do {
    step = await inquire("POST", ["jobs", verb], step.next ? {next: step.next} : {where, dry: true, ...extra});
    total += step.done;
    given_up += step.given_up ?? 0;
  } while (on_step(step.done) && step.more);
  return {total, given_up, dependents: step.dependents_at_least ?? 0, until_ms: step.until_ms};
}

// Returns the missing permission that explains a run's rejections, or "". The node reports a forbidden job as not found.
async function explain_rejections({verb, refused, detail}, queue) {
  if (!refused || !detail?.startsWith("no job has")) return "";
  await reload_permissions();
  return missing_permission(verb, queues_in_scope(queue, queue ? [] : await get_all(["queues"])));
}

// The current action, or null: {verb, wheres, counted, extra, total, done, refused, detail, trouble, next, goes, stops, has_gap, remark}.
// `wheres` has one filter per state, and `counted` limits those filters to the jobs of the total. `goes` is true while the action runs,
// and `stops` ends it after the current step. `has_gap` means that the response to a step was lost, so `done` lacks that step's jobs.
let run = JSON.parse(sessionStorage.getItem("run"));
if (run) {
  Object.assign(run, {has_gap: run.has_gap || run.goes, goes: false, stops: false});
  recount(run).then(() => site.redraw());
}

// Corrects `done` after a lost response, by counting the jobs that are left. Returns false if the number remains uncertain.
async function recount(mine) {
  if (!mine.has_gap) return true;
  try {
    const left = await Promise.all(mine.counted.map((where) => count_jobs(mine.verb, where, mine.extra)));
    Object.assign(mine, {done: Math.max(mine.done, left.reduce((rest, {total}) => rest - total, mine.total))});
    return true;
  } catch {
    return false;
  }
}

function keep() {
  if (run) sessionStorage.setItem("run", JSON.stringify(run));
  else sessionStorage.removeItem("run");
  site.redraw();
}

const merged = (wheres) => ({...wheres[0], state: undefined, states: wheres.map(({state}) => state)});

const body_of = ({next, wheres, extra}) => (next ? {next} : {where: merged(wheres), ...extra});

async function finish(mine) {
  const is_exact = await recount(mine);
  const can_change = mine.wheres.some(({state}) => !["completed", "cancelled", "discarded"].includes(state));
  const remark = !is_exact ? " The true number may be higher, because a response was lost." :
    mine.has_gap && can_change ? " The action was interrupted, so that number includes any jobs that workers took meanwhile." : "";
  say_outcome({...mine, remark: remark + (mine.remark ?? "")}, await explain_rejections(mine, mine.wheres[0].queue).catch(() => ""));
}

function take(mine, step) {
  Object.assign(mine, {done: mine.done + step.done, refused: mine.refused + step.refused, detail: step.detail || mine.detail, trouble: "", next: step.next});
  for (const name of Object.keys(OTHER_COUNTS)) mine[name] = (mine[name] ?? 0) + (step[name] ?? 0);
  if (step.more || run !== mine) return;
  run = null;
  finish(mine);
}

async function go_on() {
  const mine = run;
  mine.goes = true;
  keep();
  while (run === mine && !mine.stops) {
    try {
      take(mine, await send("POST", ["jobs", mine.verb], body_of(mine), {run_ms: STEP_MS}));
      keep();
    } catch (error) {
      mine.trouble = error.message;
      mine.has_gap = mine.has_gap || error.is_unknown;
      mine.stops = mine.stops || ![0, 502, 503, 504].includes(error.status); // Temporary errors are retried.
      keep();
      await new Promise((done) => setTimeout(done, 1000));
    }
  }
  mine.goes = mine.stops = false;
  keep();
  site.again();
  if (run === mine) recount(mine).then(keep);
}

function begin(a_run) {
  run = a_run;
  go_on();
}

function stop() {
  run.stops = true;
  keep();
}

export function abandon_run() {
  run = null;
  keep();
}

// Returns the progress bar of a running or stopped action. Every page shows it.
export function run_bar() {
  if (!run) return null;
  const verb = VERBS[run.verb];
  const outcome = outcome_of(run.verb, run.extra);
  const total = Math.max(run.total, handled(run));
  return el("section.run", {"aria-label": "Bulk action", key: "run"},
    el("p", run.goes ? `${verb.doing} ${many(total, "job")}` :
      `${verb.title} was stopped after ${count(run.done)} of ${many(total, "job")}.`,
    !run.goes && " " + (run.trouble || run.detail || "")),
    el("progress", {max: total, value: run.done, "aria-label": "Jobs " + outcome}),
    note(`${count(run.done)} ${outcome}, ${count(total - handled(run))} left: ${words_of(run.wheres)}`),
    run.goes ? el("button", {onclick: stop, disabled: run.stops, key: "stop"}, run.stops ? "Stopping…" : "Stop") :
      [el("button", {class: run.verb === "retry" && "main", onclick: go_on, key: "go"}, "Continue"),
        el("button", {onclick: abandon_run, key: "forget"}, "Dismiss")]);
}

function words_of(wheres) {
  const [where] = wheres;
  return [wheres.map(({state}) => STATES[state].toLowerCase()).join(" or "), where.queue && "queue " + where.queue,
    where.batch && "batch " + short(where.batch), where.task && "task " + where.task, where.tag && "tag " + where.tag,
    where.group && "group " + where.group, where.text && `containing “${where.text}”`, where.error && error_text(where.error)]
    .filter((word) => word).join(", ");
}

export const sample = (jobs) => el("ul.plain", jobs.map((job) => el("li", {key: job.id}, job.task ?? job.worker, " ",
  quiet(job.errors.length ? headline(job.errors[job.errors.length - 1].reason) : job.args_start || short(job.id)))));

// Asks for confirmation and starts a bulk action. A dry run with the same filters counts the jobs. `wheres` is one filter, or an
// array of filters that differ only in their state. `warning` is extra text for the dialog.
export async function start_run(verb, wheres, extra = {}, warning = "") {
  let total = 0;
  let given_up = 0;
  let dependents = 0;
  let counted = false;
  let first = null;
  let casualties = null; // The dependents of the sample jobs, if the action cancels them.
  let trouble = "";
  let is_over = false;
  const {title} = VERBS[verb];
  const filters = [wheres].flat().map(({worker: task, ...where}) => Object.fromEntries(Object.entries({task, ...where}).filter((pair) => pair[1])));
  const limited = []; // The filters, limited to the counted jobs.
  const only_counted = verb === "delete" && !filters[0].batch; // A filter by batch cannot have a time.
  const can_cancel = verb === "delete" || verb === "cancel";
  const typed = () => verb === "delete" && total > SAFE_TO_DELETE;

  async function add_up(redraw, sampled) {
    const add = (jobs) => {
      total += jobs;
      redraw();
      return !is_over;
    };
    const found = await count_jobs(verb, merged(filters), extra, add);
    ({given_up, dependents} = found);
    limited.push(...filters.map((where) => (where.batch ? where : {...where, until_ms: Math.min(where.until_ms ?? Infinity, found.until_ms)})));
    if (can_cancel) await sampled.catch(() => null);
    if (casualties && total > first.length) casualties.whole = false;
    counted = true;
    redraw();
  }
  async function show_some(redraw) {
    first = [];
    const pages = await Promise.all(filters.map((where) => (where.batch ? find_members(where, SHOWN) :
      get(["jobs", "search"], {...where, limit: SHOWN}))));
    first = await unwrap_previews(pages.flatMap((page) => page.jobs).slice(0, SHOWN));
    redraw();
    if (can_cancel) casualties = await load_casualties(first);
  }
  const options = {
    title: `${title} all matching jobs`,
    button: () => (total > 0 && counted ? `${title} ${many(total, "job")}` : title),
    is_danger: can_cancel,
    body(_, redraw) {
      if (first === null) {
        const sampled = show_some(redraw);
        Promise.all([sampled, add_up(redraw, sampled)]).catch((error) => {
          trouble = error.message;
          redraw();
        });
      }
      return [
        el("p.much", trouble || (counted ? many(total, "job") : `${count(total)} … counting`)),
        note(words_of(filters)),
        sample(first),
        warning && el("p", warning),
        counted && casualties && casualties_warning(casualties),
        can_cancel && counted && dependents > (casualties?.jobs.length ?? 0) &&
          el("p", `At least ${many(dependents, "other job depends", "other jobs depend")} on the matching jobs.`),
        verb === "delete" && note(FREES_KEYS, filters[0].state !== "completed" && " Any jobs that wait for a retry of these jobs are cancelled."),
        verb === "cancel" && el("p", CANCELS_DEPENDENTS, " This number does not include them."),
        given_up > 0 && el("p", `This also gives up ${many(given_up, "stopped job")}, so that no retry resumes them.`),
        verb === "change" && note("Jobs still wait for their dependencies, and for a paused queue."),
        note(`Jobs that enter this state after ${only_counted ? "this count" : "you confirm"} are not affected.`),
        typed() && el("p", `This cannot be undone. Type ${total} to confirm.`),
      ];
    },
    fields: [{name: "number", label: "Number of jobs", props: {inputmode: "numeric"}, when: typed}],
    ready: (values) => counted && total + given_up > 0 && (!typed() || values.number.replace(/\D/g, "") === String(total)),
  };
  if (run && run.goes) {
    say("Another bulk action is in progress. Stop it or wait until it finishes.", true);
    return;
  }
  const is_sure = await ask(options);
  is_over = true;
  if (!is_sure) return;
  begin({verb, wheres: only_counted ? limited : filters, counted: limited, extra, total, done: 0, refused: 0, next: null,
    remark: casualties && casualties_remark(casualties)});
}

// Returns the button that redrives the dead letters that match `where`.
export const redrive_button = (where, props) => button("Redrive…",
  () => start_run("redrive", (where.state ? [where.state] : ["retryable", "available", "scheduled"]).map((state) => ({...where, state})), {},
    "Each dead letter returns to the queue that it came from, with its attempt count reset."), {on: where.queue, ...props});
