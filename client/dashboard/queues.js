// The Queues page, which lists all queues with their job counts by state.
import {brief, changed_ms, count, el, get, get_all, get_known, lead_in, many, now, pause_button, refine, site, STATES, table, tag,
  to} from "./kit.js";
import {is_unserved} from "./problems.js";
import {add_causes} from "./serving.js";

const WITH_SETTINGS_MAX = 200; // With more queues than this, only the counts of the first SHOWN_MAX queues are loaded.
const SHOWN_MAX = 1000;

// Without the settings, finding the paused queues takes a separate, less frequent scan. The scan is skipped above this many queues.
const SEARCHED_MAX = 10000;
const SELDOM_MS = 30000;
let held = [];
let held_ms = 0; // When the last scan began.

const is_old = (now_ms) => now_ms - held_ms > SELDOM_MS || changed_ms >= held_ms;

async function find_held(signal) {
  const at_ms = Date.now();
  if (is_old(at_ms)) {
    held = (await get_all(["queues"], {whole: true}, signal)).filter((queue) => queue.paused);
    held_ms = at_ms;
  }
  return held;
}

export async function load_queues(signal) {
  if (!site.cluster || site.cluster.queues <= WITH_SETTINGS_MAX) return get_all(["queues"], {whole: true}, signal);
  const {queues} = await get(["queues"], {limit: SHOWN_MAX}, signal);
  if (site.cluster.queues > SEARCHED_MAX) return queues;
  const paused = new Map((await find_held(signal)).map((queue) => [queue.name, queue]));
  const rows = queues.map((queue) => ({...queue, paused: paused.delete(queue.name)}));
  return rows.concat(Array.from(paused.values()));
}

// add_notes() fetches the user and the reason for up to this many paused queues, because the list of queues omits both.
const HELD_MAX = 20;
export async function add_notes(queues, signal) {
  const some = queues.filter((queue) => queue.paused).slice(0, HELD_MAX);
  const told = await Promise.all(some.map(async ({name}) => await get_known(["queues", name], signal) || {name, paused: false}));
  return queues.map((queue) => ({...queue, ...told.find(({name}) => name === queue.name)}));
}

export function is_limited(queue) {
  return queue.executing_max > 0 || queue.rate_count > 0;
}

// The column with the queue's name, shared with the Now page.
export const QUEUE = ["Queue", (queue) => [to(queue.name, ["queues", queue.name], null, "lead"), queue.paused && tag("paused", "held"),
  is_limited(queue) && tag("limited"), ["throttled", "unknown_task"].includes(queue.cause) && tag(queue.cause.replace("_", " "), "held"),
  is_unserved(queue) && tag(queue.dead_letter ? "dead letters" : "no worker", "held")], "", (queue) => queue.name];

const jobs = (state, kind = "n") => [STATES[state], ({name, counts}) => (counts[state] === 0 ? el("span.none", "0") :
  to(count(counts[state]), ["jobs"], {state, queue: name})), kind, ({counts}) => counts[state]];

const waits_ms = (queue) => (queue.oldest_available_ms ? now() - queue.oldest_available_ms : 0);

const COLUMNS = [
  QUEUE,
  jobs("available"),
  ["Longest wait", (queue) => (waits_ms(queue) ? brief(waits_ms(queue)) : "–"), "n low", waits_ms],
  jobs("executing"),
  jobs("scheduled", "n low"),
  jobs("retryable", "n low"),
  jobs("discarded"),
  jobs("completed", "n low"),
  ["", (queue) => (queue.paused === undefined ? null : pause_button("queues", queue, {class: "small"})), "n low"],
];

export default {
  title: () => "Queues",
  load: async (at, signal) => add_causes(await load_queues(signal), signal),
  view(at, queues) {
    const total = site.cluster?.queues ?? queues.length;
    return [
      queues.length > 0 && lead_in(many(total, "queue"),
        total > SHOWN_MAX && `. Showing the first ${count(SHOWN_MAX)} by name` + (total > SEARCHED_MAX ? "" : ", plus all paused queues"), "."),
      at.query.paused && el("p", {key: "paused"}, "Only paused queues", el("button.plain", {onclick: () => refine({paused: ""})}, "Show all")),
      table({label: "Queues", columns: COLUMNS, rows: at.query.paused ? queues.filter((queue) => queue.paused) : queues, sort: at.query.sort || "Queue",
        on_sort: (sort) => refine({sort}), empty: at.query.paused ? "No queues are paused." : "There are no queues yet. A queue is created when its first job is enqueued."}),
    ];
  },
};
