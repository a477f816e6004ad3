// Input for the type checker. Each comment marks an error that the checker must report.
import {Client, Declaration, Job, NewJob, Options, WAITING, defineJob, newJob} from "kathikon";
import {Worker} from "kathikon/worker";

interface Jobs {
  "mail.send": {args: {to: string; template?: string}; result: string};
  "user.load": {args: {number: number}; result: {name: string}};
}

const client = new Client<Jobs>({url: "http://127.0.0.1:7680"});
const job: Job<string> = await client.enqueue("mail.send", {to: "ada@example.org"}, {delayMs: 5});
const text: string = await job.result({timeoutMs: 60000});
await client.enqueueMany([{worker: "mail.send", args: {to: text}}]);
await new Client().enqueue(newJob("anything", [1, 2]));

new Worker<Jobs>({client}).handle("user.load", async ({number}, {signal}) => ({name: `${number}${signal.aborted}`}));

const resize = defineJob<{path: string}, number>("picture.resize", {queue: "pictures"});
const bytes: number = await (await client.enqueue(resize, {path: "a.png"}, {signal: new AbortController().signal})).result();
await client.enqueueMany([{worker: resize, args: {path: `${bytes}.png`}, at: "2026-12-24T18:00:00+01:00"}]);
const worker = new Worker({client, transaction: async (job, next) => next()})
  .handle(resize, ({path}) => path.length, {backoffMs: [1000], process: false})
  .on("failed", (job, error) => console.error(job.id, error.message));
await worker.start().end();
const batch = await client.batch({ifFailed: "wait"}, (open) => open.enqueue("mail.send", {to: text}, {after: [job, job.id, newJob("anything")]}));
const discarded: number = (await batch.wait({timeoutMs: 5 * bytes})).discarded;
for await (const {id, error} of await batch.results({partial: discarded > 0})) console.log(id, error);
worker.handle(defineJob<object, number>("sum"), async (args, attempt) => {
  const before = await attempt.before({partial: true});
  let sum = before.counts ? before.counts.discarded : before.gone;
  for await (const {result, error} of before) sum += error ? 0 : result;
  return sum;
});
await client.enqueue("mail.send", {to: text}, {group: "acme", groupLimit: 2, groupRate: {count: 100, periodMs: 60000}, expiresInMs: 5000});
new Worker({prefetch: 100}).handle(defineJob<object, number>("post", {groupOrdered: true}), async (args, attempt) => {
  await attempt.saveCheckpoint({...(await attempt.loadCheckpoint()), group: attempt.group});
  return attempt.step("charge", async () => 7);
});

// @ts-expect-error: no such worker
await client.enqueue("mail.sned", {to: "ada@example.org"});
// @ts-expect-error: a number where a text is wanted
await client.enqueue("mail.send", {to: 4711});
// @ts-expect-error: a mistyped option
await client.enqueue("mail.send", {to: "ada@example.org"}, {delay: 5});
// @ts-expect-error: a result of another type
const wrong: number = await (await client.enqueue("mail.send", {to: "ada@example.org"})).result();
// @ts-expect-error: a handler that returns something else
new Worker<Jobs>({client}).handle("user.load", async () => 7);
// @ts-expect-error: other arguments than the job was defined with
await client.enqueue(resize, {file: "a.png"});
// @ts-expect-error: another result than the job was defined with
worker.handle(resize, ({path}) => path);

await client.declare({prefix: "shop.", schedules: {a: {cron: "@daily", job: {worker: "mail.send"}}}, queues: {mail: {leaseMs: null}}}, {dryRun: true});
for await (const {id} of client.jobs({queue: "mail", states: WAITING})) await client.cancel(id);
// @ts-expect-error: a queue cannot be declared as paused
await client.declare({queues: {mail: {paused: true}}});
// @ts-expect-error: an unknown state
client.jobs({states: ["failed"]});

const charge = defineJob<{cents: number}, string>("charge", {queue: "billing", client});
const receipt: string = await (await charge.enqueue({cents: 5}, {delayMs: 5})).result();
new Worker({concurrency: {billing: 2}, healthFile: "healthy", maxJobsPerThread: 100})
  .handle(charge, () => receipt, {onDiscard: async ({id}, error) => console.log(id, error.message)});
// @ts-expect-error: the task has other arguments
await charge.enqueue({euros: 5});
// @ts-expect-error: only a task can name a client
await charge.enqueue({cents: 5}, {client});

// A call clears a task's default with null, and a fake can still store its options as Options.
await (await charge.enqueue({cents: 5}, {queue: null, priority: undefined})).wait({timeoutMs: 5});
await client.enqueue({worker: charge}, {key: "charge-7"});
const sent: Array<Options | NewJob | Declaration | undefined> = [];
export const fake: Pick<Client, "schedule" | "declare"> = {
  async schedule(_name, _cron, job) { sent.push(job); },
  async declare(declaration) { sent.push(declaration); return []; },
};
export const record = (options: Parameters<typeof charge.enqueue>[1]) => sent.push(options);
export const replacement: typeof newJob = (task, args, options?: Options) => newJob(task, args, options);
