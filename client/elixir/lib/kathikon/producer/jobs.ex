defmodule Kathikon.Jobs do
  @moduledoc """
  Lists, counts and changes the jobs that match some filters.

      {:ok, %{done: count}} = Kathikon.Jobs.cancel_all(queue: :mail, tag: "user-7")

  The filters are `:queue`, `:worker` (a module or a task name), `:tag`, `:group`, `:batch` and
  `:states` (a list of atoms). A `nil` or empty filter raises `ArgumentError`, and so does a bulk
  action without a filter. Every function accepts the `:client` option, which defaults to the client of
  the `:worker` module.
  """
  alias Kathikon.{Job, Options, Results, Routing, Transport}

  @typedoc """
  The numbers of jobs that were changed and could not be changed. `reason` explains the first failure.
  `given_up` and `resumed` count stopped jobs. `stopped` and `expired` count the retried jobs that do not run.
  """
  @type bulk_result() :: %{
          done: non_neg_integer(),
          refused: non_neg_integer(),
          reason: String.t() | nil,
          given_up: non_neg_integer(),
          resumed: non_neg_integer(),
          stopped: non_neg_integer(),
          expired: non_neg_integer()
        }

  @filters [:queue, :worker, :tag, :group, :batch, :states]
  @waiting [:scheduled, :retryable, :available]
  @final [:completed, :discarded, :cancelled]
  # The order in which jobs advance, so that a scan follows them.
  @states @waiting ++ [:executing | @final]
  @counts [:done, :refused, :given_up, :resumed, :stopped, :expired]
  @nothing @counts |> Map.new(&{&1, 0}) |> Map.put(:reason, nil)

  @doc false
  @spec states() :: [atom()]
  def states, do: @states

  @doc "Returns the states of the jobs that wait to run."
  @spec waiting() :: [atom()]
  def waiting, do: @waiting

  @doc "Returns the job that holds the key in the `:unique` option, or `nil`. `:queue` and `:worker` limit the search."
  @spec find(keyword()) :: {:ok, Job.t() | nil} | Kathikon.error()
  def find(opts) do
    client = Options.client!(opts, [:unique, :queue, :worker])
    filters = for {name, _} = filter <- Keyword.take(opts, [:queue, :worker]), do: {name, elem(condition(filter), 1)}
    query = [key: Options.text!(opts[:unique], :unique)] ++ filters
    response = Transport.request(client, "GET", "/v1/unique", nil, query)
    with {:ok, %{"job" => job}} <- response, do: {:ok, job && Job.from_response(job)}
  end

  @doc """
  Streams the jobs, one page at a time, and raises `Kathikon.Error` if a request fails. The jobs have
  their arguments and results only with `full: true`, which is slower.
  """
  @spec stream(keyword()) :: Enumerable.t()
  def stream(opts \\ []) do
    client = client!(opts, [:full | @filters])
    if_missing = if opts[:queue], do: %{"jobs" => []}
    {where, states} = conditions(opts, @states)
    query = Map.put(where, :whole, opts[:full] == true)

    states
    |> Stream.flat_map(&Results.pages(client, "/v1/jobs", Map.put(query, :state, &1), if_missing))
    |> Stream.flat_map(& &1["jobs"])
    |> Stream.map(&Job.from_response/1)
  end

  @doc "Returns the number of jobs. The cluster scans them, so prefer `Kathikon.Admin.queue/2` for a whole queue."
  @spec count(keyword()) :: {:ok, non_neg_integer()} | Kathikon.error()
  def count(opts \\ []) do
    # A dry cancel would also scan for stopped jobs.
    with {:ok, total} <- run(opts, :retry, @states, %{dry: true}), do: {:ok, total.done}
  end

  @doc "Cancels the waiting jobs, and asks the running jobs to stop."
  @spec cancel_all(keyword()) :: {:ok, bulk_result()} | Kathikon.error()
  def cancel_all(opts), do: run(opts, :cancel, @waiting ++ [:executing], %{request: true})

  @doc "Retries the discarded jobs, or the jobs in the given `:states`."
  @spec retry_all(keyword()) :: {:ok, bulk_result()} | Kathikon.error()
  def retry_all(opts), do: run(opts, :retry, [:discarded], %{})

  @doc "Deletes the finished jobs, or the jobs in the given `:states`."
  @spec delete_all(keyword()) :: {:ok, bulk_result()} | Kathikon.error()
  def delete_all(opts), do: run(opts, :delete, @final, %{})

  defp client!(opts, known), do: Options.client!(opts ++ [client: Routing.of_task!(opts[:worker])], known)

  # Returns the API's filter and the selected states.
  defp conditions(opts, default_states) do
    given = Options.check!(Keyword.take(opts, @filters), :filters, "each filter once", &(&1 == Keyword.new(&1)))
    {states, filters} = Keyword.pop(given, :states, default_states)
    valid? = &(match?([_ | _], &1) and Enum.uniq(&1) -- @states == [])
    Options.check!(states, :states, "some of #{inspect(@states)}", valid?)
    {Map.new(filters, &condition/1), Enum.filter(@states, &(&1 in states))}
  end

  defp condition({:worker, worker}) when is_atom(worker) and worker not in [nil, :""], do: {:task, Job.name(worker)}
  defp condition({:worker, name}), do: {:task, Options.text!(name, :worker)}
  defp condition({name, value}), do: {name, Options.text!(value, name)}

  defp run(opts, action, default_states, fields) do
    client = client!(opts, @filters)

    if Keyword.take(opts, @filters) == [] and not is_map_key(fields, :dry),
      do: raise(ArgumentError, "#{action}_all needs a filter, such as :queue")

    {where, states} = conditions(opts, default_states)

    # A delete gets its continuation token first, so that a resent request finds the jobs that a failed node has cancelled.
    query = &if(action == :delete and is_map_key(&1, :where), do: [run_ms: 0], else: [])
    post = &Transport.request(client, "POST", "/v1/jobs/#{action}", &1, query.(&1))
    send_all(Map.put(fields, :where, Map.put(where, :states, states)), post, @nothing)
  end

  # Sends the body and its continuations, and adds the responses to the total.
  defp send_all(body, post, total) do
    case post.(body) do
      {:ok, part} ->
        counts = Map.new(@counts, &{&1, total[&1] + (part[Atom.to_string(&1)] || 0)})
        reason = if counts.refused > 0, do: total.reason || part["detail"]
        total = Map.put(counts, :reason, reason)
        if part["more"], do: send_all(%{next: part["next"]}, post, total), else: {:ok, total}

      {:error, %{reason: :not_found}} when is_map_key(body.where, :queue) ->
        {:ok, total}

      {:error, _} = error ->
        error
    end
  end
end
