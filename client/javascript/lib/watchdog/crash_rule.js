// Decides which job is charged with an uncaught exception. The async context gives only a guess, because a shared connection
// or timer runs in the context of the job that created it. After an ordinary crash report, the cluster finds the poison job
// itself, but every running job spends an attempt.

/** @typedef {{id: string, attempt: number, max_attempts: number}} Claimed */

const crashReason = "the worker's process ended"; // the cluster recognizes a crash by this exact text
const suspectCrashes = 2; // after this many crashes in a row, the cluster keeps a job's last attempt apart from other such jobs

const retriesOf = (/** @type {Claimed} */ job) => job.max_attempts - job.attempt;

/**
 * Returns a report that fails only `job` and requeues the other jobs, or an ordinary one, which fails the jobs in `held`.
 * The watchdog replaces an ordinary report if one of `lastAttempts` seems healthy, or with `ifAllHealthy` if all jobs do.
 * @param {{id: string, claimed: Claimed, ended: boolean, isInterrupted: boolean}} guess The attempt in the async context.
 * @param {Claimed[]} jobs All jobs that the process holds.
 * @param {string} reason The exception.
 * @returns {{job?: string, reason: string, held?: string[], lastAttempts?: string[], ifAllHealthy?: object}}
 */
export function crashReport({id, claimed, ended, isInterrupted}, jobs, reason) {
  const report = {job: id, reason};
  const retries = retriesOf(claimed);
  if (isInterrupted) return retries <= 0 ? report : {job: "none", reason}; // an aborted stream can throw
  const atRisk = jobs.filter((job) => retriesOf(job) <= 0);
  // The cluster needs a job's last retries to separate it from a poison job, so its crashes must count at once.
  const isUrgent = jobs.some((job) => retriesOf(job) > 0 && retriesOf(job) <= suspectCrashes);
  const ordinary = {reason: crashReason, held: jobs.map((job) => job.id), ifAllHealthy: isUrgent ? undefined : report};
  if (ended) return jobs.some((job) => job.max_attempts === 1) ? report : {...ordinary, lastAttempts: atRisk.map((job) => job.id)};
  // With more retries, the cluster can still correct a wrong guess. With fewer, it could not separate the job anyway.
  if (claimed.attempt === 1 && retries !== suspectCrashes) return report;
  if (atRisk.length === 0) return ordinary;
  // A job that is spared may be the poison job. The guess escapes from it only if its last attempt follows two crashes.
  const mustEscape = retries > 0 && retries <= suspectCrashes && atRisk.some((job) => job.attempt > suspectCrashes);
  return mustEscape ? {job: id, reason: crashReason} : report;
}
