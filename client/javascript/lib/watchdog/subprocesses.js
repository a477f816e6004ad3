// Inspects processes, and kills those that a handler has started.
import {readFileSync, readdirSync} from "node:fs";
import process from "node:process";
import {safely} from "../base/safely.js";

const roundsMax = 100; // how many times to look for processes that started during the previous search

// Returns the result of `action`, or `otherwise` if the process has exited, belongs to another user, or is not in /proc.
const attempt = (action, otherwise) => safely(action, () => otherwise);

const read = (task, name) => attempt(() => readFileSync(`/proc/${task}/${name}`, "latin1"), "");
const tasksOf = (pid) => attempt(() => readdirSync(`/proc/${pid}/task`), []).map((thread) => `${pid}/task/${thread}`);

// Returns whether Ctrl+Z or a debugger has suspended the process.
export const isSuspended = (pid) => /\) [Tt] /.test(read(pid, "stat"));

// Sends SIGKILL. A negative pid names a process group.
export const kill = (pid) => attempt(() => process.kill(pid, "SIGKILL"));

// Returns the descendant processes of a thread, which `task` names as "PID/task/TID", or an empty array on systems without
// /proc. The list lacks any process that starts during the search. Suspending the processes would prevent that, but they
// share the worker's process group, and the kernel sends SIGHUP to a newly orphaned group with a suspended member.
export function descendantsOf(task) {
  const children = read(task, "children").split(" ").filter(Boolean).map(Number);
  return [...children, ...children.flatMap(tasksOf).flatMap(descendantsOf)];
}

// Returns the process groups of a session, or an empty array on systems without /proc.
function groupsOf(session) {
  const pids = attempt(() => readdirSync("/proc"), []).filter(Number);
  const stats = pids.map((pid) => read(pid, "stat").split(") ").pop().split(" ", 4).map(Number));
  return stats.filter((fields) => fields[3] === session).map((fields) => fields[2]);
}

// Kills every process group in a leader's session. A group is killed atomically, so no member escapes by forking.
export function killSession(leader) {
  const killed = new Set();
  for (let round = 0, groups = [leader]; round < roundsMax && groups.length > 0; round++) {
    for (const group of new Set(groups)) {
      kill(-group);
      killed.add(group);
    }
    groups = groupsOf(leader).filter((group) => !killed.has(group));
  }
}
