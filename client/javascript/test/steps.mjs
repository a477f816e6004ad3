// A handler whose second step fails in the first attempt.
import assert from "node:assert/strict";
import {Retry} from "kathikon";

export default async function steps(args, job) {
  const {group, attempt} = job;
  if (attempt === 1) await job.saveCheckpoint({});
  const charge = await job.step("charge", () => ({attempt, at: new Date(0), reply: new Response(), ids: new Set()}));
  assert.equal(typeof charge.at, "string");
  assert.throws(() => charge.reply.ok, /a step cannot save this Response/);
  assert.throws(() => Array.from(charge.ids), /a step cannot save this Set/);
  await assert.rejects(job.step("charge", assert.fail), /already used/);
  await assert.rejects(job.step("mail", () => assert.fail("frees the name")), /frees the name/);
  await job.step("mail", () => (attempt === 1 ? Promise.reject(new Retry("no mail server", {afterMs: 0})) : attempt));
  return {group, attempt, checkpoint: await job.loadCheckpoint()};
}
