// Tests that a handler's subprocesses are killed when its job is stopped or the worker crashes.
import assert from "node:assert/strict";
import {execFileSync, spawn} from "node:child_process";
import {once} from "node:events";
import {closeSync, createReadStream, mkdtempSync, openSync, rmSync} from "node:fs";
import {tmpdir} from "node:os";
import process from "node:process";
import {test} from "node:test";
import {Executors} from "../lib/worker/executors.js";
import {shared} from "../lib/base/shared.js";
import {watchdogProgram} from "../lib/watchdog/program.js";

const timeout = 30000 * Number(process.env.KTH_TIME_FACTOR || 1);
const handler = new URL("./keeps_forking.mjs", import.meta.url);
// Each shell in these scripts keeps the output open until the input closes.
const redirect = 'exec 3<"$0" >"$1";';
const forks = "for i in $(seq 500); do read line <&3 & echo; done; wait";
const forksInOwnGroup = `${redirect} timeout 600 sh -c '${forks}'; exit`; // timeout(1) starts a process group

// Returns the paths of two named pipes. The input stays open until the test ends.
function pipes(t) {
  const directory = mkdtempSync(`${tmpdir()}/kathikon-forks-`);
  const [input, output] = [`${directory}/input`, `${directory}/output`];
  execFileSync("mkfifo", [input, output]);
  const writer = openSync(input, "r+");
  t.after(() => {
    closeSync(writer);
    rmSync(directory, {recursive: true});
  });
  return {input, output};
}

// Cancels a job once each lane has written to the output, and waits until no process has the output open.
async function cancelJobs(t, {asProcess = false, script, lanes = 1}) {
  const executors = new Executors({tell: () => undefined, onLateError: assert.fail});
  // Like a worker, the test keeps the event loop alive, because the output can close before the executor has exited.
  const alive = setTimeout(() => undefined, timeout);
  t.after(() => clearTimeout(alive));
  for (let round = 0; round < 5; round++) {
    const args = {script, lanes, ...pipes(t)};
    const job = new AbortController();
    const output = createReadStream(args.output);
    output.on("data", () => output.bytesRead >= lanes && job.abort(new Error("cancelled")));
    const run = () => executors.run(handler, asProcess, args, {id: "1"});
    await Promise.all([assert.rejects(shared.attempts.run({handlerSignal: job.signal}, run), /cancelled/), once(output, "end")]);
  }
}

test("a thread cannot replace the subprocesses that are being killed", {timeout}, (t) =>
  cancelJobs(t, {script: `${redirect} echo; read line <&3`, lanes: 20}));

test("a process's subprocess is killed even if it has its own process group", {timeout}, (t) =>
  cancelJobs(t, {script: forksInOwnGroup, asProcess: true}));

test("after a crash, the watchdog kills a subprocess that has its own process group", {timeout}, async (t) => {
  const {input, output} = pipes(t);
  const watchdog = spawn(process.execPath, ["-e", watchdogProgram], {stdio: ["ignore", "ignore", "inherit", "ipc"]});
  await once(watchdog, "message");
  const leader = spawn("sh", ["-c", forksInOwnGroup, input, output], {detached: true, stdio: "ignore"});
  const crash = () => watchdog.send({group: leader.pid}, () => watchdog.disconnect());
  const [[, signal]] = await Promise.all([once(leader, "exit"), once(createReadStream(output).once("data", crash), "end")]);
  assert.equal(signal, "SIGKILL");
});
