// A job's upstream chain: the tree of its direct and indirect dependencies, and the jobs in it that block all the others.
import {changed_ms, count, el, get_known, headline, many, note, place, quiet, section, short, site, state, to, under} from "./kit.js";

/** @typedef {Record<string, any>} Job A row of the HTTP API. A job that cannot be read has only its id. */
/**
 * @typedef {object} Chain
 * @property {Map<string, Job[]>} parents The dependencies of each visited job.
 * @property {Job[]} blockers
 * @property {Job} [frontier] The job at which the search for blockers reached its limit.
 */

const SEARCHED_MAX = 1000; // Each visited job takes one request.
const CONTEXT_MAX = 20; // The jobs that block nothing are visited only up to this total.
const REST_FACTOR = 20; // The next search starts after this many times the duration of the last one.
const REST_MS_MAX = 60000;
const BLOCKS_MS = 500; // The rest of the page waits this long for a search.
const SHOWN = 5; // Further siblings are collapsed.
const ENDS = 3; // A long sequence shows this many jobs at each end.
const DEPTH_MAX = 4;
const URGENCY = ["discarded", "cancelled", "retryable", "executing", "available", "scheduled", undefined, "completed"];

/** @param {Job} a @param {Job} b */
const by_urgency = (a, b) => URGENCY.indexOf(a.state) - URGENCY.indexOf(b.state);

// ---- Loading ----

/** Returns true if `parent` keeps `job` waiting, or has caused its cancellation. @param {Job} parent @param {Job} job */
function blocks(parent, job) {
  if (job.started_at_ms || !parent.state || parent.state === "completed") return false;
  const has_failed = ["discarded", "cancelled"].includes(parent.state);
  if (job.state === "cancelled") return has_failed && job.if_failed === "cancel";
  return job.state === "scheduled" && !(has_failed && job.if_failed === "run");
}

/** Returns a job's dependencies, the most urgent first. @param {Job} job @returns {Promise<Job[]>} */
async function load_parents(job) {
  const found = new Map(job.after.map((/** @type {string} */ id) => [id, {id}]));
  let cursor;
  do {
    /** @type {{jobs: Job[], cursor: ?string} | null} */
    const page = await get_known(["jobs", job.id, "before"], undefined, {limit: job.after.length, cursor});
    for (const row of page?.jobs ?? []) found.set(row.id, row);
    cursor = page?.cursor;
  } while (cursor);
  return Array.from(found.values()).sort(by_urgency);
}

/** Finds the blockers depth first, and then loads the nearest other jobs. @param {Job} root @param {() => boolean} is_wanted */
async function search(root, is_wanted) {
  /** @type {Chain} */
  const chain = {parents: new Map(), blockers: []};
  const stack = [root];
  const seen = new Set([root.id]);
  for (let job = stack.pop(); job; job = stack.pop()) {
    if (!is_wanted()) return undefined;
    if (job.after && chain.parents.size === SEARCHED_MAX) return {...chain, frontier: job};
    if (job.after) chain.parents.set(job.id, await load_parents(job));
    const blocking = (chain.parents.get(job.id) ?? []).filter((parent) => blocks(parent, job));
    if (blocking.length === 0 && job !== root) chain.blockers.push(job);
    stack.push(...blocking.filter(({id}) => !seen.has(id)).reverse());
    for (const {id} of blocking) seen.add(id);
  }
  for (const jobs of chain.parents.values()) { // This loop also visits the entries that it adds.
    for (const job of jobs) {
      if (job.after && !chain.parents.has(job.id) && chain.parents.size < CONTEXT_MAX) chain.parents.set(job.id, await load_parents(job));
    }
  }
  return chain;
}

/** @type {{job?: Job, chain?: Chain, began_ms: number, stale_ms: number}} */
let latest = {began_ms: 0, stale_ms: 0};

/** Refreshes the chain of a job. A long search continues in the background. @param {Job} job */
export async function load_upstream(job) {
  const is_same = latest.job?.id === job.id;
  if (!job.after || (is_same && latest.job?.state === job.state && changed_ms < latest.began_ms && Date.now() < latest.stale_ms)) return;
  const mine = {job, chain: is_same ? latest.chain : undefined, began_ms: Date.now(), stale_ms: Infinity};
  const page = place().path.join();
  latest = mine;
  const searched = search(job, () => latest === mine && place().path.join() === page).catch(() => undefined).then((chain) => {
    mine.chain = chain ?? mine.chain;
    mine.stale_ms = chain ? Date.now() + Math.min(REST_FACTOR * (Date.now() - mine.began_ms), REST_MS_MAX) : 0;
    site.redraw();
  });
  await Promise.race([searched, new Promise((resolve) => setTimeout(resolve, BLOCKS_MS))]);
}

// ---- Drawing ----

/** Returns a job's state and link. @param {Job} job @param {string | false} [remark] */
function line(job, remark) {
  if (!job.state) return el("div.step", el("span.id", job.id), quiet("was removed, or you cannot inspect its queue"));
  return el("div.step", state(job.state), to(job.task ?? job.worker, ["jobs", job.id], null, "lead"), quiet(short(job.id), remark && " · " + remark));
}

/** Draws a job and its upstream jobs, and indents only at a fork. @param {Job} first @param {Chain} chain @param {Set<string>} drawn */
function branch(first, chain, drawn, depth = 0) {
  const lines = [];
  let next = [first];
  while (next.length === 1) {
    const [job] = next;
    const is_repeat = drawn.has(job.id);
    next = chain.parents.get(job.id) ?? [];
    if (is_repeat || (next.length > 1 && depth === DEPTH_MAX)) next = [];
    lines.push(line(job, drawn.size === 0 ? "this job" : is_repeat ? "also above" :
      job.after && next.length === 0 && "has " + many(job.after.length, "dependency", "dependencies")));
    drawn.add(job.id);
  }
  const skipped = lines.length - 2 * ENDS;
  if (skipped > 1) lines.splice(ENDS, skipped, el("div.step", quiet(`${count(skipped)} more jobs in sequence`)));
  /** @type {object[]} */
  const forks = next.slice(0, SHOWN).map((job) => branch(job, chain, drawn, depth + 1));
  const rest = next.slice(SHOWN);
  if (rest.length > 0) forks.push(el("li", {key: "rest"}, el("details", el("summary", `${rest.length} more`), rest.map((job) => line(job)))));
  return el("li", {key: first.id}, lines, forks.length > 0 && el("ul", forks));
}

/** Returns the sections that show the chain from load_upstream(). @param {Job} job */
export function upstream(job) {
  if (!job.after) return null;
  const chain = latest.job?.id === job.id && latest.chain;
  if (!chain) return section("Dependencies", note("Loading the dependencies…"));
  const {blockers, frontier} = chain;
  return [
    (blockers.length > 0 || frontier) && section("Blocked by", el("ul.blockers",
      blockers.sort(by_urgency).slice(0, SHOWN).map((one) => el("li", {key: one.id}, line(one), one.errors[0] && under(headline(one.errors[0].reason)))),
      blockers.length > SHOWN && el("li", quiet(`and ${count(blockers.length - SHOWN)} more`)),
      frontier && el("li", line(frontier), under(`The search stopped after ${count(SEARCHED_MAX)} jobs. This job's page continues it.`)))),
    section("Dependencies", el("ul.chain", branch(job, chain, new Set()))),
  ];
}
