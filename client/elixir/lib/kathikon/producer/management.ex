defmodule Kathikon.Admin do
  @moduledoc """
  Declares, inspects and manages queues and schedules, and lists workers.

  Records are maps in the format of the HTTP API. Streams raise `Kathikon.Error` if a request
  fails. Every function accepts the `:client` option.
  """
  alias Kathikon.{Error, Job, Jobs, Options, Results, Routing, Transport}

  @type name() :: String.t() | atom()
  @type change() :: {:created | :changed | :deleted, :queue | :schedule, String.t()}

  @words Map.new(~w(created changed deleted queue schedule)a, &{"#{&1}", &1})
  @plain ~w(max_attempts backoff jitter_percent executing_max waiting_max dead_letter_queue dead_letter_after)a
  @counts [keep_completed: :completed_count, keep_cancelled: :cancelled_count, keep_discarded: :discarded_count]
  @durations [lease: :lease_ms, backoff_base: :backoff_base_ms, backoff_cap: :backoff_cap_ms] ++
               [keep_completed_for: :completed_ms, keep_cancelled_for: :cancelled_ms, keep_discarded_for: :discarded_ms]
  @settings [:rate | @plain] ++ Keyword.keys(@counts ++ @durations)

  @doc """
  Applies queue settings and schedules, and returns the changes. Call this once per deployment.
  Pauses are kept, and invalid input changes nothing.

      Kathikon.Admin.declare(prefix: "shop.", schedules: [report: [cron: "0 6 * * *", job: job]], queues: [mail: [rate: {100, 60}]])

  ## Options

    * `:prefix` - starts the name of each schedule. All other schedules with this prefix are deleted.
    * `:schedules` - each has a `:cron`, a `:job`, and the options of `Kathikon.schedule/4`.
    * `:queues` - an omitted setting is unchanged, and `nil` restores the default. The settings are
      #{Enum.map_join(@settings, ", ", &"`:#{&1}`")}.
    * `:dry_run` - if `true`, the changes are only returned.
  """
  @spec declare(keyword()) :: {:ok, [change()]} | Kathikon.error()
  def declare(opts) do
    client = Options.client!(opts, [:prefix, :schedules, :queues, :dry_run])
    schedules = opts[:schedules] && by_name(opts[:schedules], &schedule_body(Map.new(&1), client))
    queues = by_name(opts[:queues] || [], &queue_body/1)
    body = %{prefix: opts[:prefix], dry: opts[:dry_run], schedules: schedules, queues: queues}

    with {:ok, found} <- Transport.request(client, "POST", "/v1/declare", body),
         do: {:ok, for(one <- found["changes"] || [], do: {@words[one["action"]], @words[one["kind"]], one["name"]})}
  end

  defp by_name(pairs, encode) do
    Enum.reduce(pairs, %{}, fn {name, value}, all ->
      Map.update(all, name, encode.(value), fn _ -> raise ArgumentError, "#{name} is declared twice" end)
    end)
  end

  defp schedule_body(schedule, client) do
    Routing.for_insert!(schedule.job.worker, client)
    %{schedule | job: Job.later_body(schedule.job)}
  end

  defp queue_body(settings) do
    settings = Options.validate!(Enum.to_list(settings), @settings)
    settings |> Enum.flat_map(&setting/1) |> Map.new()
  end

  defp setting({:rate, nil}), do: [rate_count: nil, rate_period_ms: nil]

  defp setting({:rate, rate}) do
    {count, seconds} = Options.check!(rate, :rate, "{count, seconds}", &match?({_, _}, &1))
    [rate_count: count, rate_period_ms: Options.ms!(seconds, :rate)]
  end

  defp setting({name, value}) do
    if key = @durations[name], do: [{key, value && Options.ms!(value, name)}], else: [{@counts[name] || name, value}]
  end

  @doc """
  Returns a queue's `"counts"` by state, `"paused"` and settings. An unused queue has zero counts and
  no settings.
  """
  @spec queue(name(), keyword()) :: {:ok, map()} | Kathikon.error()
  def queue(name, opts \\ []) do
    with {:error, %{reason: :not_found}} <- call("GET", path(:queues, name), nil, opts),
         do: {:ok, %{"name" => "#{name}", "counts" => Map.new(Jobs.states(), &{"#{&1}", 0}), "paused" => false}}
  end

  @doc "Streams the records of all queues."
  @spec queues(keyword()) :: Enumerable.t()
  def queues(opts \\ []), do: rows("/v1/queues", %{whole: true}, opts)

  @doc "Stops workers from claiming a queue's jobs. Operators see the `:reason` option."
  @spec pause_queue(name(), keyword()) :: :ok | Kathikon.error()
  def pause_queue(name, opts \\ []) do
    {reason, opts} = Keyword.pop(opts, :reason)
    change("POST", path(:queues, name) <> "/pause", %{reason: reason}, opts)
  end

  @doc "Lets workers claim a queue's jobs again."
  @spec resume_queue(name(), keyword()) :: :ok | Kathikon.error()
  def resume_queue(name, opts \\ []), do: change("POST", path(:queues, name) <> "/resume", nil, opts)

  @doc "Streams the records of all schedules."
  @spec schedules(keyword()) :: Enumerable.t()
  def schedules(opts \\ []), do: rows("/v1/schedules", %{}, opts)

  @doc "Skips a schedule's runs until it is resumed. `name` includes the prefix."
  @spec pause_schedule(name(), keyword()) :: :ok | Kathikon.error()
  def pause_schedule(name, opts \\ []), do: change("POST", path(:schedules, name) <> "/pause", nil, opts)

  @doc "Resumes a paused schedule."
  @spec resume_schedule(name(), keyword()) :: :ok | Kathikon.error()
  def resume_schedule(name, opts \\ []), do: change("POST", path(:schedules, name) <> "/resume", nil, opts)

  @doc "Deletes a schedule. Returns `:ok` even if the schedule does not exist."
  @spec delete_schedule(name(), keyword()) :: :ok | Kathikon.error()
  def delete_schedule(name, opts \\ []),
    do: with({:error, %{reason: :not_found}} <- change("DELETE", path(:schedules, name), nil, opts), do: :ok)

  @doc """
  Returns each worker's `"name"`, `"host"`, `"pid"`, `"queues"` and number of `"jobs"`.
  """
  @spec workers(keyword()) :: {:ok, [map()]} | Kathikon.error()
  def workers(opts \\ []) do
    queues = Enum.group_by(rows("/v1/sessions/queues", %{}, opts), & &1["session"], & &1["queue"])
    {:ok, Enum.map(rows("/v1/sessions", %{}, opts), &Map.put(&1, "queues", Enum.sort(queues[&1["id"]] || [])))}
  rescue
    error in Error -> {:error, error}
  end

  defp rows(path, query, opts),
    do: opts |> Options.client!([]) |> Results.pages(path, query) |> Stream.flat_map(& &1[Path.basename(path)])

  defp path(kind, name), do: "/v1/#{kind}/" <> URI.encode_www_form(Options.text!(name, :name))
  defp call(method, path, body, opts), do: Transport.request(Options.client!(opts, []), method, path, body)
  defp change(method, path, body, opts), do: with({:ok, _} <- call(method, path, body, opts), do: :ok)
end
