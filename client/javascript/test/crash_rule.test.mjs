// Tests which jobs spend an attempt after an uncaught exception.
import assert from "node:assert/strict";
import {spawnSync} from "node:child_process";
import process from "node:process";
import {test} from "node:test";
import {crashReport} from "../lib/watchdog/crash_rule.js";
import {WatchedSession} from "../lib/watchdog/watched_session.js";

const crash = "the worker's process ended";
const recordOf = (reasons, requeues) => ({
  errors: reasons.map((reason) => ({reason})),
  history: ["enqueued", "claimed", ...Array(requeues).fill(["released", "claimed"]).flat()].map((event) => ({event})),
});
const histories = {
  healthy: recordOf([], 0),
  recovered: recordOf([crash, "503"], 1),
  crashed: recordOf(["503", crash], 0),
  requeued: recordOf([], 2),
  requeued7: recordOf([], 7),
  requeued8: recordOf([], 8),
  unknown: undefined, // no cluster has returned the job
};

// Each row has the guess, the other jobs, and the decision. A job is "ATTEMPT/LIMIT", then its history unless that is
// healthy. The guess can also be "ended" or "interrupted". The decisions are:
// - guess: only the guess fails, with its exception.
// - guess crashes: only the guess fails, and the failure counts as a crash.
// - all: all jobs fail as in an ordinary crash.
// - none: all jobs are requeued.
const table = {
  "a first attempt gets its exception, unless the cluster needs that attempt to find a poison job": [
    ["1/1", ["1/3"], "guess"],
    ["1/2", ["1/3"], "guess"],
    ["1/3", ["1/3"], "all"],
    ["1/3", [], "all"],
    ["1/4", ["1/3 crashed"], "guess"],
    ["1/20", ["3/3"], "guess"],
  ],
  "a later attempt gets its exception if an ordinary crash would discard a job": [
    ["2/20", ["2/3"], "all"],
    ["2/20", ["3/3"], "guess"],
    ["2/3", ["1/1"], "guess"],
    ["2/3", ["2/2"], "guess"],
    ["3/3", ["1/20"], "guess"],
  ],
  "healthy jobs with more than two retries spend no attempt": [
    ["2/20", ["1/4"], "guess"],
    ["2/20", ["3/20 recovered"], "guess"],
    ["2/20", ["2/20 crashed"], "all"],
    ["2/20 crashed", ["1/20"], "all"],
    ["2/20", ["1/20 requeued"], "all"],
    ["2/20", ["1/20 unknown"], "all"],
  ],
  "beside a possible suspect's last attempt, the guess records the two crashes that separate the jobs": [
    ["1/3", ["3/3"], "guess crashes"],
    ["2/3", ["3/3"], "guess crashes"],
    ["18/20", ["3/3"], "guess crashes"],
    ["17/20", ["3/3"], "guess"],
  ],
  "a finished job's exception counts against the running jobs, unless that would discard a healthy one": [
    ["1/20 ended", [], "guess"],
    ["1/20 ended", ["1/20"], "guess"],
    ["1/20 ended", ["1/20 requeued"], "all"],
    ["1/20 ended", ["1/20", "1/3"], "all"],
    ["1/20 ended", ["1/3 crashed", "1/1 crashed"], "guess"],
    ["1/20 ended", ["1/20", "3/3"], "none"],
    ["1/20 ended", ["1/3", "3/3 crashed", "3/3 requeued7"], "none"],
    ["1/20 ended", ["1/20", "3/3 requeued8"], "all"],
    ["1/20 ended", ["1/20", "3/3 crashed"], "all"],
    ["1/20 ended", ["3/3 unknown"], "all"],
  ],
  "a stopped job's exception costs only a last attempt": [
    ["2/3 interrupted", ["1/3"], "none"],
    ["2/3 interrupted ended", ["1/3"], "none"], // its release may be unsent
    ["3/3 interrupted", ["1/3"], "guess"],
  ],
};

function jobOf(text, id) {
  const [attempt, limit, ...words] = text.split(/[/ ]/);
  const history = histories[words.find((word) => word in histories) || "healthy"];
  return {id, attempt: Number(attempt), limit: Number(limit), history, ended: words.includes("ended"), isInterrupted: words.includes("interrupted")};
}

// Decides as the watchdog does, which fetches only the histories that the rule needs.
function reportOf(guess, jobs) {
  const compact = ({id, attempt, limit}) => [id, attempt, limit];
  const given = {...guess, guess: compact(guess), jobs: jobs.map(compact), reason: "boom"};
  const {needs = []} = crashReport(given);
  return crashReport(given, Object.fromEntries(needs.map((id) => [id, jobs.find((job) => job.id === id).history])));
}

for (const [name, rows] of Object.entries(table)) {
  test(name, () => {
    for (const [text, others, decision] of rows) {
      const guess = jobOf(text, "guess");
      const jobs = [...(guess.ended ? [] : [guess]), ...others.map((other, at) => jobOf(other, `other${at}`))];
      const {job, reason, held} = reportOf(guess, jobs);
      const wanted = {guess: ["guess", "boom"], "guess crashes": ["guess", crash], all: [jobs.map(({id}) => id), crash], none: ["none"]}[decision];
      assert.deepEqual(job === "none" ? [job] : [job || held, reason], wanted, `${text} beside ${others}`);
    }
  });
}

test("a certain guess fails alone, and a crash without a guess fails all jobs", () => {
  assert.deepEqual(reportOf({...jobOf("1/3", "guess"), isCertain: true}, []), {job: "guess", reason: "boom"});
  assert.deepEqual(crashReport({}), {reason: crash});
});

test("an ordinary report releases the jobs that the process never received", async () => {
  const paths = [];
  const watched = new WatchedSession({call: async (method, path) => paths.push(path) && {jobs: [{id: "a"}, {id: "b"}]}});
  watched.session = "s";
  await watched.reportCrash({reason: "crash", held: ["a"]});
  assert.deepEqual(paths.slice(1, 3), ["/v1/jobs/a/fail", "/v1/jobs/b/release"]);
});

test("an exit call in the application's crash listener is only a guess, unlike one in the handler", () => {
  for (const [event, handler, wanted] of [
    ["unhandledRejection", "Promise.reject(new Error())", "guess"],
    ["unhandledRejection", "delete process.emit; Promise.reject(new Error())", "guess"],
    ["uncaughtException", "Promise.reject(new Error())", "guess"],
    ["uncaughtException", "throw new Error()", "guess"],
    ["unhandledRejection", "process.exit(1)", "certain"],
  ]) {
    const script = `import {guardProcess} from "./worker/guard.js";
      import {shared} from "./base/shared.js";
      guardProcess();
      shared.workers.add({engine: {blame: (attempt, error, isCertain) => process.stdout.write(isCertain ? "certain" : "guess")}});
      process.on("${event}", () => process.exit(1));
      shared.attempts.run({warnOfHang() {}}, setImmediate, () => { ${handler}; });`;
    const {stdout} = spawnSync(process.execPath, ["--input-type=module", "-e", script], {cwd: new URL("../lib", import.meta.url)});
    assert.equal(String(stdout), wanted, `${event}: ${handler}`);
  }
});
