declare global {
  interface SymbolConstructor {
    readonly dispose: unique symbol;
  }
}

/** A task's argument and result types: `interface Jobs { "mail.send": {args: {to: string}; result: string} }`. */
export interface JobType {
  args: any;
  result: any;
}
export type AnyJobs = Record<string, JobType>;

/**
 * Job options. An omitted or undefined option uses the task's default, and null clears that default. The queue's setting
 * or the cluster's default then applies.
 */
export type Options = {[Name in keyof OptionValues]?: OptionValues[Name] | null | undefined};
interface OptionValues {
  queue?: string;
  /** Within a queue, jobs with a higher priority run first. */
  priority?: number;
  maxAttempts?: number;
  /** How long a worker keeps the job without sending a heartbeat, in milliseconds. */
  leaseMs?: number;
  /** The minimum delay before the job runs, in milliseconds. A negative delay means 0. */
  delayMs?: number;
  /**
   * The earliest time to run the job: a Date, milliseconds since the epoch, or a string with a time zone, such as
   * "2026-12-24T18:00:00+01:00".
   */
  at?: Date | number | string;
  tags?: string[];
  meta?: unknown;
  /** A unique key. While one job holds the key, no other job with that key is created. */
  unique?: string;
  /**
   * When the job releases its unique key: when it starts, when it finishes (the default), or after this many
   * milliseconds.
   */
  uniqueUntil?: "start" | "done" | number;
  /** Run instead of the unique key's holder, or after it if it is running or has a checkpoint. */
  replace?: boolean;
  /** An idempotency key, such as "welcome-4711". Sending the same key twice creates only one job. */
  key?: string;
  /** The job's id. By default it is derived from `key`, or random. An id beside a different key throws TypeError. */
  id?: string;
  /** Up to 64 dependencies (jobs or job ids) that must complete first. */
  after?: Array<string | {readonly id: string}>;
  /** What happens to this job if a dependency does not complete. */
  ifFailed?: "cancel" | "run" | "wait";
  /** The id of the batch to join. A handler can pass `job.batch` to add to its own batch, even after it was closed. */
  batch?: string;
  /** The job's group, such as a tenant or an account: 1 to 128 bytes. The groups of a queue take fair turns. */
  group?: string;
  /** Start the job only while fewer than this many jobs of its group are running. */
  groupLimit?: number;
  /** Run the group's jobs one at a time in enqueue order, even across retries. It excludes `groupLimit`. */
  groupOrdered?: boolean;
  /** Start at most `count` jobs of the group in each period of `periodMs` milliseconds. */
  groupRate?: {count: number; periodMs: number};
  /** No attempt starts later than this many milliseconds after the enqueue. The cluster then cancels the job. */
  expiresInMs?: number;
  /** No attempt starts at or after this time, given like `at`. Schedules and callback jobs accept only `expiresInMs`. */
  expiresAt?: Date | number | string;
}

/** Options for every request. If `signal` aborts a request, the request may or may not have been applied. */
export interface CallOptions {
  signal?: AbortSignal;
}

/** A task name with default options. `enqueue` and `handle` accept it instead of a name. */
export class DefinedJob<Args = any, Result = any> {
  private constructor();
  readonly name: string;
  readonly options: Options;
  /** Exists only for type checking. */
  readonly types?: {args: Args; result: Result};
  /** Enqueues a job like `Client.enqueue()`, with the task's client or else with a client for the environment's cluster. */
  enqueue(args: Args, options?: Options & CallOptions): Promise<Job<Result>>;
}
/**
 * Defines a task: `const sendMail = defineJob<{to: string}, string>("mail.send", {queue: "mail"})`. Throws TypeError
 * for an unknown option.
 *
 * With `client`, the task belongs to that client's cluster. Workers serve its queue there, and a client with other
 * addresses rejects its jobs with Invalid. If `client` has a `url` other than KATHIKON_URL, it ignores KATHIKON_SPOOL.
 */
export function defineJob<Args = any, Result = any>(name: string, options?: Options & {client?: Client<any>}): DefinedJob<Args, Result>;

type Names<Jobs> = keyof Jobs & string;
/** A job that has not been sent yet. `worker` is the task name. */
export type NewJob<Jobs extends Record<keyof Jobs, JobType> = AnyJobs> =
  | {[Name in Names<Jobs>]: Options & {worker: Name; args?: Jobs[Name]["args"]}}[Names<Jobs>]
  | (Options & {worker: DefinedJob; args?: any});

/**
 * Creates an unsent job with its id assigned, so you can store the id and safely send the job more than once. A `key`
 * that is set later replaces that id, as does a batch with a key.
 */
export function newJob<Args = unknown>(worker: string | DefinedJob<Args>, args?: Args, options?: Options): Options & {worker: string; args: Args; id: string};

/**
 * The summary of a bulk enqueue. `new` and `exists` count the jobs that were created and already enqueued. `duplicates`
 * maps the id of each duplicate to the id of the job that holds its unique key.
 */
export interface Made {
  new: number;
  exists: number;
  /** The number of jobs written to the local spool. */
  spooled: number;
  duplicates: Map<string, string>;
  /** Maps the id that was sent to the stored id, for jobs that got a scoped id. Absent if there are no such jobs. */
  ids?: Map<string, string>;
}

/** An enqueued job. */
export class Job<Result = unknown> {
  readonly id: string;
  readonly state: string;
  /**
   * - `new`: the job was created.
   * - `exists`: the same job had already been enqueued.
   * - `duplicate`: another job holds the unique key, and this object refers to that job, or to the batch member that waits for it.
   * - `spooled`: the job is in the local spool, waiting to be relayed to the cluster.
   */
  readonly outcome: "new" | "exists" | "duplicate" | "spooled";
  /**
   * Waits for the job to finish and resolves to its handler's return value. Rejects with JobFailed if the job was
   * discarded or cancelled, with ResultDropped if the value could not be stored, and with TimeoutError after `timeoutMs`
   * (no limit by default).
   */
  result(options?: CallOptions & {timeoutMs?: number}): Promise<Result>;
  /** Like `result()`, but does not read the result. */
  wait(options?: CallOptions & {timeoutMs?: number}): Promise<void>;
  /** Cancels the job, or asks it to stop if it is running. Rejects with Conflict if the job has already finished. */
  cancel(options?: CallOptions): Promise<void>;
}

export interface ClientOptions {
  /**
   * Node HTTP addresses, such as `http://queue1:7680,http://queue2:7680`. Default: KATHIKON_URL, then KATHIKON_NODES,
   * then the node on 127.0.0.1.
   */
  url?: string;
  /** The time limit for a request including retries, in milliseconds. Default: KATHIKON_TIMEOUT, or 10,000. */
  timeoutMs?: number;
  /** The access token, if the cluster has users. Default: KATHIKON_TOKEN. */
  token?: string;
  /**
   * A file that contains the access token. It is read for every request, so you can rotate the token. Default:
   * KATHIKON_TOKEN_FILE.
   */
  tokenFile?: string;
  /**
   * Paths of PEM files. They are read for every new connection, so you can renew them. Default: KATHIKON_TLS_CA,
   * KATHIKON_TLS_CERT and KATHIKON_TLS_KEY.
   */
  tls?: {ca?: string; cert?: string; key?: string};
  /**
   * A directory served by `kathikon relay --spool`. If the cluster is unreachable or full, the client writes new jobs
   * there instead of rejecting. Batch members are never spooled. Default: KATHIKON_SPOOL.
   */
  spool?: string;
}

/**
 * A spool directory that `kathikon relay --spool` forwards to the cluster. Use it directly to avoid waiting for a
 * distant cluster. The constructor throws Invalid if the directory is not writable.
 */
export class Spool {
  constructor(folder: string);
  /**
   * Writes a job to the spool and resolves to its id once it is on disk. Rejects if the disk is more than 90% full.
   * Rejects with OutcomeUnknown if the file was written but could not be made durable.
   */
  enqueue(worker: string | DefinedJob<any, any>, args?: unknown, options?: Options): Promise<string>;
  enqueue(job: NewJob, options?: Options): Promise<string>;
}

export class Client<Jobs extends Record<keyof Jobs, JobType> = AnyJobs> {
  constructor(options?: ClientOptions);
  /** Closes the client's connections. Idle connections do not keep the process alive, so this is optional. */
  close(): void;
  /** Calls `close()`, so that `using client = new Client()` closes the client at the end of the block. */
  [Symbol.dispose](): void;
  /**
   * Enqueues a job, and resolves once a majority of nodes have written it to disk (or it has been spooled). The same id
   * or `key` never creates a second job. Rejects with Unavailable if the job was not stored, OutcomeUnknown if it may
   * have been stored, and Invalid or Refused if the cluster rejected it. Concurrent calls share a request, and each call
   * gets its own outcome.
   */
  enqueue<Name extends Names<Jobs>>(
    worker: Name,
    args?: Jobs[Name]["args"],
    options?: Options & CallOptions,
  ): Promise<Job<Jobs[Name]["result"]>>;
  enqueue<Args, Result>(worker: DefinedJob<Args, Result>, args: Args, options?: Options & CallOptions): Promise<Job<Result>>;
  enqueue(job: NewJob<Jobs>, options?: Options & CallOptions): Promise<Job>;
  /**
   * Enqueues any number of jobs, up to 1,000 per request. If the cluster rejects a job, it still stores the other jobs
   * in that request. The call then rejects with an error that names the job, and sends no more requests.
   */
  enqueueMany(jobs: Iterable<NewJob<Jobs>> | AsyncIterable<NewJob<Jobs>>, options?: CallOptions): Promise<Made>;
  /** Resolves to the job's full record. Rejects with NotFound if the job does not exist. */
  get(id: string, options?: CallOptions): Promise<any>;
  /**
   * Waits for a job to finish and resolves to its handler's return value, like `Job.result()`. Set `coming` for a
   * spooled job, to keep waiting until it reaches the cluster instead of rejecting with NotFound.
   */
  result(id: string, options?: CallOptions & {timeoutMs?: number; coming?: boolean}): Promise<unknown>;
  /** Like `result()`, but does not read the result. */
  wait(id: string, options?: CallOptions & {timeoutMs?: number; coming?: boolean}): Promise<void>;
  /** Cancels a job, or asks it to stop if it is running. Rejects with Conflict if the job has already finished. */
  cancel(id: string, options?: CallOptions): Promise<void>;
  /** Retries a failed or cancelled job immediately. Resolves to the number of stopped jobs that this resumes directly. */
  retry(id: string, options?: CallOptions): Promise<number>;
  /** Deletes a finished job. Does nothing if the job does not exist. */
  delete(id: string, options?: CallOptions): Promise<void>;
  /**
   * Creates or updates a cron schedule that enqueues `job`, for example at "0 6 * * *" in zone "Asia/Tokyo". `missed`
   * is the policy for missed runs. With `skipOverlap`, a run is skipped while the previous job is unfinished.
   */
  schedule(
    name: string,
    cron: string,
    job: NewJob<Jobs>,
    options?: CallOptions & {zone?: string; missed?: "skip" | "once" | "all"; skipOverlap?: boolean},
  ): Promise<void>;
  /**
   * Opens a batch: a group of jobs with an optional callback job, `then`.
   *
   * By default the callback job runs only if the batch succeeds, and is otherwise stored as cancelled. With `when: "ended"`
   * it runs after either outcome, and with `when: "failed"` only after a failure.
   *
   * With `ifFailed: "wait"`, the batch waits for failed members to be retried. It succeeds once they
   * complete, and fails if they are removed.
   *
   * If you pass `fill`, the batch is closed when that function finishes, or cancelled if it throws. A batch with a
   * `key` stays open instead, for the next attempt.
   */
  batch(
    options?: CallOptions & {then?: NewJob<Jobs>; when?: "ended" | "succeeded" | "failed"; ifFailed?: "end" | "wait"; note?: string} & BatchOptions,
    fill?: (batch: Batch<Jobs>) => unknown,
  ): Promise<Batch<Jobs>>;
  /** Resolves to a batch's current state and counts. Rejects with NotFound if the batch does not exist. */
  getBatch(id: string, options?: CallOptions): Promise<Counts>;
  /**
   * Applies queue settings and schedules, and resolves to the changes. Call this once per deployment. Pauses are kept,
   * and invalid input changes nothing. With `dryRun`, the changes are only returned.
   */
  declare(declaration: Declaration<Jobs>, options?: CallOptions & {dryRun?: boolean}): Promise<Change[]>;
  /** Selects the jobs that match all the given filters. Throws TypeError if a filter is undefined, null or empty. */
  jobs(filter?: CallOptions & {queue?: string; task?: string; tag?: string; group?: string; batch?: string; states?: readonly State[]}): Selection;
  /** Resolves to the full record of the job that holds a unique key, or null. `queue` and `task` limit the search. */
  find(options: CallOptions & {unique: string; queue?: string; task?: string}): Promise<JobRecord | null>;
  /** Resolves to a queue's counts and settings. An unused queue has zero counts and no settings. */
  queue(name: string, options?: CallOptions): Promise<QueueRecord>;
  queues(options?: CallOptions): AsyncIterable<QueueRecord>;
  /** Stops workers from claiming a queue's jobs. Operators see the `reason`. */
  pauseQueue(name: string, options?: CallOptions & {reason?: string}): Promise<void>;
  resumeQueue(name: string, options?: CallOptions): Promise<void>;
  schedules(options?: CallOptions): AsyncIterable<ScheduleRecord>;
  /** Skips a schedule's runs until it is resumed. `name` includes the prefix. */
  pauseSchedule(name: string, options?: CallOptions): Promise<void>;
  resumeSchedule(name: string, options?: CallOptions): Promise<void>;
  /** Deletes a schedule. Does nothing if the schedule does not exist. */
  deleteSchedule(name: string, options?: CallOptions): Promise<void>;
  workers(options?: CallOptions): Promise<WorkerRecord[]>;
  /** Calls any API route with the client's usual timeout, retries and errors, and resolves to the decoded response. */
  request(
    method: string,
    path: string,
    body?: unknown,
    query?: Record<string, string | number | boolean>,
    options?: CallOptions,
  ): Promise<any>;
}

export interface Declaration<Jobs extends Record<keyof Jobs, JobType> = AnyJobs> {
  /** Starts the name of each schedule, as in "shop.". All other schedules with this prefix are deleted. */
  prefix?: string;
  schedules?: Record<string, {cron: string; job: NewJob<Jobs>; zone?: string; missed?: "skip" | "once" | "all"; skipOverlap?: boolean}>;
  queues?: Record<string, QueueSettings>;
}

/** The settings of a queue. An omitted setting is unchanged, and null restores the default. */
export interface QueueSettings {
  maxAttempts?: number | null;
  leaseMs?: number | null;
  backoff?: "quadratic" | "exponential" | "fixed" | null;
  backoffBaseMs?: number | null;
  backoffCapMs?: number | null;
  jitterPercent?: number | null;
  executingMax?: number | null;
  waitingMax?: number | null;
  rate?: {count: number; periodMs: number} | null;
  deadLetterQueue?: string | null;
  deadLetterAfter?: number | null;
  /** How many completed jobs are retained. */
  keepCompleted?: number | null;
  keepCancelled?: number | null;
  keepDiscarded?: number | null;
  /** How long completed jobs are retained. */
  keepCompletedForMs?: number | null;
  keepCancelledForMs?: number | null;
  keepDiscardedForMs?: number | null;
}

/** A queue or schedule that differed from its declaration. */
export interface Change {
  action: "created" | "changed" | "deleted";
  kind: "queue" | "schedule";
  name: string;
}

export type State = "scheduled" | "retryable" | "available" | "executing" | "completed" | "discarded" | "cancelled";
/** The states of the jobs that wait to run. */
export const WAITING: readonly State[];

/** A record in the format of the HTTP API, which specifies the other keys. */
type ApiRecord<Known> = Known & Record<string, any>;
export type JobRecord = ApiRecord<{id: string; worker: string; queue: string; state: State; attempts: number; tags: string[]}>;
export type QueueRecord = ApiRecord<{name: string; paused: boolean; counts: Record<State, number>}>;
export type ScheduleRecord = ApiRecord<{name: string; cron: string; zone: string; paused: boolean; due_at_ms: number | null}>;
export type WorkerRecord = ApiRecord<{id: string; name: string; host: string; pid: number; jobs: number; queues: string[]}>;

/**
 * The jobs that match some filters. `for await` yields their records without arguments and results, one page at a time.
 * The bulk actions reject with TypeError if there is no filter.
 */
export interface Selection extends AsyncIterable<JobRecord> {
  /** Yields the full records, which is slower. */
  full(): AsyncIterable<JobRecord>;
  /** Resolves to the number of jobs. The cluster scans them, so prefer `Client.queue()` for a whole queue. */
  count(): Promise<number>;
  /** Cancels the waiting jobs, and asks the running jobs to stop. */
  cancelAll(): Promise<BulkResult>;
  /** Retries the discarded jobs, or the jobs in the selected states. */
  retryAll(): Promise<BulkResult>;
  /** Deletes the finished jobs, or the jobs in the selected states. */
  deleteAll(): Promise<BulkResult>;
}

/** The numbers of jobs that a bulk action changed and could not change. `reason` explains the first failure. */
export interface BulkResult {
  done: number;
  refused: number;
  reason?: string;
  /** Stopped jobs that will no longer resume. */
  givenUp: number;
  /** Stopped jobs that a retry resumed directly. */
  resumed: number;
  /** Retried jobs that stopped again. */
  stopped: number;
  /** Retried jobs that had expired. */
  expired: number;
}

export interface BatchOptions {
  /** The number of members that must complete for the batch to succeed. Default: all members. */
  need?: number;
  /**
   * An idempotency key, such as `job.id` in a handler. The same key opens the same batch again.
   *
   * A member without its own `key` or `id` gets a key from its position, so add the same jobs in the same order every
   * time. That key also replaces the random id from newJob(). If the batch is already closed, its members report `exists`,
   * and other jobs reject with Conflict. So does opening a cancelled batch.
   *
   * Fill the batch from the beginning, without steps or checkpoints, and stop early only by throwing.
   */
  key?: string;
  /** The id of the parent batch. A handler can pass `job.batch`, even after that batch was closed. */
  outer?: string;
  /** By default, the batch waits for the job that holds a member's unique key. With "error", the enqueue rejects with Conflict. */
  duplicates?: "warn" | "error";
}

/** An open batch, which accepts new members. */
export class Batch<Jobs extends Record<keyof Jobs, JobType> = AnyJobs> {
  readonly id: string;
  /** The id of the callback job, if the batch has one. The job exists only after the batch has finished. */
  readonly callbackId?: string;
  enqueue: Client<Jobs>["enqueue"];
  enqueueMany: Client<Jobs>["enqueueMany"];
  /** Opens a nested batch, which counts as one member. It takes the same arguments as `Client.batch()`. */
  batch: Client<Jobs>["batch"];
  /** Closes the batch to new jobs. The batch finishes once all its members have finished. */
  close(options?: CallOptions): Promise<void>;
  /**
   * Waits until the batch is closed and all its members have finished. A failed batch also resolves, so check `state`.
   * Rejects with TimeoutError after `timeoutMs` (no limit by default).
   */
  wait(options?: CallOptions & {timeoutMs?: number}): Promise<Counts>;
  /** Resolves to the members' current outcomes in enqueue order, without waiting for them to finish. */
  results(options?: CallOptions & ResultsOptions): Promise<Results>;
  /** Cancels all unfinished members and nested batches, and asks running members to stop. The callback job does not run. */
  cancel(options?: CallOptions): Promise<void>;
}

/** A job's outcome. */
export interface Outcome {
  readonly id: string;
  readonly worker: string;
  readonly state: string;
  /** The handler's return value. Reading it throws ResultDropped if the value could not be stored. */
  readonly result?: any;
  /** The message of that error, if the result was dropped. */
  readonly dropped?: string;
  /** The last error message, if the job did not complete. */
  readonly error?: string;
}

/** A batch's state and member counts. */
export interface Counts {
  readonly id: string;
  readonly state: "open" | "closed" | "succeeded" | "failed";
  readonly members: number;
  readonly completed: number;
  readonly cancelled: number;
  readonly discarded: number;
  /** The first members that failed. */
  readonly failed: Array<{id: string; state: string}>;
}

/** Job outcomes. Iterate with `for await`, which fetches pages on demand. */
export interface Results extends AsyncIterable<Outcome> {
  /** The batch's state, if the jobs are a batch. */
  readonly state?: Counts["state"];
  readonly counts?: Counts;
  /** The number of missing jobs. It is final only after iteration ends. */
  readonly gone: number;
}
export interface ResultsOptions {
  /** Skip missing jobs. By default, iteration throws ResultsGone if any are missing. */
  partial?: boolean;
}

/** Base class of client errors. */
export class KathikonError extends Error {
  /** The API error type. */
  readonly type: string;
  /** The HTTP status, or 0 if there was no response. */
  readonly status: number;
  /** The name of the invalid field. */
  readonly field?: string;
}
/** The request had no effect, because no node was reachable or able to serve it in time. It is safe to retry. */
export class Unavailable extends KathikonError {}
/** The request had no effect, because the cluster is at capacity. */
export class Full extends Unavailable {}
/**
 * The request may or may not have been applied. It is safe to retry with `client.enqueue(error.job)`. After
 * `enqueueMany()`, `job` is the array of jobs in the failed request.
 */
export class OutcomeUnknown extends KathikonError {
  readonly job?: any;
}
/** The request is invalid, so retrying will not help. */
export class Invalid extends KathikonError {}
/** Authentication failed, or the client lacks permission for the request. */
export class Refused extends KathikonError {}
/** The requested job or other resource does not exist. */
export class NotFound extends KathikonError {}
/** The request conflicts with the cluster's state. `type` gives the reason. */
export class Conflict extends KathikonError {
  /** The id of the job that holds the unique key. */
  readonly holder?: string;
}
/** The job was discarded or cancelled. The message includes its last error, and `job` is its full record. */
export class JobFailed extends KathikonError {
  readonly job: any;
}
/** The job has completed, but its result was too large or not JSON. */
export class ResultDropped extends KathikonError {}
/** Results are missing, because their jobs were removed, are running again, or are in queues that the client may not read. */
export class ResultsGone extends KathikonError {}
/** The job or batch did not finish within the timeout. */
export class TimeoutError extends KathikonError {}

/**
 * Throw this in a handler to fail the current attempt. If the job has attempts left, it is retried after `afterMs`, or
 * by default after the usual backoff.
 */
export class Retry extends Error {
  constructor(reason?: string, options?: {afterMs?: number; cause?: unknown});
}
/**
 * Throw this in a handler to run the job again after `delayMs`, without using an attempt. With `throttle`, the job's queue
 * or group starts no job meanwhile, for up to an hour. `reason` explains why the job waits.
 */
export class Snooze extends Error {
  constructor(delayMs: number, options?: {throttle?: "queue" | "group"; reason?: string});
}
/** Throw this in a handler to fail the job permanently, with no more retries. */
export class Discard extends Error {
  constructor(reason?: string, options?: {cause?: unknown});
}
/**
 * The value of `job.signal.reason`, which explains why the handler should stop. "lost" means that the lease was lost,
 * or that the attempt has already failed because of an unhandled rejection or a call to `process.exit()`.
 */
export class Stopped extends Error {
  readonly message: "cancelled" | "lost" | "time limit" | "shutdown" | "uncaught exception";
}
