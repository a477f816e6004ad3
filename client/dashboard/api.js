// The HTTP client. Reads use this node's local state (stale=true), so they put no load on the leader and work without one. URLs are
// relative, because a proxy may serve the dashboard under any path.

import {write} from "./place.js";
import {hex} from "./words.js";

// Creates the error for a failed request. Its message is shown to the user.
const problem = (message, status, more) => Object.assign(new Error(message), {status, ...more});

// app.js replaces this function, which learns whether the node responds.
export const contact = {report() {}};

let skew_ms = 0;

// Returns the current time by the node's clock, because the browser's clock may be wrong.
export function now() {
  return Date.now() + skew_ms;
}

function learn_time(response) {
  const told = Date.parse(response.headers.get("Date"));
  const off = told - Date.now();
  if (!isNaN(off)) skew_ms = Math.abs(off) > 3000 ? off : 0;
}

// Builds an API URL from path segments and query parameters, and escapes each segment.
export const address = (path, query) => "v1/" + write(path, query);

// Stores one half of the login session. The other half is a cookie, which browsers send to every port of a host. The half in
// localStorage is private to this origin.
export const keep = (half) => localStorage.setItem("session", half);

let has_acted = true; // Set by user input, which extends the login session.
for (const act of ["pointerdown", "keydown"]) addEventListener(act, () => has_acted = true);

function who() {
  const half = localStorage.getItem("session");
  if (!half) return {};
  const shown = {"Kathikon-Session": half, ...has_acted && {"Kathikon-Act": 1}};
  has_acted = false;
  return shown;
}

const RESPONSE_MS = 6000; // Polls are two seconds apart, so a page notices a hung node within eight seconds.
const BODY_MS = 60000;

async function fetch_in_time(url, options) {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), RESPONSE_MS);
  const signal = AbortSignal.any([options.signal, late.signal, AbortSignal.timeout(BODY_MS)]);
  return fetch(url, {...options, signal}).finally(() => clearTimeout(timer));
}

// Sends a request. Only a polled read has a `signal`, and only such a request times out, because a change or a backup can take long.
async function request(method, url, body, signal, accept = "application/json") {
  const options = {method, signal, headers: {Accept: accept, "Kathikon-Accept-Hidden": true, ...who()}};
  if (body !== undefined) {
    options.headers["Content-Type"] = "application/json";
    options.body = JSON.stringify(body);
  }
  const response = await (signal ? fetch_in_time(url, options) : fetch(url, options)).catch(() => {
    signal?.throwIfAborted();
    if (signal) contact.report(false);
    throw problem("This node is not responding.", 0, {is_silent: true});
  });
  const told = response.ok ? {} : await response.json().catch(() => ({}));
  const is_silent = response.status >= 502 && !told.type; // A proxy has responded instead of the node.
  if (signal) contact.report(!is_silent);
  learn_time(response);
  if (response.ok) return response;
  const words = told.detail || told.title || "The node returned HTTP status " + response.status;
  throw problem(words.charAt(0).toUpperCase() + words.slice(1) + (/[.!?]$/.test(words) ? "" : "."), response.status,
    {code: told.type?.split(":").pop(), field: told.field, done: told.done, is_silent});
}

const SETTLES_MS = 3000;
export let changed_ms = 0; // When this page last sent a change.

// Sends a read. Shortly after a change, it tries the leader first, because this node may not have applied the change yet.
async function read(path, query, signal, accept) {
  const ask = (how) => request("GET", address(path, {...how, ...query}), undefined, signal, accept);
  if (Date.now() - changed_ms > SETTLES_MS) return ask({stale: true});
  return ask({timeout_ms: 2000}).catch((error) => (error.is_silent ? Promise.reject(error) : ask({stale: true})));
}

// Reads data that only the leader has.
export const get_from_leader = async (path, query, signal) => (await request("GET", address(path, {timeout_ms: 2000, ...query}), undefined, signal)).json();

export const get = async (path, query, signal) => (await read(path, query, signal)).json();

// Works like get(), but returns null if the object does not exist or the user may not see it.
export const get_known = (path, signal, query) => get(path, query, signal).catch((error) => {
  if (![403, 404].includes(error.status)) throw error;
  return null;
});

// Returns all rows of a list.
export async function get_all(path, query, signal) {
  const text = await (await read(path, query, signal, "application/x-ndjson")).text();
  return text.split("\n").filter((line) => line).map((line) => JSON.parse(line));
}

export async function get_text(url, signal, accept = "*/*") {
  return (await request("GET", url, undefined, signal, accept)).text();
}

const MEMBER_REQUESTS_MAX = 200;

// Returns {jobs, next}: up to `limit` members of where.batch, and the position of the following page, or null after the last page.
// The node examines a limited number of members for each page, so a search by state may need several pages.
// A position is {cursor, skip}, because the following page can start in the middle of one of the node's pages.
export async function find_members(where, limit, {cursor, skip = 0} = {}, signal = undefined) {
  const jobs = [];
  for (let i = 0; i < MEMBER_REQUESTS_MAX; i++) {
    const page = await get(["jobs"], {batch: where.batch, state: where.state, limit: 100, cursor}, signal);
    const end = skip + limit - jobs.length;
    jobs.push(...page.jobs.slice(skip, end));
    if (page.jobs.length > end) return {jobs, next: {cursor, skip: end}};
    if (page.cursor === null) return {jobs, next: null};
    [cursor, skip] = [page.cursor, 0];
  }
  return {jobs, next: {cursor, skip: 0}};
}

// Downloads a file. A plain link cannot send the session header, so a signed-in user's download is buffered in memory.
export async function save(url, download) {
  const href = localStorage.getItem("session") ? URL.createObjectURL(await (await request("GET", url)).blob()) : url;
  Object.assign(document.createElement("a"), {href, download}).click();
}

export const new_id = () => hex(crypto.getRandomValues(new Uint8Array(16)));

// Sends a request that has a body but changes no data, such as a dry run.
export const inquire = async (method, path, body, query) => (await request(method, address(path, query), body)).json();

export const UNKNOWN = "The outcome is unknown, so check whether the change took effect before you repeat it.";

// Sends a change. An error has `is_unknown` if the change may have taken effect.
export async function send(method, path, body, query) {
  try {
    return await inquire(method, path, body, query);
  } catch (error) {
    if (error.done === "no" || error.status < 500 && !error.is_silent && !error.done) throw error;
    const why = error.done ? `The node reported: ${error.message}` : "The node's response did not arrive.";
    throw problem(`${UNKNOWN} ${why}`, error.status ?? 0, {code: error.code, is_unknown: true, why});
  } finally {
    changed_ms = Date.now();
  }
}

const REPEAT_MS = 10 * 60000; // The cluster remembers an id at least this long. A later identical request means a new job.
let unconfirmed = []; // {key, id, sent_ms} for each recent request whose job may exist.

// Sends a request that creates a job, and chooses the job's id. A repeated request keeps its id until the cluster has confirmed the
// job, which makes it idempotent. Calls with the same `intent` object also share an id if their bodies differ.
export async function create_job(path, body = {}, intent = {}) {
  const key = JSON.stringify([path, body]);
  unconfirmed = unconfirmed.filter(({sent_ms}) => Date.now() - sent_ms < REPEAT_MS);
  const id = intent.id ?? unconfirmed.findLast((sent) => sent.key === key)?.id ?? new_id();
  intent.id = id;
  const forget = () => unconfirmed = unconfirmed.filter((sent) => sent.id !== id);
  unconfirmed.push({key, id, sent_ms: Date.now()});
  try {
    const answer = await send("POST", path, {...body, id});
    forget();
    return answer;
  } catch (error) {
    if (error.code === "conflict") forget();
    if (!error.is_unknown) throw error;
    throw problem("The outcome is unknown. The job may have been enqueued. To avoid a second job, try again without reloading this page. " +
      error.why, error.status);
  }
}
