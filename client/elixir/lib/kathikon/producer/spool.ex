defmodule Kathikon.Spool do
  @moduledoc """
  A local directory that stores jobs until `kathikon relay --spool` delivers them.

  A client with the `:spool` option uses the directory while the cluster is unreachable or full. To
  avoid waiting for a distant cluster, write every job to the spool with `insert/2`.
  """
  require Logger
  alias Kathikon.{Client, Error, Job, JSON, Routing, Sandbox, SpoolOrder, Trace, Transport, Validation}

  # The relay's limits for one file.
  @file_jobs 1000
  @file_bytes 8_388_608
  # During an outage, one call per interval tries the cluster, with the interval as its timeout.
  @probe_ms 1000

  # How many serial numbers each request reserves.
  @request_files 1_048_576

  # The time in Unix milliseconds and the first serial number for the names of a request's files.
  @typep names() :: {integer(), non_neg_integer()}

  @doc """
  Writes a job to the spool in `directory`, and returns `{:ok, job}` once the job is on disk.

  The error reason is `:invalid` for an invalid job or a batch member, `:unavailable` if the job was not
  written, and `:unknown` if the job was written but may not survive a power failure. If the job's module
  has a `:client`, `directory` must be that client's spool.
  """
  @spec insert(Job.t(), Path.t()) :: {:ok, Job.t()} | {:error, Error.t()}
  def insert(%Job{} = job, directory) do
    own = Routing.of_task!(job.worker)

    cond do
      Transport.fake() || Sandbox.active?() ->
        Kathikon.Enqueue.one(job, nil)

      own && (own.spool && Path.expand(own.spool)) != Path.expand(directory) ->
        {:error, Error.new(:invalid, "#{Job.label(job)} has its own client, whose :spool must be #{directory}")}

      job.options[:batch] ->
        {:error,
         Error.new(:invalid, "batch members cannot be spooled, because the batch may finish before they arrive")}

      true ->
        case write(directory, [job], reserve_names()) do
          :spooled -> {:ok, %{job | outcome: :spooled}}
          {:error, error} -> {:error, %{error | job: job}}
        end
    end
  end

  @doc false
  # The agent holds the names of the latest request, and until when each cluster counts as offline.
  # Serial numbers start at a random value, so that names differ between programs.
  @spec child_spec(term()) :: Supervisor.child_spec()
  def child_spec(_) do
    <<serial::63, _::1>> = :crypto.strong_rand_bytes(8)
    %{id: __MODULE__, start: {Agent, :start_link, [fn -> %{names: {0, serial}, offline: %{}} end, [name: __MODULE__]]}}
  end

  @doc false
  # Returns the names for a request that starts now, which sort after those of earlier requests. The
  # cluster counts a job's delay from the time in the name. A serial number orders the names within one
  # millisecond, because adding to the time would move it into the future at high rates.
  @spec reserve_names() :: names()
  def reserve_names, do: Agent.get_and_update(__MODULE__, &reserve_names/1, :infinity)

  defp reserve_names(%{names: {ms, serial}} = state) do
    names = {max(ms, System.os_time(:millisecond)), serial + @request_files}
    {names, %{state | names: names}}
  end

  @doc false
  # Calls `request` with a client and returns its result. Returns :spooled instead if the cluster is
  # unreachable or full and the jobs are now in the spool. `names` is nil if there is no spool.
  @spec request(Client.t(), [Job.t()], names() | nil, (Client.t() -> result)) :: result | :spooled | {:error, Error.t()}
        when result: term()
  def request(client, jobs, names, request) do
    try_cluster = &(&1 |> request.() |> handle_result(client, jobs, names))

    case spoolable?(jobs, names) and Agent.get_and_update(__MODULE__, &take_turn(&1, client.nodes), :infinity) do
      false -> request.(client)
      :online -> try_cluster.(client)
      :probe -> try_cluster.(%{client | timeout: min(client.timeout, @probe_ms)})
      :offline -> with nil <- store(client, jobs, names), do: try_cluster.(client)
    end
  end

  defp spoolable?(jobs, names), do: names != nil and not Enum.any?(jobs, & &1.options[:batch])

  defp take_turn(%{offline: offline} = state, nodes) do
    cond do
      not is_map_key(offline, nodes) -> {:online, state}
      Transport.now() < offline[nodes] -> {:offline, state}
      true -> {:probe, put_in(state.offline[nodes], Transport.now() + 2 * @probe_ms)}
    end
  end

  defp handle_result(result, %{nodes: nodes} = client, jobs, names) do
    reason = with {:error, error} <- result, do: error.reason
    unreachable = reason in [:unavailable, :unknown]
    change = if unreachable, do: &Map.put(&1, nodes, Transport.now() + @probe_ms), else: &Map.delete(&1, nodes)
    Agent.update(__MODULE__, &Map.update!(&1, :offline, change), :infinity)
    if unreachable or reason == :full, do: store(client, jobs, names) || result, else: result
  end

  @doc false
  # Writes jobs that the cluster did not accept. Returns nil if none of them was written.
  @spec store(Client.t(), [Job.t()], names() | nil) :: :spooled | {:error, Error.t()} | nil
  def store(client, jobs, names) do
    with true <- spoolable?(jobs, names) || nil,
         {:error, %{reason: :unavailable} = error} <- write(client.spool, jobs, names) do
      Logger.warning("kathikon: #{error.message}")
      nil
    end
  end

  @doc false
  # Returns for each job whether it must follow a spooled job.
  @spec followers(Client.t(), [Job.t()], names() | nil) :: [boolean()]
  def followers(_, jobs, nil), do: Enum.map(jobs, fn _ -> false end)
  def followers(client, jobs, _), do: SpoolOrder.followers(client.spool, jobs)

  @doc false
  # Writes jobs that must follow a spooled job.
  @spec divert(Client.t(), [Job.t()]) :: :spooled | {:error, Error.t()}
  def divert(client, jobs) do
    with {:error, %{reason: :unavailable} = error} <- write(client.spool, jobs, reserve_names()),
         do: {:error, %{error | message: "a job must follow a spooled job: #{error.message}"}}
  end

  # ---- Files ----

  # Like the cluster, stores the valid jobs and returns an error for the first other job.
  defp write(directory, jobs, names) do
    {invalid, valid} = Enum.split_with(jobs, &Validation.problem(Job.body(&1)))
    with :spooled when invalid != [] <- write_files(directory, valid, names), do: {:error, rejection(hd(invalid))}
  end

  defp rejection(job) do
    {field, reason} = Validation.problem(Job.body(job))
    %{Error.new(:invalid, "#{Job.label(job)}: #{field}: #{reason}") | field: field}
  end

  defp write_files(directory, jobs, names) do
    suffix = trace_suffix()
    files = jobs |> Enum.map(&{&1, line(&1, suffix)}) |> Job.chunk_lines(@file_jobs, @file_bytes)

    files
    |> Stream.with_index()
    |> Enum.reduce_while(:spooled, fn {file, written}, _ ->
      {[first | _] = held, lines} = Enum.unzip(file)

      with :ok <- check_space(directory),
           :ok <- publish(directory, name(names, written), lines),
           {:sync, :ok} <- {:sync, SpoolOrder.mark(directory, name(names, written), held)},
           {:sync, :ok} <- {:sync, SpoolOrder.sync(directory)} do
        # Another process's next file must sort after this file.
        if System.os_time(:millisecond) == elem(names, 0) and Enum.any?(held, & &1.options[:group_ordered]),
          do: Process.sleep(1)

        {:cont, :spooled}
      else
        {:sync, {:error, why}} ->
          {:halt, failure(:unknown, "job #{first.id} is in the spool, but #{directory} cannot be synced", why)}

        {:error, why} ->
          {:halt, failure(if(written > 0, do: :unknown, else: :unavailable), "cannot spool to #{directory}", why)}
      end
    end)
  end

  defp failure(reason, what, why),
    do: {:error, Error.new(reason, "#{what}: #{if is_atom(why), do: :file.format_error(why), else: why}")}

  # A line matches the HTTP body, except that `meta` is encoded as a string.
  defp line(job, suffix) do
    {meta, body} = Map.pop(Job.body(job), :meta)
    body = if meta == nil, do: body, else: Map.put(body, :meta_base64, Base.encode64(JSON.encode!(meta, "job.meta")))
    JSON.encode!(body, "job") <> suffix <> "\n"
  end

  # Returns the bits of the current trace context as spaces and tabs, which every release's relay reads.
  defp trace_suffix do
    context = Trace.current() || ""
    for <<bit::1 <- context>>, into: "", do: if(bit == 0, do: " ", else: "\t")
  end

  # OTP has no statvfs(), so this asks the stat program of coreutils or BusyBox for the free and total
  # numbers of blocks and inodes. Without that program, the spool can fill the file system.
  defp check_space(directory) do
    {output, 0} = System.cmd("stat", ["-f", "-c", "%a %b %d %c", Path.expand(directory)], stderr_to_stdout: true)
    [free_blocks, blocks, free_inodes, inodes] = output |> String.split() |> Enum.map(&String.to_integer/1)
    is_nearly_full = free_blocks < div(blocks, 10) or free_inodes < div(inodes, 10)
    if is_nearly_full, do: {:error, "less than 10% of the file system is free"}, else: :ok
  rescue
    _ -> :ok
  end

  defp name({ms, serial}, index), do: to_string(:io_lib.format("~13..0b-~16.16.0b.jobs", [ms, serial + index]))

  # Creates the file atomically. The mode overrides the umask, because the relay may be another user
  # in the group.
  defp publish(directory, name, lines) do
    hidden = Path.join(directory, "." <> name)
    fill = &with(:ok <- File.chmod(hidden, 0o640), :ok <- :file.write(&1, lines), do: :file.datasync(&1))
    result = with :ok <- open(hidden, [:write, :exclusive], fill), do: File.rename(hidden, Path.join(directory, name))
    if result != :ok, do: File.rm(hidden)
    result
  end

  defp open(path, modes, function) do
    with {:ok, file} <- :file.open(path, [:raw | modes]) do
      result = function.(file)
      # Some file systems report a failed write only when the file is closed.
      closed = :file.close(file)
      with :ok <- result, do: closed
    end
  end
end
