export {Batch} from "./batch.js";
export {Client} from "./client.js";
export {Job, defineJob, newJob} from "./job.js";
export {WAITING} from "./selection.js";
export {Spool} from "./spool.js";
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
  ResultsGone,
  Retry,
  Snooze,
  Stopped,
  TimeoutError,
  Unavailable,
} from "./errors.js";
