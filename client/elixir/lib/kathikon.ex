defmodule Kathikon do
  @moduledoc """
  Enqueues, inspects and processes jobs in a Kathikon cluster.

      {:ok, job} = Kathikon.insert(Shop.Mail, %{"to" => "ada@example.org"})

  All durations are in seconds. Each call retries across the nodes until one responds or the
  client's timeout expires. A failed call returns `{:error, %Kathikon.Error{}}`. To use a cluster
  other than the configured one, pass the option `client: Kathikon.Client.new(...)`.
  """
  alias Kathikon.{Batch, Checkpoint, Engine, Enqueue, Error, Job, JSON, Options}
  alias Kathikon.{Results, Routing, Settings, Signals, Subprocess, Transport, Waits}

  @type id() :: String.t() | Job.t()
  @type error() :: {:error, Error.t()}
  @type around() :: (Job.t(), (() -> Kathikon.Worker.result()) -> Kathikon.Worker.result()) | nil
  @type summary() :: %{
          required(:new) => non_neg_integer(),
          required(:exists) => non_neg_integer(),
          required(:duplicates) => %{String.t() => String.t()},
          optional(:spooled) => non_neg_integer(),
          optional(:ids) => %{String.t() => String.t()}
        }

  # ---- Jobs ----

  @doc """
  Enqueues a job for the `worker` module. Returns `{:ok, job}` once a majority of nodes have
  written the job to disk, or the client has spooled it (`outcome: :spooled`). Raises
  `ArgumentError` for an unknown option, or for arguments that cannot be encoded as JSON.

  ## Options

    * `:queue` - the queue name. Defaults to `:default`.
    * `:priority` - 0 (default) to 65535. Higher priorities run first within a queue.
    * `:max_attempts` - the number of attempts before the job is discarded. Defaults to the
      queue's setting.
    * `:lease` - a worker loses the job after this many seconds without a heartbeat.
    * `:tags` - a list of labels for searching.
    * `:meta` - any JSON value to store with the job.
    * `:schedule_in` - runs the job after this many seconds.
    * `:schedule_at` - runs the job at this `DateTime`.
    * `:key` - an idempotency key. The same key never creates a second job.
    * `:id` - the job's id. By default it is derived from `:key`, or is random.
    * `:unique` - a unique key. If another job holds the key, the returned job has that job's id
      and `outcome: :duplicate`.
    * `:unique_until` - how long the job holds the key: `:done` (default), `:start` or a number of
      seconds.
    * `:replace` - if `true`, runs instead of the job that holds the unique key, or after that job
      if it is running or has a checkpoint.
    * `:after` - up to 64 dependencies, as jobs or ids, that must complete first.
    * `:if_failed` - what this job does if a dependency fails: `:cancel` (default), `:run` or
      `:wait`.
    * `:batch` - the id of the batch to join. See `batch/2`.
    * `:group` - a key such as a tenant or an account. The groups in a queue take fair turns.
    * `:group_limit` - the maximum number of the group's jobs that run at once.
    * `:group_ordered` - if `true`, the group's jobs run one at a time in order, even across retries.
    * `:group_rate` - `{count, seconds}`, the rate limit for the group's jobs.
    * `:expires_in` - no attempt starts later than this many seconds after the insert.
    * `:expires_at` - no attempt starts after this `DateTime`.
  """
  @spec insert(module() | String.t(), map(), keyword()) :: {:ok, Job.t()} | error()
  def insert(worker, args, opts), do: insert(Job.build(worker, args), opts)

  @doc """
  Enqueues a job built with `Kathikon.Job.build/3`, or a new job from a worker module and
  arguments. See `insert/3`. Options beside a built job replace the job's own.
  """
  @spec insert(module() | String.t() | Job.t(), map() | keyword()) :: {:ok, Job.t()} | error()
  def insert(%Job{} = job, opts) do
    {client, opts} = pop_client!(opts, Job.option_names())
    Enqueue.one(Job.put_options(job, opts), client)
  end

  def insert(worker, args), do: insert(worker, args, [])

  @doc false
  def insert(%Job{} = job), do: insert(job, [])

  @doc """
  Enqueues any number of jobs built with `Kathikon.Job.build/3`, up to 1,000 per request. The
  options of `insert/3`, except `:key` and `:id`, apply to every job.

  In the result, `new` counts the jobs that were created and `exists` counts the jobs that had
  been sent before. `duplicates` maps the id of each duplicate to the id of the job holding its
  unique key. If the client has a spool, `spooled` counts the jobs in the spool. If the cluster
  stored jobs under scoped ids, `ids` maps each given id to the stored id.

  If the cluster rejects a job, the other jobs in that request are still stored. No further
  requests are sent, and the error names the rejected job.
  """
  @spec insert_all(Enumerable.t(), keyword()) :: {:ok, summary()} | error()
  def insert_all(jobs, opts \\ []) do
    {client, opts} = pop_client!(opts, Job.option_names() -- [:key, :id])
    Enqueue.all(if(opts == [], do: jobs, else: Stream.map(jobs, &Job.put_options(&1, opts))), client)
  end

  @doc "Returns the full record of a job, or an error with the reason `:not_found`."
  @spec fetch(id(), keyword()) :: {:ok, Job.t()} | error()
  def fetch(job, opts \\ []),
    do: with({:ok, fields} <- call(routed(opts, job), "GET", path(job)), do: {:ok, Job.from_response(fields)})

  @doc """
  Cancels a job, or asks its worker to stop it if it is running. Returns an error with the reason
  `:conflict` if the job has already finished.
  """
  @spec cancel(id(), keyword()) :: :ok | error()
  def cancel(job, opts \\ []), do: done(call(routed(opts, job), "POST", path(job) <> "/cancel", %{request: true}))

  @doc "Retries a failed or cancelled job immediately, and resumes the jobs that it has stopped."
  @spec retry(id(), keyword()) :: :ok | error()
  def retry(job, opts \\ []), do: done(retry_counted(job, opts))

  @doc "Works like `retry/2`, and returns the number of stopped jobs that the retry resumed directly."
  @spec retry_counted(id(), keyword()) :: {:ok, non_neg_integer()} | error()
  def retry_counted(job, opts \\ []) do
    with {:ok, response} <- call(routed(opts, job), "POST", path(job) <> "/retry"), do: {:ok, response["resumed"] || 0}
  end

  @doc "Deletes a finished job. Returns `:ok` even if the job does not exist."
  @spec delete(id(), keyword()) :: :ok | error()
  def delete(job, opts \\ []),
    do: with({:error, %{reason: :not_found}} <- done(call(routed(opts, job), "DELETE", path(job))), do: :ok)

  defp done(result), do: with({:ok, _} <- result, do: :ok)
  defp path(%{id: id}), do: path(id)
  defp path(id), do: "/v1/jobs/" <> URI.encode_www_form(job_or_id(id))

  # The FunctionClauseError for any other value names this function.
  defp job_or_id(id) when is_binary(id), do: id

  @doc """
  Waits for a job to finish and returns `{:ok, result}` with the result of its `perform/1`.

  The error reason is `:failed` if the job was discarded or cancelled, `:result_dropped` if its result
  was too large or not JSON, and `:timeout` if the job is unfinished after `:timeout` seconds. By default
  this function waits indefinitely. For a job with `outcome: :spooled`, it also waits until the job
  reaches the cluster.
  """
  @spec result(id(), keyword()) :: {:ok, term()} | error()
  def result(job, opts \\ []), do: with({:ok, job} <- completed(job, opts), do: Results.read(job))

  defp completed(job, opts) do
    with {:ok, fields} <- Waits.until_finished(path(job), routed(opts, job), match?(%{outcome: :spooled}, job)),
         do: Results.completed(Job.from_response(fields))
  end

  # ---- Batches and schedules ----

  @doc """
  Opens a batch, calls `fill` with the batch's id, closes the batch and returns `{:ok, id}`. If
  `fill` raises or returns `{:error, reason}`, the batch is cancelled and the error is passed on.

      Kathikon.batch([then: Kathikon.Job.build(Publish, %{})], fn batch -> Kathikon.insert_all(jobs, batch: batch) end)

  ## Options

    * `:then` - a callback job to run after the batch has succeeded.
    * `:when` - `:failed` or `:ended`, to run the callback job after a failure or after either outcome.
    * `:if_failed` - `:wait` keeps the batch unfinished so that failed jobs can be retried.
    * `:note` - a description for operators.
    * `:need` - the number of members that must complete for the batch to succeed. Defaults to all.
    * `:outer` - the id of the batch that this batch is a member of.
    * `:duplicates` - by default, the batch waits for the job that holds a member's unique key.
      With `:error`, the insert raises `Kathikon.Error`.
    * `:key` - an idempotency key. See below.

  ## Idempotent batches

  The same `:key` never opens a second batch. In a handler, pass `key: job.id`, so that a retry
  continues the batch of the failed attempt.

    * A member or nested batch without a key or id gets a key from its position. So `fill` must
      insert the same jobs in the same order, from its own process or a `Task`. The member's id
      changes, so use the job that `insert/2` returns.
    * `fill` must start from the beginning, without steps or checkpoints, and stop early only by raising.
    * If `fill` fails, the batch stays open for the next attempt.
    * If the batch is already closed, its members report `:exists`, and other inserts raise. If it was
      cancelled, this function returns an error with the reason `:conflict`.
  """
  @spec batch(keyword(), (String.t() -> any())) :: {:ok, String.t()} | error()
  def batch(opts, fill), do: Batch.run(opts, fill)

  @doc "Returns the id of a batch's callback job, or `nil` if it has none. The job may not exist yet."
  @spec callback_id(String.t(), keyword()) :: {:ok, String.t() | nil} | error()
  def callback_id(batch, opts \\ []), do: with({:ok, found} <- get_batch(batch, opts), do: {:ok, found["job_id"]})

  @doc "Returns a batch's current state and counts, as `wait/2` does."
  @spec get_batch(String.t(), keyword()) :: {:ok, map()} | error()
  def get_batch(batch, opts \\ []), do: call(opts, "GET", "/v1/batches/#{batch}")

  @doc """
  Returns the id of the batch that a running job is a member of, or `nil`. The handler can insert
  jobs into this batch even if it is closed.
  """
  @spec batch_of(Job.t()) :: String.t() | nil
  def batch_of(%Job{lease: lease}), do: lease[:batch]

  @doc """
  Waits for a job or a batch to finish. The `:timeout` option works as in `result/2`.

  For a `Kathikon.Job`, returns `:ok` once the job has completed, even if its result was dropped, and
  otherwise the error of `result/2`. If you have only the job's id, pass `%Kathikon.Job{id: id}`.

  For a batch's id, returns the batch's state and counts, as a map in the format of the HTTP API.
  """
  @spec wait(Job.t() | String.t(), keyword()) :: :ok | {:ok, map()} | error()
  def wait(job_or_batch, opts \\ [])
  def wait(%Job{} = job, opts), do: done(completed(job, opts))

  def wait(batch, opts) do
    with {:ok, %{"state" => state} = found} when state not in ["succeeded", "failed"] <-
           Waits.until_finished("/v1/batches/#{batch}", opts, false) do
      message = "batch #{batch} has not finished yet: #{found["completed"]} of #{found["members"]} jobs are completed"
      {:error, Error.new(:timeout, "#{message}; see `kathikon batch show #{batch}`")}
    end
  end

  @doc """
  Returns a stream with one `%{id:, worker:, state:, result:, error:}` map for each job in a
  batch, in enqueue order.
  If a job's result was dropped, `result` is a `Kathikon.Error` with the reason `:result_dropped`.

  The stream raises `Kathikon.Error` if jobs were removed, are running again, or are hidden. Pass
  `partial: true` to skip missing jobs instead.
  """
  @spec results(String.t(), keyword()) :: Enumerable.t()
  def results(batch, opts \\ []), do: Results.outcomes("/v1/batches/#{batch}/results", opts)

  @doc """
  Returns a stream of a job's upstream results, in the same format as `results/2`. The upstream
  jobs are the jobs of the batch for a callback job, or the dependencies in the `:after` option.
  """
  @spec before(Job.t(), keyword()) :: Enumerable.t()
  def before(job, opts \\ [])

  def before(%Job{lease: %{upstream: jobs}}, opts) do
    Options.validate!(opts, [:partial, :client])
    Enum.map(jobs, &Results.outcome/1)
  end

  def before(%Job{} = job, opts), do: Results.outcomes("/v1/jobs/#{job.id}/before", routed(opts, job))

  @doc """
  Creates or updates the named schedule, which enqueues `job` at the times given by a cron
  expression.

      Kathikon.schedule("daily", "0 6 * * *", job, zone: "Asia/Tokyo")

  ## Options

    * `:zone` - the time zone. Defaults to UTC.
    * `:missed` - how to handle runs missed during an outage: `:skip`, `:once` (default) or
      `:all`.
    * `:skip_overlap` - if `true`, skips a run while the previous job is unfinished.
  """
  @spec schedule(String.t(), String.t(), Job.t(), keyword()) :: :ok | error()
  def schedule(name, cron, job, opts \\ []) do
    {given, opts} = pop_client!(opts, [:zone, :missed, :skip_overlap])
    client = Routing.for_insert!(job.worker, given)
    body = Map.merge(Map.new(opts), %{cron: cron, job: Job.later_body(job)})
    done(Transport.call(client, "PUT", "/v1/schedules/" <> URI.encode_www_form(name), body))
  end

  @doc """
  Calls any route of the HTTP API and returns the decoded response. Retries and errors are the
  same as for other functions. Pass query parameters in the `:query` option.

      Kathikon.request("GET", "/v1/cluster")
  """
  @spec request(String.t(), String.t(), term(), keyword()) :: {:ok, term()} | error()
  def request(method, path, body \\ nil, opts \\ []), do: call(opts, method, path, body)

  defp call(opts, method, path, body \\ nil),
    do: Transport.request(Options.client!(opts, [:query]), method, path, body, opts[:query])

  # Returns the client that a call names, or nil, and its other options, which must be in `known`.
  defp pop_client!(opts, known), do: opts |> Options.validate!(known ++ [:client]) |> Keyword.pop(:client)

  # Returns the options with the client of an existing job's cluster, unless they name a client.
  defp routed(opts, %Job{} = job) do
    client = opts[:client] || Routing.of_job(job)
    if client, do: Keyword.put(opts, :client, client), else: opts
  end

  defp routed(opts, _), do: opts

  # ---- Workers ----

  @doc """
  Reports a job's progress from `perform/1`, as a percentage and a note of up to 255 bytes. The
  update is sent in the background, so this function never blocks or fails.
  """
  @spec progress(Job.t(), number(), String.t()) :: :ok
  def progress(%Job{lease: lease}, percent, note \\ "") do
    percent = if is_number(percent), do: percent |> trunc() |> max(0) |> min(100), else: percent
    progress = %{percent: percent, note: JSON.valid(note, 255)}
    with %{pool: pool, token: token} <- lease, do: send(pool, {:progress, token, progress})
    :ok
  end

  @doc """
  Returns whether the job's worker is shutting down. This is true from the moment that the program
  receives SIGTERM, so a long handler can save its position and return `{:sleep, 0}` before the grace
  period ends.
  """
  @spec stopping?(Job.t()) :: boolean()
  def stopping?(%Job{lease: %{stopping: flag}}), do: Signals.announced?() or :atomics.get(flag, 1) == 1
  def stopping?(%Job{}), do: false

  @doc """
  Runs a step of `perform/1`, unless an earlier attempt has finished the step with this name.

      with {:ok, receipt} <- Kathikon.step(job, "charge", fn -> Bank.charge(job.args, idempotency_key: job.id) end),
           do: Kathikon.step(job, "mail", fn -> Mailer.send_receipt(receipt) end)

  If the function returns `{:ok, value}`, `:ok` or a plain value, the value is saved in the job's
  checkpoint. The step then returns `{:ok, value}` as decoded from JSON, in this and every later
  attempt. Any other tuple, `:error` and `:discard` are returned unchanged, and the step can run
  again. A step also runs again if the worker dies before the save, so make it idempotent. If the
  cluster is full, the value is returned unsaved, and the next step saves it.

  Raises `ArgumentError` if the value is not JSON or the attempt has already used the name, and
  otherwise raises like `save_checkpoint/2`. If the value can never be saved, any failure of the
  attempt is final.

  Exits instead of starting the step if the handler was asked to stop. A step with `cleanup: true` still
  runs after a cancellation. The handler must trap exits for that, and has two seconds. If the function
  itself receives the stop's exit signal, its value is returned but not saved.

  A rollback does not undo the save, so run a database transaction inside the step, not around it.
  """
  @spec step(Job.t(), String.t() | atom(), (() -> term()), [{:cleanup, boolean()}]) ::
          {:ok, term()} | tuple() | :error | :discard
  def step(%Job{} = job, name, function, options \\ []),
    do: Checkpoint.step(job, to_string(name), function, Options.validate!(options, [:cleanup])[:cleanup])

  @doc """
  Returns the running job's checkpoint, or `nil` if it has none. Even a first attempt can have one,
  for example after `{:sleep, seconds}`. Raises `Kathikon.Error` if the request fails.
  """
  @spec load_checkpoint(Job.t()) :: term()
  def load_checkpoint(%Job{} = job), do: Checkpoint.load(job)

  @doc """
  Saves a JSON value of up to 32 KiB as the running job's checkpoint, which replaces the results of
  its steps. `nil` clears the checkpoint. Raises `Kathikon.Error` if the request fails, and stops the
  handler if the worker has lost the job. If a test calls `perform/1` directly, nothing is saved.

  A rollback does not undo the save, so commit first.
  """
  @spec save_checkpoint(Job.t(), term()) :: :ok
  def save_checkpoint(%Job{} = job, value), do: Checkpoint.save(job, value)

  @doc """
  Runs an external program from `perform/1` and returns `{output, status}`, like `System.cmd/2`.
  The output includes stderr. The program and its child processes are killed when the job stops.
  """
  @spec cmd(String.t(), [String.t()]) :: {binary(), non_neg_integer()}
  def cmd(program, args), do: Subprocess.run(program, args)

  @doc """
  Returns the child specification for running a worker under a supervisor. Raises `ArgumentError`
  for an unknown or invalid option, or a module that does not use `Kathikon.Worker`.

  ## Options

    * `:workers` - the modules whose jobs to run. Required.
    * `:queues` - the queues to claim from, with optional weights such as `[mail: 5, default: 1]`.
      A list without weights is served in strict order. Defaults to the modules' queues, with equal weights.
    * `:concurrency` - the maximum number of jobs running at once for each client. Defaults to 10. A list
      such as `[mail: 20, video: 2]` gives each named queue its own limit, and the other queues share 10.
    * `:prefetch` - the maximum number of extra jobs to claim while handlers are very fast. Defaults
      to 0.
    * `:grace` - the seconds that running jobs have to finish at shutdown. Defaults to 8. The
      grace periods of all workers in a program start together.
    * `:around` - a hook that wraps each job, in the job's process. It receives the job and a
      function that runs the handler, and can call that function again. If the hook returns an error, a
      snooze or a discard, that is the outcome. Otherwise the handler's last call decides, and the attempt fails
      if there was no call. The function exits if a stop keeps the handler from completing the job.
    * `:name` - the name shown to operators. Defaults to `"elixir"`.
    * `:client` - the `Kathikon.Client` for modules without a `:client`. Defaults to the configured cluster.
    * `:health_file` - the path of a file for probes. The worker creates the file once it can claim
      jobs, touches it every few seconds, and removes it when it stops.
  """
  @spec child_spec(keyword()) :: Supervisor.child_spec()
  def child_spec(options), do: spec(Settings.new!(options))

  defp spec(settings) do
    # The worker is :transient so that it is not restarted after an operator stops it.
    %{
      id: {Kathikon, settings[:who].name},
      start: {Engine, :start_link, [settings]},
      restart: :transient,
      shutdown: settings[:grace_ms] + 5000
    }
  end

  @doc """
  Runs a worker and blocks until SIGTERM, SIGHUP or an operator's stop request. Use it in scripts
  that only process jobs. Takes the options of `child_spec/1`, and raises `Kathikon.Error` if the
  worker's only cluster rejects it.
  """
  @spec run(keyword()) :: :ok
  def run(options) do
    settings = Settings.new!(options)
    lasts = Kathikon.Plan.spans_clusters?(settings[:pools])
    spec = %{spec(Keyword.put(settings, :lasts, lasts)) | restart: :temporary, id: make_ref()}
    {:ok, worker} = Supervisor.start_child(Kathikon.Supervisor, spec)
    # Leave SIGHUP ignored if it was ignored at startup, as with nohup. SIGHUP is the lowest bit of
    # the SigIgn mask.
    with {:ok, status} <- File.read("/proc/self/status"), true <- status =~ ~r/^SigIgn:.*[13579bdf]$/m do
      :ok
    else
      _ -> {:ok, _} = System.trap_signal(:sighup, fn -> System.stop() end)
    end

    monitor = Process.monitor(worker)

    receive do
      {:DOWN, ^monitor, _, _, {:shutdown, %Error{} = error}} -> raise error
      {:DOWN, ^monitor, _, _, _} -> :ok
    end
  end
end
