// The form that enqueues a new job, or a corrected copy of an existing one. Payloads are never converted to JavaScript values, which
// would round large integers.
import {ask, button, create_job, field_error, go, may, note, read_figure} from "./kit.js";

/** @typedef {Record<string, any>} Job A job of the HTTP API, read with payloads=text. */
/** @typedef {Record<string, string>} Values The contents of the form's fields. */

const FORMATS = [["json", "JSON"], ["text", "Text"], ["base64", "Binary, as base64"]];
const GROUP_RULES = ["group_limit", "group_ordered", "group_rate_count", "group_rate_period_ms"];
const LEFT_OUT = {unique_key: "unique key", batch: "batch", after: "dependencies", expires_at_ms: "expiry",
  checkpoint_text: "checkpoint", checkpoint_base64: "checkpoint"};

/** Returns why the text is not JSON, or "" if it is. @param {string} text */
export function json_error(text) {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    return /** @type {Error} */ (error).message;
  }
}

/** Throws an error if the text of the field Arguments is not JSON. @param {string} text */
export function check_json(text) {
  const error = json_error(text);
  if (error) throw field_error("Arguments", `not valid JSON: ${error}. Correct them, or choose the format Text.`);
}

/** Returns the tags on these lines. An unedited tag keeps its spaces. @param {string} lines @param {string[]} before */
const tags_of = (lines, before) => lines.split("\n").map((tag) => (before.includes(tag) ? tag : tag.trim())).filter(Boolean);

/** Undoes a text area's conversion of line endings to LF, as far as an edit allows. @param {string} text @param {string} original */
function restore_line_endings(text, original = "") {
  if (text === original.replace(/\r\n?/g, "\n")) return original;
  return original.includes("\r\n") && !/(^|[^\r])\n/.test(original) ? text.replace(/\r?\n/g, "\r\n") : text;
}

/**
 * Returns a payload as base64, because escaped text can outgrow the limit on a request.
 * @param {string} text @param {boolean} is_base64 @param {string} [original]
 */
function encode(text, is_base64, original) {
  if (is_base64) return text.replace(/\s/g, "");
  const bytes = new TextEncoder().encode(restore_line_endings(text, original));
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

/** Returns the form's fields, filled in from a job. @param {Job} job */
function fields_of(job) {
  const format = job.args_base64 ? "base64" : json_error(job.args_text) ? "text" : "json";
  return [
    {name: "worker", label: "Task", value: job.worker, props: {required: true}},
    {name: "queue", label: "Queue", value: job.queue, props: {required: true}},
    {name: "args", label: "Arguments", terms: ["args_base64"], kind: "area", value: job.args_base64 ?? job.args_text, props: {rows: 6, autofocus: Boolean(job.id)}},
    {name: "format", label: "Format of the arguments", kind: "select", options: FORMATS, value: format},
    {name: "delay", label: "Run in", terms: ["schedule_in_ms"], props: {placeholder: "Now, or a delay such as 10 min"}},
    {name: "priority", label: "Priority", value: String(job.priority)},
    {name: "max_attempts", label: "Maximum attempts", value: String(job.max_attempts ?? ""), props: {placeholder: "The queue's default"}},
    {name: "group", label: "Group", value: job.group},
    {name: "tags", label: "Tags, one per line", terms: ["tag"], kind: "area", value: job.tags.join("\n"), props: {rows: 2}},
    {name: "meta", label: job.meta_base64 ? "Meta, as base64" : "Meta", terms: ["meta_base64"], kind: "area",
      value: job.meta_base64 ?? job.meta_text, props: {rows: 2}},
  ];
}

/** Returns the body of the enqueue request, or throws an error that names the invalid field. @param {Values} values @param {Job} job */
function request_of(values, job) {
  if (values.format === "json") check_json(values.args);
  return {
    worker: values.worker === job.worker ? job.worker : values.worker.trim(),
    queue: values.queue.trim(),
    args_base64: encode(values.args, values.format === "base64", job.args_text),
    tags: values.tags === job.tags.join("\n") ? job.tags : tags_of(values.tags, job.tags),
    lease_ms: job.lease_ms,
    ...values.priority && {priority: read_figure("Priority", values.priority, false)},
    ...values.max_attempts && {max_attempts: read_figure("Maximum attempts", values.max_attempts, false)},
    ...values.delay && {schedule_in_ms: read_figure("Run in", values.delay, true)},
    ...values.meta && {meta_base64: encode(values.meta, Boolean(job.meta_base64), job.meta_text)},
    ...values.group && {group: values.group, ...Object.fromEntries(GROUP_RULES.map((rule) => [rule, job[rule]]))},
  };
}

/** Enqueues a job, and opens its page if the user may see it. Returns the job's id. @param {Job} request @param {object} intent */
async function enqueue(request, intent) {
  const {id} = await create_job(["jobs"], request, intent).catch((error) => {
    if (error.code === "conflict") throw new Error("Your earlier attempt has already enqueued the job, without your latest edits.");
    throw error;
  });
  if (may("inspect", request.queue) || may("operate", request.queue)) go(["jobs", id], null);
  return id;
}

/** Opens the form. All its attempts use one job id, which makes them idempotent. @param {string} title @param {Job} job @param {string} [text] */
function open_form(title, job, text) {
  const intent = {};
  ask(/** @type {any} */ ({title, button: "Enqueue", is_wide: true, body: text && (() => note(text)), fields: fields_of(job),
    submit: (/** @type {Values} */ values) => enqueue(request_of(values, job), intent),
    said: (/** @type {string} */ created) => `Job ${created} was enqueued.`}));
}

/** Returns the button that enqueues a new job. @param {string} [queue] @param {string} [worker] */
export function enqueue_button(queue, worker) {
  const blank = {queue: queue || (may("enqueue", "default") ? "default" : ""), worker, args_text: "{}", priority: 0, tags: []};
  const props = {needs: "enqueue", on: queue};
  return button("Enqueue a job…", () => open_form("Enqueue a job", blank), props);
}

/** Returns the button that enqueues a corrected copy. @param {Job} job @param {boolean} has_finished */
export function copy_button(job, has_finished) {
  const left_out = Object.entries(LEFT_OUT).filter(([key]) => job[key]).map(([, name]) => name);
  const text = (has_finished ? "The original job does not change." : "The original job has not finished, so both jobs can run unless you cancel it.") +
    (left_out.length > 0 ? ` The copy leaves out the original's ${new Intl.ListFormat("en-GB").format(left_out)}.` : "") +
    (job.moved_from ? ` The original is in the dead-letter queue ${job.queue}, so this form proposes its source queue.` : "");
  const queue = job.moved_from ?? job.queue;
  const props = {needs: "enqueue", on: may("enqueue", queue) ? queue : job.queue};
  return button("Copy and edit…", () => open_form("Copy and edit", {...job, queue}, text), props);
}
