// Events: what happens to jobs, as it happens. New ones come on top; hold them to read.
import {bar, el, get, short, site, state, table, to, when} from "./kit.js";
import {tabs} from "./jobs.js";

const PAGE = 1000;
const SHOWN = 100;

let seen = []; // the latest first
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

// Who cannot keep up with the cluster skips what came meanwhile.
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
