// What all pages share: what the cluster said last, what somebody may do, and how a button does it.
import {el} from "./dom.js";
import {is_led} from "./problems.js";
import {link} from "./place.js";
import {get, send} from "./api.js";

export const site = {
  cluster: null, // the last answer of GET /v1/cluster
  me: null, // the answer of GET /v1/whoami
  queues: [], // as queues.js loads them
  history: null, // the last answer of GET /v1/history
  serving: null, // Which workers serve which queues (see serving.js), or null if that is unknown.
  has_users: true,
  problems: [], // see problems.js
  lost_ms: 0, // since when this node does not answer; 0: it does
  said: null, // {text, is_bad}: the last word to whoever sits here
  redraw() {}, // app.js has them
  again() {},
};

let forget = 0;

export function say(text, is_bad = false) {
  site.said = text ? {text, is_bad} : null;
  clearTimeout(forget);
  if (text && !is_bad) forget = setTimeout(say, 8000);
  site.redraw();
}

// Why nothing can be changed; null: it can.
export function held() {
  if (site.lost_ms) return "This node is not responding";
  if (site.cluster && !is_led(site.cluster)) return "The cluster has no leader, so changes are disabled";
  return null;
}

export function done(words) {
  say(words);
  site.again();
}

// Sends what a button is for, says how it went, and has the page look again.
export async function act(words, method, path, body) {
  try {
    const answer = await send(method, path, body);
    done(words);
    return answer;
  } catch (error) {
    say(error.message, true);
    return null;
  }
}

// Whether a request with this verb would be taken: for this queue or schedule ("*": for all), or else for any.
export function may(verb, name) {
  return site.me.rights.some((right) => {
    const [verbs, names = "*"] = right.split(/:(.*)/);
    const is_meant = !name || names === name || (names.endsWith("*") && name.startsWith(names.slice(0, -1)));
    return right === "cluster" || (is_meant && verbs.split(",").some((one) => one === verb || (one === "manage" && verb === "inspect")));
  });
}

// Whether he may change all that a list shows him: of this queue, or of all that he sees.
export const may_change = (queue) => (queue ? may("manage", queue) : site.queues.every(({name}) => may("manage", name)));

// A button that changes something, for users who may. While nothing can be changed it is off and says why. on: what it changes;
// whom: tells it from its like.
export function button(text, onclick, {needs = "manage", on, whom, ...props} = {}) {
  if (!may(needs, on)) return null;
  const why = held();
  return el("button", {type: "button", onclick, disabled: why !== null, title: why, key: text, "aria-label": whom && `${text}: ${whom}`, ...props}, text);
}

// A thousand of something, and the way to the next thousand.
export const load_list = (name) => (at, signal) => get([name], {limit: 1000, cursor: at.query.cursor}, signal);
export const next_page = (page, {cursor}) => cursor && el("div.pages", to("Next page", [page], {cursor}, "button"));

// What tells an id from others: it begins with the time.
export const short = (id) => "…" + id.slice(-8);

// A link to a page of ours; kind: its class.
export const to = (text, path, query, kind) => el("a", {class: kind, href: link(path, query)}, text);
// What stands below the name of a row.
export const under = (...text) => el("span.under", text);
export const tag = (text, kind = "") => [" ", el("span", {class: "tag " + kind}, text)];
export const quiet = (...text) => el("span.quiet", text);
export const note = (...text) => el("p.quiet", text);
export const lead_in = (...text) => el("p.lead-in", text); // the sentence before the figures
export const bar = (...buttons) => el("div.buttons", buttons);
export const section = (title, ...inner) => el("section", {key: title}, el("h2", title), inner);

// The signs of the seven states, in a square of 16: nothing is told by colour alone.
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

// [name, value] in two columns; what is false is left out.
export function facts(rows) {
  return el("dl.facts", {key: "facts"}, rows.filter((row) => row).map(([name, value]) => el("div", {key: name},
    el("dt", name), el("dd", value))));
}

// People's words for the states.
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
