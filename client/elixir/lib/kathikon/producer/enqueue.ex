defmodule Kathikon.Enqueue do
  @moduledoc false
  # Sends new jobs to the cluster, singly or in bulk, with the spool as a fallback.
  alias Kathikon.{Batch, Client, Coalescer, Error, Job, JSON, Sandbox, Spool, SpoolOrder, Trace, Transport}

  # Limits for one bulk request.
  @group_jobs 1000
  @group_bytes 4_194_304
  @outcomes %{"new" => :new, "exists" => :exists}

  @spec one(Job.t(), Client.t() | nil) :: {:ok, Job.t()} | {:error, Error.t()}
  def one(job, given) do
    client = Batch.client!(job, given)
    job = Batch.with_key(job)
    names = spool_names(client)

    result =
      if Spool.followers(client, [job], names) == [true],
        do: Spool.divert(client, [job]),
        else: Batch.check_refill!([job]) || Spool.request(client, [job], names, &post(&1, job))

    with {:ok, job} <- inserted(result, job), do: {:ok, %{job | inserted_at: DateTime.utc_now()}}
  end

  @spec all(Enumerable.t(), Client.t() | nil) :: {:ok, Kathikon.summary()} | {:error, Error.t()}
  def all(jobs, given) do
    {client, trace} = {given || Client.default(), Trace.current()}
    summary = %{new: 0, exists: 0, duplicates: %{}}

    jobs
    |> Stream.map(&Batch.with_key/1)
    |> Stream.map(&{&1, JSON.encode!(body(&1, trace), "job")})
    |> Job.chunk_lines(@group_jobs, @group_bytes)
    |> Stream.flat_map(&requests(&1, given))
    |> reduce_ok(if(client.spool, do: Map.put(summary, :spooled, 0), else: summary), &insert_group/2)
  end

  # Returns the names for a request's spool files, or nil if the client has no spool or a test has turned it off.
  defp spool_names(client) do
    if client.spool && !Transport.fake() && match?({:ok, %{spool: spool}} when spool != nil, Sandbox.route(client)),
      do: Spool.reserve_names()
  end

  defp body(job, nil), do: Job.body(job)
  defp body(job, trace), do: Map.put(Job.body(job), :trace, trace)

  defp reduce_ok(items, summary, function) do
    Enum.reduce_while(items, {:ok, summary}, fn item, {:ok, summary} ->
      result = function.(item, summary)
      {if(elem(result, 0) == :ok, do: :cont, else: :halt), result}
    end)
  end

  # ---- Single jobs ----

  defp post(client, job) do
    body = Map.merge(body(job, Trace.current()), Batch.membership(client, job.options[:batch]))
    Coalescer.enqueue(client, JSON.encode!(body, "job"), Batch.lease_header(client))
  end

  defp inserted(outcome, job) when outcome in [:exists, :spooled], do: {:ok, %{job | outcome: outcome}}

  defp inserted({:ok, made}, job),
    do: {:ok, %{job | id: made["id"], state: Job.state(made["state"]), outcome: @outcomes[made["outcome"]]}}

  defp inserted({:error, %{type: "duplicate", holder: holder, member: member}}, job) do
    Batch.check_duplicate!(job, holder)
    {:ok, %{job | id: member || holder, outcome: :duplicate}}
  end

  defp inserted({:error, error}, job), do: {:error, %{error | job: job}}

  # ---- Bulk requests ----

  # Splits {job, encoded job} pairs into groups that can share a request, and returns each with its client.
  defp requests(pairs, given) do
    kind = fn {job, _} -> {job.worker, job.options[:batch]} end
    clients = pairs |> Enum.uniq_by(kind) |> Map.new(&{kind.(&1), Batch.client!(elem(&1, 0), given)})

    # The jobs of one cluster keep their order.
    for {_, same_cluster} <- Enum.group_by(pairs, &clients[kind.(&1)].nodes),
        [first | _] = same_client <- Enum.chunk_by(same_cluster, &%{clients[kind.(&1)] | bound: nil}),
        group <- Enum.chunk_by(same_client, &Batch.filled(elem(&1, 0))),
        do: {group, clients[kind.(first)]}
  end

  # Sends a request's jobs, and then spools those that must follow a spooled job, which may depend on the others.
  defp insert_group({group, client}, summary) do
    {jobs, names} = {Enum.map(group, &elem(&1, 0)), spool_names(client)}
    marked = Enum.zip(group, Spool.followers(client, jobs, names))
    later = for {{job, _}, true} <- marked, do: job

    case send_group(for({pair, false} <- marked, do: pair), client, names, summary) do
      result when later == [] -> result
      {:error, %{reason: reason} = error} when reason in [:unavailable, :unknown] -> {:error, %{error | job: jobs}}
      result -> add_diverted(Spool.divert(client, later), result, length(later), jobs)
    end
  end

  # A rejected job does not stop the other jobs of its request.
  defp add_diverted(:spooled, result, count, _),
    do: with({:ok, summary} <- result, do: {:ok, add(summary, :spooled, count)})

  defp add_diverted({:error, error}, _, _, jobs), do: {:error, %{error | job: jobs}}

  defp send_group([], _, _, summary), do: {:ok, summary}

  defp send_group(group, client, names, summary) do
    {jobs, lines} = Enum.unzip(group)
    spool = &Spool.store(client, &1, names)
    options = [headers: Batch.lease_header(client)]
    request = &Transport.call(&1, "POST", "/v1/jobs", {"application/x-ndjson", Enum.join(lines, "\n")}, options)

    case Batch.check_refill!(jobs) || Spool.request(client, jobs, names, request) do
      :exists -> {:ok, add(summary, :exists, length(jobs))}
      :spooled -> {:ok, add(summary, :spooled, length(jobs))}
      {:ok, response} -> handle_response(response, jobs, summary, spool)
      {:error, error} -> {:error, %{error | job: jobs}}
    end
  end

  defp handle_response(response, jobs, summary, spool) do
    job_of = &Enum.at(jobs, &1["line"] - 1)
    summary = summary |> add(:new, response["new"]) |> add(:exists, response["exists"])
    summary = Enum.reduce(response["ids"] || [], summary, &put_id(&2, job_of.(&1).id, &1["id"]))
    errors = for problem <- response["errors"], do: {job_of.(problem), Error.from_response(problem["status"], problem)}
    ids = Enum.reduce(errors, MapSet.new(), &add_overflow/2)
    {full, others} = Enum.split_with(errors, &(SpoolOrder.plain(elem(&1, 0).id) in ids))
    full = Enum.map(full, &elem(&1, 0))

    case if(full != [], do: spool.(full)) do
      nil -> reduce_ok(errors, summary, &rejected(&1, &2, jobs))
      :spooled -> reduce_ok(others, add(summary, :spooled, length(full)), &rejected(&1, &2, jobs))
      {:error, error} -> {:error, %{error | job: jobs}}
    end
  end

  # Collects the ids of the jobs that found no room, and of their unordered dependents.
  defp add_overflow({job, %{reason: reason}}, ids) do
    follows = reason == :not_found and !job.options[:group_ordered] and SpoolOrder.depends?(job, ids)
    if reason == :full or follows, do: MapSet.put(ids, SpoolOrder.plain(job.id)), else: ids
  end

  # Handles the rejection of one job of a group. The summary names the holder of each duplicate, even of a member.
  defp rejected({job, %{type: "duplicate", holder: holder}}, summary, _) do
    Batch.check_duplicate!(job, holder)
    {:ok, put_in(summary.duplicates[job.id], holder)}
  end

  defp rejected({_, error}, _, group) when error.reason in [:unavailable, :unknown], do: {:error, %{error | job: group}}
  defp rejected({job, error}, _, _), do: {:error, %{error | job: job, message: "#{Job.label(job)}: #{error.message}"}}

  defp add(summary, name, count), do: Map.update(summary, name, count, &(&1 + count))

  defp put_id(summary, id, id), do: summary
  defp put_id(summary, sent, stored), do: Map.update(summary, :ids, %{sent => stored}, &Map.put(&1, sent, stored))
end
