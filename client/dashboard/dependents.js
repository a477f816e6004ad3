// The jobs that wait for a job, and those that an action on it would cancel or resume too.
import {count, el, get_known, many, note, quiet, section, short, to} from "./kit.js";

/** @typedef {{id: string, queue: string, task: string, direct: boolean, cancelled_too: boolean, follows?: boolean, resumes?: boolean}} Dependent */
/**
 * @typedef {{jobs: Dependent[], hidden: number, hidden_stopped?: number, whole: boolean}} Dependents
 * `hidden` counts the casualties that the user may not see, and `hidden_stopped` counts such jobs that would resume.
 */

const SHOWN = 10;

/** @param {string} id @param {AbortSignal} [signal] @param {{stale: boolean}} [query] @returns {Promise<Dependents>} */
export const load_dependents = async (id, signal, query) =>
  await get_known(["jobs", id, "dependents"], signal, query) ?? {jobs: [], hidden: 0, whole: true};

/** Asks the leader, because this node may lag. @param {{id: string}} job */
const load_current = ({id}) => load_dependents(id, undefined, {stale: false});

/**
 * Returns the other jobs that are cancelled if these jobs are cancelled or deleted.
 * @param {{id: string, state: string}[]} jobs @returns {Promise<Dependents>}
 */
export async function load_casualties(jobs) {
  const lists = await Promise.all(jobs.filter((job) => job.state !== "completed").map(load_current));
  const found = new Map(lists.flatMap((list) => list.jobs).filter((job) => job.cancelled_too).map((job) => [job.id, job]));
  for (const {id} of jobs) found.delete(id);
  const hidden = lists.map((list) => list.hidden).filter((number) => number > 0); // Two lists can count the same job.
  return {jobs: Array.from(found.values()), hidden: Math.max(0, ...hidden), whole: hidden.length < 2 && lists.every((list) => list.whole)};
}

/** @param {Dependents} casualties */
export const has_casualties = ({jobs, hidden}) => jobs.length + hidden > 0;

/** Formats a number such as "3 dependent jobs". @param {Dependents} dependents */
export const dependents_text = ({jobs, hidden, whole}) => (whole ? "" : "at least ") + many(jobs.length + hidden, "dependent job");

/** Returns the sentence that follows the outcome of an action, or "". @param {Dependents} casualties */
export const casualties_remark = (casualties) => (has_casualties(casualties) ? ` That also cancels ${dependents_text(casualties)}.` : "");

/** @param {Dependent[]} jobs @param {number} hidden @param {(job: Dependent) => unknown} name */
const list = (jobs, hidden, name) => el("ul.plain",
  jobs.slice(0, SHOWN).map((job) => el("li", {key: job.id}, name(job), " ", quiet(`${short(job.id)} in queue ${job.queue}`,
    job.follows && " · has the same unique key"))),
  jobs.length > SHOWN && el("li", quiet(`and ${count(jobs.length - SHOWN)} more`)),
  hidden > 0 && el("li", quiet(`${many(hidden, "job")} that you may not see`)));

/** Names the jobs from load_casualties() in a confirmation. @param {Dependents} casualties */
export const casualties_warning = (casualties) => has_casualties(casualties) &&
  [el("p", `This also cancels ${dependents_text(casualties)}:`), list(casualties.jobs, casualties.hidden, (job) => job.task)];

/** Returns the section of a job's page that lists its direct dependents. @param {Dependents} dependents @param {boolean} has_ended */
export function dependents_section({jobs, hidden, whole}, has_ended) {
  const direct = jobs.filter((job) => job.direct && !job.resumes);
  const casualties = {jobs: jobs.filter((job) => job.cancelled_too), hidden, whole};
  return direct.length + hidden > 0 && section("Dependents", list(direct, hidden, (job) => to(job.task, ["jobs", job.id], null, "lead")),
    has_casualties(casualties) && note(`If this job is ${has_ended ? "deleted" : "cancelled or discarded"}, the cluster cancels ${dependents_text(casualties)}.`));
}

/** Formats a number such as "3 stopped jobs", or returns "" if a retry resumes none. @param {Dependents} dependents */
export function stopped_text({jobs, hidden_stopped = 0, whole}) {
  const total = jobs.filter((job) => job.resumes).length + hidden_stopped;
  return total > 0 ? (whole ? "" : "at least ") + many(total, "stopped job") : "";
}

/** Returns the section of a failed job's page that lists the jobs that its retry resumes. @param {Dependents} dependents */
export const stopped_section = (dependents) => stopped_text(dependents) !== "" && section("Stopped jobs",
  list(dependents.jobs.filter((job) => job.resumes), dependents.hidden_stopped ?? 0, (job) => to(job.task, ["jobs", job.id], null, "lead")),
  note(`A retry of this job resumes ${stopped_text(dependents)}. To keep one from running, cancel it first.`));
