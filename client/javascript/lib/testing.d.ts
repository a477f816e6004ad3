import {Options, OutcomeUnknown, Unavailable} from "./index.js";
import {Worker} from "./worker.js";

/** The recorded jobs, in enqueue order and as a worker would receive them. */
export interface Recorded extends Array<Options & {worker: string; args: any; id: string}> {
  /**
   * Runs the recorded jobs inline with the worker's handlers, including any jobs that they enqueue. A handler's error
   * rejects the call. A job that has not completed keeps its checkpoint, so the next call skips its finished steps.
   * Discard, or an error in `discardOn`, first calls the handler's `onDiscard`.
   *
   * With `callbacks`, also runs the callback job of each closed batch, and `job.before()` returns the members' results.
   * A member that throws Discard then counts as a failed member instead of rejecting the call.
   *
   * With `twice`, each job that succeeds runs again, as if its worker had died before it reported the result. Attempt 2
   * has the same id and checkpoint. Use it to test that handlers are idempotent.
   */
  run(worker: Worker<any>, options?: {callbacks?: boolean; twice?: boolean}): Promise<void>;
  /**
   * Makes one more enqueue fail. With Unavailable, the enqueue records nothing. With OutcomeUnknown, it records its jobs
   * first. After this call or a run with `twice`, the list keeps only one job for each id, as a cluster does.
   */
  failNext(error: typeof Unavailable | typeof OutcomeUnknown): void;
  /** The callback jobs of the recorded batches. */
  readonly callbacks: Array<Options & {worker: string; args: any; id: string}>;
  /** All other write requests: batches, schedules, and job cancellations, retries and deletions. */
  readonly calls: Array<{method: string; path: string; body?: any}>;
}
/** Records all clients' requests instead of sending them while `test` runs. A call that needs a real response rejects. */
export function recorded<Result>(test: (jobs: Recorded) => Promise<Result>): Promise<Result>;

/** The nodes of a temporary cluster, numbered 1 to 3. Each method resolves once there is a leader again, unless a majority is down. */
export interface Nodes {
  /** The addresses of all nodes. */
  readonly url: string;
  /** Returns the leader's number, or null if a majority is down. */
  leader(): Promise<number | null>;
  /** Kills the leader with SIGKILL. */
  killLeader(): Promise<void>;
  /** Kills one node or all nodes with SIGKILL. */
  kill(node?: number): Promise<void>;
  /** Shuts down one node or all nodes gracefully. */
  stop(node?: number): Promise<void>;
  /** Restarts one node, or all nodes that are down, with their data. */
  start(node?: number): Promise<void>;
}
/**
 * Like `node()`, but runs three nodes until `test` ends. It runs `kathikon sandbox` from the directory of kathikond, or
 * from the PATH.
 */
export function cluster<Result>(test: (nodes: Nodes) => Promise<Result>, options?: {settings?: string}): Promise<Result>;

/**
 * Starts a single-node cluster in a temporary directory. Until `stop()`, tasks and all clients without a `url` use it,
 * including clients in handler modules. `stop()` also stops the workers that use the node.
 *
 * - `program`: the path of kathikond. Default: $KATHIKOND, then the kathikon-server package, then kathikond on the PATH.
 * - `settings`: extra lines for the node's configuration file.
 * - `timeoutMs`: how long to wait for startup. Default: 30,000.
 */
export function node(options?: {program?: string; settings?: string; timeoutMs?: number}): Promise<{url: string; stop(): Promise<void>}>;

/** Like `node()`, but under `kathikon sandbox`, deletes the sandbox's data and uses its nodes and faults until `stop()`. */
export function sandboxOrNode(): Promise<{url: string; stop(): Promise<void>}>;
