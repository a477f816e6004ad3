// Runs a job through the types of openapi-typescript, with the client openapi-fetch.
import assert from "node:assert/strict";
import test from "node:test";
import createClient from "openapi-fetch";
import type {paths} from "./generated/paths";

const api = createClient<paths>({baseUrl: process.env.KTH_URL, headers: {Authorization: `Bearer ${process.env.KTH_TOKEN}`}});

test("a producer waits for a worker's result", async () => {
  const enqueue = () => api.POST("/v1/jobs", {body: {worker: "echo", args: [7], group: "ada"}, params: {header: {"Idempotency-Key": "fetch"}}});
  const {data: made} = await enqueue();
  assert(made && "id" in made);
  assert.deepEqual((await enqueue()).data, {...made, outcome: "exists"});
  const waiting = api.GET("/v1/jobs/{id}", {params: {path: {id: made.id}, query: {wait_ms: 600_000}}});

  const [{id, token, args, group}] = (await api.POST("/v1/jobs/claim", {body: {}})).data!.jobs;
  await api.POST("/v1/jobs/complete", {body: {jobs: [{id, token, result: {args, group}}]}});

  const job = (await waiting).data!;
  assert.deepEqual([job.id, job.state, job.result], [made.id, "completed", {args: [7], group: "ada"}]);
});

test("the types and the node reject a wrong filter", async () => {
  // @ts-expect-error: there is no such state
  const {error} = await api.POST("/v1/jobs/cancel", {body: {where: {state: "asleep"}}});
  assert.equal(error?.type, "urn:kathikon:invalid");
});
