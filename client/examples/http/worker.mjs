#!/usr/bin/env node
// Works on jobs: worker.mjs QUEUE...
//
// It holds each job for a minute; work that may take longer extends that (POST /v1/jobs/ID/extend). SIGTERM ends it after the
// job at hand. KATHIKON_HTTP: the nodes, as host:port,host:port.
import process from "node:process";

const nodes = (process.env.KATHIKON_HTTP || "127.0.0.1:7680").split(",");
const leaseMs = 60000;
let stopping = false;

// 503, 504, 507 and a broken connection want the same request again, at any node, until the lease is over.
async function send(path, body) {
  const request = {method: "POST", headers: {"Content-Type": "application/json"}, body: JSON.stringify(body)};
  for (let turn = 0; turn < leaseMs / 1000; turn++) {
    try {
      const response = await fetch(`http://${nodes[0]}${path}`, request);
      const answer = await response.json();
      if (response.status < 503) return answer;
    } catch (error) {
      console.error(String(error.cause || error));
    }
    nodes.push(nodes.shift());
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  throw new Error("no node responded");
}

// Your work. What it returns is the job's result; what it throws fails the job, which is tried again later. Numbers above 2^53
// are rounded here: claim with ?payloads=text for args_text, the text as it was sent.
async function work(job) {
  return {sum: job.args.reduce((sum, number) => sum + number)};
}

async function run(queues) {
  while (!stopping) {
    const claim = {queues, lease_ms: leaseMs, wait_ms: 5000}; // so long SIGTERM may have to wait
    const claimed = await send("/v1/jobs/claim", claim);
    if (!claimed.jobs) throw new Error(claimed.detail);
    for (const job of claimed.jobs) {
      const [verb, words] = await work(job).then(
        (result) => ["complete", {result}],
        (error) => ["fail", {reason: String(error)}],
      );
      const answer = await send(`/v1/jobs/${job.id}/${verb}`, {token: job.token, ...words});
      console.log(job.id, answer.state || answer.detail);
    }
  }
}

process.on("SIGTERM", () => (stopping = true));
run(process.argv.slice(2)).catch((error) => {
  console.error(`worker.mjs: ${error.message}`);
  process.exitCode = 1;
});
