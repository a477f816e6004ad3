// State and helpers that all pages share: the latest cluster data, permission checks, buttons, icons and small layout elements.
import {el} from "./dom.js";
import {is_led} from "./problems.js";
import {go, link} from "./place.js";
import {get, send} from "./api.js";

export const site = {
  cluster: null, // The last response of GET /v1/cluster.
  me: null, // The response of GET /v1/whoami.
  queues: [], // Loaded by queues.js.
  history: null, // The last response of GET /v1/history.
  tasks: [], // The rows of GET /v1/tasks for the last five minutes.
  metrics: {}, // The last response of GET /metrics, as parsed by problems.js.
  list: null, // The location of the last list that the user opened.
  has_users: true,
  problems: [], // See problems.js.
  lost_ms: 0, // When this node stopped responding, or 0 if it responds.
  said: null, // The current status message, as {text, is_bad, is_silent}.
  redraw() {}, // app.js replaces these two functions.
  again() {},
};

let forget = 0;

export function say(text, is_bad = false, is_silent = false) {
  site.said = text ? {text, is_bad, is_silent} : null;
  clearTimeout(forget);
  if (text && !is_bad) forget = setTimeout(say, 8000);
  site.redraw();
}

// Shows an error. If it only says that the node is not responding, it disappears when the node responds again.
export const complain = (error) => say(error.message, true, error.is_silent);

export const PENDING = "The node has not responded yet, so the outcome is unknown. The change can still take effect.";
const PENDING_MS = 8000;

// Waits for a change, and calls on_late() if that takes long.
export function watch(change, on_late) {
  const timer = setTimeout(on_late, PENDING_MS);
  return Promise.resolve(change).finally(() => clearTimeout(timer));
}

// Returns the reason why changes are disabled, or null if they are possible.
export function held() {
  if (site.lost_ms) return "This node is not responding";
  if (site.cluster && !is_led(site.cluster)) return "The cluster has no leader, so changes are disabled";
  return null;
}

export function done(words) {
  say(words);
  site.again();
}

// Waits for a change, shows the success message or the error, and refreshes the page. Returns the response, or null on failure.
// `words` can be a function of the response.
export async function report(words, change) {
  try {
    const answer = await watch(change, () => say(PENDING, true));
    done(typeof words === "function" ? words(answer) : words);
    return answer;
  } catch (error) {
    complain(error);
    return null;
  }
}

export const act = (words, method, path, body) => report(words, send(method, path, body));

const IMPLIED = {manage: ["inspect", "operate", "monitor"], inspect: ["monitor"], operate: ["monitor"]};

// Returns true if the user has the permission `verb` on the named queue or schedule. The name "*" requires the permission on all
// queues. Without a name, the permission on any queue is enough.
export function may(verb, name) {
  return site.me.rights.some((right) => {
    const [verbs, names = "*"] = right.split(/:(.*)/);
    const is_meant = !name || names === name || (names.endsWith("*") && name.startsWith(names.slice(0, -1)));
    return right === "cluster" || (is_meant && verbs.split(",").some((one) => one === verb || IMPLIED[one]?.includes(verb)));
  });
}

export const only_monitors = (queue) => Boolean(site.me) && may("monitor", queue) && !may("inspect", queue) && !may("operate", queue);

const JOB_PAGES = ["jobs", "errors", "schedules", "batches", "events"];

// Returns false for a page that shows the jobs of queues that the user can only monitor.
export const may_open = (path, query) => !JOB_PAGES.includes(path[0]) || !only_monitors(query?.queue);
export const allowed_link = (path, query) => may_open(path, query) && link(path, query);

const permission_for = (action) => (["retry", "cancel"].includes(action) ? "operate" : "manage");

// Returns the names of the queues that an action by filter can reach.
export const queues_in_scope = (queue, all = site.queues) => (queue ? [queue] : all.map(({name}) => name).filter((name) => !only_monitors(name)));

// Returns a sentence that names a permission that `action` needs on one of `queues`, or "" if none is missing.
export function missing_permission(action, queues) {
  const queue = queues.find((name) => !may(permission_for(action), name));
  return queue ? `You lack the ${permission_for(action)} permission on queue ${queue}.` : "";
}

// Returns true if the user may apply `action` to the jobs of `queue`, or to all visible jobs if `queue` is not given.
export const may_apply = (action, queue) => may(permission_for(action), queue) && !missing_permission(action, queues_in_scope(queue));

// Explains why a bulk action is hidden from a user who may apply it to other queues.
export const permission_note = (action, queue) => may(permission_for(action)) && !may_apply(action, queue) &&
  el("p.quiet", {key: "permission"}, missing_permission(action, queues_in_scope(queue)), " Bulk actions that need it are hidden.");

// The second click of a double click must not repeat a change, or press a button that has just appeared under the pointer.
export const is_first_click = (event) => event.detail < 2;

// Returns a button for a change, or null if the user lacks the permission `needs` on `on`. While changes are disabled, the button is
// disabled and its tooltip gives the reason. `whom` distinguishes identical buttons for screen readers.
export function button(text, onclick, {needs = "manage", on, whom, ...props} = {}) {
  if (!may(needs, on)) return null;
  const why = held();
  return el("button", {type: "button", onclick: (event) => is_first_click(event) && onclick(event), disabled: why !== null, title: why, key: text,
    "aria-label": whom && `${text}: ${whom}`, ...props}, text);
}

// Pagination for simple lists, with 1,000 rows per page.
export const load_list = (name) => (at, signal) => get([name], {limit: 1000, cursor: at.query.cursor}, signal);
export const next_page = (page, {cursor}) => cursor && el("div.pages", to("Next page", [page], {cursor}, "button"));

// Opens a list with the filters that the user left it with, or with `query` if the user came from elsewhere.
export const return_to = (page, query) => go([page], site.list?.path[0] === page ? site.list.query : query);

// Shortens an id to its last digits. The first digits are a timestamp, so they are often the same.
export const short = (id) => "…" + id.slice(-8);

// Returns a link to a dashboard page. `kind` is its CSS class. If the user cannot open the page, a link is plain text, and a button is omitted.
export const to = (text, path, query, kind) => (may_open(path, query) ? el("a", {class: kind, href: link(path, query)}, text) :
  kind !== "button" && el("span", {class: kind}, text));
// Returns the secondary line of a table cell.
export const under = (...text) => el("span.under", text);
export const tag = (text, kind = "") => [" ", el("span", {class: "tag " + kind}, text)];
export const quiet = (...text) => el("span.quiet", text);
export const note = (...text) => el("p.quiet", text);
export const lead_in = (...text) => el("p.lead-in", text); // The summary below the page title.
export const bar = (...buttons) => el("div.buttons", buttons);
export const section = (title, ...inner) => el("section", {key: title}, el("h2", title), inner);

// Icons for job states and severities, as 16x16 SVG paths. They ensure that color is never the only cue.
const TICK = "M3 8.5l3.3 3.3L13 4.7";
const RING = "M8 2.5a5.5 5.5 0 1 0 0 11a5.5 5.5 0 1 0 0-11";
const SIGNS = {
  scheduled: RING + "M8 5v3.2l2 1.3",
  available: RING,
  executing: "M5 3.5l7.5 4.5L5 12.5z",
  retryable: "M13 8a5 5 0 1 1-1.5-3.6M13 2.2v2.9h-2.9",
  completed: TICK,
  cancelled: RING + "M4.2 4.2l7.6 7.6",
  discarded: "M4 4l8 8M12 4l-8 8",
  good: TICK,
  warning: "M8 2.2L14.3 13.3H1.7zM8 6.5v3.2M8 11.4v.2",
  critical: RING + "M8 5v3.3M8 10.5v.2",
  info: RING + "M8 7.7V11M8 5.3v.2",
};

export function sign(name) {
  return el("svg", {class: "sign " + name, viewBox: "0 0 16 16", "aria-hidden": "true"}, el("path", {d: SIGNS[name]}));
}

// Returns a definition list from [name, value] pairs. Skips rows that are false.
export function facts(rows) {
  return el("dl.facts", {key: "facts"}, rows.filter((row) => row).map(([name, value]) => el("div", {key: name},
    el("dt", name), el("dd", value))));
}

// The labels of the job states, which are the API's names.
export const STATES = {
  scheduled: "Scheduled",
  available: "Available",
  executing: "Executing",
  retryable: "Retryable",
  completed: "Completed",
  cancelled: "Cancelled",
  discarded: "Discarded",
};

export function state(name) {
  return el("span.state", sign(name), STATES[name] || name);
}
