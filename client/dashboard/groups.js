// The largest groups of a queue, and why their jobs wait.
import {act, button, changed_ms, count, exact_span, get, many, note, only_monitors, quiet, section, short, span, table, to} from "./kit.js";

const SHOWN = 20;
const GROUPS_PER_MS = 10; // Limits the scanning that this page causes, so 100,000 groups are ranked every 10 seconds.
const BLOCKS_MS = 500; // The rest of the page waits this long for a scan.

let kept = {};

async function scan(into) {
  into.is_scanning = true;
  into.began_ms = Date.now();
  const page = await get(["queues", into.queue, "groups", "largest"], {limit: SHOWN}).catch(() => null);
  Object.assign(into, {page, is_scanning: false});
}

// Returns the largest groups from the latest scan, or undefined during the first scan. Returns null if the user may not list groups,
// or if the scan failed.
export async function load_groups(queue) {
  if (only_monitors(queue)) return null;
  if (kept.queue !== queue) kept = {queue};
  const mine = kept;
  const is_fresh = mine.began_ms > changed_ms && Date.now() - mine.began_ms < mine.page?.total / GROUPS_PER_MS;
  if (!is_fresh && !mine.is_scanning) await Promise.race([scan(mine), new Promise((resolve) => setTimeout(resolve, BLOCKS_MS))]);
  return mine.page;
}

// Describes the rules of a job or a group.
export const rules = (of) => [of.group_ordered && "ordered", of.group_limit && "limit " + count(of.group_limit),
  of.group_rate_count && `${count(of.group_rate_count)} per ${exact_span(of.group_rate_period_ms)}`].filter(Boolean).join(", ");

export const group_link = (queue, group) => to(group, ["jobs"], {queue, group});

// Describes what a blocked group waits for.
const blocker = (group) => ({
  limit: many(group.executing, "executing job"),
  order: ["job ", group.first_job && to(short(group.first_job), ["jobs", group.first_job], null, "id")],
  rate: "its rate limit or a throttle, for " + span(group.ready_in_ms ?? 0),
})[group.blocked_by];

// The list does not distinguish a throttle from a rate limit, which the button leaves as it is.
const resume_button = (queue, {group, blocked_by}) => blocked_by === "rate" && button("End throttle",
  () => act(`Group ${group} has no throttle now.`, "POST", ["queues", queue, "groups", "resume"], {group}),
  {needs: "operate", on: queue, whom: group, class: "small"});

export function groups_of(queue, page) {
  if (page === undefined) return note("Looking for the largest groups…");
  if (!page?.total) return null;
  const others = page.total - page.ready - page.blocked;
  return section("Groups", note(`${many(page.total, "group")}: ${count(page.ready)} ready, ${count(page.blocked)} blocked`,
    others > 0 ? `, ${count(others)} without a due job.` : ".",
    page.total > SHOWN && ` The ${SHOWN} with the most due jobs are listed.`,
    " Jobs without a group are not counted.",
    !page.whole && ` The scan timed out after ${many(page.scanned, "group")}, so a larger group may be missing. Run kathikon groups ${queue} --largest.`),
  table({label: "Groups", rows: page.groups, key: (row) => row.group, columns: [
    ["Group", (row) => group_link(queue, row.group), "names"],
    ["Blocked by", (row) => blocker(row) || quiet("nothing")],
    ["Rules", (row) => rules(row) || quiet(row.waiting ? "none" : "no due job"), "low"],
    ["Due", (row) => count(row.waiting), "n"],
    ["Executing", (row) => count(row.executing), "n low"],
    ["", (row) => resume_button(queue, row) || null, "n low"],
  ]}));
}
