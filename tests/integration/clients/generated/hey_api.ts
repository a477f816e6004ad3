// Runs a job through the client of @hey-api/openapi-ts.
import assert from "node:assert/strict";
import test from "node:test";
import {claimJobs, completeJobs, makeJobs, showJob, whoami} from "./generated/hey";
import {client} from "./generated/hey/client.gen";

client.setConfig({baseUrl: process.env.KTH_URL, auth: process.env.KTH_TOKEN, throwOnError: true});

test("a producer waits for a worker's result", async () => {
  const {data: made} = await makeJobs({body: {worker: "echo", args: [7], group: "ada"}, headers: {"Idempotency-Key": "hey"}});
  assert(made && "id" in made);
  const waiting = showJob({path: {id: made.id}, query: {wait_ms: 600_000}});

  const [{id, token, args, group}] = (await claimJobs({body: {}})).data!.jobs;
  await completeJobs({body: {jobs: [{id, token, result: {args, group}}]}});

  const job = (await waiting).data!;
  assert.deepEqual([job.id, job.state, job.result], [made.id, "completed", {args: [7], group: "ada"}]);
});

test("the client sends the access token", async () => assert.equal((await whoami()).data!.name, "app"));
