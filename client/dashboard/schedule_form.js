// The form for a new or existing schedule, which previews the next runs as the user types.
import {ask, el, get_known, in_zone, inquire, may, note, send, when} from "./kit.js";
import {check_json, json_error} from "./enqueue.js";

/** @typedef {Record<string, any>} Schedule A schedule of the HTTP API, read with payloads=text. */
/** @typedef {Record<string, any>} Values The contents of the form's fields. */

export const MISSED = [["once", "run the latest one"], ["skip", "skip them"], ["all", "run all, up to 100"]];
const FORMATS = [["json", "JSON"], ["text", "Text"]];

/** @param {string} cron */
export const is_interval = (cron) => cron.includes("@every");

/** @param {Schedule} schedule @returns {Values} */
const values_of = ({name, cron, zone, missed, skip_overlap, job}) =>
  ({name, cron, zone, missed, skip_overlap, worker: job.worker, queue: job.queue, args_text: job.args_text ?? ""});

/** Returns the form's fields. @param {Schedule} schedule */
function fields_of(schedule) {
  const values = values_of(schedule);
  values.format = values.args_text && json_error(values.args_text) ? "text" : "json";
  const is_text = () => schedule.job.args_base64 === undefined;
  return [
    {name: "name", label: "Name", terms: ["schedule"], props: {disabled: Boolean(schedule.name)}},
    {name: "worker", label: "Task"},
    {name: "cron", label: "Cron expression", hint: "Minute, hour, day, month, weekday; or @every 10s"},
    {name: "zone", label: "Time zone", props: {placeholder: "UTC"}},
    {name: "queue", label: "Queue"},
    {name: "missed", label: "Missed runs", kind: "select", options: MISSED},
    {name: "args_text", label: "Arguments", terms: ["args"], kind: "area", props: {rows: 2}, when: is_text},
    {name: "format", label: "Format of the arguments", kind: "select", options: FORMATS, when: is_text},
    {name: "skip_overlap", label: "Skip a run if the previous job has not finished", kind: "check"},
  ].map((field) => ({...field, value: values[field.name]}));
}

/**
 * Returns the request that applies the user's edits to the `current` schedule. Throws an error if another client has changed the same field.
 * @param {Schedule} opened @param {Schedule} current @param {Values} typed
 */
function merge(opened, current, typed) {
  const [before, merged] = [values_of(opened), values_of(current)];
  const job = {...current.job};
  for (const name of Object.keys(before).filter((one) => typed[one] !== before[one])) {
    const value = ["name", "worker", "queue", "zone"].includes(name) ? typed[name].trim() : typed[name];
    if (![before[name], value].includes(merged[name])) {
      throw Object.assign(new Error(`Another client has changed this to “${merged[name]}”. Open the form again to overwrite it.`), {field: name});
    }
    merged[name] = value;
    if (["worker", "queue", "args_text"].includes(name)) job[name] = value;
  }
  return {cron: merged.cron, zone: merged.zone || null, missed: merged.missed, skip_overlap: merged.skip_overlap, job};
}

/** Saves the form. The revision makes the cluster reject a change that follows the read. @param {Schedule} opened @param {Values} values */
async function save(opened, values) {
  const path = ["schedules", values.name.trim()];
  if (values.format === "json" && values.args_text) check_json(values.args_text);
  const current = await get_known(path, undefined, {stale: false, payloads: "text"});
  if (current && !opened.name) {
    throw Object.assign(new Error(`Schedule ${path[1]} already exists. Choose another name, or edit that schedule.`), {field: "name"});
  }
  if (!current && opened.name) throw new Error(`Schedule ${opened.name} has been deleted, so nothing was saved.`);
  const body = merge(opened, current ?? opened, values);
  return send("PUT", path, {...body, revision: current?.revision ?? 0}).catch((error) => {
    throw error.code === "conflict" ? new Error("Another client has just changed the schedule, so nothing was saved. Try again.") : error;
  });
}

/** Opens the form for a schedule, or for a new one. @param {Schedule} [schedule] */
export function edit_schedule(schedule) {
  const opened = schedule ?? {name: "", cron: "30 2 * * *", zone: Intl.DateTimeFormat().resolvedOptions().timeZone, missed: "once",
    skip_overlap: false, job: {worker: "", queue: may("enqueue", "default") ? "default" : ""}};
  /** @type {{key?: string, times: [number, string][], error?: any}} */
  const preview = {times: []};

  /** @param {Values} values @param {() => void} redraw */
  async function look({cron, zone: typed}, redraw) {
    const zone = typed.trim();
    const key = cron + "\n" + zone;
    if (key === preview.key) return;
    preview.key = key;
    const found = await inquire("PUT", ["schedules", "new"], {cron, zone: zone || null, dry: true})
      .then(({due_at_ms}) => ({times: due_at_ms.map((/** @type {number} */ at_ms) => [at_ms, in_zone(at_ms, zone, is_interval(cron))])}))
      .catch((error) => ({times: [], error: error.status === 400 ? error : undefined}));
    if (key !== preview.key) return;
    Object.assign(preview, {error: undefined}, found);
    redraw();
  }
  ask(/** @type {any} */ ({
    title: schedule ? `Edit ${schedule.name}` : "New schedule", button: "Save", is_wide: true, fields: fields_of(opened),
    body(/** @type {Values} */ values, /** @type {() => void} */ redraw) {
      look(values, redraw);
      return [note("Next runs, in the schedule's time zone:"),
        el("ol.next-times", {"aria-label": "Next runs"}, preview.times.map(([at_ms, text]) => el("li", {key: at_ms}, when(at_ms, text))))];
    },
    fault: () => preview.error,
    ready: (/** @type {Values} */ values) => ["name", "worker", "queue"].every((name) => values[name].trim()) && !preview.error,
    submit: (/** @type {Values} */ values) => save(opened, values),
    said: () => "The schedule was saved.",
  }));
}
