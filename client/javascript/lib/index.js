export {Batch} from "./producer/batch.js";
export {Client} from "./producer/client.js";
export {Job, newJob} from "./producer/job.js";
export {WAITING} from "./producer/selection.js";
export {Spool} from "./producer/spool.js";
export {defineJob} from "./producer/task.js";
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
