// The worker for crash.test.mjs. Usage: crashing.mjs QUEUE [URL_OF_A_SECOND_CLUSTER]
//
// It sends the id of each job that starts. A job with `creates` starts a timer, which throws after the test's next message.
// Before the timer throws, it blocks the event loop until stdin closes. With OTHER_POOL set, the worker has a second pool.
import {execFileSync} from "node:child_process";
import process from "node:process";
import {Client, defineJob} from "kathikon";
import {Worker} from "kathikon/worker";

let isBroken = false;
process.on("message", () => (isBroken = true));

function poll() {
  if (!isBroken) return;
  process.send("blocked");
  execFileSync("cat", {stdio: "inherit"});
  throw new Error("a bug in a callback");
}

const [queue, url] = process.argv.slice(2);
const pools = process.env.OTHER_POOL && {queues: [queue, "other"], concurrency: {[queue]: 8, other: 1}};
const worker = new Worker(pools || {queues: url ? [queue, "second"] : [queue], concurrency: 8});
if (url) worker.handle(defineJob("idle", {queue: "second", client: new Client({url})}), () => undefined);
worker.handle("job", ({creates, finishes, failures = 0}, job) => {
  if (job.attempt <= failures) throw new Error("busy");
  if (creates) setInterval(poll, 5);
  process.send(job.id);
  return finishes ? undefined : new Promise(() => undefined);
}).run();
