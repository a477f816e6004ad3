# What the HTTP port of a node answers, for people and programs. Each node serves it at /openapi.yaml. Tests hold it to the
# table in routes.h, check every answer that they get against it, and run its examples with curl: a request's example
# and the answer's belong together by their names.
openapi: 3.1.0
info:
  title: Kathikon
  version: "1"
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    Kathikon is a replicated job queue. Producers make jobs; workers claim them under a lease and report the outcome. Any node takes
    any request. The whole life of a job:

        curl --json '{"worker":"mail.send","args":{"to":"you@example.org"}}' -H 'Idempotency-Key: welcome-4711' localhost:7680/v1/jobs
        curl --json '{"wait_ms":30000}' localhost:7680/v1/jobs/claim
        curl --json '{"token":"48211","result":"sent"}' localhost:7680/v1/jobs/7f2c4acf5e77819aa5e025f250779b6a/complete

    **Repeat a request that failed.** If you get no answer, 503 or 504, wait a little and send the same request again. This is safe for
    every request here, provided that a request that makes a job has an `id` or an `Idempotency-Key`. The node itself repeats a request
    until `timeout_ms` is over, so an election causes a slow answer and no error.

    **Errors** are `application/problem+json`: `type` is for programs, `detail` for people, and `field` names the wrong key.

    | status | means | do |
    |---|---|---|
    | 400, 413, 415 | the request is wrong | correct it |
    | 401 | the token is not valid; or there is none, and `anonymous` may not do this | send a valid token: `Authorization: Bearer kth_...` |
    | 403 | this user, or this client, may not do this | ask for the right; show a client certificate |
    | 404, 405 | there is no such thing, or it does not support the method | |
    | 409 | the state does not allow it | look at `type`; if you repeat the request, the answer is the same |
    | 421 | the `Host` header does not name this node | use a name or address of the node |
    | 503 | nothing was done | repeat it after `Retry-After` seconds |
    | 504 | the request may have been carried out | repeat it to find out |
    | 507 | the cluster is full and takes no new jobs; present jobs can be finished | repeat it later |

    **Payloads** (`args`, `result`, `meta`) are any bytes. In requests and answers they have one of three keys: `args` is a JSON value,
    and keeps its bytes, with the order of keys, blanks and each digit; `args_text` is a string; `args_base64` is for everything else.
    An answer uses the first that fits. With `payloads=text` it does not use the first one: that is for languages that turn numbers
    above 2^53 into doubles, as JavaScript does.

    **Times** are ms since 1970 and end in `_at_ms`; durations end in `_ms`. **Ids** have 32 hex digits; a UUID with dashes works, too.
    Names in a path are percent-encoded: the queue `mail/eu` is `/v1/queues/mail%2Feu`.

    **Unknown keys** in a request are refused, and the error lists the known ones. Later releases may add keys to answers: ignore those
    that you do not know. `null` in a request means the same as no key, except for `args`, `result` and `meta`.

    **All jobs that match.** `POST /v1/jobs/cancel` with `{"where": {"state": "available", "queue": "mail"}}` cancels all these jobs.
    `retry`, `change` and `delete` work in the same way. Each request works for two seconds. While the answer has `more`, send its
    `next`.
servers:
  - {url: /, description: the node that serves this page}
tags:
  - {name: jobs, description: Make jobs and look at them}
  - {name: work, description: Claim jobs and report their outcome}
  - {name: operate, description: 'Cancel, retry, change and delete jobs'}
  - {name: queues, description: Counts and settings}
  - {name: sessions, description: Workers that live longer than one job}
  - {name: schedules, description: Make jobs by the calendar}
  - {name: batches, description: 'Groups of jobs, with a job that is made when all have ended'}
  - {name: users, description: 'Users, their rights and their tokens'}
  - {name: cluster, description: 'Events, counts and nodes'}
  - {name: node, description: 'Monitoring, the dashboard and this document'}

paths:
  /v1/jobs:
    get:
      operationId: listJobs
      tags: [jobs]
      summary: List jobs in one state
      description: |
        Available jobs come in the order in which they will be claimed, other jobs in the order in which they came into the state.
        Without `queue`, jobs come queue by queue; discarded jobs are one list, unless you give `tag`, `text` or `error`. Rows have no
        payloads except `meta`, and only the last error. For one page the cluster looks at a limited number of jobs, so that other
        requests need not wait. So a page may be short or even empty and still have a cursor.
      parameters:
        - name: state
          in: query
          description: Required unless `batch` is given
          example: available
          schema: {$ref: '#/components/schemas/State'}
        - {name: queue, in: query, example: mail, schema: {type: string}}
        - {name: worker, in: query, description: Only jobs with this worker name, schema: {type: string}}
        - {name: tag, in: query, description: Only jobs with this tag, schema: {type: string}}
        - {name: session, in: query, description: Only jobs that this session runs, schema: {$ref: '#/components/schemas/Id'}}
        - {name: any_case, in: query, description: 'Looks for `text` as `/v1/jobs/search` does', schema: {type: boolean}}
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
          description: 'A page. With `Accept: application/x-ndjson`: all jobs, one a line'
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
      summary: Make a job, or many
      description: |
        The answer comes when the job is on disk on a majority of the nodes. **Give the job an `id` or an `Idempotency-Key`**: then you
        may repeat the request, and it makes one job, for as long as the job is kept and 10 minutes more. Without either, a second
        request makes a second job. The same id with other content is refused (409 `conflict`).

        With `Content-Type: application/x-ndjson` each line is a job, and there may be any number of lines. Lines without an `id` get
        one from the `Idempotency-Key` and their line number, so you can send a file under the same key until it succeeds.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Import'}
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
          description: The job was made
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Made'}
              examples:
                one: {value: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: available, outcome: new}}
        '200':
          description: An earlier request with the same id has made the job; or all lines were stored
          content:
            application/json:
              schema:
                anyOf: [{$ref: '#/components/schemas/Made'}, {$ref: '#/components/schemas/MadeLines'}]
        '207':
          description: Some lines were refused; the others were stored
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
                         detail: 'priority: a whole number from 0 to 65535 is wanted', field: priority, done: 'no'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/{id}:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: showJob
      tags: [jobs]
      summary: One job, with its payloads, errors and history
      description: With `wait_ms` the answer comes when the job has ended, or when that time is over.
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
      summary: Change the priority, queue or time of a waiting job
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
      description: Cancel the job first if it has not ended. If you repeat this request, it may answer 404, which means the same.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200':
          description: It was deleted
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Moved'}
              example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: gone}
        default: {$ref: '#/components/responses/Problem'}

  /v1/jobs/search:
    get:
      operationId: searchJobs
      tags: [jobs]
      summary: Find jobs in any state, the latest first
      description: |
        For people who look for a job. Rows are sorted by `since_at_ms`, when something last happened to the job. Upper and lower case
        are alike in `text`, which may stand in the arguments, `meta`, the last error, a tag, a key or the name of the worker, or be 8
        or more digits of the id. Without `queue` all queues are searched that you may inspect. A search ends after two seconds: then
        `whole` is false, and there may be later jobs than those of the answer.
      parameters:
        - {name: state, in: query, description: Only jobs in this state, schema: {$ref: '#/components/schemas/State'}}
        - {name: queue, in: query, example: mail, schema: {type: string}}
        - {name: worker, in: query, description: Only jobs with this worker name, schema: {type: string}}
        - {name: tag, in: query, description: Only jobs with this tag, schema: {type: string}}
        - {name: session, in: query, description: Only jobs that this session runs, schema: {$ref: '#/components/schemas/Id'}}
        - {name: text, in: query, schema: {type: string, maxLength: 255}}
        - {$ref: '#/components/parameters/Error'}
        - {$ref: '#/components/parameters/Since'}
        - {$ref: '#/components/parameters/Until'}
        - {name: order, in: query, schema: {type: string, enum: [newest, oldest], default: newest}}
        - name: counts
          in: query
          description: Also tells how many jobs match in each state, whatever `state` says
          schema: {type: boolean}
        - {name: limit, in: query, description: 'At most 100, also if more are asked for', schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page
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
                  whole: {type: boolean, description: Whether all jobs were looked at}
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
      summary: Failures by worker and error
      description: |
        The last errors of all matching jobs, in groups. Two errors are in the same group if their first lines differ only in numbers,
        hex strings and UUIDs. The most frequent ones come first. Use `error` and `worker` of a row as a filter for the list of jobs,
        and for requests to all jobs that match. A request works for at most two seconds: if the answer has a cursor, add the counts of
        the next page.
      parameters:
        - name: state
          in: query
          required: true
          example: discarded
          schema: {$ref: '#/components/schemas/State'}
        - {name: queue, in: query, example: mail, schema: {type: string}}
        - {name: worker, in: query, description: Only jobs with this worker name, schema: {type: string}}
        - {name: tag, in: query, description: Only jobs with this tag, schema: {type: string}}
        - {$ref: '#/components/parameters/Text'}
        - {$ref: '#/components/parameters/Error'}
        - {$ref: '#/components/parameters/Since'}
        - {$ref: '#/components/parameters/Until'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: Up to 1000 errors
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
                        error: {type: string, description: 'What these errors have in common, with # for numbers and hex strings'}
                        count: {type: integer, description: Number of jobs with this last error}
                        first_at_ms: {$ref: '#/components/schemas/Time'}
                        last_at_ms: {$ref: '#/components/schemas/Time'}
                        job: {$ref: '#/components/schemas/Id', description: The job that failed last}
                        reason: {type: string, description: The first line of the error of that job}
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
        Each job has a `token` and a lease. Report the outcome, or `extend` the lease, before `lease_ms` are over. Otherwise the
        attempt has failed, and another worker gets the job. So a job may run more than once; its `id` is the same each time.

        With `wait_ms` the node waits for a job. If none comes, the list is empty: ask again. If you close the connection while you
        wait, no job is lost.

        If the answer is lost, its jobs become available again when their leases are over. To get them at once, open a session, give
        `session` and `number` with each claim, and repeat the claim with the same number.
      parameters:
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                queues:
                  description: |
                    Default: `default`. The first queue that has a job is served. With weights, each queue gives its share:
                    `critical=5` and `mail=1` give five jobs to one.
                  type: array
                  maxItems: 64
                  items: {type: string}
                count: {type: integer, minimum: 1, maximum: 1000, default: 1, description: How many jobs at most}
                lease_ms: {type: integer, minimum: 1000, maximum: 86400000, description: Instead of the lease time of each job}
                wait_ms: {type: integer, minimum: 0, maximum: 600000, default: 0}
                session: {$ref: '#/components/schemas/Id'}
                number: {type: integer, minimum: 1, description: 'The number of this claim in its session: 1, 2, 3, ...'}
            example: {queues: [critical=5, mail=1], count: 10, wait_ms: 30000}
      responses:
        '200':
          description: The jobs; the list may be empty
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [jobs]
                properties:
                  jobs: {type: array, items: {$ref: '#/components/schemas/ClaimedJob'}}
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
      summary: Report that a job is done
      description: |
        If you repeat the request with the same token, the answer is the same. 409 `fenced`: the lease is over, and another worker may
        have the job.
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
      summary: Report that an attempt has failed
      description: |
        The job is tried again later (`retryable`). If it has no attempts left, it is `discarded`.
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
      summary: Give a job back, to run later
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
      summary: Give a job back, for another worker
      description: This does not count as an attempt. Use it when your worker has to stop.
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
      summary: Renew the lease of a job
      description: The lease then ends `lease_ms` from now. Without `lease_ms` it gets its original length again.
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
      description: This renews the lease, too.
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
  /v1/jobs/{id}/before:
    parameters: [{$ref: '#/components/parameters/JobId'}]
    get:
      operationId: listBefore
      tags: [work]
      summary: List what came before a job, with the results
      description: |
        A job that a batch has made when it ended gets the members of that batch, in the order in which they were made; a job with
        `after` gets the jobs that it waited for. A rerun gets what the job got that it repeats. You need the right to inspect the queues of
        those jobs.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Payloads'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page of the jobs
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
        A job that does not run is cancelled at once. For a job that runs the answer is 409 `executing`; with `request` its worker is
        asked to stop, but may still finish the job.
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
      description: For jobs that failed, were discarded or were cancelled. The attempts of a finished job are counted anew, unless
        `keep_attempts` is true.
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
      summary: Make a new job like a finished one
      description: The old job stays as it is. Give the new job an `id` or an `Idempotency-Key`, so that you may repeat the request.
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

  # ---- For many at once: each row of the answer is what the request for that job alone would have got, in the order asked ----
  /v1/jobs/complete:
    post:
      operationId: completeJobs
      tags: [work]
      summary: Report that many jobs are done
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/Complete', required: [id],
                 properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', result_text: sent}]}
      responses:
        '200':
          description: The new state of each job
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MovedMany'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: completed}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/jobs/fail:
    post:
      operationId: failJobs
      tags: [work]
      summary: Report that many attempts have failed
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/Fail', required: [id],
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
      summary: Give many jobs back, to run later
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/Snooze', required: [id],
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
      summary: Give many jobs back
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/Release', required: [id],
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
      summary: Renew the leases of many jobs
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/Extend', required: [id],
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
      summary: Report the progress of many jobs
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                {$ref: '#/components/schemas/Progress', required: [id],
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
      summary: Cancel many jobs
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {$ref: '#/components/schemas/Cancel', required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
                - {$ref: '#/components/schemas/Cancel', type: object, required: [where],
                   properties: {where: {$ref: '#/components/schemas/Where'}, dry: {$ref: '#/components/schemas/Dry'}},
                   unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a}]}
      responses:
        '200':
          description: The new state of each job; or the progress of a run over all jobs that match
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
      summary: Retry many jobs now
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {$ref: '#/components/schemas/Retry', required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
                - {$ref: '#/components/schemas/Retry', type: object, required: [where],
                   properties: {where: {$ref: '#/components/schemas/Where'}, dry: {$ref: '#/components/schemas/Dry'}},
                   unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a}]}
      responses:
        '200':
          description: The new state of each job; or the progress of a run over all jobs that match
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
      summary: Make new jobs like many finished ones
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
      summary: Change the priority, queue or time of many waiting jobs
      parameters: [{$ref: '#/components/parameters/Run'}, {$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {type: object, additionalProperties: false, required: [jobs], properties: {jobs: {type: array, maxItems: 1000, items:
                  {$ref: '#/components/schemas/Change', required: [id],
                   properties: {id: {$ref: '#/components/schemas/Id'}}, unevaluatedProperties: false}}}}
                - {$ref: '#/components/schemas/Change', type: object, required: [where],
                   properties: {where: {$ref: '#/components/schemas/Where'}, dry: {$ref: '#/components/schemas/Dry'}},
                   unevaluatedProperties: false}
                - {$ref: '#/components/schemas/Next'}
            example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, schedule_in_ms: 3600000}]}
      responses:
        '200':
          description: The new state of each job; or the progress of a run over all jobs that match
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
      summary: Delete many finished jobs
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
          description: The new state of each job; or the progress of a run over all jobs that match
          content:
            application/json:
              schema: {anyOf: [{$ref: '#/components/schemas/MovedMany'}, {$ref: '#/components/schemas/Run'}]}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, state: gone}]}
        '207': {$ref: '#/components/responses/SomeRefused'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/queues:
    get:
      operationId: listQueues
      tags: [queues]
      summary: List queues with their counts
      parameters:
        - {$ref: '#/components/parameters/Whole'}
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page, by name. With `Accept: application/x-ndjson`: all, one a line'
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
      description: Existing ones with the same name are changed.
      parameters:
        - {name: import, in: query, required: true, example: 'true', schema: {const: true}}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/x-ndjson:
            schema: {type: object, required: [name], description: A queue as `GET` shows it; other keys are ignored}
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
          description: Some lines were refused; the others were stored
          content:
            application/json: {schema: {$ref: '#/components/schemas/MadeLines'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/queues/pause:
    post:
      operationId: pauseQueues
      tags: [queues]
      summary: Pause queues
      description: All of it happens within `timeout_ms`. If that is over, the answer says how many queues are done; send the same again.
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
      description: All of it happens within `timeout_ms`. If that is over, the answer says how many queues are done; send the same again.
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
      summary: A queue with its counts and settings
      parameters:
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200': {$ref: '#/components/responses/Queue'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      operationId: setQueue
      tags: [queues]
      summary: Change settings of a queue
      description: Settings that are not named stay as they are; `null` restores the default. If there is no such queue, it is made.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QueueSettings', unevaluatedProperties: false}
            example: {executing_max: 8, rate_count: 100, rate_period_ms: 1000}
      responses:
        '200':
          description: The queue as it is now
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
      summary: Delete a queue without jobs, with its settings
      description: If the queue has jobs, even finished ones, the answer is 409 `not_empty`.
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
      description: The cluster hands out no jobs of a paused queue. Jobs that run go on, and new jobs are accepted.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Pause'}
      responses:
        '200':
          description: The queue as it is now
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

  /v1/sessions:
    get:
      operationId: listSessions
      tags: [sessions]
      summary: List the sessions of workers
      description: |
        Jobs that were claimed over HTTP without a session belong to sessions of the node, which have the name `http`.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page, the oldest first. With `Accept: application/x-ndjson`: all, one a line'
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
  /v1/sessions/{id}:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    put:
      operationId: openSession
      tags: [sessions]
      summary: Open a session
      description: |
        You choose the id. A session is for a worker that runs many jobs. If an answer to a claim is lost, the worker can get its jobs
        again; one heartbeat renews all leases; and at the end of the session its jobs go back at once. The session ends by itself
        after `ttl_ms` without a request that names it. Claims then answer 409 `session`: open it again.

        Repeat this request every 20 s, busy or not: it keeps the session alive, and its answer has the `wish` of an operator. `quiet`:
        claim no more jobs. `stop`: end, as after SIGTERM. If the answer has another `number`, the session had ended.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                name: {type: string, description: 'Shown to operators. At most 64 bytes, like `host`'}
                host: {type: string}
                pid: {type: integer, minimum: 0, maximum: 4294967295}
                ttl_ms: {type: integer, minimum: 2000, maximum: 86400000, default: 60000}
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
                  number: {type: integer, description: 'The number of the session, by which the history of a job names it'}
                  wish: {$ref: '#/components/schemas/Wish'}
              example: {number: 4, wish: null}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: endSession
      tags: [sessions]
      summary: End a session
      description: Its jobs go back to their queues at once. This does not count as an attempt.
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
                properties: {released: {type: integer, description: How many jobs went back}}
              example: {released: 0}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}/heartbeat:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    post:
      operationId: heartbeat
      tags: [sessions]
      summary: Renew the session and all its leases
      description: |
        Send this at least three times within the shortest lease. If a job is missing in the answer, you have lost it: drop its work.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: All jobs of the session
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
                          {type: boolean, description: 'Somebody asked to cancel the job: `fail` it with `confirm_cancel`, or finish it'}
              example: {jobs: [{id: 7f2c4acf5e77819aa5e025f250779b6a, token: '48211', cancel_requested: false}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/sessions/{id}/quiet:
    parameters: [{$ref: '#/components/parameters/SessionId'}]
    post:
      operationId: quietSession
      tags: [sessions]
      summary: Tell a worker to claim no more jobs
      description: |
        The worker finishes the jobs that it has. Workers of `kathikon work` and of the C library hear of it within 20 s; others find
        it as `wish` in the list of sessions. Needs feature level 2 of the cluster.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: What an operator has asked of the worker. This cannot be taken back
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
      summary: Tell a worker to end
      description: |
        The worker ends as after SIGTERM: it finishes jobs within its grace time, and gives the others back. It hears of this as with
        `quiet`.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: What an operator has asked of the worker. This cannot be taken back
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
          description: 'A page, by name, without the arguments of the jobs. With `Accept: application/x-ndjson`: all, one a line'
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
      description: Existing ones with the same name are changed.
      parameters:
        - {name: import, in: query, required: true, example: 'true', schema: {const: true}}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        required: true
        content:
          application/x-ndjson:
            schema: {type: object, required: [name, cron, job], description: A schedule as `GET` shows it; other keys are ignored}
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
          description: Some lines were refused; the others were stored
          content:
            application/json: {schema: {$ref: '#/components/schemas/MadeLines'}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/schedules/{name}:
    parameters: [{$ref: '#/components/parameters/ScheduleName'}]
    get:
      operationId: showSchedule
      tags: [schedules]
      summary: A schedule with its job and the outcome of its last 16 times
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
                 past: []}
        default: {$ref: '#/components/responses/Problem'}
    put:
      operationId: setSchedule
      tags: [schedules]
      summary: Create or change a schedule
      description: The same request again changes nothing. With `dry` nothing is stored, and the answer has the next ten times.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [cron]
              properties:
                cron: {type: string, description: 'Minute, hour, day, month, weekday'}
                zone: {type: string, description: 'For example `Europe/Berlin`. Default: UTC'}
                missed:
                  description: 'What happens to times that were missed by more than a minute: no job is made for them, one for the
                    latest, or one for each of the latest 100'
                  enum: [skip, once, all]
                  default: once
                skip_overlap: {type: boolean, default: false, description: Make no job while the last one has not ended}
                job: {$ref: '#/components/schemas/LaterJob', description: Required unless `dry` is true}
                dry: {type: boolean, default: false}
            example: {cron: 30 2 * * *, zone: Europe/Berlin, job: {worker: report, queue: reports, args: {of: today}}}
      responses:
        '200':
          description: The schedule was changed, or was the same; or its next times
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: '#/components/schemas/ScheduleSet'}
                  - type: object
                    additionalProperties: false
                    required: [due_at_ms]
                    properties: {due_at_ms: {type: array, items: {$ref: '#/components/schemas/Time'}}}
              example: {name: nightly, outcome: changed, revision: 2}
        '201':
          description: The schedule was created
          content:
            application/json: {schema: {$ref: '#/components/schemas/ScheduleSet'}}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      operationId: deleteSchedule
      tags: [schedules]
      summary: Delete a schedule
      description: The jobs that it made stay.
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
      description: A paused schedule makes no jobs, and does not make up for them later.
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
          description: The schedule was changed, or was the same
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
      summary: Make a job of a schedule now
      description: This works for a paused schedule, too. Give the job an `id` or an `Idempotency-Key`, so that you may repeat the request.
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
          description: 'A page, the youngest first, without the arguments of the jobs. With `Accept: application/x-ndjson`: all, one a line'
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
        Jobs join a batch with the key `batch` when they are made. When the batch is closed and all its jobs have ended, its own `job`
        is made, exactly once. Give the batch an `id` or an `Idempotency-Key`, so that you may repeat the request.
      parameters:
        - {$ref: '#/components/parameters/IdempotencyKey'}
        - {$ref: '#/components/parameters/Timeout'}
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                id: {$ref: '#/components/schemas/Id'}
                note: {type: string, description: 'For people, up to 255 bytes'}
                need: {type: integer, minimum: 0, default: 0, description: 'How many jobs must be completed for the batch to succeed; 0: all'}
                when:
                  enum: [ended, succeeded, failed]
                  default: ended
                  description: 'How the batch must end for its `job` to be made. By default the job is made also when members failed'
                if_failed:
                  enum: [end, wait]
                  default: end
                  description: |
                    What happens when all members have ended and too few are completed: the batch fails (`end`), or stays closed until the others
                    are retried with success, and fails when they are removed (`wait`; needs feature level 3)
                job: {$ref: '#/components/schemas/LaterJob'}
                outer: {$ref: '#/components/schemas/Id', description: 'The batch that this one is a member of, up to 8 deep'}
                member: {$ref: '#/components/schemas/Id', description: 'If the outer batch is closed: the job of that batch whose worker
                  opens this one'}
                member_token: {$ref: '#/components/schemas/Token'}
            example: {id: 1d9f0c3e5a7b4b6c8d2e4f6a8b0c2d4e, note: import of June}
      responses:
        '201':
          description: The batch is open. If you repeat the request, it may have changed since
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
      summary: A batch with its counts
      description: With `wait_ms` the answer comes when the batch has ended, or when that time is over.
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
      description: Its jobs stay.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/batches/{id}/close:
    parameters: [{$ref: '#/components/parameters/BatchId'}]
    post:
      operationId: closeBatch
      tags: [batches]
      summary: Close a batch
      description: It then takes new jobs only from workers of its own jobs.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The batch as it is now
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
        The batch takes no more jobs and fails, and its own `job` is not made. Jobs of the batch that have not ended are cancelled;
        workers of those that run are asked to stop. Batches within it go on.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The batch as it is now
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
      summary: What happened to jobs
      description: |
        Continue with the `cursor` of the last page: then you get each event at least once, also after a fail-over. The cluster keeps
        the last 262,144 events. If the next ones are gone, the answer has `behind`, and begins with the oldest event that is left.

        With `Accept: text/event-stream` events come as they happen (Server-Sent Events). The name of each is its `event` with `_` for
        blanks. Its id is the cursor after it, so a browser continues by itself after a break. The stream also begins while
        no node leads. Its last event is `refused`, with a problem as its data, if for example the token was revoked.
      parameters:
        - name: cursor
          in: query
          description: 'The cursor of the page before. `now`: only new events. Default: all events that are kept'
          schema: {type: string}
        - {name: queue, in: query, schema: {type: string}}
        - {name: state, in: query, description: Only events that bring a job into this state, schema: {$ref: '#/components/schemas/State'}}
        - {name: job, in: query, example: 7f2c4acf5e77819aa5e025f250779b6a, schema: {$ref: '#/components/schemas/Id'}}
        - {name: limit, in: query, example: '1', schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: '#/components/parameters/Wait'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: A page, the oldest first
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [events, cursor]
                properties:
                  events: {type: array, items: {$ref: '#/components/schemas/Event'}}
                  cursor: {type: string}
                  behind: {type: boolean, description: Some events that you have not seen are no longer kept}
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
      summary: All users with their rights and tokens
      description: Without the right `cluster` you see only yourself. The user `anonymous` always exists, and stands for requests without
        a token.
      parameters:
        - {$ref: '#/components/parameters/Limit'}
        - {$ref: '#/components/parameters/Cursor'}
        - {$ref: '#/components/parameters/Stale'}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: 'A page, by name. With `Accept: application/x-ndjson`: all, one a line'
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
      summary: A user with rights and tokens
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
      summary: Create a user, or replace the rights of one
      description: |
        The rights replace all earlier rights of the user. If they differ, open connections of the user end, with the requests that
        wait on them.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [rights]
              properties: {rights: {$ref: '#/components/schemas/Rights'}}
            example: {rights: ['enqueue,claim:mail.*', 'inspect:*']}
      responses:
        '200':
          description: The user was changed, or was the same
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
      summary: Delete a user with all tokens
      description: Jobs and schedules that the user made stay.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/users/{name}/tokens:
    parameters: [{$ref: '#/components/parameters/UserName'}]
    post:
      operationId: addToken
      tags: [users]
      summary: Add a token to a user
      description: |
        Make the token where you use it, and send only its hash, with which nobody can log in. `kathikon user token` does this; in a
        shell:

            token=kth_$(openssl rand -hex 32)
            half=$(printf %s6b617468696b6f6e "$token" | sha256sum)
            hash=$(printf %s "${half%% *}" | sha256sum)
            curl --json "{\"hash\":\"${hash%% *}\"}" localhost:7680/v1/users/ci/tokens

        A user may have four tokens; a fifth replaces one that has expired. The same request again changes nothing.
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
                expires_at_ms: {$ref: '#/components/schemas/Time', description: When the token expires. Without this and `expires_in_ms`
                  it never does}
                expires_in_ms: {type: integer, minimum: 1, description: 'The same, from now on'}
            example: {hash: 3cf2af6792d3f193a23b04f66d59a329f5e1b3aef37f6e2dd9994d94297e7859}
      responses:
        '200':
          description: The user had this token already
          content:
            application/json: {schema: {$ref: '#/components/schemas/TokenAdded'}}
        '201':
          description: The token is valid from now on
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
      summary: Revoke a token
      description: Connections that use it end at once.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/whoami:
    get:
      operationId: whoami
      tags: [users]
      summary: The user of your token, with rights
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
      summary: Sign a browser in
      description: |
        The answer sets a cookie, and has a `session`. A page shows both: the browser sends the cookie, and the page the header
        `Kathikon-Session`. One without the other is worth nothing. The cookie ends half an hour after the last request with the
        header `Kathikon-Act`, which says that a person did something. Programs do not need this: they send the token with each request.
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
      summary: Sign a browser out
      description: This removes the cookie. The token stays valid.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {$ref: '#/components/responses/Deleted'}
        default: {$ref: '#/components/responses/Problem'}

  /v1/history:
    get:
      operationId: showHistory
      tags: [cluster]
      summary: Statistics of the last hour, or of up to two days
      description: |
        Each node has its own statistics; after a restart they cover what the node reads again from its log. Without `queue` and
        `worker` they are for all jobs, and the answer also has the 20 queues whose first job has waited longest, and the busiest
        queues and workers of the last `recent_ms`. For a queue or worker that is not among the busiest the arrays are empty.
        A user who may not inspect all queues gets the sums of the busiest queues that the user may inspect, and no workers.
      parameters:
        - {name: queue, in: query, description: Only this queue, schema: {$ref: '#/components/schemas/QueueName'}}
        - {name: worker, in: query, description: Only this worker name, schema: {type: string, maxLength: 255}}
        - name: span_ms
          in: query
          description: 'How far back: up to an hour in steps of 10 s, beyond that in steps of 5 min'
          schema: {type: integer, minimum: 1, maximum: 172800000, default: 3600000}
        - {name: stale, in: query, description: 'Has no effect: the answer is always what this node knows', schema: {type: boolean}}
        - {$ref: '#/components/parameters/Timeout'}
      responses:
        '200':
          description: An array for each statistic, with an item for each step, the oldest first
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
  /v1/cluster:
    get:
      operationId: showCluster
      tags: [cluster]
      summary: Counts and nodes of the whole cluster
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
                 wall_ms: 1797740008014, state_bytes: 4711, level: 3, level_known: 3,
                 nodes: [{id: 1, role: voter, leader: true, self: true, connected: true, state: leader, term: 1, last_index: 17,
                          applied_index: 17, lag_ms: 0, peer_address: '127.0.0.1:7700', client_address: '127.0.0.1:7600',
                          vitals: {age_ms: 1200, version: 0.2.0, start_at_ms: 1797740000000, applied_index: 17,
                                   disk_free_bytes: 50000000000, disk_bytes: 100000000000, memory_bytes: 90000000, state_bytes: 4711,
                                   cpu_percent: 3, log_write_p99_us: 2000}}],
                 groups: [{leader: 1}]}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/backup:
    get:
      operationId: backup
      tags: [cluster]
      summary: A backup of the whole state
      description: |
        The file has everything that was acknowledged before the request. `kathikond --restore` reads it. If an error happens half-way,
        the node closes the connection before `Content-Length` bytes are sent, so a transfer without an error is complete.
        `timeout_ms` limits the time without progress, not the whole transfer.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      responses:
        '200': {description: The file, content: {application/octet-stream: {example: KTHSNAP1}}}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/transfer:
    post:
      operationId: transfer
      tags: [cluster]
      summary: Hand leadership to another node
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: {node: {type: integer, description: 'Default: any other node'}}
            example: {node: 1}
      responses:
        '200': {$ref: '#/components/responses/Same'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/snapshot:
    post:
      operationId: snapshot
      tags: [cluster]
      summary: Make the leader take a snapshot now
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/upgrade:
    post:
      operationId: upgrade
      tags: [cluster]
      summary: Switch on the features of a new release
      description: Do this when all nodes run the new release. It cannot be undone.
      parameters: [{$ref: '#/components/parameters/Timeout'}]
      requestBody: {$ref: '#/components/requestBodies/Nothing'}
      responses:
        '200':
          description: The feature level, before and now
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [before, level]
                properties: {before: {type: integer}, level: {type: integer}}
              example: {before: 3, level: 3}
        default: {$ref: '#/components/responses/Problem'}
  /v1/nodes/{id}:
    parameters: [{$ref: '#/components/parameters/NodeId'}]
    put:
      operationId: addNode
      tags: [cluster]
      summary: Add a node
      description: The node gets all data first, and then a vote. With `wait_ms` the answer comes when it votes, or when that time is over.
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
              properties: {address: {type: string, description: 'The `listen_peer` of the node, as the other nodes reach it'}}
            example: {address: '127.0.0.1:7702'}
      responses:
        '200': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
    patch:
      operationId: changeNode
      tags: [cluster]
      summary: Give a node a vote, or make it a standby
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
              properties: {role: {enum: [voter, standby]}}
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
      summary: Take in a node again that has lost its data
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
      summary: All routes of the node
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
                        arguments: {type: string, description: 'With blanks between them; without `timeout_ms`, which each route has'}
              example: {routes: [{method: POST, path: /v1/jobs/claim, arguments: payloads}]}
        default: {$ref: '#/components/responses/Problem'}
  /:
    get:
      operationId: showDashboard
      tags: [node]
      summary: The dashboard, for a browser
      responses:
        '200': {description: The page, content: {text/html: {schema: {type: string}, example: <!doctype html>}}}
        default: {$ref: '#/components/responses/Problem'}
  /ui/{file}:
    parameters: [{name: file, in: path, required: true, example: icon.svg, schema: {type: string}}]
    get:
      operationId: showDashboardFile
      tags: [node]
      summary: A file of the dashboard
      responses:
        '200':
          description: The file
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
      summary: This document
      responses:
        '200': {description: OpenAPI 3.1, content: {application/yaml: {schema: {type: string}, example: "openapi: 3.1.0\n"}}}
        default: {$ref: '#/components/responses/Problem'}
  /healthz:
    get:
      operationId: health
      tags: [node]
      summary: Does the process work?
      description: If not, restart it.
      responses:
        '200': {description: 'Yes', content: {text/plain: {schema: {type: string}, example: "ok\n"}}}
        '503': {description: 'No, and why', content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /readyz:
    get:
      operationId: ready
      tags: [node]
      summary: Can the node serve requests?
      description: If not, use another node for now.
      responses:
        '200': {description: 'Yes', content: {text/plain: {schema: {type: string}, example: "ready\n"}}}
        '503': {description: 'No, and why', content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}
  /metrics:
    get:
      operationId: metrics
      tags: [node]
      summary: Metrics for Prometheus
      responses:
        '200':
          description: The text format of Prometheus
          content: {text/plain: {schema: {type: string}, example: "kathikon_is_leader 1\n"}}
        '503': {description: The node does not answer, content: {text/plain: {schema: {type: string}}}}
        default: {$ref: '#/components/responses/Problem'}

components:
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
    NodeId: {name: id, in: path, required: true, example: '2', schema: {type: integer, minimum: 1}}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        Any text of up to 255 bytes that belongs to this request only, for example the number of an order. The id of the new object is
        made from it (the first 16 bytes of its SHA-256, as a UUIDv8), so a repeated request finds the object. An `id` in the body
        wins.
      example: welcome-4711
      schema: {type: string}
    Timeout:
      name: timeout_ms
      in: query
      description: How long the node tries, in addition to `wait_ms`, before it answers 503 or 504
      schema: {type: integer, minimum: 0, maximum: 600000, default: 30000}
    Run:
      name: run_ms
      in: query
      description: With `where` or `next`, how long the node works before it answers. It ends the jobs that it has begun with
      schema: {type: integer, minimum: 0, maximum: 2000, default: 2000}
    Wait:
      name: wait_ms
      in: query
      description: How long the node may hold the answer until there is something to report. 30000 suits most proxies
      schema: {type: integer, minimum: 0, maximum: 600000, default: 0}
    Text:
      name: text
      in: query
      description: Only jobs with this text in their arguments (as they were sent), in `meta` or in the last error
      schema: {type: string, maxLength: 255}
    Error:
      name: error
      in: query
      description: Only jobs whose last error is of this kind, as `GET /v1/jobs/errors` names it
      schema: {type: string, maxLength: 200}
    Since:
      name: since_ms
      in: query
      description: Only jobs whose last event was at this time or later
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
        `true`: rows are complete, with payloads and settings, as in the answer for a single one. A page then has at most 32 rows
      schema: {type: boolean, default: false}
    Import:
      name: import
      in: query
      description: |
        `true`: the lines come from another cluster, which listed them with `whole=true`. Jobs keep their ids, their remaining attempts
        and their remaining time. An attempt that was running counts as made; if it was the last, the job is stored as a cancelled one,
        for which it takes the right `manage`, and `retry` runs it again. Finished jobs are left out
      schema: {type: boolean, default: false}
    Limit: {name: limit, in: query, description: How many rows a page has, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
    Cursor: {name: cursor, in: query, description: The cursor of the page before, schema: {type: string}}
    Stale:
      name: stale
      in: query
      description: |
        `true`: the node answers at once from its own state, even without a leader, and that state may be old. By default the answer
        includes everything that was done before the request.
      schema: {type: boolean, default: false}
    Payloads:
      name: payloads
      in: query
      description: |
        `text`: payloads that are JSON come as strings (`args_text` and so on), so that no language changes their numbers
      schema: {enum: [text]}

  requestBodies:
    Nothing:
      description: The body may be left out
      content: {application/json: {schema: {type: object}}}
    Pause:
      description: The body may be left out
      content:
        application/json:
          schema: {type: object, properties: {reason: {$ref: '#/components/schemas/PauseReason'}}}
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
                properties: {where: {type: object, additionalProperties: false, description: '`{}`: all queues'},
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
                properties: {where: {type: object, additionalProperties: false, description: '`{}`: all queues'}}
          example: {queues: [mail, reports]}

  responses:
    Problem:
      description: The request was refused, or its outcome is not known. See the table at the beginning
      headers:
        Retry-After: {description: 'Seconds, with 503, 504 and 507', schema: {type: integer}}
        Allow: {description: 'With 405: the methods that the path supports', schema: {type: string}}
        WWW-Authenticate: {description: 'With 401: `Bearer`', schema: {type: string}}
      content:
        application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}
    SomeRefused:
      description: The same, but some jobs were refused
      content:
        application/json: {schema: {$ref: '#/components/schemas/MovedMany'}}
    Completed:
      description: The job has ended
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
      description: The job, which is still yours
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Moved'}
          example: {id: 7f2c4acf5e77819aa5e025f250779b6a, state: executing, available_at_ms: 1797740008014}
    Queue:
      description: The queue as it is now
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Queue'}
          example:
            {name: mail, counts: {scheduled: 0, available: 1, executing: 0, retryable: 0, completed: 0, cancelled: 0, discarded: 0},
             oldest_available_ms: 1797740008014, paused: false, executing_max: 0, rate_count: 0, rate_period_ms: 0, rate_left: null,
             lease_ms: 0, max_attempts: 0, backoff: quadratic, backoff_base_ms: 0, backoff_cap_ms: 0, jitter_percent: 0,
             completed_ms: 0, completed_count: 0, cancelled_ms: 0, cancelled_count: 0, discarded_ms: 0, discarded_count: 0}
    Deleted:
      description: It was deleted
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [deleted]
            properties: {deleted: {type: boolean}}
          example: {deleted: true}
    ScheduleSet:
      description: The schedule was changed, or was the same
      content:
        application/json:
          schema: {$ref: '#/components/schemas/ScheduleSet'}
          example: {name: nightly, outcome: changed, revision: 2}
    Changed:
      description: The change was made
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Changed'}
          example: {changed: true}
    Same:
      description: The change was made, or had been made before
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Changed'}
          example: {changed: false}
    QueuesDone:
      description: How many queues were changed
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [done]
            properties: {done: {type: integer}}
          example: {done: 2}

  schemas:
    Id: {type: string, pattern: '^([0-9a-f]{32}|[0-9a-fA-F-]{36})$', description: 32 hex digits. Requests may also use a UUID with dashes}
    Token: {type: string, pattern: '^[0-9]+$', description: The token of a lease. Each claim of any job gets a higher one}
    Cursor:
      {type: [string, 'null'], description: The cursor for the next page; `null` on the last page. A page may be short or even empty and
        still have a cursor}
    Time: {type: integer, minimum: 0, maximum: 253402300799999, description: ms since 1970}
    QueueName: {type: string, pattern: '^[A-Za-z0-9._:/-]{1,128}$'}
    State: {enum: [scheduled, available, executing, retryable, completed, cancelled, discarded]}
    StateOrGone:
      enum: [scheduled, available, executing, retryable, completed, cancelled, discarded, gone]
      description: '`gone`: the job has ended and was removed'

    Trace:
      description: |
        A W3C `traceparent`, by which the work belongs to the trace of the program that asked for it; a `tracestate` may follow it after
        a space. The cluster stores any text of up to 640 bytes and does not read it. A repeated request may bring another trace: the
        first one stays. A cluster whose feature level is below 3 takes a trace and does not store it
      type: string

    Options:
      description: Options that only some jobs have
      type: object
      properties:
        tags: {type: array, maxItems: 16, items: {type: string, description: 1 to 64 bytes}}
        meta: {description: 'A payload of up to 4 KiB that is kept with the job, for your own use'}
        meta_text: {type: string}
        meta_base64: {type: string, contentEncoding: base64}
        unique_key:
          type: string
          description: |
            Up to 255 bytes. While a job holds this key, a new job with the same key is refused: 409 `duplicate`, and `holder` names
            the job that has the key
        unique_until:
          description: 'How long the job holds its key: until it is claimed (`start`), until it has ended (`done`), or for this number of ms'
          default: done
          anyOf: [{enum: [start, done]}, {type: integer, minimum: 1, maximum: 315360000000}]
        batch: {$ref: '#/components/schemas/Id'}
        after:
          description: Jobs that must be completed before this one is available
          type: array
          maxItems: 64
          items: {$ref: '#/components/schemas/Id'}
        if_failed:
          description: 'What happens to this job if one of those is discarded or cancelled: it is cancelled, it runs all the same, or it
            waits for a retry of the other'
          enum: [cancel, run, wait]
          default: cancel
    NewJob:
      $ref: '#/components/schemas/Options'
      required: [worker]
      properties:
        worker: {type: string, description: The name by which workers know what to do. Up to 255 bytes}
        queue: {$ref: '#/components/schemas/QueueName', default: default}
        args: {description: A payload of up to 1 MiB for the worker}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        id: {$ref: '#/components/schemas/Id'}
        priority: {type: integer, minimum: 0, maximum: 65535, default: 0, description: Jobs with a higher priority go first in their queue}
        max_attempts: {type: integer, minimum: 1, maximum: 65535, description: 'Default: that of the queue, or 20'}
        lease_ms: {type: integer, minimum: 1000, maximum: 86400000, description: 'Default: that of the queue, or 30000'}
        schedule_at_ms: {$ref: '#/components/schemas/Time'}
        schedule_in_ms: {type: integer, minimum: 0, maximum: 315360000000}
        unique_replace:
          {type: boolean, default: false, description: 'If the job that holds the key is in the same queue and was never claimed, cancel
            it and take the key'}
        member: {$ref: '#/components/schemas/Id', description: 'If `batch` is closed: the job of that batch whose worker adds this one'}
        member_token: {$ref: '#/components/schemas/Token'}
        trace: {$ref: '#/components/schemas/Trace'}
      unevaluatedProperties: false
    Made:
      type: object
      additionalProperties: false
      required: [id, state, outcome]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {$ref: '#/components/schemas/StateOrGone'}
        outcome: {enum: [new, exists]}
    MadeLines:
      type: object
      additionalProperties: false
      required: [new, exists, refused, ended, errors]
      properties:
        new: {type: integer}
        exists: {type: integer, description: Jobs that an earlier request with the same ids has made}
        refused: {type: integer}
        ended: {type: integer, description: 'Imported jobs that had ended already, and were left out'}
        cancelled:
          description: The first 1000 imported jobs whose last attempt was running. They are stored as cancelled ones
          type: array
          maxItems: 1000
          items: {$ref: '#/components/schemas/Id'}
        errors:
          description: The errors of the first 1000 refused lines
          type: array
          maxItems: 1000
          items: {$ref: '#/components/schemas/Problem'}

    JobFacts:
      $ref: '#/components/schemas/Options'
      required: [id, state, queue, worker, priority, attempts, max_attempts, lease_ms, seq, cancel_requested, inserted_at_ms, tags,
                 errors, errors_dropped]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {$ref: '#/components/schemas/State'}
        queue: {$ref: '#/components/schemas/QueueName'}
        worker: {type: string}
        priority: {type: integer}
        attempts: {type: integer, description: Attempts that have ended}
        max_attempts: {type: integer}
        lease_ms: {type: integer}
        seq: {type: integer, description: 'Place in the order of all jobs of the cluster, from 1'}
        cancel_requested: {type: boolean}
        inserted_at_ms: {$ref: '#/components/schemas/Time'}
        scheduled_at_ms: {$ref: '#/components/schemas/Time'}
        available_at_ms: {$ref: '#/components/schemas/Time'}
        started_at_ms: {$ref: '#/components/schemas/Time'}
        completed_at_ms: {$ref: '#/components/schemas/Time'}
        cancelled_at_ms: {$ref: '#/components/schemas/Time'}
        discarded_at_ms: {$ref: '#/components/schemas/Time'}
        session: {$ref: '#/components/schemas/Id', description: The session that works on the job}
        token: {$ref: '#/components/schemas/Token'}
        progress:
          type: object
          additionalProperties: false
          required: [percent, note]
          properties: {percent: {type: integer}, note: {type: string}}
        rerun_of: {$ref: '#/components/schemas/Id'}
        trace: {$ref: '#/components/schemas/Trace'}
        errors:
          description: The last 16 errors
          type: array
          items:
            type: object
            additionalProperties: false
            required: [at_ms, attempt, reason]
            properties:
              at_ms: {$ref: '#/components/schemas/Time'}
              attempt: {type: integer}
              reason: {type: string}
        errors_dropped: {type: integer, description: How many earlier errors are no longer kept}
    JobRow: {$ref: '#/components/schemas/JobFacts', unevaluatedProperties: false}
    JobFound:
      $ref: '#/components/schemas/JobFacts'
      required: [since_at_ms]
      unevaluatedProperties: false
      properties:
        since_at_ms: {$ref: '#/components/schemas/Time', description: 'When something last happened to the job: since then it has been in its state'}
        args_start: {type: string, description: 'The first 200 bytes of the arguments, or less; missing if they are no text'}
    JobInList: {anyOf: [{$ref: '#/components/schemas/JobRow'}, {$ref: '#/components/schemas/Job'}]}
    Job:
      $ref: '#/components/schemas/JobFacts'
      required: [history, history_dropped]
      oneOf: [{required: [args]}, {required: [args_text]}, {required: [args_base64]}]
      properties:
        args: {description: 'The arguments as they were sent, byte for byte'}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        result: {description: The result that the worker reported}
        result_text: {type: string}
        result_base64: {type: string, contentEncoding: base64}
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
              session: {type: integer, description: The number of the session that caused it}
        history_dropped: {type: integer}
      unevaluatedProperties: false
    ClaimedJob:
      $ref: '#/components/schemas/Options'
      required: [id, token, queue, worker, attempt, max_attempts, lease_ms, priority, inserted_at_ms, tags]
      oneOf: [{required: [args]}, {required: [args_text]}, {required: [args_base64]}]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        token: {$ref: '#/components/schemas/Token'}
        queue: {$ref: '#/components/schemas/QueueName'}
        worker: {type: string}
        attempt: {type: integer, description: 'The number of this attempt, from 1'}
        max_attempts: {type: integer}
        lease_ms: {type: integer, description: 'How long the lease lasts from now on, unless you renew it'}
        priority: {type: integer}
        inserted_at_ms: {$ref: '#/components/schemas/Time'}
        scheduled_at_ms: {$ref: '#/components/schemas/Time'}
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
        kind: {enum: [nothing, batch, jobs], description: 'Whether the jobs are members of a batch, or those that the job waited for'}
        gone:
          type: integer
          description: |
            How many jobs are missing, because they were removed, or because you may not inspect their queues. The last page has the exact
            number
        batch: {$ref: '#/components/schemas/Batch'}
        jobs: {type: array, items: {$ref: '#/components/schemas/JobWithResult'}}
        cursor: {$ref: '#/components/schemas/Cursor'}
    JobWithResult:
      $ref: '#/components/schemas/JobFacts'
      properties:
        result: {description: The result that the worker reported}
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
    MovedMany:
      type: object
      additionalProperties: false
      required: [jobs]
      properties:
        jobs:
          type: array
          items: {anyOf: [{$ref: '#/components/schemas/Moved'}, {$ref: '#/components/schemas/Problem'}]}

    Where:
      description: All jobs in this state that match the other keys. Jobs that come into the state later are left alone
      type: object
      additionalProperties: false
      anyOf: [{required: [state]}, {required: [batch]}]
      properties:
        state: {$ref: '#/components/schemas/State'}
        queue: {type: string}
        worker: {type: string}
        tag: {type: string}
        batch: {$ref: '#/components/schemas/Id', description: 'Members of this batch; without a state, all members to which the request
          can be applied'}
        text: {type: string, maxLength: 255, description: 'Text in arguments, `meta` or the last error'}
        error: {type: string, maxLength: 200, description: 'The kind of the last error, as `GET /v1/jobs/errors` names it'}
        since_ms: {$ref: '#/components/schemas/Time', description: The last event of the job was at this time or later}
        until_ms: {$ref: '#/components/schemas/Time', description: The last event of the job was before this time}
        session: {$ref: '#/components/schemas/Id', description: Only jobs that this session runs}
        any_case: {type: boolean, default: false, description: 'Looks for `text` as `GET /v1/jobs/search` does'}
    Dry: {type: boolean, default: false, description: Only count the jobs}
    Next:
      description: Continues a run over all jobs that match
      type: object
      additionalProperties: false
      required: [next]
      properties: {next: {type: string, description: The `next` of the answer before}}
    Run:
      description: Progress of a run over all jobs that match
      type: object
      additionalProperties: false
      required: [done, refused, more]
      properties:
        done: {type: integer}
        refused: {type: integer}
        detail: {type: string, description: Why the first refused job was refused}
        more: {type: boolean, description: 'There are more jobs: send `next`, to any node'}
        next: {type: string}

    Complete:
      type: object
      required: [token]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        result: {description: A payload of up to 64 KiB that is kept with the job}
        result_text: {type: string}
        result_base64: {type: string, contentEncoding: base64}
    Fail:
      type: object
      required: [token]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        reason: {type: string, description: For people. The first 4 KiB are kept}
        permanent: {type: boolean, default: false, description: 'Do not try again, even if attempts are left'}
        retry_in_ms: {type: integer, minimum: 0, maximum: 315360000000, description: Instead of the backoff of the queue}
        confirm_cancel: {type: boolean, default: false, description: 'The job was stopped because somebody asked to cancel it: it is
          cancelled, not failed'}
    Snooze:
      type: object
      required: [token, delay_ms]
      properties:
        token: {$ref: '#/components/schemas/Token'}
        delay_ms: {type: integer, minimum: 1, maximum: 315360000000}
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
        percent: {type: integer, minimum: 0, maximum: 100, default: 0}
        note: {type: string, description: Up to 255 bytes}
    Cancel:
      type: object
      properties:
        request: {type: boolean, default: false, description: 'If the job runs, ask its worker to stop'}
    Retry:
      type: object
      properties:
        keep_attempts: {type: boolean, default: false}
    Change:
      description: At least one key is required
      type: object
      properties:
        priority: {type: integer, minimum: 0, maximum: 65535}
        queue: {$ref: '#/components/schemas/QueueName'}
        schedule_at_ms: {$ref: '#/components/schemas/Time'}
        schedule_in_ms: {type: integer, minimum: 0, maximum: 315360000000}

    Counts:
      description: Jobs by state
      type: object
      additionalProperties: false
      required: [scheduled, available, executing, retryable, completed, cancelled, discarded]
      properties:
        scheduled: {type: integer}
        available: {type: integer}
        executing: {type: integer}
        retryable: {type: integer}
        completed: {type: integer}
        cancelled: {type: integer}
        discarded: {type: integer}
    QueueRow:
      type: object
      required: [name, counts, oldest_available_ms]
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        counts: {$ref: '#/components/schemas/Counts'}
        oldest_available_ms: {type: integer, description: 'Since when the first available job waits; 0: none waits'}
    QueueSettings:
      description: 0 always stands for the default; `null` sets it, too
      type: object
      properties:
        paused: {type: [boolean, 'null'], description: The cluster hands out no jobs of the queue}
        executing_max: {type: [integer, 'null'], minimum: 0, description: 'How many jobs may run at once in the whole cluster; 0: any number'}
        rate_count: {type: [integer, 'null'], minimum: 0, maximum: 1000000, description: 'How many jobs are handed out in each
          `rate_period_ms`; 0: any number'}
        rate_period_ms: {type: [integer, 'null'], minimum: 0, maximum: 86400000, description: See `rate_count`; both are 0 or neither is}
        lease_ms: {type: [integer, 'null'], minimum: 0, maximum: 86400000, description: 'For jobs without their own; 0: 30000'}
        max_attempts: {type: [integer, 'null'], minimum: 0, maximum: 65535, description: 'For jobs without their own; 0: 20'}
        backoff:
          description: |
            How long a failed job waits after its nth attempt: base * n², base * 2^(n - 1), or base
          enum: [quadratic, exponential, fixed, null]
        backoff_base_ms: {type: [integer, 'null'], minimum: 0, description: 'Base of the backoff; 0: 5000'}
        backoff_cap_ms: {type: [integer, 'null'], minimum: 0, description: 'Longest delay; 0: a day'}
        jitter_percent: {type: [integer, 'null'], minimum: 0, maximum: 100, description: Makes each delay shorter by up to this much}
        completed_ms: {type: [integer, 'null'], minimum: 0, description: 'How long completed jobs are kept; 0: 7 days'}
        completed_count: {type: [integer, 'null'], minimum: 0, description: 'How many completed jobs are kept; 0: any number'}
        cancelled_ms: {type: [integer, 'null'], minimum: 0}
        cancelled_count: {type: [integer, 'null'], minimum: 0}
        discarded_ms: {type: [integer, 'null'], minimum: 0}
        discarded_count: {type: [integer, 'null'], minimum: 0}
    PauseReason: {type: string, maxLength: 200, description: 'For people, in one line. It is kept until the queue is resumed, from feature level 3 on'}
    Queue:
      allOf: [{$ref: '#/components/schemas/QueueRow'}, {$ref: '#/components/schemas/QueueSettings'}]
      required: [paused, executing_max, rate_count, rate_period_ms, rate_left, lease_ms, max_attempts, backoff, backoff_base_ms,
                 backoff_cap_ms, jitter_percent, completed_ms, completed_count, cancelled_ms, cancelled_count, discarded_ms,
                 discarded_count]
      properties:
        rate_left: {type: [integer, 'null'], description: 'How many jobs the rate limit allows now; `null`: there is no limit'}
        pause:
          description: Of one queue that is paused, and not in lists
          type: object
          additionalProperties: false
          required: [since_at_ms, reason, by]
          properties:
            since_at_ms: {$ref: '#/components/schemas/Time'}
            reason: {type: string, description: May be empty}
            by: {type: string, description: 'The user; empty if nobody had signed in'}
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
        number: {type: integer}
        name: {type: string}
        host: {type: string}
        pid: {type: integer}
        ttl_ms: {type: integer, description: The session ends when it was silent for this time}
        jobs: {type: integer, description: How many jobs the session holds}
        opened_at_ms: {$ref: '#/components/schemas/Time'}
        wish: {$ref: '#/components/schemas/Wish'}
    Wish: {enum: [quiet, stop, null], description: 'What an operator has asked of the worker; `null`: nothing'}

    LaterJob:
      description: |
        A job that is made later. It is described like a new job, but without `id`, time, `after`, `member` and `trace`. The job of a batch has
        no `unique_key` either, and joins the outer batch, if there is one
      $ref: '#/components/schemas/Options'
      required: [worker]
      properties:
        worker: {type: string}
        queue: {$ref: '#/components/schemas/QueueName', default: default}
        args: {description: A payload of up to 1 MiB for the worker}
        args_text: {type: string}
        args_base64: {type: string, contentEncoding: base64}
        priority: {type: integer, minimum: 0, maximum: 65535, default: 0}
        max_attempts: {type: integer, minimum: 1, maximum: 65535}
        lease_ms: {type: integer, minimum: 1000, maximum: 86400000}
        unique_replace: {type: boolean, default: false}
      unevaluatedProperties: false
    Schedule:
      type: object
      additionalProperties: false
      required: [name, cron, zone, missed, skip_overlap, paused, due_at_ms, jobs, job, past]
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        cron: {type: string}
        zone: {type: string, description: 'Empty: UTC'}
        missed: {enum: [skip, once, all]}
        skip_overlap: {type: boolean}
        paused: {type: boolean}
        due_at_ms: {type: [integer, 'null'], description: 'The next time; `null`: none'}
        jobs: {type: integer, description: How many jobs the schedule has made}
        job: {$ref: '#/components/schemas/LaterJob'}
        past:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [at_ms, outcome]
            properties:
              occurrence_ms: {$ref: '#/components/schemas/Time', description: The time that was due; left out if the schedule was run by hand}
              at_ms: {$ref: '#/components/schemas/Time'}
              outcome:
                enum: [ran, missed, 'skipped: the last one runs', 'refused: a limit', run by hand, 'deferred: no zone file']
              missed: {type: integer, description: How many earlier times were missed}
              job: {$ref: '#/components/schemas/Id'}
    ScheduleSet:
      type: object
      additionalProperties: false
      required: [name, outcome, revision]
      properties:
        name: {$ref: '#/components/schemas/QueueName'}
        outcome: {enum: [created, changed, same]}
        revision: {type: integer}
    Batch:
      type: object
      additionalProperties: false
      required: [id, state, note, members, completed, cancelled, discarded, need, opened_at_ms, failed]
      properties:
        id: {$ref: '#/components/schemas/Id'}
        state: {enum: [open, closed, succeeded, failed]}
        note: {type: string}
        outer: {$ref: '#/components/schemas/Id'}
        members: {type: integer}
        completed: {type: integer}
        cancelled: {type: integer}
        discarded: {type: integer}
        need: {type: integer, description: 'See the request that opens a batch. 4294967295: the batch was cancelled'}
        opened_at_ms: {$ref: '#/components/schemas/Time'}
        closed_at_ms: {$ref: '#/components/schemas/Time'}
        ended_at_ms: {$ref: '#/components/schemas/Time'}
        when: {enum: [ended, succeeded, failed]}
        job_id: {$ref: '#/components/schemas/Id', description: 'The id of the completion job, which is made or will be'}
        job: {$ref: '#/components/schemas/LaterJob'}
        failed:
          description: The last 16 jobs that were cancelled or discarded
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, state]
            properties: {id: {$ref: '#/components/schemas/Id'}, state: {$ref: '#/components/schemas/State'}}
    EventName:
      enum: [enqueued, due, claimed, completed, failed, snoozed, released, lease expired, session lost, cancel requested, cancelled,
             retried, changed]
    Event:
      type: object
      additionalProperties: false
      required: [seq, at_ms, job, queue, event, to]
      properties:
        seq: {type: string, description: The number of the event}
        at_ms: {$ref: '#/components/schemas/Time'}
        job: {$ref: '#/components/schemas/Id'}
        queue: {type: string, description: Empty if the queue was deleted at a feature level below 3}
        event: {$ref: '#/components/schemas/EventName'}
        from: {$ref: '#/components/schemas/State'}
        to: {$ref: '#/components/schemas/State'}
    Figures:
      description: An item for each step
      type: array
      items: {type: integer, minimum: 0}
    Quantiles:
      description: Approximate values; `null` for a step without attempts
      type: array
      items: {type: [integer, 'null'], minimum: 0}
    Recent:
      description: 'Counts of the last `recent_ms`: of attempts for `started`, `completed` and `failed`, else of jobs'
      type: object
      required: [enqueued, started, completed, failed, cancelled, discarded, error]
      properties:
        enqueued: {type: integer}
        started: {type: integer}
        completed: {type: integer}
        failed: {type: integer}
        cancelled: {type: integer}
        discarded: {type: integer}
        error:
          description: The first line of the last error; `null` if none is known
          type: [object, 'null']
          additionalProperties: false
          required: [at_ms, reason]
          properties: {at_ms: {$ref: '#/components/schemas/Time'}, reason: {type: string}}
    History:
      type: object
      additionalProperties: false
      required: [from_ms, step_ms, enqueued, started, completed, failed, cancelled, discarded, available, executing, oldest_ms,
                 waited_p50_ms, waited_p99_ms, took_p50_ms, took_p99_ms, recent_ms, waiting_longest, queues, workers]
      properties:
        from_ms: {$ref: '#/components/schemas/Time', description: Start of the first step}
        step_ms: {type: integer}
        enqueued: {$ref: '#/components/schemas/Figures'}
        started: {$ref: '#/components/schemas/Figures', description: 'Attempts, like the next two'}
        completed: {$ref: '#/components/schemas/Figures'}
        failed: {$ref: '#/components/schemas/Figures'}
        cancelled: {$ref: '#/components/schemas/Figures'}
        discarded: {$ref: '#/components/schemas/Figures'}
        available: {$ref: '#/components/schemas/Figures', description: 'Jobs at the end of the step, like `executing`; always 0 with `worker`'}
        executing: {$ref: '#/components/schemas/Figures'}
        oldest_ms: {$ref: '#/components/schemas/Figures', description: How long the first available job had waited}
        waited_p50_ms: {$ref: '#/components/schemas/Quantiles', description: How long jobs had waited when their attempts began}
        waited_p99_ms: {$ref: '#/components/schemas/Quantiles'}
        took_p50_ms: {$ref: '#/components/schemas/Quantiles', description: How long the attempts took that have ended}
        took_p99_ms: {$ref: '#/components/schemas/Quantiles'}
        recent_ms: {type: integer}
        waiting_longest:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [queue, since_at_ms, available]
            properties:
              queue: {$ref: '#/components/schemas/QueueName'}
              since_at_ms: {$ref: '#/components/schemas/Time'}
              available: {type: integer}
        queues:
          type: array
          items:
            $ref: '#/components/schemas/Recent'
            unevaluatedProperties: false
            required: [queue]
            properties: {queue: {$ref: '#/components/schemas/QueueName'}}
        workers:
          type: array
          items:
            $ref: '#/components/schemas/Recent'
            unevaluatedProperties: false
            required: [worker]
            properties: {worker: {type: string}}
    Cluster:
      type: object
      additionalProperties: false
      required: [counts, queues, sessions, tombstones, enqueued, completed_total, failed_total, expired_total, applied_index, wall_ms,
                 state_bytes, level, level_known, nodes, groups]
      properties:
        counts: {$ref: '#/components/schemas/Counts'}
        queues: {type: integer}
        sessions: {type: integer}
        tombstones: {type: integer, description: Ids of removed jobs that are still remembered}
        enqueued: {type: integer, description: 'Jobs since the cluster began; the three totals count from then, too'}
        completed_total: {type: integer}
        failed_total: {type: integer}
        expired_total: {type: integer, description: Leases that ran out}
        applied_index: {type: integer, description: Index of the last log entry that these counts include}
        wall_ms: {$ref: '#/components/schemas/Time', description: The clock of the cluster}
        state_bytes: {type: integer}
        level: {type: integer, description: The feature level}
        level_known: {type: integer, description: The highest feature level that this node knows}
        nodes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [id, role, leader, self, connected, state, term, last_index, applied_index, lag_ms, peer_address, client_address,
                       vitals]
            properties:
              id: {type: integer}
              role: {enum: [joining, voter, standby]}
              leader: {type: boolean}
              self: {type: boolean, description: This node has answered the request}
              connected: {type: boolean}
              state: {type: string, description: "Of this node: new, follower, candidate, leader, or left behind: another node was made a new cluster. Of others: leader, emptied or nothing"}
              term: {type: integer}
              last_index: {type: integer}
              applied_index: {type: integer}
              lag_ms:
                description: |
                  How long the leader's log has had the first entry that the node lacks, to a second, as the leader said within the last 5 s;
                  0: the node lacks none; `null`: not known
                type: [integer, 'null']
              peer_address: {type: string}
              client_address: {type: string}
              vitals:
                description: |
                  The last report of the node about itself, which it sends every 5 s; `null` if this node has not received one
                type: [object, 'null']
                additionalProperties: false
                required: [age_ms, version, start_at_ms, applied_index, disk_free_bytes, disk_bytes, memory_bytes, state_bytes,
                           cpu_percent, log_write_p99_us]
                properties:
                  age_ms: {type: integer, description: Age of this report}
                  version: {type: string}
                  start_at_ms: {$ref: '#/components/schemas/Time', description: When the process of the node started}
                  applied_index: {type: integer}
                  disk_free_bytes: {type: integer, description: Free space on the disk of the data folder}
                  disk_bytes: {type: integer}
                  memory_bytes: {type: integer, description: Memory of the process}
                  state_bytes: {type: integer, description: 'Memory of the state in it: jobs and everything else'}
                  cpu_percent: {type: integer, description: 'Percentage of one processor, over 5 s'}
                  log_write_p99_us: {type: integer, description: 'Time in microseconds within which 99 % of the writes to the log ended,
                    approximately; 0: no writes'}
        groups:
          description: Groups of nodes that replicate the same jobs. There is one
          type: array
          items:
            type: object
            additionalProperties: false
            required: [leader]
            properties: {leader: {type: [integer, 'null'], description: '`null`: no node leads'}}
    Changed:
      type: object
      additionalProperties: false
      required: [changed]
      properties:
        changed: {type: boolean, description: '`false`: the change had been made before'}
        voter: {type: boolean, description: 'With `wait_ms`: whether the node votes'}

    Rights:
      description: |
        A right is one or more of the verbs `inspect`, `enqueue`, `claim` and `manage`, a colon, and the queue for which they hold; a
        `*` at the end stands for all queues whose names begin so. `cluster` alone allows everything. Without any rights a user is
        refused at the log-in.
      type: array
      maxItems: 32
      items: {type: string}
    TokenId: {description: The id of a token in lists and logs, type: string, pattern: '^[0-9a-f]{8}$'}
    UserToken:
      type: object
      additionalProperties: false
      required: [id, created_at_ms, expires_at_ms]
      properties:
        id: {$ref: '#/components/schemas/TokenId'}
        created_at_ms: {$ref: '#/components/schemas/Time'}
        expires_at_ms: {anyOf: [{$ref: '#/components/schemas/Time'}, {type: 'null'}]}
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
        outcome: {enum: [same, created, changed]}
    TokenAdded:
      type: object
      additionalProperties: false
      required: [id, outcome]
      properties:
        id: {$ref: '#/components/schemas/TokenId'}
        outcome: {enum: [same, created]}
    Self:
      type: object
      additionalProperties: false
      required: [name, rights, token]
      properties:
        name: {$ref: '#/components/schemas/UserName'}
        rights: {$ref: '#/components/schemas/Rights'}
        token: {anyOf: [{$ref: '#/components/schemas/UserToken'}, {type: 'null'}], description: 'The token of the request; `null`: none'}
        session: {type: string, description: 'Only in the answer of `POST /v1/login`: what the page sends as `Kathikon-Session`'}

    Problem:
      description: An error (RFC 9457). In a list with other rows only errors have `type`
      type: object
      additionalProperties: false
      required: [type, title, status, done]
      properties:
        type:
          enum:
            # 400: mend it
            - urn:kathikon:format
            - urn:kathikon:invalid
            - urn:kathikon:version
            # 401, 403, 421, 404, 405, 415, 410, 413
            - urn:kathikon:not_signed_in
            - urn:kathikon:refused
            - urn:kathikon:origin
            - urn:kathikon:host
            - urn:kathikon:not_found
            - urn:kathikon:method
            - urn:kathikon:media_type
            - urn:kathikon:behind
            - urn:kathikon:too_large
            # 409: things are not as the request wants them
            - urn:kathikon:busy
            - urn:kathikon:exists
            - urn:kathikon:conflict
            - urn:kathikon:duplicate
            - urn:kathikon:fenced
            - urn:kathikon:state
            - urn:kathikon:executing
            - urn:kathikon:session
            - urn:kathikon:not_empty
            # 503: nothing was done
            - urn:kathikon:unavailable
            - urn:kathikon:shutdown
            - urn:kathikon:overloaded
            - urn:kathikon:nomem
            - urn:kathikon:timeout
            # 504: it may have been done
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
            # any status: what the HTTP port refuses before it looks at the request, such as a head that is too long
            - urn:kathikon:http
            # 500: a fault of the node
            - urn:kathikon:internal
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        field: {type: string, description: The key or query parameter that is wrong}
        line: {type: integer, description: 'Line of the request, from 1'}
        id: {$ref: '#/components/schemas/Id', description: The id of the job}
        holder: {$ref: '#/components/schemas/Id', description: The job that has the unique key}
        done: {enum: ['no', maybe], description: '`maybe`: repeat the request to find out'}
