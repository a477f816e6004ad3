defmodule Kathikon.Job do
  @moduledoc """
  A durable job in a Kathikon cluster.

  A job is in one of these states:

    * `:scheduled` - waiting until `scheduled_at`, after an enqueue delay or `{:sleep, seconds}`
    * `:available` - ready for a worker to claim
    * `:executing` - currently being processed
    * `:retryable` - failed, and will be retried after the backoff
    * `:completed` - finished successfully
    * `:cancelled` - explicitly cancelled
    * `:discarded` - out of attempts, or failed permanently

  ## Example

      iex> {:ok, job} = Kathikon.insert(MyWorker, %{"key" => "value"})
      iex> is_binary(job.id)
      true
      iex> job.state
      :available
      iex> job.worker
      MyWorker
      iex> job.args
      %{"key" => "value"}

  The cluster stores queue and worker names as strings, and this struct holds them as atoms. To
  prevent atom exhaustion, a new name stays a string once the atom table is half full.
  """
  require Logger
  alias Kathikon.Options

  # IEx omits these fields while they have their default values.
  @derive {Inspect,
           optional:
             ~w(available_at cancelled_at completed_at inserted_at scheduled_at started_at group meta result outcome)a ++
               ~w(schedule occurrence lease attempts errors max_attempts priority tags options)a}
  defstruct [:id, :worker, :available_at, :cancelled_at, :completed_at, :inserted_at, :scheduled_at, :started_at] ++
              [:group, :meta, :result, :outcome, :lease, :schedule, :occurrence] ++
              [args: %{}, attempts: 0, errors: [], max_attempts: 20, priority: 0] ++
              [queue: :default, state: :available, tags: [], options: %{}]

  @typedoc """
  A job. `attempts` counts finished attempts, and `result` is the result of `perform/1`. `meta` is
  any JSON value stored with the job, and `outcome` is set by `Kathikon.insert/3`. The state
  `:gone` means that the job has finished and was removed. `lease` is internal, and so is `options`
  except in the jobs that `Kathikon.Testing` returns. In `perform/1`, `schedule` names the schedule
  that created the job, and `occurrence` is the time for which it was due.
  """
  @type t() :: %Kathikon.Job{
          args: map(),
          attempts: non_neg_integer(),
          available_at: DateTime.t() | nil,
          cancelled_at: DateTime.t() | nil,
          completed_at: DateTime.t() | nil,
          errors: [map()],
          group: String.t() | nil,
          id: String.t(),
          inserted_at: DateTime.t() | nil,
          max_attempts: pos_integer(),
          occurrence: DateTime.t() | nil,
          priority: non_neg_integer(),
          queue: atom(),
          schedule: String.t() | nil,
          scheduled_at: DateTime.t() | nil,
          started_at: DateTime.t() | nil,
          state: :scheduled | :available | :executing | :retryable | :completed | :cancelled | :discarded | :gone,
          worker: module(),
          tags: [String.t()],
          meta: term(),
          result: term(),
          outcome: :new | :exists | :duplicate | :spooled | nil,
          lease: map() | nil,
          options: map()
        }

  @states [:scheduled, :available, :executing, :retryable, :completed, :cancelled, :discarded, :gone]
  @state_of Map.new(@states, &{Atom.to_string(&1), &1})
  @times [:available_at, :cancelled_at, :completed_at, :inserted_at, :scheduled_at, :started_at]
  @time_keys Enum.map(@times, &{&1, "#{&1}_ms"})
  @payload_keys Map.new(~w(args meta result checkpoint), &{&1, {&1 <> "_text", &1 <> "_base64"}})
  @options [:queue, :priority, :max_attempts, :lease, :tags, :meta, :schedule_in, :schedule_at, :key, :id, :unique] ++
             [:unique_until, :replace, :after, :if_failed, :batch] ++
             [:group, :group_limit, :group_ordered, :group_rate, :expires_in, :expires_at]
  @forms [schedule_in: :schedule_at, expires_in: :expires_at, group_limit: :group_ordered]
  @other_form Map.new(@forms ++ for({one, other} <- @forms, do: {other, one}))
  # The keys of a request for the options that have another name there.
  @sent_as ~w(lease schedule_in schedule_at expires_in expires_at)a
           |> Map.new(&{&1, [:"#{&1}_ms"]})
           |> Map.merge(%{unique: [:unique_key], replace: [:unique_replace]})
           |> Map.put(:group_rate, [:group_rate_count, :group_rate_period_ms])
  # The keys of a request that the `options` field holds.
  @sent_options [:max_attempts, :unique_until, :after, :if_failed, :batch, :group_limit, :group_ordered] ++
                  Enum.concat(Map.values(@sent_as))

  @doc """
  Returns the default backoff in seconds after the given attempt.

  The formula is `min(attempt² × 5, 86400)`, or 1 if `attempt ≤ 0`. The cluster uses the same
  backoff unless the queue overrides it.

  ## Examples

      iex> Kathikon.Job.backoff_seconds(1)
      5
      iex> Kathikon.Job.backoff_seconds(2)
      20
      iex> Kathikon.Job.backoff_seconds(3)
      45
  """
  @spec backoff_seconds(non_neg_integer()) :: non_neg_integer()
  def backoff_seconds(attempt) when attempt <= 0, do: 1
  def backoff_seconds(attempt), do: min(attempt * attempt * 5, 86_400)

  @doc """
  Builds a job from a worker module, arguments and options, without enqueuing it.

  The job already has its id, so you can store the id in your database first and safely insert the
  job more than once with `Kathikon.insert/2`. To build and enqueue in one step, use
  `Kathikon.insert/3`.

  ## Options

  Takes the options of `Kathikon.insert/3`, which override those of the worker module. Raises
  `ArgumentError` for an unknown option.

  ## Example

      iex> job = Kathikon.Job.build(MyWorker, %{"x" => 1}, queue: :default)
      iex> job.state
      :available
  """
  @spec build(module(), map(), keyword()) :: t()
  def build(worker, args, opts \\ []) do
    own = if has_options?(worker), do: worker.__job__(), else: []
    %__MODULE__{id: new_id(), worker: worker, args: args} |> put_options(own) |> put_options(opts)
  end

  @doc false
  # Applies options to a job. An option replaces its earlier value in either form, and nil clears it.
  @spec put_options(t(), keyword()) :: t()
  def put_options(job, options) do
    options = options |> Options.validate!(@options) |> Enum.sort_by(&(elem(&1, 0) == :schedule_at))
    replaced = for {name, value} <- options, cleared <- [name, value && @other_form[name]], cleared, do: cleared
    given = Enum.reject(options, &(elem(&1, 1) == nil))
    Enum.reduce(given, Enum.reduce(replaced, job, &clear/2), &option/2)
  end

  defp clear(name, job) when name in [:queue, :priority, :tags, :meta, :group],
    do: Map.put(job, name, Map.fetch!(%__MODULE__{}, name))

  defp clear(name, job) when name in [:id, :key] do
    is_set = if name == :id, do: is_binary(job.options[:id]), else: job.options[:id] == :derived
    if is_set, do: %{job | id: new_id(), options: Map.delete(job.options, :id)}, else: job
  end

  defp clear(name, job) do
    {old, options} = Map.split(job.options, sent_as(name))

    cond do
      name == :max_attempts -> %{job | options: options, max_attempts: 20}
      old == %{} or name not in [:schedule_in, :schedule_at] -> %{job | options: options}
      true -> %{job | options: options, state: :available, scheduled_at: nil, available_at: nil}
    end
  end

  @doc false
  # Returns whether the module defines job options. Searching for a missing module is slow, so the
  # result of the search is cached. A missing module is not an error, because it may belong to
  # another application.
  @spec has_options?(term()) :: boolean()
  def has_options?(worker) when not is_atom(worker), do: false

  def has_options?(worker) do
    with false <- function_exported?(worker, :__job__, 0), true <- :persistent_term.get({__MODULE__, worker}, true) do
      exists = Code.ensure_loaded?(worker)
      :persistent_term.put({__MODULE__, worker}, exists)

      if not exists and String.starts_with?("#{worker}", "Elixir.") do
        Logger.warning(
          "kathikon: the module #{inspect(worker)} does not exist. " <>
            "If another application handles this task, pass the task name as a string."
        )
      end

      function_exported?(worker, :__job__, 0)
    end
  end

  defp option({name, value}, job) when name in [:queue, :priority, :tags, :meta], do: Map.put(job, name, value)
  defp option({:id, id}, %{options: %{id: :derived}} = job), do: same_id!(job, id)
  defp option({:id, id}, job), do: send_with(%{job | id: id}, :id, id)
  defp option({:key, key}, %{options: %{id: id}} = job) when id != :derived, do: same_id!(job, id_of_key(key))
  defp option({:key, key}, job), do: put_derived_id(job, id_of_key(key))
  defp option({:max_attempts, count}, job), do: send_with(%{job | max_attempts: count}, :max_attempts, count)

  defp option({:schedule_at, at}, job), do: job |> send_with(:schedule_at_ms, unix_ms!(at, :schedule_at)) |> later(at)

  defp option({:schedule_in, seconds}, job) do
    ms = max(0, Options.ms!(seconds, :schedule_in))
    job |> later(from_now(ms)) |> send_with(:schedule_in_ms, ms)
  end

  defp option({name, seconds}, job) when name in [:lease, :expires_in],
    do: send_with(job, hd(sent_as(name)), Options.ms!(seconds, name))

  defp option({:expires_at, at}, job), do: send_with(job, :expires_at_ms, unix_ms!(at, :expires_at))

  defp option({:unique_until, until}, job),
    do: send_with(job, :unique_until, if(is_atom(until), do: until, else: Options.ms!(until, :unique_until)))

  defp option({:after, jobs}, job) do
    unless Enumerable.impl_for(jobs),
      do: raise(Protocol.UndefinedError, protocol: Enumerable, value: jobs, description: "after must be a list of jobs")

    send_with(job, :after, Enum.map(jobs, &if(is_binary(&1), do: &1, else: &1.id)))
  end

  defp option({:group_ordered, false}, job), do: job

  defp option({:group, group}, job) do
    Options.check!(group, :group, "a string, an atom or an integer", &(is_binary(&1) or is_atom(&1) or is_integer(&1)))
    %{job | group: to_string(group)}
  end

  defp option({:group_rate, rate}, job) do
    {count, seconds} = Options.check!(rate, :group_rate, "{count, seconds}", &match?({_, _}, &1))
    job |> send_with(:group_rate_count, count) |> send_with(:group_rate_period_ms, Options.ms!(seconds, :group_rate))
  end

  defp option({name, value}, job), do: send_with(job, hd(sent_as(name)), value)

  defp sent_as(name), do: Map.get(@sent_as, name, [name])

  defp unix_ms!(at, name),
    do: at |> Options.check!(name, "a DateTime", &is_struct(&1, DateTime)) |> DateTime.to_unix(:millisecond)

  defp same_id!(job, id) do
    [one, other] = for text <- [job.id, id], do: "#{text}" |> String.replace("-", "") |> String.downcase()

    if one == other,
      do: job,
      else: raise(ArgumentError, "a key determines the job's id, so the options key and id conflict")
  end

  defp send_with(job, name, value), do: %{job | options: Map.put(job.options, name, value)}
  defp from_now(ms), do: DateTime.add(DateTime.utc_now(), ms, :millisecond)

  defp later(job, at) do
    is_later = DateTime.compare(at, DateTime.utc_now()) == :gt
    if is_later, do: %{job | state: :scheduled, scheduled_at: at, available_at: at}, else: job
  end

  @doc false
  @spec option_names() :: [atom()]
  def option_names, do: @options

  @doc false
  @spec worker_module?(term()) :: boolean()
  def worker_module?(module),
    do: is_atom(module) and Code.ensure_loaded?(module) and function_exported?(module, :__job__, 0)

  @doc false
  # Sets the id of a key. `options.id` is absent for a random id, which a batch with a key replaces.
  @spec put_derived_id(t(), String.t()) :: t()
  def put_derived_id(job, id), do: send_with(%{job | id: id}, :id, :derived)

  @doc false
  # Derives the id as a node does from an `Idempotency-Key`: the first 16 bytes of the key's
  # SHA-256, as a UUIDv8.
  @spec id_of_key(iodata()) :: String.t()
  def id_of_key(key) do
    Options.check!(key, :key, "a string", &(is_binary(&1) or is_list(&1)))
    <<a::48, _::4, b::12, _::2, c::62, _::binary>> = :crypto.hash(:sha256, key)
    Base.encode16(<<a::48, 8::4, b::12, 2::2, c::62>>, case: :lower)
  end

  @doc false
  def new_id, do: Base.encode16(:crypto.strong_rand_bytes(16), case: :lower)

  @doc """
  Returns true when the job can be claimed for execution at `now`.

  A job is claimable when its state is `:available` or `:retryable` and `available_at` is not in the future.

  ## Example

      iex> job = Kathikon.Job.build(MyWorker, %{}, schedule_in: 60)
      iex> Kathikon.Job.claimable?(job, DateTime.utc_now())
      false

      iex> {:ok, %{id: job_id}} = Kathikon.insert(MyWorker, %{})
      iex> {:ok, job} = Kathikon.fetch(job_id)
      iex> Kathikon.Job.claimable?(job, DateTime.utc_now())
      true
  """
  @spec claimable?(t(), DateTime.t()) :: boolean()
  def claimable?(%{state: state, available_at: at}, now) do
    state in [:available, :retryable] and (at == nil or DateTime.compare(at, now) != :gt)
  end

  @doc """
  Serializes the job to a binary, for storage in a database or file. See `decode_payload/1`.

      iex> job = Kathikon.Job.build(MyWorker, %{"x" => 1}, queue: :default)
      iex> job |> Kathikon.Job.to_record() |> Kathikon.Job.decode_payload() == job
      true
  """
  @spec to_record(t()) :: binary()
  def to_record(%__MODULE__{} = job), do: :erlang.term_to_binary(%{job | lease: nil})

  @doc """
  Deserializes a job written by `to_record/1`.

  Uses `:erlang.binary_to_term/2` with `[:safe]`. Raises `ArgumentError` if the binary does not
  contain a job.
  """
  @spec decode_payload(binary()) :: t()
  def decode_payload(binary) do
    case :erlang.binary_to_term(binary, [:safe]) do
      # A record from an earlier release lacks the newer fields.
      %__MODULE__{} = job -> Map.merge(%__MODULE__{}, job)
      other -> raise ArgumentError, "expected a job, got #{inspect(other, limit: 5)}"
    end
  end

  # ---- Conversion to and from the HTTP API ----

  @doc false
  # Returns the task name for a worker. Module names lose their `Elixir.` prefix, as in `Shop.Mail`.
  def name(worker) when is_binary(worker), do: worker
  def name(worker) when is_atom(worker), do: worker |> Atom.to_string() |> String.replace_prefix("Elixir.", "")

  @doc false
  # Returns how logs and errors name the job.
  @spec label(t()) :: String.t()
  def label(job), do: "job #{job.id} (#{name(job.worker)})"

  @doc false
  # Returns the request body without an id, for schedules and callback jobs.
  def later_body(%{options: %{id: _}}),
    do:
      raise(ArgumentError, "the cluster assigns the id of a scheduled or callback job, so omit the options key and id")

  def later_body(job), do: Map.delete(body(job), :id)

  @doc false
  def body(job) do
    optional =
      for {name, value} when value not in [nil, []] <- [meta: job.meta, tags: job.tags, group: Map.get(job, :group)],
          into: Map.put(job.options, :id, job.id),
          do: {name, value}

    # Omit the default, so that the queue's setting applies.
    optional = if job.max_attempts == 20, do: optional, else: Map.put(optional, :max_attempts, job.max_attempts)
    Map.merge(optional, %{worker: name(job.worker), queue: job.queue, args: job.args, priority: job.priority})
  end

  @doc false
  # Lazily splits {job, encoded job} pairs into lists within both limits. A job that exceeds
  # `bytes_max` gets a separate list.
  @spec chunk_lines(Enumerable.t(), pos_integer(), pos_integer()) :: Enumerable.t()
  def chunk_lines(pairs, jobs_max, bytes_max) do
    add = fn {_, line} = pair, {chunk, count, bytes} ->
      if count == jobs_max or (count > 0 and bytes + byte_size(line) > bytes_max),
        do: {:cont, Enum.reverse(chunk), {[pair], 1, byte_size(line)}},
        else: {:cont, {[pair | chunk], count + 1, bytes + byte_size(line)}}
    end

    Stream.chunk_while(pairs, {[], 0, 0}, add, fn
      {[], _, _} = empty -> {:cont, empty}
      {chunk, _, _} -> {:cont, Enum.reverse(chunk), {[], 0, 0}}
    end)
  end

  @doc false
  # Builds a job from a decoded request body, as the cluster would store it.
  @spec from_request(map()) :: t()
  def from_request(body) do
    defaults = %{"id" => new_id(), "state" => "available", "attempts" => 0, "max_attempts" => 20, "tags" => []}
    options = for name <- @sent_options, is_map_key(body, "#{name}"), into: %{}, do: {name, body["#{name}"]}
    job = %{from_response(Map.merge(defaults, body)) | options: options, inserted_at: DateTime.utc_now()}
    later(job, time(body["schedule_at_ms"]) || from_now(body["schedule_in_ms"] || 0))
  end

  @doc false
  def state(text), do: Map.fetch!(@state_of, text)

  @doc false
  # Builds a job from the response to a lookup or a claim.
  def from_response(fields) do
    job = %__MODULE__{
      group: fields["group"],
      schedule: fields["schedule"],
      occurrence: time(fields["occurrence_ms"]),
      id: fields["id"],
      worker: worker(fields["worker"]),
      queue: atom(fields["queue"]),
      state: state(fields["state"] || "executing"),
      # A job from `kathikon enqueue report` has empty arguments.
      args: with(nothing when nothing in [nil, ""] <- payload(fields, "args"), do: %{}),
      meta: payload(fields, "meta"),
      result: payload(fields, "result"),
      attempts: fields["attempts"] || fields["attempt"] - 1,
      max_attempts: fields["max_attempts"],
      priority: fields["priority"],
      tags: fields["tags"],
      errors: Enum.map(fields["errors"] || [], &%{at: time(&1["at_ms"]), attempt: &1["attempt"], reason: &1["reason"]})
    }

    for {name, key} <- @time_keys, ms = fields[key], reduce: job, do: (job -> %{job | name => time(ms)})
  end

  defp time(nil), do: nil
  defp time(ms), do: DateTime.from_unix!(ms, :millisecond)

  @doc false
  # Returns a payload of a response, which the node sends as JSON, text or base64.
  @spec payload(map(), String.t()) :: term()
  def payload(fields, name) do
    {text, base64} = @payload_keys[name]
    if bytes = fields[base64], do: Base.decode64!(bytes), else: fields[text] || fields[name]
  end

  # Returns the module for a task name. `Shop.Mail` becomes an Elixir alias, and `mail.send` becomes
  # the atom `:"mail.send"`.
  defp worker(name), do: atom(if alias?(name), do: "Elixir." <> name, else: name)

  defp alias?(<<first, rest::binary>>) when first in ?A..?Z, do: alias_rest?(rest)
  defp alias?(_), do: false

  defp alias_rest?(<<byte, rest::binary>>) when byte in ?a..?z or byte in ?A..?Z or byte in ?0..?9 or byte == ?_,
    do: alias_rest?(rest)

  defp alias_rest?("." <> rest), do: alias?(rest)
  defp alias_rest?(rest), do: rest == ""

  defp atom(text) do
    String.to_existing_atom(text)
  rescue
    # The atom does not exist yet, or the name is too long for an atom.
    _ in [ArgumentError, SystemLimitError] ->
      has_room = 2 * :erlang.system_info(:atom_count) < :erlang.system_info(:atom_limit)
      if has_room and String.length(text) < 256, do: String.to_atom(text), else: text
  end
end
