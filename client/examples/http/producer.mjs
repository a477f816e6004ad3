#!/usr/bin/env node
// Enqueue a job: producer.mjs KEY QUEUE WORKER ARGS
//
// KEY is an idempotency key, such as "welcome-4711". The same key never creates a second job, so the request is safe to
// retry. WORKER is the task name. ARGS is JSON, which the worker receives unchanged. KATHIKON_HTTP lists the nodes as
// host:port,host:port.
import process from "node:process";

const nodes = (process.env.KATHIKON_HTTP || "127.0.0.1:7680").split(",");
const tries = 60;

// Returns the job's id. After a 503, 504, 507 or connection error, retries the same request on the next node.
async function enqueue(key, queue, worker, args) {
  const request = {
    method: "POST",
    headers: {"Content-Type": "application/json", "Idempotency-Key": key},
    body: `{"queue": ${JSON.stringify(queue)}, "worker": ${JSON.stringify(worker)}, "args": ${args}}`,
  };
  let why = "";
  for (let attempt = 0; attempt < tries; attempt++) {
    try {
      const response = await fetch(`http://${nodes[0]}/v1/jobs`, request);
      const reply = await response.json();
      if (response.ok) return reply.id;
      why = reply.detail || reply.title;
      if (response.status < 503) break; // a retry would fail the same way
    } catch (error) {
      why = String(error.cause || error);
    }
    nodes.push(nodes.shift());
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  throw new Error(why);
}

enqueue(...process.argv.slice(2)).then(
  (id) => console.log(id),
  (error) => {
    console.error(`producer.mjs: ${error.message}`);
    process.exitCode = 1;
  },
);
