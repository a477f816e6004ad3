// Runs a job through the client of swagger-typescript-api.
import assert from "node:assert/strict";
import test from "node:test";
import {Api} from "./generated/swagger/Api";

const {v1} = new Api({baseUrl: process.env.KTH_URL, securityWorker: () => ({headers: {Authorization: `Bearer ${process.env.KTH_TOKEN}`}})});

test("a producer waits for a worker's result", async () => {
  const {data: made} = await v1.makeJobs({worker: "echo", args: [7], group: "ada"});
  assert("id" in made);
  const waiting = v1.showJob(made.id, {wait_ms: 600_000});

  const [{id, token, args, group}] = (await v1.claimJobs({})).data.jobs;
  await v1.completeJobs({jobs: [{id, token, result: {args, group}}]});

  const job = (await waiting).data;
  assert.deepEqual([job.id, job.state, job.result], [made.id, "completed", {args: [7], group: "ada"}]);
});

test("the client sends the access token", async () => assert.equal((await v1.whoami()).data.name, "app"));
