// Encodes the schedules and queue settings that Client.declare() applies.
import {checkNames} from "../base/options.js";
import {numberOf} from "../base/typed.js";
import {checkClient, laterBody} from "./job.js";

const settingNames = {
  maxAttempts: "max_attempts", leaseMs: "lease_ms", executingMax: "executing_max", waitingMax: "waiting_max",
  backoff: "backoff", backoffBaseMs: "backoff_base_ms", backoffCapMs: "backoff_cap_ms", jitterPercent: "jitter_percent",
  deadLetterQueue: "dead_letter_queue", deadLetterAfter: "dead_letter_after",
  keepCompleted: "completed_count", keepCancelled: "cancelled_count", keepDiscarded: "discarded_count",
  keepCompletedForMs: "completed_ms", keepCancelledForMs: "cancelled_ms", keepDiscardedForMs: "discarded_ms",
};

function queueBody({rate, ...settings}) {
  checkNames(settings, [...Object.keys(settingNames), "rate"], "queue");
  // JSON would turn NaN into null, which removes a limit.
  const entries = Object.entries(settings).map(([name, value]) => [settingNames[name], typeof value === "number" ? numberOf(value, name) : value]);
  return {
    ...Object.fromEntries(entries),
    rate_count: rate ? numberOf(rate.count, "rate.count") : rate,
    rate_period_ms: rate ? numberOf(rate.periodMs, "rate.periodMs") : rate,
  };
}

export function scheduleBody(client, schedule) {
  checkNames(schedule, ["cron", "job", "zone", "missed", "skipOverlap"], "schedule");
  const {cron, job, zone, missed, skipOverlap} = schedule;
  return {cron, zone, missed, skip_overlap: skipOverlap, job: laterBody(checkClient(job, client))};
}

// Rejects values such as a Map or a Promise, which would look empty and so delete every schedule.
function encodeEach(name, byName, encode) {
  if (byName === undefined || byName === null) return undefined;
  if (Object.prototype.toString.call(byName) !== "[object Object]") throw new TypeError(`${name} must be a plain object whose keys are the names`);
  return Object.fromEntries(Object.entries(byName).map(([key, value]) => [key, encode(value)]));
}

export function declarationBody(client, declaration) {
  checkNames(declaration, ["prefix", "schedules", "queues", "dryRun", "signal"], "declare");
  const {prefix, schedules, queues, dryRun} = declaration;
  const encoded = encodeEach("schedules", schedules, (schedule) => scheduleBody(client, schedule));
  return {prefix, schedules: encoded, queues: encodeEach("queues", queues, queueBody), dry: dryRun};
}
