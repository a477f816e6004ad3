defmodule Kathikon.Batch do
  @moduledoc false
  # Opens, fills and closes batches. While a batch is being filled, this struct is bound in the
  # context, where inserts find it by the batch's id.
  alias Kathikon.{Client, Context, Error, Job, Options, Routing, Transport}

  # - positions: an ETS table that counts the members that get their key from the batch, and maps
  #   their random ids to their new ids; nil if the batch has no key
  # - filled: an earlier attempt has closed the batch, so only the ids of new jobs are checked
  defstruct [:id, :client, :positions, :duplicates, filled: false]

  @options [:then, :when, :if_failed, :note, :need, :key, :outer, :duplicates, :client]
  # The value of `need` in a cancelled batch.
  @cancelled 4_294_967_295

  @spec run(keyword(), (String.t() -> any())) :: {:ok, String.t()} | {:error, term()}
  def run(options, fill) do
    options = options |> Options.validate!(@options) |> Enum.reject(&(elem(&1, 1) == nil))
    duplicates = Options.check!(options[:duplicates] || :warn, :duplicates, ":warn or :error", &(&1 in [:warn, :error]))
    client = options[:client] || Client.default()
    if options[:then], do: Routing.for_insert!(options[:then].worker, client)

    with {:ok, batch} <- open(client, options) do
      try do
        Context.bind({:batch, batch.id}, %{batch | duplicates: duplicates}, fn -> fill.(batch.id) end)
      catch
        kind, error ->
          abandon(batch)
          :erlang.raise(kind, error, __STACKTRACE__)
      else
        {:error, _} = error -> with {:ok, _} <- abandon(batch), do: error
        _ -> with {:ok, _} <- close(batch), do: {:ok, batch.id}
      after
        if batch.positions, do: :ets.delete(batch.positions)
      end
    end
  end

  defp open(client, options) do
    key = options[:key] || next_key(filling(options[:outer]))
    id = if key, do: Job.id_of_key(key), else: Job.new_id()
    body = options |> Keyword.take([:when, :if_failed, :note, :need, :outer]) |> Map.new() |> Map.put(:id, id)
    body = if options[:then], do: Map.put(body, :job, Job.later_body(options[:then])), else: body
    body = Map.merge(body, membership(client, options[:outer]))

    case Transport.call(client, "POST", "/v1/batches", body, headers: lease_header(client)) do
      {:ok, %{"need" => @cancelled, "id" => id}} ->
        {:error, Error.new(:conflict, "batch #{id} was cancelled; use another key to run its jobs again")}

      {:ok, %{"id" => id, "state" => state}} ->
        positions = key && :ets.new(__MODULE__, [:public])
        {:ok, %__MODULE__{id: id, client: client, positions: positions, filled: key != nil and state != "open"}}

      {:error, _} = error ->
        error
    end
  end

  defp close(%{filled: true}), do: {:ok, nil}
  defp close(batch), do: post(batch, :close)

  # A batch with a key stays open for the next attempt.
  defp abandon(%{positions: nil} = batch), do: post(batch, :cancel)
  defp abandon(_), do: {:ok, nil}

  defp post(batch, verb, body \\ nil), do: Transport.call(batch.client, "POST", "/v1/batches/#{batch.id}/#{verb}", body)

  defp filling(id), do: id && Context.get({:batch, id})

  defp next_key(%{id: id, positions: positions}) when positions != nil,
    do: "batch:#{id}:#{:ets.update_counter(positions, :count, 1, {:count, -1})}"

  defp next_key(_), do: nil

  # ---- Members ----

  # Returns the client for a new job. Raises ArgumentError if its task belongs to
  # another cluster than the `given` client or its batch.
  @spec client!(Job.t(), Client.t() | nil) :: Client.t()
  def client!(job, given) do
    if batch = filling(job.options[:batch]), do: Routing.for_insert!(job.worker, batch.client)
    Routing.for_insert!(job.worker, given)
  end

  # Returns the job with a key that depends on its position, if its batch has a key and the job has
  # neither a key nor an explicit id. The new id also replaces the random id where later members name
  # it in `after`. A job that is sent again keeps its position.
  @spec with_key(Job.t()) :: Job.t()
  def with_key(job) do
    case filling(job.options[:batch]) do
      %{positions: positions} = batch when positions != nil -> job |> rename_dependencies(batch) |> rename(batch)
      _ -> job
    end
  end

  defp rename_dependencies(%{options: %{after: ids}} = job, batch),
    do: put_in(job.options.after, Enum.map(ids, &(new_id(batch, &1) || &1)))

  defp rename_dependencies(job, _), do: job

  defp rename(%{options: %{id: _}} = job, _), do: job

  defp rename(job, batch) do
    if !new_id(batch, job.id), do: :ets.insert_new(batch.positions, {job.id, Job.id_of_key(next_key(batch))})
    Job.put_derived_id(job, new_id(batch, job.id))
  end

  defp new_id(batch, id), do: Enum.find_value(:ets.lookup(batch.positions, id), &elem(&1, 1))

  # Returns the job's batch if an earlier attempt has already filled and closed it, or else nil.
  @spec filled(Job.t()) :: %__MODULE__{} | nil
  def filled(job), do: with(%{filled: false} <- filling(job.options[:batch]), do: nil)

  # Returns :exists if the jobs are added to a filled batch, and otherwise nil. Raises if the batch lacks more
  # of them than it has removed members, because `fill` may ignore a returned error.
  @spec check_refill!([Job.t()]) :: :exists | nil
  def check_refill!(jobs) do
    if batch = filled(hd(jobs)) do
      case post(batch, :membership, %{jobs: Enum.map(jobs, & &1.id)}) do
        {:ok, found} ->
          for {job, at} <- Enum.with_index(jobs), do: check_member!(batch, job, at in found["missing"], found)
          :exists

        {:error, error} ->
          raise error
      end
    end
  end

  defp check_member!(%{id: id, positions: table}, job, is_missing, %{"removed" => removed} = found) do
    key = job.options[:unique_key]
    is_repeat = key != nil and not :ets.insert_new(table, {{:unique, job.worker, key}})
    is_skipped = is_repeat or (key != nil and found["skipped"] == true)

    if is_missing and not is_skipped and :ets.update_counter(table, :unknown, 1, {:unknown, 0}) > removed do
      message = "batch #{id} was closed without #{Job.label(job)}; enqueue it with another batch key"
      raise %{Error.new(:conflict, message) | type: "state", job: job}
    end
  end

  # Returns the request fields that name the running job when it adds to a batch. The job can then
  # add to its own closed batch, and no batch waits for a duplicate of that job.
  @spec membership(Client.t(), String.t() | nil) :: map()
  def membership(client, batch) do
    case batch && running_job(client) do
      %Job{id: id, lease: %{token: token}} -> %{member: id, member_token: token}
      _ -> %{}
    end
  end

  # Returns the header that lets the running job add work to a full cluster, or none outside a handler.
  @spec lease_header(Client.t()) :: [{String.t(), String.t()}]
  def lease_header(client) do
    case running_job(client) do
      %Job{id: id, lease: %{token: token}} -> [{"Kathikon-Lease", "#{id}:#{token}"}]
      _ -> []
    end
  end

  # Returns the running job, unless it is from another cluster.
  defp running_job(client) do
    with %Job{lease: %{client: origin}} = job <- Context.get(:job), do: Routing.same_cluster?(origin, client) && job
  end

  # Raises if the job's batch rejects duplicates. The job `holder` has the job's unique key.
  @spec check_duplicate!(Job.t(), String.t()) :: term()
  def check_duplicate!(job, holder) do
    with %{duplicates: :error, id: id} <- filling(job.options[:batch]) do
      message = "#{Job.label(job)} of batch #{id} is a duplicate, because job #{holder} holds its unique key"
      raise %{Error.new(:conflict, message) | type: "duplicate", holder: holder, job: job}
    end
  end
end
