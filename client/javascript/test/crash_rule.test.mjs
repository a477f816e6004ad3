// Tests which jobs spend an attempt after an uncaught exception.
import assert from "node:assert/strict";
import {spawnSync} from "node:child_process";
import process from "node:process";
import {test} from "node:test";
import {Engine} from "../lib/worker/engine.js";
import {shared} from "../lib/base/shared.js";
import {WatchedSession} from "../lib/watchdog/watched_session.js";

const job = (attempt, limit, state) => ({id: "guess", claimed: {id: `${attempt} of ${limit}`, attempt, max_attempts: limit}, ...state});
const ended = {ended: true};

// Returns what the watchdogs are told. Each job has its own worker, because a crash concerns the whole process.
function report(guess, ...others) {
  const running = guess.ended ? others : [guess, ...others];
  for (const held of running) shared.workers.add({engine: {pools: [{held: new Map([["token", held]])}]}});
  let told = "ordinary crash";
  const tell = ({last}) => {
    if (last.lastAttempts?.length > 0) told = `look up ${last.lastAttempts}`;
    else if (last.ifAllHealthy) told = "guess if all are healthy";
    else if (last.job) told = `${last.job}: ${last.reason.split("\n")[0]}`;
  };
  Engine.prototype.blame.call({keeper: {tell}}, guess, new Error("boom"));
  shared.workers.clear();
  return told;
}

test("a first attempt gets its exception, unless the cluster needs that attempt to find a poison job", () => {
  for (const limit of [1, 2, 4, 20]) assert.equal(report(job(1, limit), job(1, 3)), "guess: Error: boom");
  assert.equal(report(job(1, 3), job(1, 3)), "ordinary crash");
});

test("a later attempt gets its exception only if an ordinary crash would discard a job", () => {
  assert.equal(report(job(2, 20), job(2, 3)), "ordinary crash");
  assert.equal(report(job(2, 20), job(3, 3)), "guess: Error: boom");
  assert.equal(report(job(2, 3), job(1, 1)), "guess: Error: boom");
  assert.equal(report(job(3, 3), job(1, 20)), "guess: Error: boom");
});

test("healthy jobs with more than two retries spend no attempt", () => {
  assert.equal(report(job(2, 20), job(1, 4)), "guess if all are healthy");
  assert.equal(report(job(1, 20, ended), job(1, 20)), "guess if all are healthy");
  assert.equal(report(job(1, 20, ended), job(1, 20), job(1, 3)), "ordinary crash");
});

test("an ordinary report releases the jobs that the process never received", async () => {
  const paths = [];
  const watched = new WatchedSession({call: async (method, path) => paths.push(path) && {jobs: [{id: "a"}, {id: "b"}]}});
  watched.session = {id: "s"};
  await watched.reportCrash({reason: "crash", held: ["a"]});
  assert.deepEqual(paths.slice(1, 3), ["/v1/jobs/a/fail", "/v1/jobs/b/release"]);
});

test("beside a possible suspect's last attempt, the guess records the two crashes that separate the jobs", () => {
  for (const guess of [job(1, 3), job(2, 3), job(18, 20)]) assert.equal(report(guess, job(3, 3)), "guess: the worker's process ended");
});

test("a finished job's exception counts against the running jobs, unless that would discard a healthy one", () => {
  assert.equal(report(job(1, 20, ended), job(1, 20), job(3, 3)), "look up 3 of 3");
  assert.equal(report(job(1, 20, ended), job(1, 20), job(1, 1)), "guess: Error: boom");
});

test("a job seems healthy unless it follows a crash or keeps being requeued", async () => {
  const seemsHealthy = (reasons, events) => {
    const record = {errors: reasons.map((reason) => ({reason})), history: events.map((event) => ({event}))};
    return new WatchedSession({call: async () => record}).seemsHealthy("a", "crash", 2);
  };
  assert.equal(await seemsHealthy(["crash", "503"], ["failed", "claimed", "released", "claimed"]), true);
  assert.equal(await seemsHealthy(["503", "crash"], ["failed", "claimed"]), false);
  assert.equal(await seemsHealthy(["503"], ["failed", "claimed", "released", "claimed", "released", "claimed"]), false);
});

test("a stopped job's exception costs only a last attempt", () => {
  assert.equal(report(job(2, 3, {isInterrupted: true}), job(1, 3)), "none: Error: boom");
  assert.equal(report(job(2, 3, {isInterrupted: true, ended: true}), job(1, 3)), "none: Error: boom"); // its release may be unsent
  assert.equal(report(job(3, 3, {isInterrupted: true}), job(1, 3)), "guess: Error: boom");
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
