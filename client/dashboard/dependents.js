// The jobs that wait for a job, and those that an action on it would cancel too.
import {count, el, get_known, many, note, quiet, section, short, to} from "./kit.js";

/** @typedef {{id: string, queue: string, task: string, direct: boolean, cancelled_too: boolean}} Dependent */
/** @typedef {{jobs: Dependent[], whole: boolean}} Dependents */

const SHOWN = 10;

/** @param {string} id @param {AbortSignal} [signal] @returns {Promise<Dependents>} */
export const load_dependents = async (id, signal) => await get_known(["jobs", id, "dependents"], signal) ?? {jobs: [], whole: true};

/** Returns the other jobs that are cancelled if these jobs are cancelled or deleted. @param {{id: string}[]} jobs @returns {Promise<Dependents>} */
export async function load_casualties(jobs) {
  const lists = await Promise.all(jobs.map(({id}) => load_dependents(id)));
  const found = new Map(lists.flatMap((list) => list.jobs).filter((job) => job.cancelled_too).map((job) => [job.id, job]));
  for (const {id} of jobs) found.delete(id);
  return {jobs: Array.from(found.values()), whole: lists.every((list) => list.whole)};
}

/** Formats a number such as "3 dependent jobs". @param {Dependents} dependents */
export const dependents_text = ({jobs, whole}) => (whole ? "" : "at least ") + many(jobs.length, "dependent job");

/** @param {Dependent[]} jobs @param {(job: Dependent) => unknown} name */
const list = (jobs, name) => el("ul.plain",
  jobs.slice(0, SHOWN).map((job) => el("li", {key: job.id}, name(job), " ", quiet(`${short(job.id)} in queue ${job.queue}`))),
  jobs.length > SHOWN && el("li", quiet(`and ${count(jobs.length - SHOWN)} more`)));

/** Names the jobs from load_casualties() in a confirmation. @param {Dependents} casualties */
export const casualties_warning = (casualties) => casualties.jobs.length > 0 &&
  [el("p", `This also cancels ${dependents_text(casualties)}:`), list(casualties.jobs, (job) => job.task)];

/** Returns the section of a job's page that lists its direct dependents. @param {Dependents} dependents @param {boolean} has_ended */
export function dependents_section({jobs, whole}, has_ended) {
  const direct = jobs.filter((job) => job.direct);
  const casualties = {jobs: jobs.filter((job) => job.cancelled_too), whole};
  return direct.length > 0 && section("Dependents", list(direct, (job) => to(job.task, ["jobs", job.id], null, "lead")),
    casualties.jobs.length > 0 && note(`If this job is ${has_ended ? "deleted" : "cancelled or discarded"}, the cluster cancels ${dependents_text(casualties)}.`));
}
