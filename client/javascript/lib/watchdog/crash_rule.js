// Decides which job is charged with an uncaught exception. The async context gives only a guess, because a shared connection
// or timer runs in the context of the job that created it. After an ordinary crash report, the cluster finds the poison job
// itself, but every running job spends an attempt.

/** @typedef {[id: string, attempt: number, maxAttempts: number]} Job It is compact, because a dying process sends one write. */
/** @typedef {{errors?: {reason: string}[], history?: {event: string}[]}} History */
/** @typedef {{guess?: Job, jobs: Job[], reason: string, ended?: boolean, isInterrupted?: boolean, isCertain?: boolean}} Crash */

const crashReason = "the worker's process ended"; // the cluster recognizes a crash by this exact text
const suspectCrashes = 2; // after this many crashes in a row, the cluster keeps a job's last attempt apart from other such jobs
const freeRequeues = 2; // after this many requeues in a row, a job may be a poison job
const lastFreeRequeues = 8; // the same for a last attempt; a history of 16 events shows no more

const retriesOf = (/** @type {Job} */ [, attempt, maxAttempts]) => maxAttempts - attempt;

// Returns whether a job has neither crashed in its previous attempt nor been requeued `requeues` times in a row.
const seemsHealthy = (/** @type {number} */ requeues, /** @type {History} */ {errors = [], history = []} = {}) =>
  errors.at(-1)?.reason !== crashReason && history.filter(({event}) => event !== "claimed").slice(-requeues).some(({event}) => event !== "released");

/**
 * Returns a report that fails only `job` and requeues the other jobs, or an ordinary one, which fails the jobs in `held`.
 * Without `histories`, it can instead return `needs`: the ids of the jobs whose histories decide.
 * @param {Crash} crash The attempt in the async context with its state, all jobs that the process holds, and the exception.
 * @param {Record<string, History | undefined>} [histories] By job id.
 * @returns {{job?: string, reason?: string, held?: string[], needs?: string[]}}
 */
export function crashReport({guess, jobs, reason, ended, isInterrupted, isCertain}, histories) {
  if (!guess) return {reason: crashReason};
  const [[job, attempt], retries] = [guess, retriesOf(guess)];
  const [report, requeueAll] = [{job, reason}, {job: "none", reason}];
  if (isCertain) return report;
  if (isInterrupted) return retries <= 0 ? report : requeueAll; // an aborted stream can throw
  if (ended && jobs.some(([, , maxAttempts]) => maxAttempts === 1)) return report;
  // With more retries, the cluster can still correct a wrong guess. With fewer, it could not separate the job anyway.
  if (!ended && attempt === 1 && retries !== suspectCrashes) return report;
  const atRisk = jobs.filter((one) => retriesOf(one) <= 0);
  if (!ended && atRisk.length > 0) {
    // A job that is spared may be the poison job. The guess escapes from it only if its last attempt follows two crashes.
    const mustEscape = retries > 0 && retries <= suspectCrashes && atRisk.some(([, number]) => number > suspectCrashes);
    return mustEscape ? {job, reason: crashReason} : report;
  }
  // The cluster needs a job's last retries to separate it from a poison job, so its crashes must count at once.
  const isUrgent = jobs.some((one) => retriesOf(one) > 0 && retriesOf(one) <= suspectCrashes);
  if (!histories) return {needs: (isUrgent ? atRisk : jobs).map(([id]) => id)};
  if (atRisk.some(([id]) => seemsHealthy(lastFreeRequeues, histories[id]))) return requeueAll;
  return !isUrgent && jobs.every(([id]) => seemsHealthy(freeRequeues, histories[id])) ? report : {reason: crashReason, held: jobs.map(([id]) => id)};
}
