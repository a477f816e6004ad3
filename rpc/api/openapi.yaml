# The HTTP API of Kathikon. Every node serves this document at /openapi.yaml. Tests compare it with the route table in routes.h,
# validate every response against it, and run its examples with curl. A request example and a response example with the same name
# belong together. A double `not` hides a constraint from client generators, which would mistake it for a union of types.
# NSwag reads a `oneOf` as its first type, and an `anyOf` as an untyped object.
openapi: 3.1.0
info:
  title: Kathikon
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Kathikon is a replicated job queue. Producers enqueue jobs. Workers claim jobs under a lease and report the outcome.
    Any node accepts any request. These three requests enqueue a job, claim it and complete it:

        curl --json '{"worker":"mail.send","args":{"to":"you@example.org"}}' -H 'Idempotency-Key: welcome-4711' localhost:7680/v1/jobs
        curl --json '{"wait_ms":30000}' localhost:7680/v1/jobs/claim
        curl --json '{"token":"48211","result":"sent"}' localhost:7680/v1/jobs/7f2c4acf5e77819aa5e025f250779b6a/complete

    **Terms.** A task is a kind of job, and a worker is a process that runs jobs. The key `worker` holds the task name. The key
    `token` holds a lease token in requests about jobs, and an access token in requests about users.

    **Retries.** If you get no response, a 503 or a 504, wait briefly and send the same request again. Every request is safe to
    retry, provided that a request that creates a job has an `id` or an `Idempotency-Key`. The node also retries internally until
    `timeout_ms` has passed, so a leader election causes a slow response instead of an error. That time includes the
    upload, unless the request has the header `Kathikon-Timeout-Start: body`.

    **Errors** have the content type `application/problem+json`. `type` is a stable error code, `detail` is a human-readable
    message, and `field` names the invalid key.

    | Status | Meaning | What to do |
    |---|---|---|
    | 400, 413, 415 | The request is invalid. | Correct the request. |
    | 401 | The access token is invalid, or it is missing and `anonymous` lacks permission. | Send a valid access token: `Authorization: Bearer kth_...`. |
    | 403 | The user or client lacks permission. | Get the permission, or present a client certificate. |
    | 404, 405 | The resource does not exist, or does not support the method. | Check the path and method. |
    | 409 | The request conflicts with the current state. | Check `type`; a retry returns the same error. |
    | 421 | The `Host` header does not name this node, or `Kathikon-Cluster` names another cluster. | Use one of the node's names or addresses, or another node. |
    | 503 | The request had no effect. | Retry after `Retry-After` seconds. |
    | 504 | The outcome is unknown. | Retry to learn the outcome. |
    | 507 | The cluster is full, but existing jobs can still finish. | Retry later. |

    **Cluster identity.** The response header `Kathikon-Cluster` holds the id of the node's cluster, as 16 hex digits. If a request
    has the same header, the node serves it only if it belongs to that cluster, or to a cluster that replaced it in a forced recovery.
    Otherwise the request has no effect, and fails with 421 and the type `urn:kathikon:cluster`.

    **Using the leader.** Any node serves any request. The leader adds the response header `Kathikon-Direct: true` while it has spare
    capacity. A busy client that sends its requests to that node saves a round trip, and should leave when the header is missing.

    **Payloads** (`args`, `result`, `meta`) are arbitrary bytes, and each has three possible keys. `args` holds a JSON value, which
    is stored byte for byte, including key order, whitespace and digits. `args_text` holds a string. `args_base64` holds anything
    else. A response uses the first form that can represent the payload. With `payloads=text`, responses never use the JSON form.
    Use that option in languages such as JavaScript, which round numbers above 2^53.

    **Times** are milliseconds since the Unix epoch, and their keys end in `_at_ms`. Keys of durations end in `_ms`. **Ids** are
    32 hex digits, and requests may also use a UUID with dashes. Names in a path are percent-encoded, so the path of the queue
    `mail/eu` is `/v1/queues/mail%2Feu`.

    **Unknown keys** in a request are rejected, and the error lists the valid keys. Later releases may add keys to responses, so
    ignore the keys that you do not recognize. In a request, `null` is the same as omitting the key, except for `args`, `result`,
    `meta` and queue settings. Boolean options default to `false`.

    **Acting on all matching jobs.** `POST /v1/jobs/cancel` with `{"where": {"states": ["available"], "queue": "mail"}}` cancels all
    jobs that match the filter. `retry`, `change` and `delete` accept a filter too. Each request works for up to two seconds. While
    `more` is true in the response, send the response's `next` value to continue.
servers:
  - {url: /, description: The node that serves this document}
security: [{accessToken: []}, {}]
tags:
  - {name: jobs, description: Enqueue and inspect jobs}
  - {name: work, description: Claim jobs and report their outcome}
  - {name: operate, description: 'Cancel, retry, change and delete jobs'}
  - {name: queues, description: Job counts and queue settings}
  - {name: sessions, description: Sessions of long-running workers}
  - {name: schedules, description: Recurring jobs (cron)}
  - {name: batches, description: 'Sets of jobs, with a callback job that runs when all members have finished'}
  - {name: users, description: 'Users, their permissions and their access tokens'}
  - {name: cluster, description: 'Events, statistics and cluster membership'}
  - {name: node, description: 'Monitoring, the dashboard and this document'}

paths:
  /v1/jobs:
    get:
      operationId: listJobs
      tags: [jobs]
      summary: List jobs in one state
      description: |
        Available jobs are listed in claim order. Other jobs are listed in the order in which they entered the state. Without
        `queue`, jobs are listed one queue at a time. Discarded jobs are the exception: they form one list across all queues, unless
        you filter by `tag`, `text` or `error`.

        Rows include only the last error, and no payloads except `meta`. The cluster examines a limited number of jobs per page so
        that it does not delay other requests. A page can therefore be short or empty and still have a cursor. If a node rejects the
        cursor, as it may during an upgrade, start again without a cursor.
      parameters:
        - name: state
          in: query
          description: Required unless `batch` is given
          example: available
          schema: {$ref: '#/components/schemas/State'}
        - {name: queue, in: query, example: mail, schema: {type: string}}
        - {name: worker, in: query, description: Only jobs with this task name, schema: {type: string}}
        - {name: task, in: query, description: Only jobs with this `task`. A job without one matches by its `worker`, schema: {type: string}}
        - {name: tag, in: query, description: Only jobs with this tag, schema: {type: string}}
        - {name: group, in: query, description: Only jobs of this group, schema: {type: string}}
        - {name: session, in: query, description: Only jobs that this session is running, schema: {$ref: '#/components/schemas/Id'}}
        - {$ref: '#/components/parameters/Deep'}
        - {name: any_case, in: query, description: 'Matches `text` case-insensitively, as `/v1/jobs/search` does', schema: {type: boolean}}
        - {name: batch, in: query, description: Only members of this batch, schema: {$ref: '#/components/schemas/Id'}}
        - {$ref: '#/components/parameters/Text'}
        - {$ref: '#/components/parameters/Error'}
        - {$ref: '#/components/parameters/Since'}
        - {$ref: '#/components/parameters/Until'}
        - {$ref: '#/components/parameters/Whole'}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page of jobs. With `Accept: application/x-ndjson`, all jobs, one per line'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [jobs, cursor]
                properties:
                  jobs: {type: array, items: {$ref: '#/components/schemas/JobInList'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                jobs:
                  - {id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, queue: mail, worker: mail.send, priority: 0, attempts: 0,
                     max_attempts: 20, lease_ms: 30000, seq: 17, cancel_requested: false, inserted_at_ms: 1797740008014,
                     available_at_ms: 1797740008014, tags: [], errors: [], errors_dropped: 0}
                cursor: null
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/JobInList'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: makeJobs
      tags: [jobs]
      summary: Enqueue one or more jobs
      description: |
        The node responds after a majority of nodes have written the job to disk.

        **Give the job an `id` or an `Idempotency-Key`** to make the request idempotent. A retry then never creates a second job, as
        long as the job is retained and for 10 minutes afterwards. Without either, a retry creates a second job. Reusing an id with
        different content returns 409 `conflict`.

        For a bulk enqueue, use `Content-Type: application/x-ndjson` and send any number of jobs, one per line. A line without an `id`
        gets an id derived from the `Idempotency-Key` and the line number. You can therefore resend a file with the same key until the
        request succeeds.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Lease'}
        - {$ref: '#/components/parameters/Import'}
        - name: finished
          in: query
          description: |
            If `true`, an import also stores finished jobs, with their results. Requires `import=true` and the
            `cluster` permission.
          schema: {type: boolean, default: false}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewJob'}
            examples:
              one: {value: {worker: mail.send, queue: mail, args: {to: you@example.org}}}
          application/x-ndjson:
            schema: {anyOf: [{$ref: '#/components/schemas/NewJob'}, {$ref: '#/components/schemas/Job'}]}
            examples:
              many:
                value: |
                  {"worker": "mail.send", "queue": "mail", "args": {"to": "ada@example.org"}}
                  {"worker": "mail.send", "queue": "mail", "schedule_in_ms": 60000}
                  {"worker": "mail.send", "priority": -1}
      responses:
        '201':
          description: The job was created
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MadeOrLines'}
              examples:
                one: {value: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, outcome: new}}
        '200':
          description: An earlier request with the same id already created the job. For a bulk request, all lines were stored
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MadeOrLines'}
        '207':
          description: Some lines were rejected, and the others were stored
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MadeLines'}
              examples:
                many:
                  value:
                    new: 2
                    exists: 0
                    refused: 1
                    ended: 0
                    errors:
                      - {line: 3, type: 'urn:kathikon:invalid', title: a field is missing or out of range, status: 400,
                         detail: 'priority: expected an integer from 0 to 65535', field: priority, done: 'no'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/{id}:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: showJob
      tags: [jobs]
      summary: Get a job with its payloads, errors and history
      description: With `wait_ms`, the node responds when the job has finished or the wait has elapsed.
      parameters:
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Job'}
              example:
                {id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, queue: mail, worker: mail.send, priority: 0, attempts: 0,
                 max_attempts: 20, lease_ms: 30000, seq: 17, cancel_requested: false, inserted_at_ms: 1797740008014,
                 available_at_ms: 1797740008014, tags: [], errors: [], errors_dropped: 0, args: {to: you@example.org},
                 history: [{at_ms: 1797740008014, event: enqueued, to: available}], history_dropped: 0}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      operationId: changeJob
      tags: [operate]
      summary: Change the priority, queue or scheduled time of a waiting job
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Change', unevaluatedProperties: false}
            example: {priority: 5, queue: urgent}
      responses:
        '200': {$ref: '#/components/responses/Available'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteJob
      tags: [operate]
      summary: Delete a finished job
      description: |
        To delete an unfinished job, cancel it first. A retry of this request may return 404, which also means that the job was
        deleted.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200':
          description: The resource was deleted
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: gone}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/search:
    get:
      operationId: searchJobs
      tags: [jobs]
      summary: Search jobs in any state, newest first
      description: |
        This route is intended for interactive searches. Rows are sorted by `since_at_ms`, the time of the job's last event.

        `text` is matched case-insensitively against the arguments, `meta`, the last error, tags, keys and the task name. It also
        matches 8 or more digits of a job id. Without `queue`, the search covers all queues that you may inspect.

        A search stops after two seconds. In that case `whole` is false, and the response may omit matching jobs that sort earlier.
      parameters:
        - {name: state, in: query, description: Only jobs in this state, schema: {$ref: '#/components/schemas/State'}}
        - {name: queue, in: query, example: mail, schema: {type: string}}
        - {name: worker, in: query, description: Only jobs with this task name, schema: {type: string}}
        - {name: task, in: query, description: Only jobs with this `task`. A job without one matches by its `worker`, schema: {type: string}}
        - {name: tag, in: query, description: Only jobs with this tag, schema: {type: string}}
        - {name: group, in: query, description: Only jobs of this group, schema: {type: string}}
        - {name: session, in: query, description: Only jobs that this session is running, schema: {$ref: '#/components/schemas/Id'}}
        - {name: text, in: query, schema: {type: string, maxLength: 255}}
        - {$ref: '#/components/parameters/Error'}
        - {$ref: '#/components/parameters/Since'}
        - {$ref: '#/components/parameters/Until'}
        - {$ref: '#/components/parameters/Deep'}
        - {name: order, in: query, schema: {type: string, enum: [newest, oldest], default: newest}}
        - name: counts
          in: query
          description: Also returns the number of matching jobs in each state, ignoring `state`
          schema: {type: boolean}
        - {name: limit, in: query,
          description: Rows per page. Values above 100 are reduced to 100, schema: {type: integer, minimum: 1, maximum: 1000,
          default: 100}}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page of results
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [jobs, cursor, whole]
                properties:
                  jobs: {type: array, items: {$ref: '#/components/schemas/JobFound'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
                  counts: {$ref: '#/components/schemas/Counts'}
                  whole: {type: boolean, description: Whether the search examined all jobs}
              example:
                jobs:
                  - {id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, queue: mail, worker: mail.send, priority: 0, attempts: 0,
                     max_attempts: 20, lease_ms: 30000, seq: 17, cancel_requested: false, inserted_at_ms: 1797740008014,
                     available_at_ms: 1797740008014, tags: [], errors: [], errors_dropped: 0, since_at_ms: 1797740008014,
                     args_start: '{"to": "you@example.org"}'}
                cursor: null
                whole: true
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/errors:
    get:
      operationId: listErrors
      tags: [jobs]
      summary: List failures grouped by task and error
      description: |
        Groups the matching jobs by their last error, with the largest group first. Two errors are in the same group if their first
        lines differ only in numbers, hex strings and UUIDs. You can use a row's `error` and `worker` as a filter to list or act on
        the group's jobs.

        A request works for at most two seconds. If the response has a cursor, fetch the next page and add its counts.
      parameters:
        - name: by_type
          in: query
          description: |
            Group by exception type instead, such as `1:ConnectionError`. Together with `error`, group the matching jobs by
            message, such as `2:ConnectionError: cannot reach *`. The task of an SQS message is then its framework's task name.
            `first_at_ms` then includes earlier attempts. With `error=0:`, all errors are grouped by message
          schema: {type: boolean}
        - name: state
          in: query
          required: true
          example: discarded
          schema: {$ref: '#/components/schemas/State'}
        - {name: queue, in: query, example: mail, schema: {type: string}}
        - {name: worker, in: query, description: Only jobs with this task name, schema: {type: string}}
        - {name: task, in: query, description: Only jobs with this `task`. A job without one matches by its `worker`, schema: {type: string}}
        - {name: tag, in: query, description: Only jobs with this tag, schema: {type: string}}
        - {name: group, in: query, description: Only jobs of this group, schema: {type: string}}
        - {$ref: '#/components/parameters/Text'}
        - {$ref: '#/components/parameters/Error'}
        - {$ref: '#/components/parameters/Since'}
        - {$ref: '#/components/parameters/Until'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: Up to 1000 error groups
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [errors, cursor]
                properties:
                  errors:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [worker, error, count, first_at_ms, last_at_ms, job, reason]
                      properties:
                        worker: {type: string}
                        error: {type: string, description: 'The group''s error pattern, with # replacing numbers and hex strings'}
                        count: {type: integer, format: int64, description: The number of jobs in the group}
                        first_at_ms: {$ref: '#/components/schemas/Time'}
                        last_at_ms: {$ref: '#/components/schemas/Time'}
                        job: {$ref: '#/components/schemas/Id', description: The most recently failed job}
                        reason: {type: string, description: The first line of that job's error}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                errors:
                  - {worker: mail.send, error: 'SMTP: # try again later', count: 1, first_at_ms: 1797740008014,
                     last_at_ms: 1797740008014, job: 7f2c4acf5e77819aa5e025f250779b6a, reason: 'SMTP: 451 try again later'}
                cursor: null
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/claim:
    post:
      operationId: claimJobs
      tags: [work]
      summary: Claim jobs
      description: |
        Each claimed job has a lease and a lease token (`token`). Report the outcome or `extend` the lease within `lease_ms`.
        Otherwise the attempt fails and another worker can claim the job. A job can therefore run more than once, always with the
        same `id`.

        With `wait_ms`, the node waits for a job (long polling). If none arrives, the list is empty and you should claim again.
        Closing the connection during the wait does not lose any job.

        If a response is lost, its jobs become available again when their leases expire. To recover them immediately, open a session
        and send `session` and `number` with each claim. Retrying a claim with the same number returns the same jobs.
      parameters:
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              allOf: [{$ref: '#/components/schemas/Claim'}]
              unevaluatedProperties: false
              properties:
                wait_ms: {type: integer, minimum: 0, maximum: 600000, description: 'Default: 0'}
            example: {queues: [critical=5, mail=1], count: 10, wait_ms: 30000}
      responses:
        '200':
          description: The claimed jobs, possibly none
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Claimed'}
              example:
                jobs:
                  - {id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', queue: mail, worker: mail.send, attempt: 1,
                     max_attempts: 20, lease_ms: 30000, priority: 0, inserted_at_ms: 1797740008014, tags: [],
                     args: {to: you@example.org}}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/{id}/complete:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: completeJob
      tags: [work]
      summary: Complete a job
      description: |
        A retry with the same lease token returns the same response. 409 `fenced` means that the lease has ended, and another worker
        may be running the job.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Complete', unevaluatedProperties: false}
            example: {token: '48211', result: {message: 250 OK}}
      responses:
        '200': {$ref: '#/components/responses/Completed'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/fail:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: failJob
      tags: [work]
      summary: Report a failed attempt
      description: |
        The job becomes `retryable` and is retried later. If it has no attempts left, it becomes `discarded` (dead-lettered).
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Fail', unevaluatedProperties: false}
            example: {token: '48211', reason: connection refused}
      responses:
        '200':
          description: The new state of the job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: retryable, available_at_ms: 1797740013014}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/snooze:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: snoozeJob
      tags: [work]
      summary: Snooze a job so that it runs again later
      description: This does not count as an attempt.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Snooze', unevaluatedProperties: false}
            example: {token: '48211', delay_ms: 60000}
      responses:
        '200':
          description: The new state of the job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: scheduled, available_at_ms: 1797740068014}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/release:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: releaseJob
      tags: [work]
      summary: Release a job so that another worker can claim it
      description: This does not count as an attempt. Use this request when your worker is shutting down.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Release', unevaluatedProperties: false}
            example: {token: '48211'}
      responses:
        '200': {$ref: '#/components/responses/Available'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/extend:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: extendJob
      tags: [work]
      summary: Extend the lease of a job
      description: The lease then expires `lease_ms` from now. Without `lease_ms`, the lease is renewed for its original duration.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Extend', unevaluatedProperties: false}
            example: {token: '48211', lease_ms: 60000}
      responses:
        '200': {$ref: '#/components/responses/Executing'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/progress:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: progressJob
      tags: [work]
      summary: Report the progress of a job
      description: This also renews the lease.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Progress', unevaluatedProperties: false}
            example: {token: '48211', percent: 40, note: 4 of 10 files}
      responses:
        '200': {$ref: '#/components/responses/Executing'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/unique:
    get:
      operationId: findUniqueJob
      tags: [jobs]
      summary: Get the job that holds a unique key
      description: |
        Requires any permission on the job's queue. A user who may only enqueue does not get the job's arguments and options.

        Tasks and teams can hold the same key independently. Without `queue`, a user with an `enqueue` permission finds only jobs that were
        enqueued within that permission. If several jobs match, a user who may enqueue to all queues gets the holder in the shared
        namespace. Otherwise the response has the oldest job.
      parameters:
        - {name: key, in: query, required: true, description: The exact unique key, example: album-7, schema: {type: string}}
        - {name: queue, in: query, description: Only a job in this queue, schema: {type: string}}
        - {name: worker, in: query, description: Only a job of this task, schema: {type: string}}
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The job, or `null` if the key is free
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [job]
                properties: {job: {oneOf: [{$ref: '#/components/schemas/Job'}, {type: 'null'}]}}
              example: {job: null}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/cause:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: showCause
      tags: [jobs]
      summary: Explain why a job waits, or what stopped or replaced it
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The cause
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cause'}
              example: {queue: mail, cause: paused, message: The queue is paused.}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/{id}/dependents:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: listDependents
      tags: [jobs]
      summary: List the jobs that wait for a job
      description: The direct dependents come first, followed by the other jobs that the job's failure would cancel or its retry would resume.
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The dependents in the queues that you may see
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [jobs, hidden, whole]
                properties:
                  jobs:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [id, queue, task, direct, cancelled_too]
                      properties:
                        id: {$ref: '#/components/schemas/Id'}
                        queue: {type: string}
                        task: {type: string}
                        direct: {type: boolean}
                        cancelled_too: {type: boolean, description: 'Whether this job is cancelled if the job in the path fails, or is deleted after its failure'}
                        follows: {type: boolean, description: 'True if this job waits because of its unique key. Such a job has `cancelled_too` only if it was replaced'}
                        resumes: {type: boolean, description: True if this job is stopped and resumes when the job in the path is retried}
                  hidden: {type: integer, format: int32, description: The number of jobs in other queues that are cancelled too}
                  hidden_stopped: {type: integer, format: int32, description: 'The number of jobs in other queues that would resume, unless it is 0'}
                  whole: {type: boolean, description: 'False if the search has stopped after 1,000 dependencies'}
              example: {jobs: [], hidden: 0, whole: true}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/{id}/checkpoint:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: showCheckpoint
      tags: [work]
      summary: Load the checkpoint of a job
      description: The response has only `id` if the job has no checkpoint. Completing a job drops its checkpoint.
      parameters:
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The job's checkpoint
          content:
            application/json:
              schema:
                allOf: [{$ref: '#/components/schemas/Checkpoint'}]
                required: [id]
                properties:
                  id: {$ref: '#/components/schemas/Id'}
                unevaluatedProperties: false
              example: {id: 7f2c4acf5e77819aa5e025f250779b6a}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: saveCheckpoint
      tags: [work]
      summary: Save the checkpoint of a job
      description: |
        Later attempts of the job can load the checkpoint. A request without a checkpoint clears it. Saving renews the lease.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf: [{$ref: '#/components/schemas/Checkpoint'}]
              required: [token, number]
              properties:
                token: {$ref: '#/components/schemas/Token'}
                number:
                  type: integer
                  format: int64
                  minimum: 1
                  maximum: 9007199254740991
                  description: |
                    Use a higher number for each save of one lease. A save whose number is not higher succeeds and stores nothing, so a
                    delayed duplicate cannot undo a later save.
              unevaluatedProperties: false
            example: {token: '48211', number: 1, checkpoint: {row: 4000}}
      responses:
        '200': {$ref: '#/components/responses/Executing'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/before:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: listBefore
      tags: [work]
      summary: List the upstream jobs of a job, with their results
      description: |
        For a batch's callback job, the upstream jobs are the batch's members, in creation order. For a job with `after`, they are
        its dependencies. A rerun has the same upstream jobs as the original job. An upstream job that was rerun is
        replaced by its newest copy, and counts as `gone` while that copy is unfinished. You need permission to inspect or claim from
        the queues of the upstream jobs.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page of upstream jobs
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Before'}
              example:
                kind: jobs
                gone: 0
                jobs:
                  - {id: 7f2c4acf5e77819aa5e025f250779b6a, state: completed, queue: images, worker: image.resize, priority: 0, attempts: 1,
                     max_attempts: 20, lease_ms: 30000, seq: 41, cancel_requested: false, inserted_at_ms: 1797740008014, tags: [],
                     errors: [], errors_dropped: 0, result: {width: 640}}
                cursor: null
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/cancel:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: cancelJob
      tags: [operate]
      summary: Cancel a job
      description: |
        A job that is not running is cancelled immediately. For a running job, the response is 409 `executing` unless you set
        `request`. With `request`, the worker is asked to stop, but may still finish the job. A stopped job is given up, so it does not resume.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Cancel', unevaluatedProperties: false}
            example: {request: true}
      responses:
        '200':
          description: The new state of the job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: cancelled, available_at_ms: 1797740008014}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/retry:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: retryJob
      tags: [operate]
      summary: Retry a job now
      description: |
        Applies to retryable, discarded and cancelled jobs. A finished job's attempt count is reset, unless `keep_attempts` is true.
        A finished job waits again for its unfinished dependencies, and takes the outcome of a job that holds its unique key. The retry
        overrides a failed dependency, a failed batch and a past expiry, and resumes the jobs that this job's failure has stopped.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Retry', unevaluatedProperties: false}
            example: {keep_attempts: true}
      responses:
        '200': {$ref: '#/components/responses/Available'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/{id}/rerun:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    post:
      operationId: rerunJob
      tags: [operate]
      summary: Rerun a finished job as a new job
      description: The original job is unchanged. Give the new job an `id` or an `Idempotency-Key` to make the request idempotent.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {id: {$ref: '#/components/schemas/Id'}}
            example: {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e}
      responses:
        '200':
          description: The new job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e, state: available, available_at_ms: 1797740008014}
        default: {$ref: '#/components/responses/Problem'}

  # ---- Bulk requests: the response has one row per job, in request order, with the result of the single-job request ----
  /v1/jobs/enqueue:
    post:
      operationId: enqueueJobs
      tags: [jobs]
      summary: Enqueue jobs in bulk, with a result for each job
      description: |
        The jobs are enqueued in order, as if each one had been sent to `POST /v1/jobs`. A job without an `id` gets an id derived from
        the `Idempotency-Key` and its position.

        After a failover or a rejected job, a job can overtake one with a different `member`. It never overtakes a dependency, or a job
        with the same ordered group or unique key.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/NewJob'}}}}
            example: {jobs: [{id: 3c5e7a9b1d2f4e6a8c0b2d4f6e8a0c1e, worker: mail.send, queue: bulk, args: {to: ada@example.org}}]}
      responses:
        '200':
          description: All jobs are stored
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MadeMany'}
              example: {jobs: [{id: 3c5e7a9b1d2f4e6a8c0b2d4f6e8a0c1e, state: available, outcome: new}]}
        '207':
          description: At least one job was rejected. The response has the result for each job
          content:
            application/json: {schema: {$ref: '#/components/schemas/MadeMany'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/complete:
    post:
      operationId: completeJobs
      tags: [work]
      summary: Complete jobs in bulk
      description: |
        The request can carry the worker's next claim in `claim`, which saves a round trip and usually a commit. The claim runs after
        the completions, needs `session` and `number`, and never waits for jobs. `payloads` applies to the claimed jobs.

        Only the completions decide the status. If the response's `claim` is missing or is a problem, or if the response is lost,
        send the claim with the same `number` to `POST /v1/jobs/claim`, which returns any jobs that the claim has leased.
      parameters:
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [jobs]
              properties:
                jobs:
                  {type: array, maxItems: 1000, items: {allOf: [{$ref: '#/components/schemas/Complete'}], required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}
                claim: {allOf: [{$ref: '#/components/schemas/Claim'}], required: [session, number], unevaluatedProperties: false}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', result_text: sent}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CompletedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: completed}]}
        '207':
          description: At least one job was rejected. The response has the result for each job
          content:
            application/json: {schema: {$ref: '#/components/schemas/CompletedMany'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/fail:
    post:
      operationId: failJobs
      tags: [work]
      summary: Report failed attempts in bulk
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {allOf: [{$ref: '#/components/schemas/Fail'}], required: [id],
                 properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', reason: no such address, permanent: true}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: discarded, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/snooze:
    post:
      operationId: snoozeJobs
      tags: [work]
      summary: Snooze jobs in bulk
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {allOf: [{$ref: '#/components/schemas/Snooze'}], required: [id],
                 properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', delay_ms: 60000}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: scheduled, available_at_ms: 1797740068014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/release:
    post:
      operationId: releaseJobs
      tags: [work]
      summary: Release jobs in bulk
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {allOf: [{$ref: '#/components/schemas/Release'}], required: [id],
                 properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211'}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/extend:
    post:
      operationId: extendJobs
      tags: [work]
      summary: Extend leases in bulk
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {allOf: [{$ref: '#/components/schemas/Extend'}], required: [id],
                 properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211'}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: executing, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/progress:
    post:
      operationId: progressJobs
      tags: [work]
      summary: Report progress in bulk
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {allOf: [{$ref: '#/components/schemas/Progress'}], required: [id],
                 properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', percent: 40}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: executing, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/cancel:
    post:
      operationId: cancelJobs
      tags: [operate]
      summary: Cancel jobs in bulk
      description: A filter with a waiting state also gives up the stopped jobs that match its other conditions.
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {allOf: [{$ref: '#/components/schemas/Cancel'}], required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
                - {allOf: [{$ref: '#/components/schemas/Cancel'}], type: object, required: [where],
                   properties: {where: {$ref: '#/components/schemas/Where'}, dry: {$ref: '#/components/schemas/Dry'}},
                   unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a}]}
      responses:
        '200':
          description: The new state of each job. For a request with a filter, the progress so far
          content:
            application/json:
              schema: {anyOf: [{$ref: '#/components/schemas/MovedMany'}, {$ref: '#/components/schemas/Run'}]}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: cancelled, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/retry:
    post:
      operationId: retryJobs
      tags: [operate]
      summary: Retry jobs in bulk
      description: |
        A retry by filter overrides no failed dependency, failed batch or expiry. A list of ids overrides them, but a job that has a
        dependency in the list overrides only its expiry.
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {allOf: [{$ref: '#/components/schemas/Retry'}], required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
                - {allOf: [{$ref: '#/components/schemas/Retry'}], type: object, required: [where],
                   properties: {where: {$ref: '#/components/schemas/Where'}, dry: {$ref: '#/components/schemas/Dry'}},
                   unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a}]}
      responses:
        '200':
          description: The new state of each job. For a request with a filter, the progress so far
          content:
            application/json:
              schema: {anyOf: [{$ref: '#/components/schemas/MovedMany'}, {$ref: '#/components/schemas/Run'}]}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/rerun:
    post:
      operationId: rerunJobs
      tags: [operate]
      summary: Rerun finished jobs in bulk
      parameters: [{$ref: '#/components/parameters/IdempotencyKey'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {type: object, additionalProperties: false, required: [of],
                 properties: {of: {$ref: '#/components/schemas/Id'}, id: {$ref: '#/components/schemas/Id'}}}}}}
            example: {jobs: [{of: 7f2c4acf5e77819aa5e025f250779b6a, id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e, state: available, available_at_ms: 1797740008014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/change:
    post:
      operationId: changeJobs
      tags: [operate]
      summary: Change the priority, queue or scheduled time of waiting jobs in bulk
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {allOf: [{$ref: '#/components/schemas/Change'}], required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
                - {allOf: [{$ref: '#/components/schemas/Change'}], type: object, required: [where],
                   properties: {where: {$ref: '#/components/schemas/Where'}, dry: {$ref: '#/components/schemas/Dry'}},
                   unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, schedule_in_ms: 3600000}]}
      responses:
        '200':
          description: The new state of each job. For a request with a filter, the progress so far
          content:
            application/json:
              schema: {anyOf: [{$ref: '#/components/schemas/MovedMany'}, {$ref: '#/components/schemas/Run'}]}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: scheduled, available_at_ms: 1797743608014}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/delete:
    post:
      operationId: deleteJobs
      tags: [operate]
      summary: Delete finished jobs in bulk
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {type: object, additionalProperties: false, required: [id], properties: {id: {$ref: '#/components/schemas/Id'}}}}}}
                - {type: object, required: [where], properties: {where: {$ref: '#/components/schemas/Where'},
                  dry: {$ref: '#/components/schemas/Dry'}}, unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a}]}
      responses:
        '200':
          description: The new state of each job. For a request with a filter, the progress so far
          content:
            application/json:
              schema: {anyOf: [{$ref: '#/components/schemas/MovedMany'}, {$ref: '#/components/schemas/Run'}]}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: gone}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/redrive:
    post:
      operationId: redriveJobs
      tags: [operate]
      summary: Return dead letters to their source queues
      description: Resets the attempt count of each matching job that has `moved_from`, and keeps the order of ordered groups.
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, required: [where], properties: {where: {$ref: '#/components/schemas/Where'},
                  dry: {$ref: '#/components/schemas/Dry'}}, unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {where: {queue: mail, states: [retryable, available, scheduled]}}
      responses:
        '200':
          description: The progress so far
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Run'}
              example: {done: 0, refused: 0, more: false}
        default: {$ref: '#/components/responses/Problem'}

  /v1/queues:
    get:
      operationId: listQueues
      tags: [queues]
      summary: List queues with their job counts
      parameters:
        - {$ref: '#/components/parameters/Whole'}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page of results, sorted by name. With `Accept: application/x-ndjson`, all results, one per line'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [queues, cursor]
                properties:
                  queues: {type: array, items: {$ref: '#/components/schemas/QueueInList'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                queues:
                  - name: mail
                    counts: {scheduled: 0, available: 1, executing: 0, retryable: 0, completed: 0, cancelled: 0, discarded: 0}
                    oldest_available_ms: 1797740008014
                cursor: null
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/QueueInList'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: importQueues
      tags: [queues]
      summary: Import queues from another cluster
      description: An existing queue or schedule with the same name is updated.
      parameters:
        - {name: import, in: query, required: true, example: 'true', schema: {const: true}}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/x-ndjson:
            schema: {type: object, required: [name], description: A queue in the format that `GET` returns. Unknown keys are ignored}
            example: |
              {"name": "mail", "paused": false, "executing_max": 8}
      responses:
        '200':
          description: All lines were stored
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MadeLines'}
              example: {new: 1, exists: 0, refused: 0, ended: 0, errors: []}
        '207':
          description: Some lines were rejected, and the others were stored
          content:
            application/json: {schema: {$ref: '#/components/schemas/MadeLines'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/pause:
    post:
      operationId: pauseQueues
      tags: [queues]
      summary: Pause queues
      description: |
        The whole request must finish within `timeout_ms`. If it times out, the error reports how many queues were changed. Send the
        same request again to finish.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/QueuesToPause'}
      responses:
        '200': {$ref: '#/components/responses/QueuesDone'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/resume:
    post:
      operationId: resumeQueues
      tags: [queues]
      summary: Resume queues
      description: |
        The whole request must finish within `timeout_ms`. If it times out, the error reports how many queues were changed. Send the
        same request again to finish.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/QueueNames'}
      responses:
        '200': {$ref: '#/components/responses/QueuesDone'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/{name}:
    parameters: [{$ref: '#/components/parameters/QueueName'}]
    get:
      operationId: showQueue
      tags: [queues]
      summary: Get a queue with its job counts and settings
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200': {$ref: '#/components/responses/Queue'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      operationId: setQueue
      tags: [queues]
      summary: Update the settings of a queue
      description: Omitted settings are unchanged, and `null` restores a setting's default. The queue is created if it does not exist.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QueueSettings', unevaluatedProperties: false}
            example: {executing_max: 8, rate_count: 100, rate_period_ms: 1000}
      responses:
        '200':
          description: The current state of the queue
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
              example:
                {name: mail, counts: {scheduled: 0, available: 1, executing: 0, retryable: 0, completed: 0, cancelled: 0, discarded: 0},
                 oldest_available_ms: 1797740008014, paused: false, executing_max: 8, rate_count: 100, rate_period_ms: 1000,
                 rate_left: 100, lease_ms: 0, max_attempts: 0, backoff: quadratic, backoff_base_ms: 0, backoff_cap_ms: 0,
                 jitter_percent: 0, completed_ms: 0, completed_count: 0, cancelled_ms: 0, cancelled_count: 0, discarded_ms: 0,
                 discarded_count: 0}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteQueue
      tags: [queues]
      summary: Delete an empty queue and its settings
      description: If the queue has any jobs, including finished ones, the response is 409 `not_empty`.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/{name}/pause:
    parameters: [{$ref: '#/components/parameters/QueueName'}]
    post:
      operationId: pauseQueue
      tags: [queues]
      summary: Pause a queue
      description: Workers cannot claim jobs from a paused queue. Running jobs continue, and the queue still accepts new jobs.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Pause'}
      responses:
        '200':
          description: The current state of the queue
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Queue'}
              example:
                {name: mail, counts: {scheduled: 0, available: 1, executing: 0, retryable: 0, completed: 0, cancelled: 0, discarded: 0},
                 oldest_available_ms: 1797740008014, paused: true, executing_max: 0, rate_count: 0, rate_period_ms: 0, rate_left: null,
                 lease_ms: 0, max_attempts: 0, backoff: quadratic, backoff_base_ms: 0, backoff_cap_ms: 0, jitter_percent: 0,
                 completed_ms: 0, completed_count: 0, cancelled_ms: 0, cancelled_count: 0, discarded_ms: 0, discarded_count: 0}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/{name}/resume:
    parameters: [{$ref: '#/components/parameters/QueueName'}]
    post:
      operationId: resumeQueue
      tags: [queues]
      summary: Resume a queue
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200': {$ref: '#/components/responses/Queue'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/{name}/groups:
    parameters: [{$ref: '#/components/parameters/QueueName'}]
    get:
      operationId: listGroups
      tags: [queues]
      summary: List the groups of a queue, and why each group waits
      description: A group is listed while it has a job that is due or executing, or an ordered job that has started and not finished.
      parameters:
        - {name: group, in: query, description: Only the group with this key, schema: {type: string}}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page of groups, oldest first. With `Accept: application/x-ndjson`, all groups, one per line'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [groups, total, ready, blocked, cursor]
                properties:
                  groups: {type: array, items: {$ref: '#/components/schemas/Group'}}
                  total: {type: integer, format: int64, description: The number of groups in the queue}
                  ready: {type: integer, format: int64, description: The number of groups whose first job may start}
                  blocked: {type: integer, format: int64, description: The number of groups whose jobs wait because of a rule}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example: {groups: [], total: 0, ready: 0, blocked: 0, cursor: null}
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/Group'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/queues/{name}/groups/resume:
    parameters: [{$ref: '#/components/parameters/QueueName'}]
    post:
      operationId: resumeGroup
      tags: [queues]
      summary: End the throttle of a group
      description: The request also succeeds if the group has no throttle. The job that asked for the throttle keeps its own delay.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [group]
              properties:
                group: {type: string, description: The key of the group}
            example: {group: tenant-17}
      responses:
        '200':
          description: The group has no throttle
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [resumed]
                properties:
                  resumed: {type: boolean, const: true}
              example: {resumed: true}
        default: {$ref: '#/components/responses/Problem'}

  /v1/queues/{name}/groups/largest:
    parameters: [{$ref: '#/components/parameters/QueueName'}]
    get:
      operationId: listLargestGroups
      tags: [queues]
      summary: List the groups with the most due jobs
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {name: run_ms, in: query, description: The time limit of the scan, schema: {type: integer, minimum: 0, maximum: 5000, default: 5000}}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The largest groups, largest first
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [groups, total, ready, blocked, scanned, whole]
                properties:
                  groups: {type: array, items: {$ref: '#/components/schemas/Group'}}
                  total: {type: integer, format: int64, description: The number of groups in the queue}
                  ready: {type: integer, format: int64, description: The number of groups whose first job may start}
                  blocked: {type: integer, format: int64, description: The number of groups whose jobs wait because of a rule}
                  scanned: {type: integer, format: int64, description: 'The number of groups that were compared, starting with the oldest'}
                  whole: {type: boolean, description: 'False if the scan timed out, so a larger group may be missing'}
              example: {groups: [], total: 0, ready: 0, blocked: 0, scanned: 0, whole: true}
        default: {$ref: '#/components/responses/Problem'}

  /v1/causes:
    get:
      operationId: listCauses
      tags: [queues]
      summary: Explain why the oldest due job of each queue waits
      parameters:
        - {name: unknown_tasks, in: query, schema: {type: boolean},
          description: 'Reports instead one job of the queue with the cause `unknown_task`, if there is one'}
        - {name: queue, in: query, description: Only this queue, example: mail, schema: {type: string}}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page of queues, by name. With `Accept: application/x-ndjson`, all queues, one per line'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [causes, cursor]
                properties:
                  causes: {type: array, items: {$ref: '#/components/schemas/Cause'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example: {causes: [{queue: mail, cause: paused, message: The queue is paused.}], cursor: null}
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/Cause'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/sessions:
    get:
      operationId: listSessions
      tags: [sessions]
      summary: List worker sessions
      description: |
        Jobs claimed over HTTP without a session belong to sessions that the node opens. Those sessions are named `http`.
        An expired session is not listed, even if it still holds leases.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page of sessions, oldest first. With `Accept: application/x-ndjson`, all sessions, one per line'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [sessions, cursor]
                properties:
                  sessions: {type: array, items: {$ref: '#/components/schemas/Session'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                sessions:
                  - {id: 0a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c, number: 4, name: mailer, host: web3, pid: 4711, ttl_ms: 60000, jobs: 0,
                     opened_at_ms: 1797740008014, wish: null}
                cursor: null
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/Session'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/queues:
    get:
      operationId: listSessionQueues
      tags: [sessions]
      summary: List the queues that each session claims from
      description: |
        Returns one row for each open session and each queue that the session has claimed from, in no particular order. The leader
        keeps this list in memory, so the list starts empty after a failover. A busy worker reappears with its next claim. A page may
        be empty and still have a cursor. Requires the `monitor` permission on all queues.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: One page of rows
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [queues, complete, cursor]
                properties:
                  queues:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [session, queue, idle_ms]
                      properties:
                        session: {$ref: '#/components/schemas/Id'}
                        queue: {type: string}
                        idle_ms: {type: integer, format: int64,
                          description: 'The time since the session''s last claim on this queue ended, or 0 while a claim is waiting'}
                  complete:
                    type: boolean
                    description: |
                      False if recent claims may be missing. This happens during a leader's first 5 seconds, and when the list reaches its
                      limit of 65,536 rows.
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                queues: [{session: 0a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c, queue: mail, idle_ms: 0}]
                complete: true
                cursor: null
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    put:
      operationId: openSession
      tags: [sessions]
      summary: Open a session
      description: |
        You choose the session id. A session gives a long-running worker three benefits. If the response to a claim is lost, the
        worker can recover the claimed jobs. One heartbeat renews all of the worker's leases. The worker's jobs are requeued as soon as
        the session ends.

        The session expires if no request refers to it for `ttl_ms`. While it still holds leases, any request revives it. Otherwise,
        claims return 409 `session`, and you must open the session again.

        Repeating this request renews the session. If the response's `number` changes, the previous session had ended.
      parameters: [{$ref: '#/components/parameters/Timeout'}, {$ref: '#/components/parameters/Process'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, description: A name to show to operators. `name` and `host` are limited to 64 bytes each}
                host: {type: string}
                pid: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
                ttl_ms: {type: integer, minimum: 2000, maximum: 86400000, description: 'Default: 60000'}
                tasks:
                  type: array
                  items: {type: string}
                  description: >-
                    Replaces the session's tasks. Its claims then skip the ungrouped jobs of other tasks. The session takes all tasks
                    if the list is empty, or has more than 10,000 names or 1 MiB
            example: {name: mailer, host: web3, pid: 4711}
      responses:
        '200':
          description: The session is open
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [number]
                properties:
                  number: {type: integer, format: int64, description: 'The session number, which identifies the session in job histories'}
                  wish: {$ref: '#/components/schemas/Wish'}
                  tasks:
                    type: integer
                    format: int32
                    description: >-
                      The number of declared tasks, if the request has `tasks`. Missing if the cluster cannot store them yet, because it
                      is full. The session then takes all tasks, so repeat the request later
              example: {number: 4, wish: null}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: endSession
      tags: [sessions]
      summary: End a session
      description: The session's jobs are requeued immediately. This does not count as an attempt.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200':
          description: The session has ended
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [released]
                properties: {released: {type: integer, format: int64, description: The number of requeued jobs}}
              example: {released: 0}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}/heartbeat:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    post:
      operationId: heartbeat
      tags: [sessions]
      summary: Renew the session and all its leases
      description: |
        Send at least three heartbeats per lease duration, based on your shortest lease. If a job is missing from the response, you
        have lost its lease and should stop working on it.

        Send one every 20 seconds even while idle. The response's `wish` holds any control request from an operator. `quiet` means stop
        claiming jobs, and `stop` means shut down gracefully, as on SIGTERM.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: All jobs that the session holds
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [jobs]
                properties:
                  jobs:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [id, token, cancel_requested]
                      properties:
                        id: {$ref: '#/components/schemas/Id'}
                        token: {$ref: '#/components/schemas/Token'}
                        cancel_requested:
                          {type: boolean,
                            description: 'A user asked to cancel the job. Either `fail` the job with `confirm_cancel`, or finish
                            it'}
                  wish: {$ref: '#/components/schemas/Wish'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', cancel_requested: false}], wish: null}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}/quiet:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    post:
      operationId: quietSession
      tags: [sessions]
      summary: Ask a worker to stop claiming jobs
      description: |
        The worker finishes its running jobs. It receives the request within 20 seconds, as `wish` in the response to a heartbeat.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The control request (`quiet` or `stop`) that now applies to the worker. It cannot be withdrawn
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [wish]
                properties: {wish: {$ref: '#/components/schemas/Wish'}}
              example: {wish: quiet}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}/stop:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    post:
      operationId: stopSession
      tags: [sessions]
      summary: Ask a worker to shut down gracefully
      description: |
        The worker shuts down as it does on SIGTERM. It finishes the jobs that it can within its grace period and releases the rest.
        The request is delivered in the same way as `quiet`.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The control request (`quiet` or `stop`) that now applies to the worker. It cannot be withdrawn
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [wish]
                properties: {wish: {$ref: '#/components/schemas/Wish'}}
              example: {wish: stop}
        default: {$ref: '#/components/responses/Problem'}

  /v1/schedules:
    get:
      operationId: listSchedules
      tags: [schedules]
      summary: List schedules
      parameters:
        - {$ref: '#/components/parameters/Whole'}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: |
            A page of schedules, sorted by name, without job arguments. With `Accept: application/x-ndjson`, all schedules, one per
            line
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [schedules, cursor]
                properties:
                  schedules: {type: array, items: {$ref: '#/components/schemas/Schedule'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                schedules:
                  - {name: nightly, cron: 30 2 * * *, zone: Europe/Berlin, missed: once, skip_overlap: false, paused: false,
                     due_at_ms: 1797816600000, jobs: 0, job: {worker: report, queue: reports, priority: 0, tags: []}, past: []}
                cursor: null
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/Schedule'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: importSchedules
      tags: [schedules]
      summary: Import schedules from another cluster
      description: An existing queue or schedule with the same name is updated.
      parameters:
        - {name: import, in: query, required: true, example: 'true', schema: {const: true}}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/x-ndjson:
            schema: {type: object, required: [name, cron, job],
              description: A schedule in the format that `GET` returns. Unknown keys are ignored}
            example: |
              {"name": "nightly", "cron": "30 2 * * *", "job": {"worker": "report"}}
      responses:
        '200':
          description: All lines were stored
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MadeLines'}
              example: {new: 1, exists: 0, refused: 0, ended: 0, errors: []}
        '207':
          description: Some lines were rejected, and the others were stored
          content:
            application/json: {schema: {$ref: '#/components/schemas/MadeLines'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/declare:
    post:
      operationId: declare
      tags: [schedules]
      summary: Apply an application's queue settings and schedules
      description: |
        Updates the queues, sets the schedules, and then deletes all other schedules under `prefix`. Paused queues and schedules stay
        paused. Each queue and schedule requires the same permissions as its own route, even in a dry run.

        The node first checks the values, permissions and limits of all changes, so an invalid request changes nothing. An outage, a
        full disk or a limit that is reached meanwhile can interrupt the changes, and the error then has `done: maybe`. Send the same
        request again to finish.

        Simultaneous declarations leave one of them, whole. The status is 409 if another client keeps undoing the changes.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                prefix: {type: string, pattern: '[._:/-]$', description: Starts the name of each schedule. Required with `schedules`}
                schedules:
                  description: The schedules by name, without the prefix. Required with `prefix`
                  type: object
                  maxProperties: 1000
                  additionalProperties:
                    {allOf: [{$ref: '#/components/schemas/ScheduleRule'}], required: [job],
                     properties: {job: {$ref: '#/components/schemas/LaterJob'}}, unevaluatedProperties: false}
                queues:
                  description: |
                    The settings by queue name. Omitted settings are unchanged, and `null` restores a default. `paused` is rejected,
                    and so is 0 for any setting except `jitter_percent`
                  type: object
                  maxProperties: 1000
                  additionalProperties: {$ref: '#/components/schemas/QueueSettings', unevaluatedProperties: false}
                dry: {type: boolean, description: Return the changes without applying them}
            example: {prefix: shop., schedules: {report: {cron: 0 6 * * *, job: {worker: report}}}, queues: {mail: {max_attempts: 3}}, dry: true}
      responses:
        '200':
          description: The queues and schedules that differed from the declaration
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [changes]
                properties:
                  changes:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [kind, name, action]
                      properties:
                        kind: {type: string, enum: [queue, schedule]}
                        name: {type: string}
                        action: {type: string, enum: [created, changed, deleted]}
              example: {changes: [{kind: queue, name: mail, action: changed}, {kind: schedule, name: shop.report, action: created}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/schedules/{name}:
    parameters: [{$ref: '#/components/parameters/ScheduleName'}]
    get:
      operationId: showSchedule
      tags: [schedules]
      summary: Get a schedule with its job and its last 16 occurrences
      parameters:
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The schedule
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Schedule'}
              example:
                {name: nightly, cron: 30 2 * * *, zone: Europe/Berlin, missed: once, skip_overlap: false, paused: false,
                 due_at_ms: 1797816600000, jobs: 0, job: {worker: report, queue: reports, priority: 0, tags: [], args: {of: yesterday}},
                 past: [], revision: 1}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: setSchedule
      tags: [schedules]
      summary: Create or update a schedule
      description: This request is idempotent. With `dry`, nothing is stored, and the response lists the next ten occurrences.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              allOf: [{$ref: '#/components/schemas/ScheduleRule'}]
              unevaluatedProperties: false
              properties:
                job: {$ref: '#/components/schemas/LaterJob', description: Required unless `dry` is true}
                revision:
                  type: integer
                  format: int64
                  description: |
                    The revision that the schedule must have, or 0 if it must not exist. Otherwise a change gets 409 `conflict`
                dry: {type: boolean}
            example: {cron: 30 2 * * *, zone: Europe/Berlin, job: {worker: report, queue: reports, args: {of: today}}}
      responses:
        '200':
          description: The schedule was updated, or already had these settings. For a dry run, the next occurrences
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ScheduleSetOrPreview'}
              example: {name: nightly, outcome: changed, revision: 2}
        '201':
          description: The schedule was created
          content:
            application/json: {schema: {$ref: '#/components/schemas/ScheduleSetOrPreview'}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteSchedule
      tags: [schedules]
      summary: Delete a schedule
      description: Jobs that the schedule has already created are kept.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/schedules/{name}/pause:
    parameters: [{$ref: '#/components/parameters/ScheduleName'}]
    post:
      operationId: pauseSchedule
      tags: [schedules]
      summary: Pause a schedule
      description: A paused schedule creates no jobs, and does not catch up when it is resumed.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200': {$ref: '#/components/responses/ScheduleSet'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/schedules/{name}/resume:
    parameters: [{$ref: '#/components/parameters/ScheduleName'}]
    post:
      operationId: resumeSchedule
      tags: [schedules]
      summary: Resume a schedule
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The schedule was updated, or already had these settings
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ScheduleSet'}
              example: {name: nightly, outcome: same, revision: 1}
        default: {$ref: '#/components/responses/Problem'}
  /v1/schedules/{name}/run:
    parameters: [{$ref: '#/components/parameters/ScheduleName'}]
    post:
      operationId: runSchedule
      tags: [schedules]
      summary: Run a schedule now
      description: |
        Creates the schedule's job immediately, even if the schedule is paused. Give the job an `id` or an `Idempotency-Key` to make
        the request idempotent.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {id: {$ref: '#/components/schemas/Id'}}
            example: {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e}
      responses:
        '200':
          description: The job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e, state: available}
        default: {$ref: '#/components/responses/Problem'}

  /v1/batches:
    get:
      operationId: listBatches
      tags: [batches]
      summary: List batches
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: |
            A page of batches, newest first, without job arguments. With `Accept: application/x-ndjson`, all batches, one per line
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [batches, cursor]
                properties:
                  batches: {type: array, items: {$ref: '#/components/schemas/Batch'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                batches:
                  - {id: 5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c, state: open, note: import of May, members: 0, completed: 0, cancelled: 0,
                     discarded: 0, need: 0, opened_at_ms: 1797740008014, failed: []}
                cursor: null
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/Batch'}
        default: {$ref: '#/components/responses/Problem'}
    post:
      operationId: openBatch
      tags: [batches]
      summary: Open a batch
      description: |
        To add a job to a batch, set the job's `batch` key when you enqueue it. When the batch is closed and all its members have
        finished, the cluster creates the callback job (`job`) exactly once. Give the batch an `id` or an `Idempotency-Key` to make
        the request idempotent.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Lease'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                id: {$ref: '#/components/schemas/Id'}
                note: {type: string, description: A human-readable note of up to 255 bytes}
                need: {type: integer, format: int64, minimum: 0,
                  description: 'The number of members that must complete for the batch to succeed. An inner batch and its callback job count as one. The default, 0, means all members'}
                when:
                  type: string
                  enum: [ended, succeeded, failed]
                  description: |
                    The batch outcome that runs the callback job. The default is `succeeded`, with which a failed batch stores the
                    job as cancelled until retries make the batch succeed
                if_failed:
                  type: string
                  enum: [end, wait]
                  description: |
                    What happens when all members have finished but too few have completed. With `end`, the batch fails. With
                    `wait`, the batch stays closed until the failed members are retried successfully, and fails if they are removed.
                    Default: `end`
                job: {$ref: '#/components/schemas/LaterJob'}
                outer: {$ref: '#/components/schemas/Id', description: The parent batch. Batches can be nested up to 8 levels deep}
                member: {$ref: '#/components/schemas/Id',
                  description: 'The id of the running job that opens this batch. Needed if the parent batch is closed, and the job must be a member of it'}
                member_token: {$ref: '#/components/schemas/Token'}
            example: {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e, note: import of June}
      responses:
        '201':
          description: The batch was opened. A retry returns the batch's current state
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Batch'}
              example:
                {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e, state: open, note: import of June, members: 0, completed: 0, cancelled: 0,
                 discarded: 0, need: 0, opened_at_ms: 1797740008014, failed: []}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batches/{id}:
    parameters: [{$ref: '#/components/parameters/BatchId'}]
    get:
      operationId: showBatch
      tags: [batches]
      summary: Get a batch with its job counts
      description: |
        With `wait_ms`, the node responds when the batch has finished or the wait has elapsed. The `enqueue` permission suffices, but
        does not show the callback job's contents.
      parameters:
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The batch
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Batch'}
              example:
                {id: 5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c, state: open, note: import of May, members: 0, completed: 0, cancelled: 0,
                 discarded: 0, need: 0, opened_at_ms: 1797740008014, failed: []}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteBatch
      tags: [batches]
      summary: Delete a finished batch
      description: The batch's jobs are kept.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batches/{id}/results:
    parameters: [{$ref: '#/components/parameters/BatchId'}]
    get:
      operationId: listBatchResults
      tags: [batches]
      summary: List the members of a batch, with their arguments and results
      description: |
        Each member appears once, in enqueue order. Reruns and permissions apply as in `GET /v1/jobs/{id}/before`.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page of members
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Before'}
              example:
                kind: batch
                gone: 0
                batch: {id: 5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c, state: open, note: import of May, members: 0, completed: 0, cancelled: 0,
                        discarded: 0, need: 0, opened_at_ms: 1797740008014, failed: []}
                jobs: []
                cursor: null
        default: {$ref: '#/components/responses/Problem'}
  /v1/batches/{id}/membership:
    parameters: [{$ref: '#/components/parameters/BatchId'}]
    post:
      operationId: checkBatchMembership
      tags: [batches]
      summary: Check which jobs a batch has
      description: A producer that finds its batch closed uses this request to verify that an earlier attempt has added the same jobs.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [jobs]
              properties:
                jobs: {type: array, minItems: 1, maxItems: 1000, items: {$ref: '#/components/schemas/Id'}}
            example: {jobs: [7f2c4acf5e77819aa5e025f250779b6a]}
      responses:
        '200':
          description: The jobs that the batch does not have
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [missing, removed, skipped]
                properties:
                  missing: {type: array, items: {type: integer, format: int32}, description: 'Their indexes in `jobs`, starting at 0'}
                  removed: {type: integer, format: int64, description: The number of removed members. Their ids count as missing}
                  skipped: {type: boolean, description: Whether the batch may have skipped any missing job with a unique key as a duplicate}
              example: {missing: [0], removed: 0, skipped: false}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batches/{id}/close:
    parameters: [{$ref: '#/components/parameters/BatchId'}]
    post:
      operationId: closeBatch
      tags: [batches]
      summary: Close a batch
      description: After a batch is closed, only its running members can add jobs to it.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The current state of the batch
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Batch'}
              example:
                {id: 5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c, state: succeeded, note: import of May, members: 0, completed: 0, cancelled: 0,
                 discarded: 0, need: 0, opened_at_ms: 1797740008014, closed_at_ms: 1797740013014, ended_at_ms: 1797740013014, failed: []}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batches/{id}/cancel:
    parameters: [{$ref: '#/components/parameters/BatchId'}]
    post:
      operationId: cancelBatch
      tags: [batches]
      summary: Cancel a batch
      description: |
        The batch stops accepting jobs and fails, and its callback job is not created. Unfinished members are cancelled, and the
        workers of running members are asked to stop. Nested batches are cancelled too. A failed batch with `may_reopen` becomes final,
        and its stopped jobs are given up.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The current state of the batch
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Batch'}
              example:
                {id: 5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c, state: failed, note: import of May, members: 0, completed: 0, cancelled: 0,
                 discarded: 0, need: 4294967295, opened_at_ms: 1797740008014, closed_at_ms: 1797740013014, ended_at_ms: 1797740013014,
                 failed: []}
        default: {$ref: '#/components/responses/Problem'}

  /v1/events:
    get:
      operationId: listEvents
      tags: [cluster]
      summary: List or stream job events
      description: |
        Pass the previous page's `cursor` to receive every event at least once, even across a failover. The cluster retains the last
        262,144 events. If events after your cursor have been dropped, the response sets `behind` and starts with the oldest
        retained event.

        With `Accept: text/event-stream`, events are streamed as Server-Sent Events. Each event is named after its `event` value,
        with underscores instead of spaces. Each event's id is a cursor, so a browser resumes automatically after a disconnect. The
        stream starts even if there is no leader. After a permanent error, such as a revoked access token, the stream ends with a
        `refused` event whose data describes the problem.
      parameters:
        - name: cursor
          in: query
          description: 'The cursor of the previous page, or `now` for new events only. Default: all retained events'
          schema: {type: string}
        - {name: queue, in: query, schema: {type: string}}
        - {name: state, in: query, description: Only events that move a job into this state, schema: {$ref: '#/components/schemas/State'}}
        - {name: job, in: query, example: 7f2c4acf5e77819aa5e025f250779b6a, schema: {$ref: '#/components/schemas/Id'}}
        - {name: limit, in: query, example: '1', schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page of events, oldest first
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [events, cursor]
                properties:
                  events: {type: array, items: {$ref: '#/components/schemas/Event'}}
                  cursor: {type: string}
                  behind: {type: boolean, description: Some events after your cursor are no longer retained}
              example:
                events:
                  - {seq: '1', at_ms: 1797740008014, job: 7f2c4acf5e77819aa5e025f250779b6a, queue: mail, event: enqueued, to: available}
                cursor: '1'
            text/event-stream: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/users:
    get:
      operationId: listUsers
      tags: [users]
      summary: List users with their permissions and access tokens
      description: |
        Without the `cluster` permission, you see only your own user. The user `anonymous` always exists, and represents requests
        without an access token.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page of results, sorted by name. With `Accept: application/x-ndjson`, all results, one per line'
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [users, cursor]
                properties:
                  users: {type: array, items: {$ref: '#/components/schemas/User'}}
                  cursor: {$ref: '#/components/schemas/Cursor'}
              example:
                users:
                  - {name: anonymous, rights: [cluster], tokens: []}
                  - {name: ci, rights: ['enqueue:build.*'], tokens: []}
                cursor: null
            application/x-ndjson:
              schema: {$ref: '#/components/schemas/User'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/users/{name}:
    parameters: [{$ref: '#/components/parameters/UserName'}]
    get:
      operationId: showUser
      tags: [users]
      summary: Get a user with their permissions and access tokens
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The user
          content:
            application/json:
              schema: {$ref: '#/components/schemas/User'}
              example: {name: ci, rights: ['enqueue:build.*'], tokens: []}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: setUser
      tags: [users]
      summary: Create a user or replace their permissions
      description: |
        `rights` replaces all of the user's permissions. If the permissions change, the cluster closes the user's connections, which
        ends any requests waiting on them.

        The first user ends anonymous access, so an anonymous client must give that user the `cluster` permission and a `hash`.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [rights]
              properties:
                rights: {$ref: '#/components/schemas/Rights'}
                hash: {type: string, pattern: '^[0-9a-f]{64}$', description: 'Also adds this access token, which never expires; see `addToken`'}
            example: {rights: ['enqueue,claim:mail.*', 'inspect:*']}
      responses:
        '200':
          description: The user was updated, or already had these permissions
          content:
            application/json:
              schema: {$ref: '#/components/schemas/UserSet'}
              example: {name: ci, outcome: changed}
        '201':
          description: The user was created
          content:
            application/json: {schema: {$ref: '#/components/schemas/UserSet'}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteUser
      tags: [users]
      summary: Delete a user and their access tokens
      description: Jobs and schedules that the user created are kept.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/users/{name}/tokens:
    parameters: [{$ref: '#/components/parameters/UserName'}]
    post:
      operationId: addToken
      tags: [users]
      summary: Add an access token to a user
      description: |
        Generate the access token where you will use it, and send only its hash. The hash cannot be used to authenticate.
        `kathikon user token` does this for you. To do the same in a shell:

            token=kth_$(openssl rand -hex 32)
            half=$(printf %s6b617468696b6f6e "$token" | sha256sum)
            hash=$(printf %s "${half%% *}" | sha256sum)
            curl --json "{\"hash\":\"${hash%% *}\"}" localhost:7680/v1/users/ci/tokens

        A user can have four access tokens. A fifth token is accepted only if one of the four has expired, and replaces that token. This
        request is idempotent. A revoked access token is rejected with 409.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [hash]
              properties:
                hash: {type: string, pattern: '^[0-9a-f]{64}$'}
                expires_at_ms: {$ref: '#/components/schemas/Time',
                  description: 'When the access token expires. Without this key or `expires_in_ms`, the token never expires'}
                expires_in_ms: {type: integer, format: int64, minimum: 1, description: 'The access token''s lifetime, counted from now'}
            example: {hash: 3cf2af6792d3f193a23b04f66d59a329f5e1b3aef37f6e2dd9994d94297e7859}
      responses:
        '200':
          description: The user already had this access token
          content:
            application/json: {schema: {$ref: '#/components/schemas/TokenAdded'}}
        '201':
          description: The access token was added and is now valid
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TokenAdded'}
              example: {id: 3cf2af67, outcome: created}
        default: {$ref: '#/components/responses/Problem'}
  /v1/users/{name}/tokens/{id}:
    parameters:
      - {$ref: '#/components/parameters/UserName'}
      - {name: id, in: path, required: true, example: 3cf2af67, schema: {$ref: '#/components/schemas/TokenId'}}
    delete:
      operationId: deleteToken
      tags: [users]
      summary: Revoke an access token
      description: Connections that use the access token are closed immediately.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/whoami:
    get:
      operationId: whoami
      tags: [users]
      summary: Get the current user and their permissions
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The user
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Self'}
              example: {name: anonymous, rights: [cluster], token: null}
        default: {$ref: '#/components/responses/Problem'}
  /v1/login:
    post:
      operationId: login
      tags: [users]
      summary: Start a browser session
      description: |
        The response sets a cookie and contains a `session` value. Later requests need both. The browser sends the cookie, and the
        page sends `session` in the `Kathikon-Session` header.

        The browser deletes the cookie 30 minutes after the last request with a `Kathikon-Act` header, which marks a user action.
        The node does not enforce this timeout, so a copy of both values works for as long as the access token does. Other clients
        do not need a session, because they send the access token with each request.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [token]
              properties: {token: {type: string, maxLength: 512}}
            example: {token: kth_000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f}
      responses:
        '200':
          description: The user
          headers:
            Set-Cookie: {description: '`kathikon`, or `__Host-kathikon` with TLS', schema: {type: string}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Self'}
              example:
                {name: ci, rights: ['enqueue:build.*'], token: {id: 3cf2af67, created_at_ms: 1797740008014, expires_at_ms: null},
                 session: 6b1f03d2}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: logout
      tags: [users]
      summary: End a browser session
      description: |
        Deletes the session cookie in this browser. Nodes store nothing about a session, so a copy of the cookie and the `session`
        value works until the access token expires or is revoked.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/history:
    get:
      operationId: showHistory
      tags: [cluster]
      summary: Get statistics for the last hour or up to two days
      description: |
        Each node records statistics separately. After a restart, a node's statistics cover only the entries that it replays from
        its log.

        Without `queue` or `worker`, the statistics cover all jobs. The response then also lists the 20 queues whose next job has
        waited longest, and the busiest queues and tasks of the last `recent_ms`. A node keeps separate statistics only for the busiest
        queues and tasks, so the arrays are empty if you filter by any other.

        If you may monitor only some queues, the totals cover only the busiest of those queues, and there are no statistics by task.
        Without the `inspect` permission, each `error` is null.
      parameters:
        - {name: queue, in: query, description: Only this queue, schema: {$ref: '#/components/schemas/QueueName'}}
        - {name: worker, in: query, description: Only this task, schema: {type: string, maxLength: 255}}
        - name: span_ms
          in: query
          description: The time span to return. Steps are 10 seconds for spans up to an hour, and 5 minutes for longer spans
          schema: {type: integer, minimum: 1, maximum: 172800000, default: 3600000}
        - {name: stale, in: query,
          description: 'Has no effect, because the response always comes from this node''s local state', schema: {type: boolean}}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: One array per statistic, with one value for each time step, oldest first
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
              example:
                {from_ms: 1797740000000, step_ms: 10000, enqueued: [0, 12], started: [0, 10], completed: [0, 7], failed: [0, 2],
                 cancelled: [0, 0], discarded: [0, 1], available: [0, 2], executing: [0, 1], oldest_ms: [0, 4000],
                 waited_p50_ms: [null, 3], waited_p99_ms: [null, 16], took_p50_ms: [null, 900], took_p99_ms: [null, 2048],
                 recent_ms: 300000, waiting_longest: [{queue: mail, since_at_ms: 1797740008014, available: 2}],
                 queues: [{queue: mail, enqueued: 12, started: 10, completed: 7, failed: 2, cancelled: 0, discarded: 1,
                           error: {at_ms: 1797740008014, reason: 'SMTP: 451 try again later'}}],
                 workers: [{worker: mail.send, enqueued: 12, started: 10, completed: 7, failed: 2, cancelled: 0, discarded: 1,
                            error: {at_ms: 1797740008014, reason: 'SMTP: 451 try again later'}}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/tasks:
    get:
      operationId: listTasks
      tags: [cluster]
      summary: Get the runs, failures and run times of each task
      description: |
        A run is an attempt that has completed or failed. The figures come from this node's memory, and cover only the queues that
        you may monitor.
      parameters:
        - {name: queue, in: query, description: Only the runs in this queue, schema: {type: string, maxLength: 128}}
        - {name: worker, in: query, description: 'Only this task, with its `steps`', schema: {type: string, maxLength: 255}}
        - name: period_ms
          in: query
          description: |
            Rounded up to steps, of which the last is still in progress. A step is a minute, or an hour if the period is longer than an hour
          schema: {type: integer, minimum: 60000, maximum: 86400000, default: 3600000}
        - {name: stale, in: query, description: Has no effect, schema: {type: boolean}}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The tasks of the last two days, sorted by name
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Tasks'}
              example:
                {from_ms: 1797736440000, until_ms: 1797740008014, known_ms: 1797700000000, period_ms: 3600000, step_ms: 60000,
                 tasks_max: 400, complete: true, steps: [],
                 tasks: [{worker: mail.send, current: {runs: 90, failed: 2, p50_ms: 310, p99_ms: 900},
                          previous: {runs: 0, failed: 0, p50_ms: null, p99_ms: null}, usual_ms: 300, slow_ms: null}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster:
    get:
      operationId: showCluster
      tags: [cluster]
      summary: Get the job counts and nodes of the cluster
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The cluster
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cluster'}
              example:
                {counts: {scheduled: 0, available: 1, executing: 0, retryable: 0, completed: 0, cancelled: 0, discarded: 0}, queues: 1,
                 sessions: 1, tombstones: 0, enqueued: 1, completed_total: 0, failed_total: 0, expired_total: 0, applied_index: 17,
                 wall_ms: 1797740008014, state_bytes: 4711, level: 11, level_known: 11,
                 nodes: [{id: 1, role: voter, leader: true, self: true, connected: true, state: leader, term: 1, last_index: 17,
                          applied_index: 17, lag_ms: 0, peer_address: '127.0.0.1:7700', client_address: '127.0.0.1:7600',
                          vitals: {age_ms: 1200, version: 0.12.0, start_at_ms: 1797740000000, applied_index: 17,
                                   disk_free_bytes: 50000000000, disk_bytes: 100000000000, memory_bytes: 90000000, state_bytes: 4711,
                                   cpu_percent: 3, log_write_p99_us: 2000}}],
                 groups: [{leader: 1}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/usage:
    get:
      operationId: showUsage
      tags: [cluster]
      summary: Get the cluster's limits, what fills them, and the evictions
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: The usage
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Usage'}
              example:
                {limits: {state_max: {max: 1073741824, used: 1768, needed: 1268, kinds: {history: 500, unfinished: 500, queues: 768}},
                          payload_max: {max: 10737418240, used: 0, needed: 0, kinds: {history: 0, unfinished: 0}},
                          jobs: {max: 20000000, used: 2, needed: 1, kinds: {history: 1, unfinished: 1}},
                          batches: {max: 100000, used: 0, needed: 0, kinds: {finished_batches: 0, unfinished_batches: 0}},
                          queues: {max: 1000000, used: 1, needed: 1, kinds: {queues: 1}},
                          disk: {max: null, used: 0, needed: 0, kinds: {history: 0, unfinished: 0}}},
                 evicted_jobs: 0, evicted_pinned_jobs: 0, evicted_batches: 0, history_since_ms: null, open_batches: 0,
                 oldest_open_batch_ms: null}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/backup:
    get:
      operationId: backup
      tags: [cluster]
      summary: Download a backup of the whole state
      description: |
        The backup contains every write that was acknowledged before the request. Restore it with `kathikond --restore`. If an error
        occurs during the transfer, the node closes the connection before sending `Content-Length` bytes. A transfer that ends
        without an error is therefore complete. Arguments that are damaged on the node's disk count as an error.
        `timeout_ms` limits the time without progress, not the whole transfer.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {description: The backup file, content: {application/octet-stream: {example: KTHSNAP1}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/transfer:
    post:
      operationId: transfer
      tags: [cluster]
      summary: Transfer leadership to another node
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {node: {type: integer, format: int64, description: 'The id of the new leader. Default: any other node'}}
            example: {node: 1}
      responses:
        '200': {$ref: '#/components/responses/Same'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/snapshot:
    post:
      operationId: snapshot
      tags: [cluster]
      summary: Take a snapshot on the leader now
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/upgrade:
    post:
      operationId: upgrade
      tags: [cluster]
      summary: Enable the features of a new release
      description: |
        Raises the cluster's feature level at once, instead of an hour after all nodes run the new release. The request fails if a node
        is down, runs an older release or holds the level. The upgrade cannot be undone.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The previous and the current feature level
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [before, level]
                properties: {before: {type: integer, format: int32}, level: {type: integer, format: int32}}
              example: {before: 11, level: 11}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{id}:
    parameters: [{$ref: '#/components/parameters/NodeId'}]
    put:
      operationId: addNode
      tags: [cluster]
      summary: Add a node
      description: |
        The node first replicates all data and then becomes a voter. With `wait_ms`, the response is sent when the node has become a
        voter or the wait has elapsed.
      parameters:
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [address]
              properties: {address: {type: string, description: 'The node''s `listen_peer` address, as reachable from the other nodes'}}
            example: {address: '127.0.0.1:7702'}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      operationId: changeNode
      tags: [cluster]
      summary: Make a node a voter or a standby
      parameters:
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [role]
              properties: {role: {type: string, enum: [voter, standby]}}
            example: {role: standby}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: removeNode
      tags: [cluster]
      summary: Remove a node
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{id}/replace:
    parameters: [{$ref: '#/components/parameters/NodeId'}]
    post:
      operationId: replaceNode
      tags: [cluster]
      summary: Rejoin a node that has lost its data
      parameters:
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {address: {type: string, description: 'The new address, if it has changed'}}
            example: {address: '127.0.0.1:7702'}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}

  /v1:
    get:
      operationId: listRoutes
      tags: [node]
      summary: List all routes
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200':
          description: Methods, paths and their query parameters
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [routes]
                properties:
                  routes:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [method, path, arguments]
                      properties:
                        method: {type: string}
                        path: {type: string}
                        arguments: {type: string,
                          description: 'The query parameters, separated by spaces. Every route also accepts `timeout_ms`'}
              example: {routes: [{method: POST, path: /v1/jobs/claim, arguments: payloads}]}
        default: {$ref: '#/components/responses/Problem'}
  /:
    get:
      operationId: showDashboard
      tags: [node]
      summary: Open the dashboard in a browser
      responses:
        '200': {description: The dashboard's HTML page, content: {text/html: {schema: {type: string}, example: <!doctype html>}}}
        default: {$ref: '#/components/responses/Problem'}
  /ui/{file}:
    parameters: [{name: file, in: path, required: true, example: icon.svg, schema: {type: string}}]
    get:
      operationId: showDashboardFile
      tags: [node]
      summary: Get a static file of the dashboard
      responses:
        '200':
          description: The requested file
          content:
            image/svg+xml: {schema: {type: string}, example: <svg}
            text/css: {schema: {type: string}}
            text/javascript: {schema: {type: string}}
            text/html: {schema: {type: string}}
        default: {$ref: '#/components/responses/Problem'}
  /openapi.yaml:
    get:
      operationId: showDocument
      tags: [node]
      summary: Get this document
      responses:
        '200': {description: OpenAPI 3.1, content: {application/yaml: {schema: {type: string}, example: "openapi: 3.1.0\n"}}}
        default: {$ref: '#/components/responses/Problem'}
  /healthz:
    get:
      operationId: health
      tags: [node]
      summary: Check liveness
      description: Restart the process if this check fails.
      responses:
        '200': {description: The check passed, content: {text/plain: {schema: {type: string}, example: "ok\n"}}}
        '503': {description: 'The check failed, and the body gives the reason', content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /readyz:
    get:
      operationId: ready
      tags: [node]
      summary: Check readiness
      description: Send requests to another node while this check fails.
      parameters:
        - name: spare
          in: query
          description: |
            If `true`, the check also fails if stopping one more voter would cost the cluster its majority. Use this before you stop
            a node, and not for load balancing.
          schema: {type: boolean}
      responses:
        '200': {description: The check passed, content: {text/plain: {schema: {type: string}, example: "ready\n"}}}
        '503': {description: 'The check failed, and the body gives the reason', content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /metrics:
    get:
      operationId: metrics
      tags: [node]
      summary: Get Prometheus metrics
      parameters:
        - {name: brief, in: query, description: Omit the `kathikon_task_` series, schema: {type: boolean}}
      responses:
        '200':
          description: Metrics in the Prometheus text format
          content: {text/plain: {schema: {type: string}, example: "kathikon_is_leader 1\n"}}
        '503': {description: The node is not responding, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}

components:
  securitySchemes:
    accessToken: {type: http, scheme: bearer, description: A request without an access token has the permissions of `anonymous`}
  parameters:
    JobId:
      {name: id, in: path, required: true, example: 7f2c4acf5e77819aa5e025f250779b6a, schema: {$ref: '#/components/schemas/Id'}}
    SessionId:
      {name: id, in: path, required: true, example: 0a6a2c6c3f7b4f0e9b1d2c3e4f5a6b7c, schema: {$ref: '#/components/schemas/Id'}}
    BatchId:
      {name: id, in: path, required: true, example: 5c0e8a4b2d6f4f1a9c3b7e5d1f0a2b4c, schema: {$ref: '#/components/schemas/Id'}}
    QueueName: {name: name, in: path, required: true, example: mail, schema: {$ref: '#/components/schemas/QueueName'}}
    ScheduleName: {name: name, in: path, required: true, example: nightly, schema: {$ref: '#/components/schemas/QueueName'}}
    UserName: {name: name, in: path, required: true, example: ci, schema: {$ref: '#/components/schemas/UserName'}}
    NodeId: {name: id, in: path, required: true, example: '2', schema: {type: integer, format: int64, minimum: 1}}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        A string of up to 255 bytes that is unique to this request, such as an order number. The new object's id is derived from the
        key, so a retry refers to the same object. The id is the first 16 bytes of the key's SHA-256, formatted as a UUIDv8. An `id`
        in the body takes precedence.
      example: welcome-4711
      schema: {type: string}
    Process:
      name: Kathikon-Process
      in: header
      description: |
        A random id of 16 hexadecimal digits, which is the same for all sessions of a worker process. The
        cluster uses the id instead of `host` and `pid` to separate jobs that crash together. An invalid id is ignored.
      schema: {type: string}
    Lease:
      name: Kathikon-Lease
      in: header
      description: |
        The id and lease token of the running job that sends the request, separated by a colon. The header is the default for
        `member` and `member_token`, and also applies to NDJSON. A running job may exceed `state_max` and
        `payload_max` by 3/16, so that a full cluster can drain. An invalid lease is ignored.
      schema: {type: string}
    Timeout:
      name: timeout_ms
      in: query
      description: How long the node keeps trying, in addition to `wait_ms`, before it responds with 503 or 504
      schema: {type: integer, minimum: 0, maximum: 600000, default: 30000}
    Run:
      name: run_ms
      in: query
      description: |
        With `where` or `next`, how long the node works before it responds. The node may take longer, because it completes
        the changes that it has already started. With 0, a delete of unfinished jobs returns `next` before it changes any job
      schema: {type: integer, minimum: 0, maximum: 2000, default: 2000}
    Wait:
      name: wait_ms
      in: query
      description: How long the node may wait for a result before it responds (long polling). 30000 works with most proxies
      schema: {type: integer, minimum: 0, maximum: 600000, default: 0}
    Text:
      name: text
      in: query
      description: Only jobs that contain this text in their arguments (as sent), in `meta` or in the last error
      schema: {type: string, maxLength: 255}
    Error:
      name: error
      in: query
      description: Only jobs whose last error matches this `error` value from `GET /v1/jobs/errors`
      schema: {type: string, maxLength: 200}
    Deep:
      name: deep
      in: query
      description: |
        Matches `text` as the dashboard does. That implies `any_case`. It also covers the result, the
        checkpoint, the progress note and earlier errors, and ignores whitespace around JSON punctuation
      schema: {type: boolean}
    Since:
      name: since_ms
      in: query
      description: Only jobs whose last event was at or after this time
      schema: {$ref: '#/components/schemas/Time'}
    Until:
      name: until_ms
      in: query
      description: Only jobs whose last event was before this time
      schema: {$ref: '#/components/schemas/Time'}
    Whole:
      name: whole
      in: query
      description: |
        If `true`, each row is a full record, including payloads and settings. A page then has at most 32 rows
      schema: {type: boolean, default: false}
    Import:
      name: import
      in: query
      description: |
        If `true`, the lines were exported from another cluster with `whole=true`. Finished jobs are skipped by default. The other jobs
        are stored with their ids, attempts, errors and history. An attempt that was running counts as used. If that attempt was the
        job's last, or a cancel was requested, the job is imported as cancelled. Use `retry` to run such a job again.

        Without the `cluster` permission, the jobs are instead enqueued again with their remaining attempts and
        remaining time. A job that must be cancelled then requires the `manage` permission.

        A job from a cluster that this one replaced in a forced recovery is never enqueued again. It is merged if this cluster has
        recorded the time of the split and the user has the `cluster` permission, and is rejected otherwise
      schema: {type: boolean, default: false}
    Limit: {name: limit, in: query,
      description: The maximum number of rows per page, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    Cursor: {name: cursor, in: query, description: The cursor of the previous page, schema: {type: string}}
    Stale:
      name: stale
      in: query
      description: |
        If `true`, the node responds immediately from its local state, even without a leader. That state may be out of date. By
        default, the response reflects every write that finished before the request.
      schema: {type: boolean, default: false}
    Payloads:
      name: payloads
      in: query
      description: |
        With `text`, JSON payloads are returned as strings (`args_text` and so on), so that your JSON parser cannot round their
        numbers
      schema: {type: string, enum: [text]}

  requestBodies:
    Nothing:
      description: The body is optional
      content: {application/json: {schema: {type: object}}}
    Pause:
      description: The body is optional
      content:
        application/json:
          schema: {type: object, additionalProperties: false, properties: {reason: {$ref: '#/components/schemas/PauseReason'}}}
          example: {reason: the mail server moves}
    QueuesToPause:
      required: true
      content:
        application/json:
          schema:
            anyOf:
              - type: object
                additionalProperties: false
                required: [queues]
                properties: {queues: {type: array, items: {$ref: '#/components/schemas/QueueName'}},
                  reason: {$ref: '#/components/schemas/PauseReason'}}
              - type: object
                additionalProperties: false
                required: [where]
                properties: {where: {type: object, additionalProperties: false, description: '`{}` selects all queues'},
                  reason: {$ref: '#/components/schemas/PauseReason'}}
          example: {queues: [mail, reports], reason: the mail server moves}
    QueueNames:
      required: true
      content:
        application/json:
          schema:
            anyOf:
              - type: object
                additionalProperties: false
                required: [queues]
                properties: {queues: {type: array, items: {$ref: '#/components/schemas/QueueName'}}}
              - type: object
                additionalProperties: false
                required: [where]
                properties: {where: {type: object, additionalProperties: false, description: '`{}` selects all queues'}}
          example: {queues: [mail, reports]}

  responses:
    Problem:
      description: The request was rejected, or its outcome is unknown. See the table of errors in the introduction
      headers:
        Retry-After: {description: 'Seconds to wait before retrying. Sent with 503, 504 and 507', schema: {type: integer, format: int64}}
        Allow: {description: The methods that the path supports. Sent with 405, schema: {type: string}}
        WWW-Authenticate: {description: Always `Bearer`. Sent with 401, schema: {type: string}}
      content:
        application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
    SomeRefused:
      description: At least one job was rejected. The response has the result for each job
      content:
        application/json: {schema: {$ref: '#/components/schemas/MovedMany'}}
    Completed:
      description: The job has finished
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Moved'}
          example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: completed}
    Available:
      description: The new state of the job
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Moved'}
          example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, available_at_ms: 1797740008014}
    Executing:
      description: The job, whose lease you still hold
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Moved'}
          example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: executing, available_at_ms: 1797740008014}
    Queue:
      description: The current state of the queue
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Queue'}
          example:
            {name: mail, counts: {scheduled: 0, available: 1, executing: 0, retryable: 0, completed: 0, cancelled: 0, discarded: 0},
             oldest_available_ms: 1797740008014, paused: false, executing_max: 0, rate_count: 0, rate_period_ms: 0, rate_left: null,
             lease_ms: 0, max_attempts: 0, backoff: quadratic, backoff_base_ms: 0, backoff_cap_ms: 0, jitter_percent: 0,
             completed_ms: 0, completed_count: 0, cancelled_ms: 0, cancelled_count: 0, discarded_ms: 0, discarded_count: 0}
    Deleted:
      description: The resource was deleted
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [deleted]
            properties: {deleted: {type: boolean}}
          example: {deleted: true}
    ScheduleSet:
      description: The schedule was updated, or already had these settings
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ScheduleSet'}
          example: {name: nightly, outcome: changed, revision: 2}
    Changed:
      description: The change was applied
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Changed'}
          example: {changed: true}
    Same:
      description: The change was applied, either now or by an earlier request
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Changed'}
          example: {changed: false}
    QueuesDone:
      description: The number of queues that were changed
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [done]
            properties: {done: {type: integer, format: int64}}
          example: {done: 2}

  schemas:
    Id: {type: string, pattern: '^([0-9a-f]{32}|[0-9a-fA-F-]{36})$', description: 32 hex digits. Requests may also use a UUID with dashes}
    Token: {type: string, pattern: '^[0-9]+$', description: 'A lease token. Tokens increase with every claim, across all jobs'}
    Cursor:
      {type: [string, 'null'],
        description: 'The cursor for the next page, or `null` on the last page. A page can be short or empty and still have a
        cursor'}
    Time: {type: integer, format: int64, minimum: 0, maximum: 253402300799999, description: Milliseconds since the Unix epoch}
    QueueName: {type: string, pattern: '^[A-Za-z0-9._:/-]{1,128}$'}
    State: {type: string, enum: [scheduled, available, executing, retryable, completed, cancelled, discarded]}
    StateOrGone:
      type: string
      enum: [scheduled, available, executing, retryable, completed, cancelled, discarded, gone]
      description: '`gone` means that the job has finished and was removed'

    Trace:
      description: |
        A W3C `traceparent` that links the job to the producer's trace, optionally followed by a space and a `tracestate`. The
        cluster stores any text of up to 640 bytes without parsing it. If a retried request has a different trace, the first trace
        is kept
      type: string

    Options:
      description: Optional job settings
      allOf: [{$ref: '#/components/schemas/GroupRules'}]
      properties:
        tags: {type: array, maxItems: 16, items: {type: string, description: 1 to 64 bytes}}
        meta: {description: 'A payload of up to 4 KiB for your own use, stored with the job'}
        meta_text: {type: string}
        meta_base64: {type: string, contentEncoding: base64}
        unique_key:
          type: string
          description: |
            A key of up to 255 bytes. While a job holds this key, a new job of the same task with the same key gets 409 `duplicate`.
            The error's `holder` is the id of the existing job. Such a job is not stored, unless it is a batch's member that waits
            for a holder outside its batch. The error then has its id in `member`
        unique_until:
          description: |
            How long the job holds its unique key: until it is claimed (`start`), until it finishes (`done`), or for a fixed
            time, given in milliseconds or as a duration such as `10m`. Default: `done`
          oneOf: [{type: string, pattern: '^(start|done|[0-9]+ ?[a-z]+)$'}, {type: integer, format: int64, minimum: 1, maximum: 315360000000}]
        batch: {$ref: '#/components/schemas/Id'}
        after:
          description: The job's dependencies, which must complete before the job becomes available
          type: array
          maxItems: 64
          items: {$ref: '#/components/schemas/Id'}
        if_failed:
          description: |
            What this job does if a dependency is discarded or cancelled. The job can be cancelled, run anyway, or wait for the
            dependency to be retried. Default: `cancel`
          type: string
          enum: [cancel, run, wait]
        expires_at_ms:
          type: integer
          format: int64
          minimum: 1
          description: |
            No attempt starts at or after this time, and the job is then cancelled. A recurring job or a callback job cannot have
            this key
        expires_in_ms:
          type: integer
          format: int64
          minimum: 1
          maximum: 315360000000
          description: Like `expires_at_ms`, but counted from the enqueue. A stored job shows `expires_at_ms` instead
    GroupRules:
      type: object
      properties:
        group:
          type: string
          minLength: 1
          description: A key of up to 128 bytes, such as a tenant or an account. The groups of a queue take fair turns
        group_limit: {type: integer, minimum: 1, maximum: 65535,
          description: The job starts only while fewer than this many jobs of its group are executing}
        group_ordered:
          type: boolean
          description: |
            The job starts only while no job of its group is executing, and no other job of the group starts until this job has
            finished, even across retries. It cannot be combined with `group_limit`
        group_rate_count: {type: integer, minimum: 1, maximum: 1000000,
          description: The group starts at most this many jobs in each `group_rate_period_ms`}
        group_rate_period_ms: {type: integer, format: int64, minimum: 1, maximum: 2678400000}
    Cause:
      type: object
      additionalProperties: false
      description: |
        Has only `queue` if nothing waits and the job has no `link`. Only the leader knows the workers' queues, so a stale read reports `ready` for a job that
        waits for a worker.
      required: [queue]
      properties:
        queue: {type: string}
        cause: {type: string, description: 'A name such as `queue_rate` or `no_worker`. The monitoring guide lists them, and releases may add more'}
        message: {type: string, description: The cause as a sentence}
        dead_letter: {type: boolean, description: 'With `no_worker`, true if the job is a dead letter'}
        until_at_ms: {type: integer, format: int64, description: 'When the delay ends, the rate limit allows a start, or a lost worker''s lease expires'}
        job: {$ref: '#/components/schemas/Id', description: 'The job that must finish first, the job that has stopped or replaced this one or, with `unknown_tasks`, the job that waits'}
        batch: {$ref: '#/components/schemas/Id', description: The failed batch that has stopped this callback job}
    Group:
      description: A group with the rules of its first job
      allOf: [{$ref: '#/components/schemas/GroupRules'}]
      required: [group, waiting, executing, blocked_by]
      properties:
        waiting: {type: integer, format: int64, description: The number of jobs that are due and have not been claimed}
        executing: {type: integer, format: int64}
        blocked_by: {type: [string, 'null'], enum: [limit, order, rate, null], description: The rule that keeps the waiting jobs from starting}
        ready_in_ms: {type: integer, format: int64, description: The time until the rate limit lets the first job start}
        first_job: {$ref: '#/components/schemas/Id',
          description: 'The ordered job that has started and not finished, or else the job that starts next'}
      unevaluatedProperties: false
    NewJob:
      allOf: [{$ref: '#/components/schemas/Options'}]
      required: [worker]
      properties:
        worker: {type: string, description: 'The task name, which workers use to select a handler. Up to 255 bytes'}
        queue: {$ref: '#/components/schemas/QueueName', description: 'Default: `default`'}
        args: {description: 'The job''s arguments, a payload of up to 1 MiB'}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        id: {$ref: '#/components/schemas/Id'}
        priority: {type: integer, minimum: 0, maximum: 65535,
          description: 'Within a queue, jobs with a higher priority are claimed first. Default: 0'}
        max_attempts: {type: integer, minimum: 1, maximum: 65535, description: 'Default: the queue''s setting, or 20 (65,535 if ordered)'}
        lease_ms: {type: integer, minimum: 1000, maximum: 86400000, description: 'Default: the queue''s setting, or 30000'}
        schedule_at_ms: {$ref: '#/components/schemas/Time'}
        schedule_in_ms: {type: integer, format: int64, minimum: 0, maximum: 315360000000}
        unique_replace:
          {type: boolean,
            description: 'Run this job instead of the job that holds the unique key, if that holder is in the same queue. A holder with a
            timed key must not have started. If the holder is running or has a checkpoint, this job waits and then runs too. A replaced job
            is cancelled, unless a batch or a dependent waits for it, in which case it takes the outcome of this job.
            A job that was claimed and then retried manually gives up a `start` key instead, and both jobs run'}
        member: {$ref: '#/components/schemas/Id', description: 'The id of the running batch member that adds this job. Needed if `batch` is closed'}
        member_token: {$ref: '#/components/schemas/Token'}
        trace: {$ref: '#/components/schemas/Trace'}
      unevaluatedProperties: false
    Made:
      type: object
      additionalProperties: false
      required: [id, state, outcome]
      properties:
        id: {$ref: '#/components/schemas/Id',
          description: 'The id under which the job is stored. If another team uses the requested id, this is a scoped id'}
        state: {$ref: '#/components/schemas/StateOrGone'}
        outcome: {type: string, enum: [new, exists]}
    MadeOrLines: {oneOf: [{$ref: '#/components/schemas/Made'}, {$ref: '#/components/schemas/MadeLines'}]}
    MadeMany:
      type: object
      additionalProperties: false
      required: [jobs]
      properties:
        jobs:
          type: array
          items: {anyOf: [{$ref: '#/components/schemas/Made'}, {$ref: '#/components/schemas/Problem'}]}
    MadeLines:
      type: object
      additionalProperties: false
      required: [new, exists, refused, ended, errors]
      properties:
        new: {type: integer, format: int64}
        exists: {type: integer, format: int64, description: The number of jobs that an earlier request had already created with the same ids}
        refused: {type: integer, format: int64}
        ended: {type: integer, format: int64, description: The number of imported jobs that were skipped because they had already finished}
        cancelled:
          description: The first 1000 imported jobs that were stored as cancelled, for example because their last attempt was running
          type: array
          maxItems: 1000
          items: {$ref: '#/components/schemas/Id'}
        without_key:
          description: The first 1000 imported jobs that were stored without their unique key, because another job holds that key
          type: array
          maxItems: 1000
          items: {$ref: '#/components/schemas/Id'}
        ids:
          description: Up to 1000 lines whose job is stored under a scoped id, because another team uses the requested id. The key is
            omitted if there are none
          type: array
          maxItems: 1000
          items:
            type: object
            additionalProperties: false
            required: [line, id]
            properties:
              line: {type: integer, format: int64}
              id: {$ref: '#/components/schemas/Id'}
        errors:
          description: The errors of the first 1000 rejected lines
          type: array
          maxItems: 1000
          items: {$ref: '#/components/schemas/Problem'}

    ContentsHidden:
      description: |
        Present if the `operate` permission hides the job's arguments, metadata, result and progress note. Only a request with the
        header `Kathikon-Accept-Hidden: true` gets such jobs, or selects them with a filter
      type: boolean
    JobFacts:
      allOf: [{$ref: '#/components/schemas/Options'}]
      required: [id, state, queue, worker, priority, attempts, max_attempts, lease_ms, seq, cancel_requested, inserted_at_ms, tags,
                 errors, errors_dropped]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {$ref: '#/components/schemas/State'}
        queue: {$ref: '#/components/schemas/QueueName'}
        worker: {type: string}
        priority: {type: integer, format: int32}
        attempts: {type: integer, format: int32, description: The number of finished attempts}
        max_attempts: {type: integer, format: int32}
        lease_ms: {type: integer, format: int64}
        seq: {type: integer, format: int64, description: 'The job''s position in the cluster-wide enqueue order, starting at 1'}
        cancel_requested: {type: boolean}
        contents_hidden: {$ref: '#/components/schemas/ContentsHidden'}
        inserted_at_ms: {$ref: '#/components/schemas/Time'}
        scheduled_at_ms: {$ref: '#/components/schemas/Time'}
        available_at_ms: {$ref: '#/components/schemas/Time'}
        started_at_ms: {$ref: '#/components/schemas/Time'}
        completed_at_ms: {$ref: '#/components/schemas/Time'}
        cancelled_at_ms: {$ref: '#/components/schemas/Time'}
        discarded_at_ms: {$ref: '#/components/schemas/Time'}
        session: {$ref: '#/components/schemas/Id', description: The session that is running the job}
        token: {$ref: '#/components/schemas/Token'}
        progress:
          type: object
          additionalProperties: false
          required: [percent, note]
          properties: {percent: {type: integer, format: int32}, note: {type: string}}
        rerun_of: {$ref: '#/components/schemas/Id'}
        trace: {$ref: '#/components/schemas/Trace'}
        errors:
          description: The last 16 errors. All but the newest are truncated to 256 bytes.
          type: array
          items:
            type: object
            additionalProperties: false
            required: [at_ms, attempt, reason]
            properties:
              at_ms: {$ref: '#/components/schemas/Time'}
              attempt: {type: integer, format: int32}
              reason: {type: string}
              worker_name:
                type: string
                description: |
                  The `name` of the session that ran the attempt. Only `GET /v1/jobs/{id}` returns this key,
                  `host` and `pid`, and only with the `inspect` permission. They are not stored for a claim without a session, while
                  memory is full, or in a dump.
              host: {type: string}
              pid: {type: integer, format: int64}
        errors_dropped: {type: integer, format: int64, description: The number of earlier errors that are no longer retained}
        moved_from: {type: string, description: The queue from which a dead-letter rule moved the job}
        link:
          type: object
          additionalProperties: false
          description: |
            The job that a scheduled job waits for because of its unique key, or the job or batch that has stopped or replaced a
            cancelled job. The id is omitted if you may not see that job, and can be omitted if the job was removed.
          required: [kind, resumes]
          properties:
            kind: {type: string, enum: [dependency, batch, duplicate, restart, replaced, displaced]}
            job: {$ref: '#/components/schemas/Id'}
            batch: {$ref: '#/components/schemas/Id'}
            resumes: {type: boolean, description: True if the job is stopped and resumes when its cause is retried}
        task: {type: string, description: 'The task name in an SQS message from Celery, Laravel or Active Job'}
    JobRow: {$ref: '#/components/schemas/JobFacts', unevaluatedProperties: false}
    JobFound:
      allOf: [{$ref: '#/components/schemas/JobFacts'}]
      required: [since_at_ms]
      unevaluatedProperties: false
      properties:
        since_at_ms: {$ref: '#/components/schemas/Time',
          description: 'The time of the job''s last event, when it entered its current state'}
        run_ms: {type: integer, format: int64, description: The duration of the last attempt. Omitted if the job is running or has not run}
        args_start: {type: string, description: Up to the first 200 bytes of the arguments. Omitted if the arguments are not text}
    JobInList: {anyOf: [{$ref: '#/components/schemas/JobRow'}, {$ref: '#/components/schemas/Job'}]}
    Job:
      allOf: [{$ref: '#/components/schemas/JobFacts'}]
      required: [history, history_dropped]
      description: Has exactly one of `args`, `args_text`, `args_base64` and `contents_hidden`
      not: {not: {oneOf: [{required: [args]}, {required: [args_text]}, {required: [args_base64]}, {required: [contents_hidden]}]}}
      properties:
        args: {description: 'The arguments as they were sent, byte for byte'}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        result: {description: 'The result that the worker reported, or `{"kathikon_dropped_result": CAUSE}` if it could not be stored'}
        result_text: {type: string}
        result_base64: {type: string, contentEncoding: base64}
        framework: {type: string, description: '`celery`, `laravel` or `active_job`, if the arguments are an envelope of that framework'}
        task_id: {type: string, description: The id in that envelope}
        task_args: {type: string, description: 'The arguments in that envelope, as text for people to read, truncated to 64 KiB'}
        cluster: {type: string, description: 'Only with `whole=true`. The id of this cluster, as 16 hex digits'}
        record:
          description: Only with `whole=true`. The job in the cluster's own encoding, which `import=true` reads
          type: string
          contentEncoding: base64
        history:
          description: The last 16 events of the job
          type: array
          items:
            type: object
            additionalProperties: false
            required: [at_ms, event, to]
            properties:
              at_ms: {$ref: '#/components/schemas/Time'}
              event: {$ref: '#/components/schemas/EventName'}
              from: {$ref: '#/components/schemas/State'}
              to: {$ref: '#/components/schemas/State'}
              session: {type: integer, format: int64, description: The number of the session that caused the event}
        history_dropped: {type: integer, format: int64}
      unevaluatedProperties: false
    ClaimedJob:
      allOf: [{$ref: '#/components/schemas/Options'}]
      required: [id, token, queue, worker, attempt, max_attempts, lease_ms, priority, inserted_at_ms, tags]
      description: Has exactly one of `args`, `args_text` and `args_base64`
      not: {not: {oneOf: [{required: [args]}, {required: [args_text]}, {required: [args_base64]}]}}
      properties:
        id: {$ref: '#/components/schemas/Id'}
        token: {$ref: '#/components/schemas/Token'}
        queue: {$ref: '#/components/schemas/QueueName'}
        worker: {type: string}
        attempt: {type: integer, format: int32, description: 'The number of this attempt, starting at 1'}
        max_attempts: {type: integer, format: int32}
        lease_ms: {type: integer, format: int64, description: 'The time until the lease expires, unless you renew it'}
        priority: {type: integer, format: int32}
        inserted_at_ms: {$ref: '#/components/schemas/Time'}
        scheduled_at_ms: {$ref: '#/components/schemas/Time'}
        schedule: {type: string, description: The schedule that created the job}
        occurrence_ms: {$ref: '#/components/schemas/Time', description: 'The time for which that schedule was due, even if the job is late'}
        trace: {$ref: '#/components/schemas/Trace'}
        args: {description: 'The arguments as they were sent, byte for byte'}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
      unevaluatedProperties: false
    Before:
      type: object
      additionalProperties: false
      required: [kind, gone, jobs, cursor]
      properties:
        kind: {type: string, enum: [nothing, batch, jobs], description: Whether the upstream jobs are batch members or dependencies}
        gone:
          type: integer
          format: int64
          description: |
            The number of upstream jobs that are not listed, because they were removed, are running again, or are in queues
            that you cannot read. The number is exact only on the last page
        batch: {$ref: '#/components/schemas/Batch'}
        jobs: {type: array, items: {$ref: '#/components/schemas/JobWithResult'}}
        cursor: {$ref: '#/components/schemas/Cursor'}
    JobWithResult:
      allOf: [{$ref: '#/components/schemas/JobFacts'}]
      properties:
        args: {description: 'The arguments, in one of three forms. Only the results of a batch have them'}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        framework: {type: string}
        task_id: {type: string}
        task_args: {type: string}
        result: {description: 'The result that the worker reported, or `{"kathikon_dropped_result": CAUSE}` if it could not be stored'}
        result_text: {type: string}
        result_base64: {type: string, contentEncoding: base64}
      unevaluatedProperties: false
    Moved:
      type: object
      additionalProperties: false
      required: [id, state]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {$ref: '#/components/schemas/StateOrGone'}
        available_at_ms: {$ref: '#/components/schemas/Time'}
        resumed: {type: integer, format: int64, description: The number of stopped jobs that a retry resumed directly. Omitted if 0}
    Claim:
      type: object
      properties:
        queues:
          description: |
            The queues to claim from; the default is `default`. Without weights, jobs come from the first queue that has
            any. With weights, queues are served in proportion: `critical=5` and `mail=1` yield five critical jobs for each
            mail job.
          type: array
          maxItems: 64
          items: {type: string}
        count:
          description: |
            The maximum number of jobs to claim and start at once. It may be 0 if `prefetch` is not. Such a claim ignores
            `wait_ms`. Default: 1
          type: integer
          minimum: 0
          maximum: 1000
        prefetch:
          description: |
            The maximum number of extra jobs, which follow the first `count` jobs in the response and may wait in the worker.
            The claim stops at the first extra job that must not wait, such as a job on its last attempt. `count` and
            `prefetch` add up to at most 1,000. Default: 0
          type: integer
          minimum: 0
          maximum: 1000
        lease_ms: {type: integer, minimum: 1000, maximum: 86400000, description: Overrides the lease duration of each job}
        session: {$ref: '#/components/schemas/Id'}
        number: {type: integer, format: int64, minimum: 1, description: 'The sequence number of this claim in its session: 1, 2, 3, ...'}

    Claimed:
      type: object
      additionalProperties: false
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: '#/components/schemas/ClaimedJob'}}

    CompletedMany:
      type: object
      additionalProperties: false
      required: [jobs]
      properties:
        jobs:
          type: array
          items: {anyOf: [{$ref: '#/components/schemas/Moved'}, {$ref: '#/components/schemas/Problem'}]}
        claim:
          description: The result of the request's `claim`. It is missing if no row was valid
          anyOf: [{$ref: '#/components/schemas/Claimed'}, {$ref: '#/components/schemas/Problem'}]

    MovedMany:
      type: object
      additionalProperties: false
      required: [jobs]
      properties:
        jobs:
          type: array
          items: {anyOf: [{$ref: '#/components/schemas/Moved'}, {$ref: '#/components/schemas/Problem'}]}

    Where:
      description: |
        Selects the jobs that match all keys. Jobs that had none of the selected states at the first request are not affected.
        Requires `states`, `state` or `batch`. An empty or null value is an error
      type: object
      additionalProperties: false
      not: {not: {anyOf: [{required: [state]}, {required: [batch]}, {required: [states]}]}}
      properties:
        state: {$ref: '#/components/schemas/State'}
        queue: {type: string, minLength: 1}
        worker: {type: string, minLength: 1}
        task: {type: string, minLength: 1, description: Only jobs with this `task`. A job without one matches by its `worker`}
        tag: {type: string, minLength: 1}
        group: {type: string, minLength: 1}
        batch: {$ref: '#/components/schemas/Id',
          description: 'Only members of this batch. Without a state, selects all members that the action applies to'}
        text: {type: string, minLength: 1, maxLength: 255, description: 'Text to find in the arguments, `meta` or the last error'}
        error: {type: string, minLength: 1, maxLength: 200,
          description: 'The kind of the last error, given as an `error` value from `GET /v1/jobs/errors`'}
        since_ms: {$ref: '#/components/schemas/Time', description: Only jobs whose last event was at or after this time}
        until_ms: {$ref: '#/components/schemas/Time', description: Only jobs whose last event was before this time}
        session: {$ref: '#/components/schemas/Id', description: Only jobs that this session is running}
        deep: {type: boolean, description: 'Matches `text` as `GET /v1/jobs/search?deep=true` does'}
        any_case: {type: boolean, description: 'Matches `text` case-insensitively, as `GET /v1/jobs/search` does'}
        states: {type: array, minItems: 1, items: {$ref: '#/components/schemas/State'}, description: 'Several states, instead of `state`'}
    Dry: {type: boolean, description: Count the matching jobs without changing them}
    Next:
      description: Continues a request that acts on all matching jobs
      type: object
      additionalProperties: false
      required: [next]
      properties: {next: {type: string, description: The `next` value of the previous response}}
    Run:
      description: The progress of a request that acts on all matching jobs. The optional counts are omitted if they are 0
      type: object
      additionalProperties: false
      required: [done, refused, more]
      properties:
        done: {type: integer, format: int64}
        refused: {type: integer, format: int64}
        given_up: {type: integer, format: int64,
          description: The matching stopped jobs that a cancel or delete of waiting jobs keeps from resuming. They are not `done`}
        resumed: {type: integer, format: int64, description: The stopped jobs that a retry resumed directly}
        stopped: {type: integer, format: int64, description: The retried jobs that stopped again. They are not `done`}
        expired: {type: integer, format: int64,
          description: The jobs that a retry or a redrive does not run because they had expired. They are not `done`}
        dependents_at_least: {type: integer, format: int64,
          description: 'Only for a dry run: the visible jobs outside the selection that depend directly on its jobs. This number covers all responses so far'}
        detail: {type: string, description: The error message of the first rejected job}
        until_ms: {type: integer, format: int64,
          description: 'Only for a dry run. As `where.until_ms`, this excludes the jobs that change after the count'}
        more: {type: boolean, description: 'Whether jobs remain. To continue, send `next` to any node'}
        next: {type: string}

    Complete:
      type: object
      required: [token]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        result: {description: 'A payload of up to 64 KiB, stored with the job'}
        result_text: {type: string}
        result_base64: {type: string, contentEncoding: base64}
    Fail:
      type: object
      required: [token]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        reason: {type: string, description: A human-readable error message. The first 4 KiB are stored}
        permanent: {type: boolean, description: 'Do not retry the job, even if it has attempts left'}
        retry_in_ms: {type: integer, format: int64, minimum: 0, maximum: 315360000000,
          description: 'The delay before the retry, overriding the queue''s backoff'}
        confirm_cancel: {type: boolean,
          description: Confirms that the worker stopped because of a cancellation request. The job is marked as cancelled instead of
          failed}
    Snooze:
      type: object
      required: [token, delay_ms]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        delay_ms: {type: integer, format: int64, minimum: 1, maximum: 315360000000}
        reset_attempts: {type: boolean, description: Gives the job all its attempts back}
        throttle:
          type: string
          enum: [none, group, queue]
          description: >-
            The job's group or queue starts no job during the delay, for one second to one hour, and the job waits as `retryable`.
            A job with three throttles in its history affects no other job
        reason: {type: string, description: 'Explains the job until its next claim, as its progress note. Truncated to 255 bytes'}
    Release:
      type: object
      required: [token]
      properties: {token: {$ref: '#/components/schemas/Token'}}
    Extend:
      type: object
      required: [token]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        lease_ms: {type: integer, minimum: 1000, maximum: 86400000}
    Progress:
      type: object
      required: [token]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        percent: {type: integer, minimum: 0, maximum: 100, description: 'Default: 0'}
        note: {type: string, description: Up to 255 bytes}
    Checkpoint:
      type: object
      properties:
        checkpoint: {description: 'Any JSON value of at most 32,768 bytes'}
        checkpoint_text: {type: string}
        checkpoint_base64: {type: string, contentEncoding: base64}
    Cancel:
      type: object
      properties:
        request: {type: boolean, description: 'If the job is running, ask its worker to stop'}
    Retry:
      type: object
      properties:
        keep_attempts: {type: boolean}
    Change:
      description: At least one key is required
      type: object
      properties:
        priority: {type: integer, minimum: 0, maximum: 65535}
        queue: {$ref: '#/components/schemas/QueueName'}
        schedule_at_ms: {$ref: '#/components/schemas/Time'}
        schedule_in_ms: {type: integer, format: int64, minimum: 0, maximum: 315360000000}

    Counts:
      description: The number of jobs in each state
      type: object
      additionalProperties: false
      required: [scheduled, available, executing, retryable, completed, cancelled, discarded]
      properties:
        scheduled: {type: integer, format: int64}
        available: {type: integer, format: int64}
        executing: {type: integer, format: int64}
        retryable: {type: integer, format: int64}
        completed: {type: integer, format: int64}
        cancelled: {type: integer, format: int64}
        discarded: {type: integer, format: int64}
    QueueRow:
      type: object
      required: [name, counts, oldest_available_ms]
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        counts: {$ref: '#/components/schemas/Counts'}
        oldest_available_ms: {type: integer, format: int64,
          description: 'When the oldest due job started waiting, or 0 if no job is waiting'}
    QueueSettings:
      description: For every setting, 0 and `null` select the default
      type: object
      properties:
        paused: {type: [boolean, 'null'], description: 'If true, workers cannot claim jobs from the queue'}
        executing_max: {type: [integer, 'null'], format: int64, minimum: 0,
          description: 'The concurrency limit: how many of the queue''s jobs can run at once across the cluster. 0 means unlimited'}
        rate_count: {type: [integer, 'null'], minimum: 0, maximum: 1000000,
          description: 'The rate limit: how many jobs can be claimed per `rate_period_ms`. 0 means unlimited'}
        rate_period_ms: {type: [integer, 'null'], minimum: 0, maximum: 86400000,
          description: 'The period of the rate limit. Set this and `rate_count` together, or leave both at 0'}
        lease_ms: {type: [integer, 'null'], minimum: 0, maximum: 86400000,
          description: 'The lease duration for jobs that do not set one. Default: 30000'}
        max_attempts: {type: [integer, 'null'], minimum: 0, maximum: 65535,
          description: 'The attempt limit for jobs that do not set one. Default: 20, or 65,535 for ordered jobs'}
        backoff:
          description: |
            The retry delay after attempt n: base * n² (`quadratic`), base * 2^(n - 1) (`exponential`), or base (`fixed`)
          type: [string, 'null']
          enum: [quadratic, exponential, fixed, null]
        backoff_base_ms: {type: [integer, 'null'], format: int64, minimum: 0, description: 'The base delay of the backoff. Default: 5000'}
        backoff_cap_ms: {type: [integer, 'null'], format: int64, minimum: 0, description: 'The maximum retry delay. Default: one day'}
        jitter_percent: {type: [integer, 'null'], minimum: 0, maximum: 100,
          description: Randomly shortens each retry delay by up to this percentage}
        completed_ms: {type: [integer, 'null'], format: int64, minimum: 0, description: 'How long completed jobs are retained. Default: 7 days'}
        completed_count: {type: [integer, 'null'], format: int64, minimum: 0, description: How many completed jobs are retained. 0 means unlimited}
        cancelled_ms: {type: [integer, 'null'], format: int64, minimum: 0}
        cancelled_count: {type: [integer, 'null'], format: int64, minimum: 0}
        discarded_ms: {type: [integer, 'null'], format: int64, minimum: 0}
        discarded_count: {type: [integer, 'null'], format: int64, minimum: 0}
        waiting_max: {type: [integer, 'null'], format: int64, minimum: 0, maximum: 4294967295,
          description: 'An enqueue gets 507 `limit` while the queue has this many scheduled, available and retryable jobs'}
        dead_letter_queue:
          description: |
            The queue to which a job moves after `dead_letter_after` or more failed attempts. `null` removes both settings.
            Needs permission to enqueue to that queue
          type: [string, 'null']
        dead_letter_after: {type: [integer, 'null'], minimum: 0, maximum: 65535}
    PauseReason: {type: string, maxLength: 200,
      description: 'A one-line, human-readable reason. The reason is stored until the queue is resumed or paused with another reason'}
    Queue:
      allOf: [{$ref: '#/components/schemas/QueueRow'}, {$ref: '#/components/schemas/QueueSettings'}]
      description: |
        `waiting_max`, the dead-letter settings and `sqs` appear only if they are set. The responses to a pause and a resume omit them
      required: [paused, executing_max, rate_count, rate_period_ms, rate_left, lease_ms, max_attempts, backoff, backoff_base_ms,
                 backoff_cap_ms, jitter_percent, completed_ms, completed_count, cancelled_ms, cancelled_count, discarded_ms,
                 discarded_count]
      properties:
        rate_left: {type: [integer, 'null'], format: int64,
          description: 'How many more claims the rate limit currently allows, or `null` if there is no rate limit'}
        sqs: {description: 'The attributes and tags that the SQS API has stored for the queue, as a payload'}
        sqs_text: {type: string}
        sqs_base64: {type: string, contentEncoding: base64}
        pause:
          description: Details of the pause. Returned only for a single paused queue, not in lists
          type: object
          additionalProperties: false
          required: [since_at_ms, reason, by]
          properties:
            since_at_ms: {$ref: '#/components/schemas/Time'}
            reason: {type: string, description: May be empty}
            by: {type: string, description: The user who paused the queue. Empty if the request was not authenticated}
      unevaluatedProperties: false
    QueueInList:
      anyOf:
        - {$ref: '#/components/schemas/QueueRow', unevaluatedProperties: false}
        - {$ref: '#/components/schemas/Queue'}
    Session:
      type: object
      additionalProperties: false
      required: [id, number, name, host, pid, ttl_ms, jobs, opened_at_ms, wish]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        number: {type: integer, format: int64}
        name: {type: string}
        host: {type: string}
        pid: {type: integer, format: int64}
        ttl_ms: {type: integer, format: int64, description: The session expires after this long without a request}
        jobs: {type: integer, format: int64, description: The number of jobs that the session holds}
        opened_at_ms: {$ref: '#/components/schemas/Time'}
        wish: {$ref: '#/components/schemas/Wish'}
    Wish: {type: [string, 'null'], enum: [quiet, stop, null], description: 'The operator''s control request for the worker, or `null` if there is none'}

    LaterJob:
      description: |
        A template for a job that a schedule or batch creates later. It has the keys of a new job, except for `id`, the scheduled
        time, `after`, `member` and `trace`. A batch's callback job also cannot have a `unique_key`, and joins the parent batch if
        there is one
      allOf: [{$ref: '#/components/schemas/Options'}]
      required: [worker]
      properties:
        worker: {type: string}
        queue: {$ref: '#/components/schemas/QueueName', description: 'Default: `default`'}
        args: {description: 'The job''s arguments, a payload of up to 1 MiB'}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        priority: {type: integer, minimum: 0, maximum: 65535, description: 'Default: 0'}
        max_attempts: {type: integer, minimum: 1, maximum: 65535}
        lease_ms: {type: integer, minimum: 1000, maximum: 86400000}
        unique_replace: {type: boolean}
        contents_hidden: {$ref: '#/components/schemas/ContentsHidden', readOnly: true}
      unevaluatedProperties: false
    Schedule:
      type: object
      additionalProperties: false
      required: [name, cron, zone, missed, skip_overlap, paused, due_at_ms, jobs, job, past]
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        cron: {type: string}
        zone: {type: string, description: The time zone. Empty means UTC}
        missed: {type: string, enum: [skip, once, all]}
        skip_overlap: {type: boolean}
        paused: {type: boolean}
        due_at_ms: {type: [integer, 'null'], format: int64, description: 'The next occurrence, or `null` if there is none'}
        jobs: {type: integer, format: int64, description: The number of jobs that the schedule has created}
        revision: {type: integer, format: int64, description: Grows with each change. Lists omit it}
        job: {$ref: '#/components/schemas/LaterJob'}
        record:
          description: Only with `whole=true`. The options of the job in the cluster's own encoding, which `import=true` reads
          type: string
          contentEncoding: base64
        past:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [at_ms, outcome]
            properties:
              occurrence_ms: {$ref: '#/components/schemas/Time',
                description: The time at which the occurrence was due. Omitted for a manual run}
              at_ms: {$ref: '#/components/schemas/Time'}
              outcome:
                type: string
                enum: [ran, missed, 'skipped: the last one runs', 'refused: a limit', run by hand, 'deferred: no zone file']
              missed: {type: integer, format: int64, description: The number of earlier occurrences that were missed}
              job: {$ref: '#/components/schemas/Id'}
    ScheduleRule:
      type: object
      required: [cron]
      properties:
        cron: {type: string, description: 'A cron expression (minute, hour, day of month, month, day of week), or an interval such as `@every 10s`'}
        zone: {type: string, description: 'A time zone, such as `Europe/Berlin`. Default: UTC'}
        missed:
          description: |
            How to handle occurrences that were missed by more than a minute. `skip` creates no job, `once` creates a job
            for the latest occurrence, and `all` creates a job for each of the latest 100. Default: `once`
          type: string
          enum: [skip, once, all]
        skip_overlap: {type: boolean, description: Skip an occurrence if the previous job has not finished}
    ScheduleSet:
      type: object
      additionalProperties: false
      required: [name, outcome, revision]
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        outcome: {type: string, enum: [created, changed, same]}
        revision: {type: integer, format: int64}
    ScheduleSetOrPreview:
      anyOf:
        - {$ref: '#/components/schemas/ScheduleSet'}
        - type: object
          additionalProperties: false
          required: [due_at_ms]
          properties: {due_at_ms: {type: array, items: {$ref: '#/components/schemas/Time'}}}
    Batch:
      type: object
      additionalProperties: false
      required: [id, state, note, members, completed, cancelled, discarded, need, opened_at_ms, failed]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {type: string, enum: [open, closed, succeeded, failed]}
        note: {type: string}
        outer: {$ref: '#/components/schemas/Id'}
        members: {type: integer, format: int64}
        completed: {type: integer, format: int64}
        cancelled: {type: integer, format: int64}
        discarded: {type: integer, format: int64}
        need: {type: integer, format: int64,
          description: 'The number of members that must complete, as given when the batch was opened. 4294967295 means that the
          batch was cancelled'}
        opened_at_ms: {$ref: '#/components/schemas/Time'}
        closed_at_ms: {$ref: '#/components/schemas/Time'}
        ended_at_ms: {$ref: '#/components/schemas/Time'}
        may_reopen: {type: boolean, description: 'True if the batch has failed and the retry of a member reopens it. Only `GET /v1/batches/{id}` returns this key'}
        when: {type: string, enum: [ended, succeeded, failed]}
        job_id: {$ref: '#/components/schemas/Id', description: 'The id of the callback job, which may not have been created yet'}
        job: {$ref: '#/components/schemas/LaterJob'}
        failed:
          description: The last 16 members that were cancelled or discarded
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, state]
            properties: {id: {$ref: '#/components/schemas/Id'}, state: {$ref: '#/components/schemas/State'}}
    EventName:
      type: string
      enum: [enqueued, due, claimed, completed, failed, snoozed, released, lease expired, session lost, cancel requested, cancelled,
             retried, changed, expired]
    Event:
      type: object
      additionalProperties: false
      required: [seq, at_ms, job, queue, event, to]
      properties:
        seq: {type: string, description: The sequence number of the event}
        at_ms: {$ref: '#/components/schemas/Time'}
        job: {$ref: '#/components/schemas/Id'}
        queue: {type: string, description: Can be empty in an old event whose queue was deleted}
        event: {$ref: '#/components/schemas/EventName'}
        from: {$ref: '#/components/schemas/State'}
        to: {$ref: '#/components/schemas/State'}
    Figures:
      description: One value for each time step
      type: array
      items: {type: integer, format: int64, minimum: 0}
    Quantiles:
      description: Approximate values, with `null` for a step that had no attempts
      type: array
      items: {type: [integer, 'null'], format: int64, minimum: 0}
    Recent:
      description: Counts for the last `recent_ms`. `started`, `completed` and `failed` count attempts, and the other keys count jobs
      type: object
      required: [enqueued, started, completed, failed, cancelled, discarded, error]
      properties:
        enqueued: {type: integer, format: int64}
        started: {type: integer, format: int64}
        completed: {type: integer, format: int64}
        failed: {type: integer, format: int64}
        cancelled: {type: integer, format: int64}
        discarded: {type: integer, format: int64}
        error:
          description: The first line of the last error, or `null` if none is known
          type: [object, 'null']
          additionalProperties: false
          required: [at_ms, reason]
          properties: {at_ms: {$ref: '#/components/schemas/Time'}, reason: {type: string}}
    Runs:
      type: object
      additionalProperties: false
      required: [runs, failed, p50_ms, p99_ms]
      properties:
        runs: {type: integer, format: int64}
        failed: {type: integer, format: int64}
        p50_ms: {type: [integer, 'null'], format: int64, description: 'The median run time, or null without runs'}
        p99_ms: {type: [integer, 'null'], format: int64}
    Tasks:
      type: object
      additionalProperties: false
      required: [from_ms, until_ms, known_ms, period_ms, step_ms, tasks_max, complete, tasks, steps]
      properties:
        from_ms: {type: integer, format: int64, description: The start of the current period}
        until_ms: {type: integer, format: int64, description: 'The current time, which is in the last step of that period'}
        known_ms: {type: integer, format: int64, description: When this node's records begin}
        period_ms: {type: integer, format: int64}
        step_ms: {type: integer, format: int64}
        tasks_max: {type: integer, format: int64, description: The number of tasks that can have their own row}
        complete: {type: boolean, description: False if runs were left out because the node could not record their queue}
        tasks:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [worker, current, previous, usual_ms, slow_ms]
            properties:
              worker: {type: string, description: 'The task name, or empty for the sum of the tasks beyond `tasks_max`'}
              current: {$ref: '#/components/schemas/Runs'}
              previous: {$ref: '#/components/schemas/Runs'}
              usual_ms: {type: integer, format: int64, description: 'The median run time of the last day, or 0 without runs'}
              slow_ms: {type: [integer, 'null'], format: int64, description: 'The median of the latest runs if the task has become slow, or null'}
        steps:
          type: array
          description: With `worker`, each step of the previous and the current period, oldest first
          items: {$ref: '#/components/schemas/Runs'}
    History:
      type: object
      additionalProperties: false
      required: [from_ms, step_ms, enqueued, started, completed, failed, cancelled, discarded, available, executing, oldest_ms,
                 waited_p50_ms, waited_p99_ms, took_p50_ms, took_p99_ms, recent_ms, waiting_longest, queues, workers]
      properties:
        from_ms: {$ref: '#/components/schemas/Time', description: The start time of the first step}
        step_ms: {type: integer, format: int64}
        enqueued: {$ref: '#/components/schemas/Figures'}
        started: {$ref: '#/components/schemas/Figures',
          description: The number of started attempts. `completed` and `failed` also count attempts}
        completed: {$ref: '#/components/schemas/Figures'}
        failed: {$ref: '#/components/schemas/Figures'}
        cancelled: {$ref: '#/components/schemas/Figures'}
        discarded: {$ref: '#/components/schemas/Figures'}
        available: {$ref: '#/components/schemas/Figures',
          description: 'The number of available jobs at the end of each step. Like `executing`, this is always 0 when you filter by
          `worker`'}
        executing: {$ref: '#/components/schemas/Figures'}
        oldest_ms: {$ref: '#/components/schemas/Figures', description: How long the first available job had been waiting}
        waited_p50_ms: {$ref: '#/components/schemas/Quantiles', description: The median time that jobs waited before an attempt started}
        waited_p99_ms: {$ref: '#/components/schemas/Quantiles'}
        took_p50_ms: {$ref: '#/components/schemas/Quantiles', description: The median duration of finished attempts}
        took_p99_ms: {$ref: '#/components/schemas/Quantiles'}
        recent_ms: {type: integer, format: int64}
        waiting_longest:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [queue, since_at_ms, available]
            properties:
              queue: {$ref: '#/components/schemas/QueueName'}
              since_at_ms: {$ref: '#/components/schemas/Time'}
              available: {type: integer, format: int64}
        queues:
          type: array
          items:
            allOf: [{$ref: '#/components/schemas/Recent'}]
            unevaluatedProperties: false
            required: [queue]
            properties: {queue: {$ref: '#/components/schemas/QueueName'}}
        workers:
          type: array
          items:
            allOf: [{$ref: '#/components/schemas/Recent'}]
            unevaluatedProperties: false
            required: [worker]
            properties: {worker: {type: string}}
    LimitUsage:
      type: object
      additionalProperties: false
      description: The figures are bytes for `state_max`, `payload_max` and `disk`, and records otherwise
      required: [max, used, needed, kinds]
      properties:
        max: {type: [integer, 'null'], format: int64, description: Null if the cluster has no such limit}
        used: {type: integer, format: int64}
        needed: {type: integer, format: int64, description: The part of `used` that eviction cannot free without giving up pinned jobs}
        kinds:
          type: object
          additionalProperties: {type: integer, format: int64}
          description: The usage by kind of record. docs/runbooks/limits.md lists the kinds
    Usage:
      type: object
      additionalProperties: false
      required: [limits, evicted_jobs, evicted_pinned_jobs, evicted_batches, history_since_ms, open_batches, oldest_open_batch_ms]
      properties:
        limits:
          type: object
          required: [state_max, payload_max, jobs, batches, queues, disk]
          additionalProperties: {$ref: '#/components/schemas/LimitUsage'}
        evicted_jobs: {type: [integer, 'null'], format: int64,
          description: 'Jobs evicted so far. The three counters are null only in a stale read of data that does not record evictions'}
        evicted_pinned_jobs: {type: [integer, 'null'], format: int64, description: Evicted jobs that were still pinned}
        evicted_batches: {type: [integer, 'null'], format: int64}
        history_since_ms: {type: [integer, 'null'], format: int64,
          description: No job that finished after this time has been evicted. Null if no eviction has been counted}
        open_batches: {type: integer, format: int64}
        oldest_open_batch_ms: {type: [integer, 'null'], format: int64, description: When the oldest open batch was opened}
    Cluster:
      type: object
      additionalProperties: false
      required: [counts, queues, sessions, tombstones, enqueued, completed_total, failed_total, expired_total, applied_index, wall_ms,
                 state_bytes, level, level_known, nodes, groups]
      properties:
        counts: {$ref: '#/components/schemas/Counts'}
        queues: {type: integer, format: int64}
        sessions: {type: integer, format: int64}
        tombstones: {type: integer, format: int64, description: The number of removed jobs whose ids the cluster still remembers}
        enqueued: {type: integer, format: int64,
          description: The number of jobs enqueued since the cluster was created. The three `_total` counters cover the same period}
        completed_total: {type: integer, format: int64}
        failed_total: {type: integer, format: int64}
        expired_total: {type: integer, format: int64, description: The number of leases that have expired}
        applied_index: {type: integer, format: int64, description: The index of the last log entry that these counts include}
        wall_ms: {$ref: '#/components/schemas/Time', description: The cluster's current time}
        state_bytes: {type: integer, format: int64}
        level: {type: integer, format: int32, description: The feature level}
        level_known: {type: integer, format: int32, description: The highest feature level that this node supports}
        nodes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, role, leader, self, connected, state, term, last_index, applied_index, lag_ms, peer_address, client_address,
                       vitals]
            properties:
              id: {type: integer, format: int64}
              role: {type: string, enum: [joining, voter, standby]}
              leader: {type: boolean}
              self: {type: boolean, description: Whether this node served the request}
              connected: {type: boolean}
              state: {type: string,
                description: 'For the node that served the request: `new`, `follower`, `candidate`, `leader`, `removed`, `left behind`
                (fenced off by a forced recovery), or `diverged` (fenced off because its data differs from the majority''s).
                For other nodes: `leader`, `emptied`, or an empty string'}
              term: {type: integer, format: int64}
              last_index: {type: integer, format: int64}
              applied_index: {type: integer, format: int64}
              lag_ms:
                description: |
                  The replication lag: the age of the oldest log entry that the node is missing, accurate to one second. The leader
                  reported the value within the last 5 seconds. 0 means that the node is up to date, and `null` means that the lag
                  is unknown
                type: [integer, 'null']
                format: int64
              peer_address: {type: string}
              client_address: {type: string}
              vitals:
                description: |
                  The node's latest statistics, which it reports every 5 seconds. `null` if the node that served the request has not
                  received any
                type: [object, 'null']
                additionalProperties: false
                required: [age_ms, version, start_at_ms, applied_index, disk_free_bytes, disk_bytes, memory_bytes, state_bytes,
                           cpu_percent, log_write_p99_us]
                properties:
                  age_ms: {type: integer, format: int64, description: The age of these statistics}
                  version: {type: string}
                  start_at_ms: {$ref: '#/components/schemas/Time', description: When the node's process started}
                  applied_index: {type: integer, format: int64}
                  disk_free_bytes: {type: integer, format: int64, description: Free space on the disk that holds the data directory}
                  disk_bytes: {type: integer, format: int64}
                  memory_bytes: {type: integer, format: int64, description: Memory used by the process}
                  state_bytes: {type: integer, format: int64,
                    description: 'Memory used by the replicated state, including all jobs but not their arguments on disk'}
                  cpu_percent: {type: integer, format: int32, description: 'CPU usage over 5 seconds, as a percentage of one core'}
                  log_write_p99_us: {type: integer, format: int64,
                    description: 'The approximate 99th percentile of log write latency, in microseconds. 0 if there were no writes'}
        groups:
          description: The replication groups. There is currently exactly one
          type: array
          items:
            type: object
            additionalProperties: false
            required: [leader]
            properties: {leader: {type: [integer, 'null'], format: int64, description: 'The leader''s node id, or `null` if there is no leader'}}
    Changed:
      type: object
      additionalProperties: false
      required: [changed]
      properties:
        changed: {type: boolean, description: '`false` if the change had already been applied'}
        voter: {type: boolean, description: 'With `wait_ms`, whether the node has become a voter'}

    Rights:
      description: |
        A permission consists of one or more actions (`monitor`, `operate`, `inspect`, `enqueue`, `claim`, `manage`), a colon, and a
        queue name. A trailing `*` matches all queues with that prefix. The `cluster` permission allows everything. A user without any
        permissions cannot authenticate.
      type: array
      maxItems: 32
      items: {type: string}
    TokenId: {description: The id that identifies an access token in lists and logs, type: string, pattern: '^[0-9a-f]{8}$'}
    UserToken:
      type: object
      additionalProperties: false
      required: [id, created_at_ms, expires_at_ms]
      properties:
        id: {$ref: '#/components/schemas/TokenId'}
        created_at_ms: {$ref: '#/components/schemas/Time'}
        expires_at_ms: {oneOf: [{$ref: '#/components/schemas/Time'}, {type: 'null'}]}
    User:
      type: object
      additionalProperties: false
      required: [name, rights, tokens]
      properties:
        name: {$ref: '#/components/schemas/UserName'}
        rights: {$ref: '#/components/schemas/Rights'}
        tokens: {type: array, maxItems: 4, items: {$ref: '#/components/schemas/UserToken'}}
    UserName: {type: string, maxLength: 64, pattern: '^[A-Za-z0-9._-]+$'}
    UserSet:
      type: object
      additionalProperties: false
      required: [name, outcome]
      properties:
        name: {$ref: '#/components/schemas/UserName'}
        outcome: {type: string, enum: [same, created, changed]}
    TokenAdded:
      type: object
      additionalProperties: false
      required: [id, outcome]
      properties:
        id: {$ref: '#/components/schemas/TokenId'}
        outcome: {type: string, enum: [same, created]}
    Self:
      type: object
      additionalProperties: false
      required: [name, rights, token]
      properties:
        name: {$ref: '#/components/schemas/UserName'}
        rights: {$ref: '#/components/schemas/Rights'}
        token: {oneOf: [{$ref: '#/components/schemas/UserToken'}, {type: 'null'}],
          description: 'The request''s access token, or `null` if there is none'}
        session: {type: string, description: The value for the `Kathikon-Session` header. Returned only by `POST /v1/login`}

    Problem:
      description: An error (RFC 9457). In a list of mixed results, only errors have a `type`
      type: object
      additionalProperties: false
      required: [type, title, status, done]
      properties:
        type:
          type: string
          enum:
            # 400: the request is invalid
            - urn:kathikon:format
            - urn:kathikon:invalid
            - urn:kathikon:version
            # 401, 403, 421, 404, 405, 415, 410, 413
            - urn:kathikon:not_signed_in
            - urn:kathikon:refused
            - urn:kathikon:origin
            - urn:kathikon:host
            - urn:kathikon:cluster
            - urn:kathikon:not_found
            - urn:kathikon:method
            - urn:kathikon:media_type
            - urn:kathikon:behind
            - urn:kathikon:too_large
            # 409: the request conflicts with the current state
            - urn:kathikon:busy
            - urn:kathikon:exists
            - urn:kathikon:conflict
            - urn:kathikon:duplicate
            - urn:kathikon:fenced
            - urn:kathikon:state
            - urn:kathikon:executing
            - urn:kathikon:session
            - urn:kathikon:not_empty
            # 503: the request had no effect
            - urn:kathikon:unavailable
            - urn:kathikon:shutdown
            - urn:kathikon:overloaded
            - urn:kathikon:nomem
            - urn:kathikon:timeout
            # 504: the outcome is unknown
            - urn:kathikon:unknown
            # 507: the cluster is full
            - urn:kathikon:nospace
            - urn:kathikon:memory
            - urn:kathikon:limit
            - urn:kathikon:queues
            - urn:kathikon:sessions
            - urn:kathikon:leases
            - urn:kathikon:schedules
            - urn:kathikon:batches
            # any status: rejected by the HTTP server itself, for example because the headers are too large
            - urn:kathikon:http
            # 500: a bug in the node
            - urn:kathikon:internal
        title: {type: string}
        status: {type: integer, format: int32}
        detail: {type: string}
        field: {type: string, description: The invalid key or query parameter}
        queue: {type: string, description: The first queue of a claim that the user may not claim from}
        line: {type: integer, format: int64, description: 'The line number in the request, starting at 1'}
        id: {$ref: '#/components/schemas/Id', description: The id of the job}
        holder: {$ref: '#/components/schemas/Id', description: The job that holds the unique key}
        member: {$ref: '#/components/schemas/Id', description: The id of a duplicate that is stored in its batch and waits for the holder}
        done: {type: string, enum: ['no', maybe], description: 'Whether the request took effect. If the value is `maybe`, retry the request to find out'}
