// Paginated job outcomes: a job's upstream results, or the results of a batch.
import {ResultsGone} from "./errors.js";
import {payload} from "./typed.js";

const pageJobs = 1000; // a node returns fewer jobs per page if the results are large

// Returns a Results object that fetches pages with `ask(cursor)`.
export async function paged(ask, {partial = false} = {}) {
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
        yield* page.outcomes;
        if (page.cursor === null) return;
      }
    },
  };
  return results;
}

function outcomeOf(job) {
  const {id, worker, state, errors} = job;
  const error = errors.length > 0 && state !== "completed" ? errors[errors.length - 1].reason : undefined;
  return {id, worker, state, result: payload(job, "result"), error};
}

function missingOf({kind, gone}) {
  if (kind === "nothing") return "this job has no upstream results, or its batch was removed";
  const why = "They were removed, or you lack permission to inspect their queues; pass {partial: true} to get the others";
  return gone > 0 ? `missing jobs: ${gone}. ${why}` : undefined;
}

const pageOf = ({jobs, ...page}) => ({...page, outcomes: jobs.map(outcomeOf), missing: missingOf(page)});

// Returns a function that fetches pages of a job's upstream results.
export function before(transport, id, signal) {
  return async (cursor) => {
    const query = {limit: pageJobs, ...(cursor === null ? {} : {cursor})};
    return pageOf(await transport.call("GET", `/v1/jobs/${encodeURIComponent(id)}/before`, undefined, {query, signal}));
  };
}

// Returns a function that fetches pages of a batch's jobs. The function's cursor holds both the node's cursor and the
// number of jobs not returned yet.
export function members(transport, id, signal) {
  const get = (path, query) => transport.call("GET", path, undefined, {query, signal});
  return async (cursor) => {
    const batch = cursor ? undefined : await get(`/v1/batches/${id}`);
    const {at, left} = cursor || {at: {}, left: batch.members};
    const page = await get("/v1/jobs", {batch: id, whole: true, limit: pageJobs, ...at});
    const more = left - page.jobs.length;
    const found = {kind: "batch", batch, jobs: page.jobs};
    if (page.cursor !== null) return pageOf({...found, gone: 0, cursor: {at: {cursor: page.cursor}, left: more}});
    return pageOf({...found, gone: Math.max(0, more > 0 ? more - (await batchesIn(get, id)) : 0), cursor: null});
  };
}

// Counts the nested batches, which are members of the batch but are not listed as jobs.
async function batchesIn(get, id) {
  let count = 0;
  for (let at = {}; ; ) {
    const {batches, cursor} = await get("/v1/batches", {limit: pageJobs, ...at});
    count += batches.filter(({outer}) => outer === id).length;
    if (cursor === null) return count;
    at = {cursor};
  }
}
