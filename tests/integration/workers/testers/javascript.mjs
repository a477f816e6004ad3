// The conformance tester for the JavaScript package.
import process from "node:process";
import {createInterface} from "node:readline";
import {Client, OutcomeUnknown, Unavailable, newJob} from "../../../../client/javascript/lib/index.js";
import {cluster, recorded} from "../../../../client/javascript/lib/testing.js";
import {Worker} from "../../../../client/javascript/lib/worker.js";

const client = new Client();
const jobOf = (name, key = name) => newJob("charge", [name], {key});
let unknown;

async function charge(names, job) {
  const name = names.pop();
  console.log(`ran ${name}, attempt ${job.attempt}, step ${await job.step("a", () => job.attempt)}`);
  if (name === "parent") await client.enqueue(jobOf("child", job.id));
}

async function respond(helper, verb, ...words) {
  switch (verb) {
    case "enqueue":
      return (await client.enqueue(jobOf(words[0]))).outcome;
    case "resend":
      return (await client.enqueue(unknown)).outcome;
    case "bulk":
      return client.enqueueMany(words.map((name) => jobOf(name))).then((made) => `${made.new} new, ${made.exists} exist`);
    case "batch":
      await client.batch({then: newJob("charge", ["callback"])}, (batch) => batch.enqueue(jobOf("member")));
      return "ok";
    case "fail":
      helper.failNext(words[0] === "unknown" ? OutcomeUnknown : Unavailable);
      return "ok";
    default:
      await (words[0] === "leader" ? helper.killLeader() : helper[verb](...words.map(Number)));
      return (await helper.leader()) ? "a leader" : "no leader";
  }
}

function nameOf(error) {
  unknown = error.job;
  return error instanceof OutcomeUnknown ? "unknown" : error instanceof Unavailable ? "unavailable" : String(error);
}

async function serve(helper) {
  for await (const line of createInterface({input: process.stdin})) console.log(await respond(helper, ...line.split(" ")).catch(nameOf));
}

if (process.env.HELPER === "cluster") cluster(serve, {settings: process.env.SETTINGS});
else recorded((jobs) => serve(jobs).then(() => jobs.run(new Worker().handle("charge", charge), {callbacks: true, twice: true})));
