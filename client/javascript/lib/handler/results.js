// Paginated job outcomes: a job's upstream results, or the results of a batch.
import {ResultDropped, ResultsGone} from "./errors.js";
import {checkNames} from "./options.js";
import {droppedCause} from "./outcome.js";
import {rows} from "./selection.js";
import {payload} from "./typed.js";

const pageJobs = 1000; // a node returns fewer jobs per page if the results are large

// Makes a dropped result throw when it is read. It is not enumerable, so the outcome can still be printed and compared.
const guarded = (outcome) => (outcome.dropped ? Object.defineProperty(outcome, "result", {configurable: true, get() {
  throw new ResultDropped(outcome.dropped);
}}) : outcome);

// Returns a Results object that fetches pages with `ask(cursor)`.
export async function paged(ask, options) {
  const {partial} = checkNames(options, ["partial"], "before");
  const first = await ask(null);
  const results = {
    state: first.batch && first.batch.state,
    counts: first.batch,
    gone: first.gone,
    async *[Symbol.asyncIterator]() {
      for (let page = first; ; page = await ask(page.cursor)) {
        // Check for missing jobs only on the first and last pages. On other pages, the count of missing jobs includes
        // jobs that an earlier page returned and that were removed afterward.
        if (page === first || page.cursor === null) {
          results.gone = page.gone;
          if (page.missing && !partial) throw new ResultsGone(page.missing);
        }
        yield* page.outcomes.map(guarded);
        if (page.cursor === null) return;
      }
    },
  };
  return results;
}

// Returns the outcome in a job's record. If the result was dropped, `dropped` has the error message instead.
export function outcomeOf(job) {
  const {id, worker, state, errors = []} = job;
  const result = payload(job, "result");
  const cause = droppedCause(result);
  if (cause !== undefined) return {id, worker, state, dropped: `job ${id} has completed, but its result was dropped: ${cause}`};
  return {id, worker, state, result, error: errors.length > 0 && state !== "completed" ? errors.at(-1).reason : undefined};
}

function missingOf({kind, gone}) {
  if (kind === "nothing") return "this job has no upstream results, or its batch was removed";
  const why = "They were removed, or you lack permission to inspect their queues; pass {partial: true} to get the others";
  return gone > 0 ? `missing jobs: ${gone}. ${why}` : undefined;
}

const pageOf = ({jobs, ...page}) => ({...page, outcomes: jobs.map(outcomeOf), missing: missingOf(page)});

// Fetches a page of a job's upstream results.
export async function before(transport, id, cursor, signal) {
  const query = {limit: pageJobs, ...(cursor === null ? {} : {cursor})};
  return pageOf(await transport.call("GET", `/v1/jobs/${encodeURIComponent(id)}/before`, undefined, {query, signal}));
}

// Returns a function that fetches pages of a batch's jobs. The function's cursor holds both the node's cursor and the
// number of jobs not returned yet.
export function members(client, id, signal) {
  const get = (path, query) => client.request("GET", path, undefined, query, {signal});
  return async (cursor) => {
    const batch = cursor ? undefined : await get(`/v1/batches/${id}`);
    const {at, left} = cursor || {at: {}, left: batch.members};
    const page = await get("/v1/jobs", {batch: id, whole: true, limit: pageJobs, ...at});
    const more = left - page.jobs.length;
    const found = {kind: "batch", batch, jobs: page.jobs};
    if (page.cursor !== null) return pageOf({...found, gone: 0, cursor: {at: {cursor: page.cursor}, left: more}});
    return pageOf({...found, gone: Math.max(0, more > 0 ? more - (await batchesIn(client, id, signal)) : 0), cursor: null});
  };
}

// Counts the nested batches, which are members of the batch but are not listed as jobs.
async function batchesIn(client, id, signal) {
  let count = 0;
  for await (const {outer} of rows(client, "/v1/batches", {}, {signal})) if (outer === id) count += 1;
  return count;
}
