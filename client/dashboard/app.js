// The application shell: routing, the layout that all pages share, and the polling of cluster-wide data.
import {ask, clock, clock_text, contact, draw, el, get, get_text, go, held, inquire, keep, link, may, may_open, now, place, release_rows, say,
  sign, site, STATES, zone_name} from "./kit.js";
import {batch, batches} from "./batches.js";
import {sum} from "./chart.js";
import cluster from "./cluster.js";
import errors from "./errors.js";
import events from "./events.js";
import job from "./job.js";
import jobs from "./jobs.js";
import {help} from "./keys.js";
import now_page from "./now.js";
import {poll} from "./poll.js";
import {failing, incident, judge, read_metrics, recent} from "./problems.js";
import queue from "./queue.js";
import queues, {add_notes, load_queues} from "./queues.js";
import {abandon_run, run_bar} from "./run.js";
import {schedule, schedules} from "./schedules.js";
import {add_causes, load_unknown_tasks} from "./serving.js";
import {task, tasks} from "./tasks.js";
import users from "./users.js";
import workers from "./workers.js";

// A page has title(at, data) and view(at, data), where `at` comes from place(). These members are optional:
//   load(at, signal)  fetches the data, every pace_ms; see poll()
//   kind              the label above the title of a detail page
//   for_all           shows the page in the menu only to users who can monitor all queues
const PAGES = {"": now_page, queues, jobs, tasks, errors, schedules, batches, workers, cluster, events, users};
const ONES = {queues: queue, jobs: job, tasks: task, schedules: schedule, batches: batch};

const SLOW_MS = 10000; // How often other pages refresh the data that the Now page shows.
const PAST_MS = 15 * 60000;
const FULL_HOUR_MS = 59 * 60000; // A shorter history has nothing older.
const TWO_DAYS_MS = 48 * 60 * 60000;
const FAILING_MAX = 5;
const NOT_REFRESHED = "This page could not be refreshed. ";

let page = null;
let asked = null; // The current location; see place().
let shown = null; // The {at, data} that is on screen.
let signing;
let trouble = ""; // The error to show instead of the page.
let page_poll = null;
let is_new = false; // True until the title of a newly opened page has received the focus.
let is_refreshing = false; // True from site.again() until the page has its new data.
let menu_is_open = false;

// ---- Cluster-wide data ----

const past = [];
const began = recent(JSON.parse(sessionStorage.getItem("problems")) ?? {}, Date.now());
sessionStorage.removeItem("problems");
addEventListener("pagehide", () => sessionStorage.setItem("problems", JSON.stringify(began))); // Start times survive a reload.
let looked_ms = 0;

// Builds a substitute for GET /v1/cluster from the visible queues, for a user who cannot monitor all queues.
function sum_up(rows) {
  const all = Object.keys(STATES).map((state) => [state, sum(rows.map(({counts}) => counts[state]))]);
  return {counts: Object.fromEntries(all), queues: rows.length, nodes: [], groups: [{leader: 0}]};
}

// Loads the history of each failing task, to find out when its failures began. Loads two days if one hour is not enough. known_ms is
// the start of this node's history.
async function look_back(history, signal) {
  for (const row of failing(history).slice(0, FAILING_MAX)) {
    const figures = (span_ms) => get(["history"], {worker: row.worker, queue: row.queue, span_ms}, signal);
    const hour = {...await figures(), known_ms: history.from_ms};
    const kept = history.workers.concat(history.queues).find((one) => one.worker === row.worker && one.queue === row.queue);
    kept.past = hour;
    if (!incident(hour).is_older || now() - history.from_ms < FULL_HOUR_MS) continue;
    const whole = await get(["history"], {span_ms: TWO_DAYS_MS}, signal);
    kept.past = {...await figures(TWO_DAYS_MS), known_ms: whole.from_ms};
  }
}

// Loads site.tasks, and rebuilds history.workers from it. The history has only the busiest tasks, and names an SQS message after its queue.
async function load_tasks(history, signal) {
  site.tasks = (await get(["tasks"], {period_ms: history.recent_ms}, signal)).tasks;
  if (!may("monitor", "*")) return;
  const busiest = new Map(history.workers.map((row) => [row.worker, row]));
  const rows = new Map(site.tasks.some((one) => !one.worker) ? busiest : []); // A busy task can be beyond the limit of site.tasks.
  for (const {worker, current: {runs, failed}} of site.tasks) {
    if (worker) rows.set(worker, {...busiest.get(worker), worker, failed, completed: runs - failed});
  }
  Object.assign(history, {workers: Array.from(rows.values())});
}

function take(rows, unknown, history, text) {
  const metrics = read_metrics(text);
  looked_ms = now();
  if (!may("monitor", "*")) site.cluster = sum_up(rows);
  site.queues = rows;
  site.history = history;
  site.metrics = metrics;
  site.problems = judge({now_ms: looked_ms, cluster: site.cluster, queues: rows, unknown, history, metrics, tasks: site.tasks}, past, began);
  past.push({at_ms: looked_ms, metrics});
  while (looked_ms - past[0].at_ms > PAST_MS) past.shift();
}

async function sign_in() {
  if (document.querySelector("dialog")) return;
  const is_in = await ask({title: "Sign in", button: "Sign in", fields: [{name: "token", label: "Access token", props: {type: "password"}}],
    submit: async ({token}) => {
      keep((await inquire("POST", ["login"], {token: token.trim()})).session);
      return true;
    }});
  if (is_in) location.reload();
}

// The cookie is useless without the page's half of the session, so signing out does not need the node.
function sign_out() {
  const ended = inquire("DELETE", ["login"]);
  keep("");
  sessionStorage.clear();
  removeEventListener("hashchange", open_page);
  frame_poll.stop();
  page_poll?.stop();
  abandon_run();
  go([]);
  [page, shown, trouble] = [now_page, null, "You are signed out."];
  Object.assign(site, {me: null, cluster: null, problems: [], lost_ms: 0, said: null});
  site.redraw();
  ended.then(() => location.reload(), () => null);
}

function lose(error) {
  if (error.status === 401 && site.me && site.me.token) location.reload(); // Reloading clears the previous user's data.
  else if (error.status === 401) signing = signing || sign_in(); // Opens the dialog only once.
  if (!site.cluster && !error.is_silent) trouble = error.message;
  site.redraw();
}

contact.report = (responds) => {
  if (responds === !site.lost_ms) return;
  site.lost_ms = responds ? 0 : now();
  if (responds && site.said?.is_silent) site.said = null;
  if (responds) setTimeout(site.again);
  site.redraw();
};

// Loads the current user, and checks whether there is any user to sign in as. That check requires full access.
async function load_identity(signal) {
  const me = await get(["whoami"], null, signal);
  const list = !me.token && me.rights.includes("cluster") && await get(["users"], {limit: 2}, signal).catch(() => null);
  const is_first = !site.me;
  Object.assign(site, {me, has_users: !list || list.users.some(({name}) => name !== "anonymous")});
  if (is_first) page_poll?.again();
}

async function look(signal) {
  try {
    if (!looked_ms) await load_identity(signal);
    const sees_all = may("monitor", "*");
    if (sees_all) site.cluster = await get(["cluster"], null, signal);
    else await get(["whoami"], null, signal); // Every turn needs a request, to notice a hung node.
    if (page === now_page || now() - looked_ms >= SLOW_MS) {
      const [rows, history, metrics] = await Promise.all([load_queues(signal), get(["history"], null, signal), sees_all ? get_text("metrics?brief=true", signal) : ""]);
      const [queues_seen, unknown] = await Promise.all([add_notes(rows, signal).then((noted) => add_causes(noted, signal)),
        load_unknown_tasks(signal), look_back(history, signal).then(() => load_tasks(history, signal))]);
      const is_first = !site.history;
      take(queues_seen, unknown, history, metrics);
      if (is_first && page === now_page) page_poll.again(); // The Now page loads its data by queue.
    }
    site.redraw();
  } catch (error) {
    if (signal.aborted) return;
    lose(error);
    throw error;
  }
}

// ---- The current page ----

function open_page() {
  const at = place();
  const asked_before = asked !== null;
  const is_other = !asked_before || at.path.join("/") !== asked.path.join("/");
  const pages = at.path.length > 1 ? ONES : PAGES;
  page = Object.hasOwn(pages, at.path[0]) ? pages[at.path[0]] : now_page;
  if (pages === PAGES) site.list = at;
  asked = at;
  if (page_poll) page_poll.stop();
  page_poll = null;
  trouble = "";
  menu_is_open = false;
  if (is_other) {
    shown = page.load ? null : {at, data: null};
    is_new = asked_before;
    window.scrollTo(0, 0);
  }
  // What a page loads depends on the user's permissions, so the page waits for site.me.
  if (page.load) page_poll = poll(async (signal) => site.me && load(at, signal), page.pace_ms);
  site.redraw();
}

function show(at, data) {
  if (at !== shown?.at || is_refreshing) release_rows(at !== shown?.at);
  is_refreshing = false;
  shown = {at, data};
}

async function load(at, signal) {
  try {
    const data = await page.load(at, signal);
    if (signal.aborted) return; // Another page may be open by now.
    show(at, data);
    trouble = "";
    if (site.said?.text.startsWith(NOT_REFRESHED)) say("");
  } catch (error) {
    if (signal.aborted) return;
    const is_temporary = error.status === 429 || error.status >= 500;
    if (is_temporary && shown?.at === at) site.said = site.said ?? {text: NOT_REFRESHED + error.message, is_bad: true};
    else if (!error.is_silent) trouble = error.message;
    site.redraw();
    throw error;
  }
  site.redraw();
}

// ---- Layout ----

const THEMES = ["", "light", "dark"];
const theme = () => localStorage.getItem("theme") || "";

function set_theme(name) {
  localStorage.setItem("theme", name);
  document.documentElement.dataset.theme = name;
  site.redraw();
}

function menu() {
  const here = asked.path[0] || "";
  const bad = site.problems.filter((one) => one.severity !== "info").length;
  const names = Object.keys(PAGES).filter((name) => !PAGES[name].for_all || !site.me || may("monitor", "*")).filter((name) => may_open([name]));
  return el("nav", {"aria-label": "Pages", id: "menu"}, names.map((name) => el("a", {
    key: name, href: link([name].filter((part) => part)), "aria-current": name === here && "page",
  }, PAGES[name].title({path: []}), name === "" && bad > 0 && el("span.count", {title: "Problems"}, String(bad)))));
}

function side() {
  return el("header", {class: menu_is_open ? "side open" : "side"},
    el("a.brand", {href: link([])}, el("img", {src: "ui/icon.svg", alt: "", width: 24, height: 24}), "Kathikon"),
    el("button.menu-button", {"aria-expanded": String(menu_is_open), "aria-controls": "menu", onclick: () => {
      menu_is_open = !menu_is_open;
      site.redraw();
    }}, "Menu"),
    menu(),
    el("div.switches",
      el("button.plain", {title: "Switch between local time and UTC", onclick: () => {
        clock.turn();
        site.redraw();
      }}, "Time zone: ", zone_name()),
      el("button.plain", {onclick: () => set_theme(THEMES[(THEMES.indexOf(theme()) + 1) % THEMES.length])},
        "Theme: ", theme() || "system"),
      el("button.plain", {onclick: help}, "Shortcuts"),
      (site.me || trouble) && (site.me?.token ? el("button.plain", {onclick: sign_out}, "Sign out ", site.me.name) :
        site.has_users && el("button.plain", {onclick: sign_in}, "Sign in"))));
}

function banner() {
  const node = site.cluster && site.cluster.nodes.find((one) => one.self);
  const words = site.lost_ms ? `${node ? "Node " + node.id : "This node"} has not responded since ${clock_text(site.lost_ms)}. The data on this page may be out of date.` :
    page !== now_page && held() && `The cluster has no leader, so changes are disabled. This page shows the last known state of node ${node.id}.`;
  return words && el("div.problem.critical", {key: "banner"}, sign("critical"), el("p.words", words));
}

function content() {
  if (trouble) return el("p.empty", {key: "trouble"}, trouble);
  if (!shown || !site.me || (page === now_page && !site.history)) return null;
  return page.view(shown.at, shown.data);
}

function redraw() {
  const title = page.title(asked, shown && shown.data);
  document.title = title + " · Kathikon";
  draw(document.getElementById("frame"),
    el("a.skip", {href: "#main", onclick: (event) => {
      event.preventDefault();
      document.querySelector("h1").focus();
    }}, "Skip to content"),
    side(),
    el("main", null,
      banner(),
      run_bar(),
      page.kind && el("p.kind", {key: "kind"}, page.kind),
      el("h1", {tabindex: "-1", key: "title"}, title),
      el("div.page", {key: asked.path.join("/")}, content())),
    el("div", {class: "said" + (site.said && site.said.is_bad ? " bad" : ""), role: "status"}, site.said && [el("p", site.said.text),
      el("button.plain", {"aria-label": "Close the message", onclick: () => say("")}, "✕")]));
  if (is_new && shown) {
    is_new = false;
    document.querySelector("h1").focus();
  }
}

// ---- Startup ----

site.redraw = redraw;
document.documentElement.dataset.theme = theme();
window.addEventListener("hashchange", open_page);
open_page();
const frame_poll = poll(look);
site.again = () => {
  is_refreshing = true;
  looked_ms = 0;
  frame_poll.again();
  if (page_poll) page_poll.again();
};
