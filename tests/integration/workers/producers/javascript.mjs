// The conformance producer for the JavaScript package.
import {AsyncLocalStorage} from "node:async_hooks";
import dns from "node:dns";
import process from "node:process";
import {createInterface} from "node:readline";
import {Client, Invalid, JobFailed, OutcomeUnknown, ResultDropped, defineJob, newJob} from "../../../../client/javascript/lib/index.js";

const resolver = new dns.Resolver();
resolver.setServers([`127.0.0.1:${process.env.DNS_PORT}`]);
dns.lookup = (host, options, callback) => resolver.resolve4(host, (error, found = []) => callback(error, found.map((address) => ({address, family: 4}))));

// These providers imitate OpenTelemetry, which also keeps the current span in an AsyncLocalStorage.
const traceHeaders = new AsyncLocalStorage();
globalThis[Symbol.for("opentelemetry.js.api.1")] = {
  context: {active: () => traceHeaders.getStore()},
  propagation: {inject: (headers, carrier) => Object.assign(carrier, headers)},
};

function optionOf([key, value]) {
  const name = key.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  if (value === "undefined") return [name, undefined];
  if (["lease", "delay", "expiresIn"].includes(name)) return [`${name}Ms`, value === null ? null : value * 1000];
  if (["at", "expiresAt"].includes(name)) return [name, new Date(value * 1000)];
  if (name === "groupRate") return [name, {count: value[0], periodMs: value[1] * 1000}];
  return [name, name === "uniqueUntil" && typeof value === "number" ? value * 1000 : value];
}

async function outcome(client, command) {
  try {
    const jobs = command.jobs.map(({task, args, options}) => newJob(task, args, Object.fromEntries(Object.entries(options).map(optionOf))));
    return command.do === "bulk" ? JSON.stringify(await client.enqueueMany(jobs)) : (await client.enqueue(jobs[0])).outcome;
  } catch (error) {
    if (error instanceof Invalid || error instanceof TypeError) return "invalid";
    return error instanceof OutcomeUnknown ? `unknown: ${error.message}` : String(error);
  }
}

const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
const mapEntries = (object, change) => object && Object.fromEntries(Object.entries(object).map(change));

function settingOf([name, value]) {
  if (name === "rate") return [name, value && {count: value[0], periodMs: value[1] * 1000}];
  return /^lease|^backoff_|_for$/.test(name) ? [`${camel(name)}Ms`, value && value * 1000] : [camel(name), value];
}

async function submit(client, {id, ...given}) {
  const {defaults, options, copy, beside} = mapEntries(given, ([key, some]) => [key, mapEntries(some, optionOf)]);
  const job = newJob(defineJob("t", defaults), {}, {...options, id});
  return (await client.enqueue({...job, ...copy}, beside)).id;
}

async function results(client, {endless, ids, queue}) {
  for (const id of endless) client.wait(id).catch(console.error);
  const [values] = await Promise.all([Promise.all(ids.map((id) => client.result(id))), client.enqueue("t", {}, {queue})]);
  return values;
}

async function manage(client, call, {name, ...given}) {
  if (call === "submit") return submit(client, given);
  if (call === "results") return results(client, given);
  if (call === "wait") return client.wait(given.id);
  if (call === "result") return client.result(given.id).catch((error) => (error.status === 401 ? "refused" : Promise.reject(error)));
  if (call === "declare") {
    const schedules = mapEntries(given.schedules, ([key, rule]) => [key, {...mapEntries(rule, optionOf), job: newJob("t")}]);
    const queues = mapEntries(given.queues, ([key, settings]) => [key, mapEntries(settings, settingOf)]);
    return client.declare({prefix: given.prefix, schedules, queues}, {dryRun: given.dry_run});
  }
  let found = await (client[call] ? client[call](...(name === undefined ? [] : [name]), given) : client.jobs(given));
  if (!client[call] && found[call]) found = await found[call]();
  if (!found || !found[Symbol.asyncIterator]) return found === undefined ? null : found;
  const rows = [];
  for await (const row of found) {
    if (call === "first") return row;
    rows.push(row);
  }
  return rows;
}

async function respond(client, command) {
  if (!command.call) return traceHeaders.run(command.trace, () => outcome(client, command));
  const kinds = [[Invalid, "invalid"], [TypeError, "invalid"], [ResultDropped, "dropped"], [JobFailed, "failed"]];
  const describe = (error) => `${kinds.find(([kind]) => error instanceof kind)?.[1] || error.name}: ${error.message}`;
  return JSON.stringify((await manage(client, camel(command.call), command.with).catch(describe)) ?? null);
}

async function main() {
  const client = new Client();
  // On Bun, console.log() truncates a line that does not fit in the pipe.
  for await (const line of createInterface({input: process.stdin})) process.stdout.write(`${await respond(client, JSON.parse(line))}\n`);
}
main();
