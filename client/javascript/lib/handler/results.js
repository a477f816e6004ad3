// Paginated job outcomes: a job's upstream results, or the results of a batch.
import {checkNames} from "../base/options.js";
import {payload} from "../base/typed.js";
import {ResultDropped, ResultsGone} from "../errors.js";
import {droppedCause} from "./outcome.js";

export const pageJobs = 1000; // a node returns fewer jobs per page if the results are large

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
  const why = "They were removed, are running again, or are in queues that you may not inspect or claim from; pass {partial: true} to get the others";
  return gone > 0 ? `missing jobs: ${gone}. ${why}` : undefined;
}

// Fetches a page of the results at `path`.
export async function pageAt(transport, path, cursor, signal) {
  const query = {limit: pageJobs, ...(cursor === null ? {} : {cursor})};
  const {jobs, ...page} = await transport.call("GET", path, undefined, {query, signal});
  return {...page, outcomes: jobs.map(outcomeOf), missing: missingOf(page)};
}
