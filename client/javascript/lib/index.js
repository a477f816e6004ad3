export {Batch} from "./batch.js";
export {Client} from "./client.js";
export {Job, newJob} from "./job.js";
export {WAITING} from "./selection.js";
export {Spool} from "./spool.js";
export {defineJob} from "./task.js";
export {
  Conflict,
  Discard,
  Full,
  Invalid,
  JobFailed,
  KathikonError,
  NotFound,
  OutcomeUnknown,
  Refused,
  ResultDropped,
  ResultsGone,
  Retry,
  Snooze,
  Stopped,
  TimeoutError,
  Unavailable,
} from "./errors.js";
