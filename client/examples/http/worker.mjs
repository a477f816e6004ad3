#!/usr/bin/env node
// Process jobs: worker.mjs QUEUE...
//
// Each job has a one-minute lease. Longer jobs must extend the lease (POST /v1/jobs/ID/extend). On SIGTERM, the worker
// finishes its current job and exits. KATHIKON_HTTP lists the nodes as host:port,host:port.
import process from "node:process";

const nodes = (process.env.KATHIKON_HTTP || "127.0.0.1:7680").split(",");
const leaseMs = 60000;
let stopping = false;

// POSTs a request. After a 503, 504, 507 or connection error, retries on the next node until the lease expires.
async function send(path, body) {
  const request = {method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify(body)};
  for (let attempt = 0; attempt < leaseMs / 1000; attempt++) {
    try {
      const response = await fetch(`http://${nodes[0]}${path}`, request);
      const reply = await response.json();
      if (response.status < 503) return reply;
    } catch (error) {
      console.error(String(error.cause || error));
    }
    nodes.push(nodes.shift());
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  throw new Error("no node responded");
}

// Your handler. The return value is the job's result. An exception fails the attempt, and the job is retried later.
// JSON.parse rounds numbers above 2^53. To get the exact text in args_text, claim with ?payloads=text.
async function work(job) {
  return {sum: job.args.reduce((sum, number) => sum + number)};
}

async function run(queues) {
  while (!stopping) {
    const claim = {queues, lease_ms: leaseMs, wait_ms: 5000}; // the long poll can delay shutdown by 5 s
    const claimed = await send("/v1/jobs/claim", claim);
    if (!claimed.jobs) throw new Error(claimed.detail);
    for (const job of claimed.jobs) {
      const [verb, fields] = await work(job).then(
        (result) => ["complete", {result}],
        (error) => ["fail", {reason: String(error)}],
      );
      const reply = await send(`/v1/jobs/${job.id}/${verb}`, {token: job.token, ...fields});
      console.log(job.id, reply.state || reply.detail);
    }
  }
}

process.on("SIGTERM", () => (stopping = true));
run(process.argv.slice(2)).catch((error) => {
  console.error(`worker.mjs: ${error.message}`);
  process.exitCode = 1;
});
