defmodule Kathikon.SpoolOrder do
  @moduledoc false
  # Finds the jobs that must follow a spooled job. See "Keep the order" in client/writing-a-client.md.
  #
  # OTP can only list a whole directory. So the agent remembers, for each listed directory, a file whose
  # existence settles the next check. It chooses a late file, because the relay delivers in name order.
  use Agent
  import Bitwise
  alias Kathikon.Job

  # The most markers or files that one check reads.
  @scan_files 256
  @scan_bytes 1_048_576
  @mark_tries 8

  @spec start_link(term()) :: Agent.on_start()
  def start_link(_), do: Agent.start_link(fn -> %{} end, name: __MODULE__)

  @spec plain(term()) :: String.t()
  def plain(id), do: id |> to_string() |> String.replace("-", "") |> String.downcase(:ascii)

  # Returns whether the job depends on one of the `ids`, which have the form of plain/1.
  @spec depends?(Job.t(), MapSet.t() | :all) :: boolean()
  def depends?(job, ids), do: Enum.any?(job.options[:after] || [], &(ids == :all or plain(&1) in ids))

  # Creates the markers for the published file `name`.
  @spec mark(Path.t(), String.t(), [Job.t()]) :: :ok | {:error, term()}
  def mark(directory, name, jobs) do
    for(job <- jobs, job.options[:group_ordered], uniq: true, do: markers_of(directory, job))
    |> Stream.map(&create(directory, &1, name, @mark_tries))
    |> Enum.find(:ok, &(&1 != :ok))
  end

  @spec sync(Path.t()) :: :ok | {:error, term()}
  def sync(directory) do
    with {:ok, file} <- :file.open(directory, [:raw, :read, :directory]) do
      result = :file.sync(file)
      :file.close(file)
      result
    end
  end

  # Returns for each job whether it must go to the spool, because it follows an undelivered job.
  @spec followers(Path.t(), [Job.t()]) :: [boolean()]
  def followers(directory, jobs) do
    has_dependent = Enum.any?(jobs, &(!&1.options[:batch] and depends?(&1, :all)))
    ids = if has_dependent, do: spooled_ids(directory), else: MapSet.new()
    jobs |> Enum.map_reduce({ids, %{}}, &follow(directory, &1, &2)) |> elem(0)
  end

  defp follow(directory, job, {ids, waiting}) do
    markers = !job.options[:batch] && job.options[:group_ordered] && markers_of(directory, job)
    depends = !job.options[:batch] and depends?(job, ids)
    follows = depends or (!!markers and Map.get_lazy(waiting, markers, fn -> waiting?(directory, markers) end))
    ids = if follows and ids != :all, do: MapSet.put(ids, plain(job.id)), else: ids
    {follows, {ids, if(markers, do: Map.put(waiting, markers, follows), else: waiting)}}
  end

  defp markers_of(directory, job) do
    queue = job.queue |> to_string() |> String.replace(~r"[^A-Za-z0-9._:/-]", "") |> String.replace("/", "+")
    Path.join(directory, "#{if queue == "", do: "default", else: queue}.ordered")
  end

  defp create(directory, markers, name, tries) do
    result =
      with made when made in [:ok, {:error, :eexist}] <-
             with(:ok <- File.mkdir(markers), do: share(directory, markers)),
           made when made in [:ok, {:error, :eexist}] <- File.write(Path.join(markers, name), "", [:exclusive]),
           do: sync(markers)

    # Another process can remove the empty directory.
    if result != :ok and tries > 1, do: create(directory, markers, name, tries - 1), else: result
  end

  defp share(directory, markers) do
    with {:ok, %{mode: mode}} <- File.stat(directory), do: File.chmod(markers, (mode &&& 0o777) ||| 0o070)
  end

  # Returns the job files or markers in `listed`, latest first, or :known if its witness is still in the spool.
  defp list(directory, listed) do
    witness = Agent.get(__MODULE__, & &1[listed], :infinity)

    case if(witness && File.exists?(Path.join(directory, witness)), do: :known, else: File.ls(listed)) do
      {:ok, names} ->
        names |> Enum.filter(&(String.ends_with?(&1, ".jobs") and not String.starts_with?(&1, "."))) |> Enum.sort(:desc)

      {:error, :enoent} ->
        []

      _ ->
        :known
    end
  end

  defp remember(listed, nil), do: Agent.update(__MODULE__, &Map.delete(&1, listed), :infinity)
  defp remember(listed, witness), do: Agent.update(__MODULE__, &Map.put(&1, listed, witness), :infinity)

  # Returns whether one of the markers may belong to an undelivered file. Removes stale markers.
  defp waiting?(directory, markers) do
    case list(directory, markers) do
      :known ->
        true

      names ->
        {read, unread} = Enum.split(names, @scan_files)
        {stale, live} = Enum.split_while(read, &(not File.exists?(Path.join(directory, &1))))
        Enum.each(stale, &File.rm(Path.join(markers, &1)))
        remember(markers, List.first(live))
        if live == [], do: File.rmdir(markers)
        live != [] or unread != []
    end
  end

  # Returns the ids of the undelivered jobs, or :all if the spool is too large or unreadable.
  defp spooled_ids(directory) do
    with names when is_list(names) <- list(directory, directory),
         witness = Enum.at(names, @scan_files),
         :ok <- remember(directory, witness),
         nil <- witness,
         {ids, _} <- Enum.reduce_while(names, {MapSet.new(), 0}, &add_ids(Path.join(directory, &1), &2)) do
      ids
    else
      _ -> :all
    end
  end

  defp add_ids(path, {ids, bytes}) do
    with {:ok, %{type: :regular, size: size}} when bytes + size <= @scan_bytes <- File.lstat(path),
         {:ok, text} <- File.read(path) do
      found = Regex.scan(~r/"id": *"([0-9A-Fa-f-]{32,36})"/, text, capture: :all_but_first)
      {:cont, {Enum.into(found, ids, &plain(hd(&1))), bytes + size}}
    else
      {:error, :enoent} -> {:cont, {ids, bytes}}
      {:ok, %{type: type}} when type != :regular -> {:cont, {ids, bytes}}
      _ -> {:halt, :all}
    end
  end
end
