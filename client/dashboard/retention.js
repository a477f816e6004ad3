// A queue's retention settings, and the number of jobs that a change to them would delete.
import {count_jobs} from "./run.js";
import {many, now} from "./kit.js";

const AGE_DEFAULT_MS = 7 * 86400000;
const FINISHED = ["completed", "cancelled", "discarded"];

export const RETENTION = FINISHED.flatMap((state) => [
  {name: state + "_ms", label: `Keep ${state} for`, none: "7 d", hint: "An age, such as 12 h or 30 d"},
  {name: state + "_count", label: `Keep ${state} at most`, none: "unlimited", unit: "job", hint: "A number of jobs"},
]);

/**
 * Returns a warning if the changes would delete jobs, and otherwise "".
 * @param {Record<string, any>} queue @param {Record<string, any>} changes
 */
export async function retention_warning(queue, changes) {
  const after = {...queue, ...changes};
  const losses = [];
  for (const state of FINISHED.filter((one) => one + "_ms" in changes || one + "_count" in changes)) {
    const until_ms = Math.max(1, now() - (after[state + "_ms"] || AGE_DEFAULT_MS));
    const {total: old} = await count_jobs("delete", {state, queue: queue.name, until_ms});
    const lost = Math.max(old, queue.counts[state] - (after[state + "_count"] || Infinity));
    if (lost > 0) losses.push(many(lost, state + " job"));
  }
  return losses.length > 0 ? `Saving permanently deletes ${losses.join(" and ")}, except for pinned jobs.` : "";
}
