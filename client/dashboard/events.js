// The Events page, a live feed of job events with the newest first.
import {bar, el, get, short, site, state, table, to, when} from "./kit.js";
import {tabs} from "./jobs.js";

const PAGE = 1000;
const SHOWN = 100;

let seen = []; // Newest first.
let cursor = "now";
let shown = "";
let held = false;

export const EVENT = [
  ["Time", (event) => when(event.at_ms)],
  ["Event", (event) => event.event],
  ["State", (event) => state(event.to), "low"],
];
const COLUMNS = [
  ...EVENT,
  ["Queue", (event) => (event.queue ? to(event.queue, ["events"], {queue: event.queue}) : "–")],
  ["Job", (event) => to(short(event.job), ["jobs", event.job], null, "id lead"), "n"],
];

// Adds a page of events. A full page means that the feed has fallen behind, so it skips ahead to the present.
function take(page) {
  cursor = page.events.length === PAGE ? "now" : page.cursor;
  seen = page.events.reverse().concat(seen).slice(0, SHOWN);
  return seen;
}

export default {
  title: () => "Events",
  async load(at, signal) {
    const filter = {queue: at.query.queue, state: at.query.state};
    if (shown !== JSON.stringify(filter)) {
      shown = JSON.stringify(filter);
      seen = [];
      cursor = "now";
    }
    if (held) return seen;
    return take(await get(["events"], {cursor, limit: PAGE, ...filter}, signal));
  },
  view: (at, events) => [
    tabs(null, at.query, at.query.state, "events"),
    bar(el("button", {"aria-pressed": String(held), onclick: () => {
      held = !held;
      site.redraw();
    }}, held ? "Resume updates" : "Pause updates"), (at.query.state || at.query.queue) && to("Show all", ["events"], null, "button")),
    table({label: "Events, newest first", columns: COLUMNS, rows: events, key: (event) => event.seq,
      empty: held ? "Updates are paused." : "No events since you opened this page. New events appear here as they happen."}),
  ],
};
