import {Options} from "./index.js";
import {Worker} from "./worker.js";

/** The recorded jobs, in enqueue order and as a worker would receive them. */
export interface Recorded extends Array<Options & {worker: string; args: any; id: string}> {
  /**
   * Runs the recorded jobs inline with the worker's handlers, including any jobs that they enqueue. A handler's error
   * rejects the call. A job that has not completed keeps its checkpoint, so the next call skips its finished steps.
   *
   * With `callbacks`, also runs the callback job of each closed batch, and `job.before()` returns the members' results.
   * A member that throws Discard then counts as a failed member instead of rejecting the call.
   */
  run(worker: Worker<any>, options?: {callbacks?: boolean}): Promise<void>;
  /** The callback jobs of the recorded batches. */
  readonly callbacks: Array<Options & {worker: string; args: any; id: string}>;
  /** All other write requests: batches, schedules, and job cancellations, retries and deletions. */
  readonly calls: Array<{method: string; path: string; body?: any}>;
}
/** Records all clients' requests instead of sending them while `test` runs. A call that needs a real response rejects. */
export function recorded<Result>(test: (jobs: Recorded) => Promise<Result>): Promise<Result>;

/**
 * Starts a single-node cluster in a temporary directory. Until `stop()`, all clients created without a `url` use it,
 * including clients in handler modules. `stop()` also stops the workers that use the node.
 *
 * - `program`: the path of kathikond. Default: $KATHIKOND, then the kathikon-server package, then kathikond on the PATH.
 * - `settings`: extra lines for the node's configuration file.
 * - `timeoutMs`: how long to wait for startup. Default: 30,000.
 */
export function node(options?: {program?: string; settings?: string; timeoutMs?: number}): Promise<{url: string; stop(): Promise<void>}>;
