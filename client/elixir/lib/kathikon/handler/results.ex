defmodule Kathikon.Results do
  @moduledoc false
  # Streams job outcomes page by page, as %{id, worker, state, result, error} maps. The streams
  # raise Kathikon.Error if a request fails.
  alias Kathikon.{Error, Job, Options, Transport}

  @missing "They were removed, are running again, or are in queues that you may not inspect or claim from; see `:partial`"

  @spec outcomes(String.t(), keyword()) :: Enumerable.t()
  def outcomes(path, options) do
    Stream.flat_map(pages(Options.client!(options, [:partial]), path, %{}), fn page ->
      if page["kind"] == "nothing", do: gone("this job has no upstream results, or its batch was removed")
      is_incomplete = page["cursor"] == nil and page["gone"] > 0
      if is_incomplete and options[:partial] != true, do: gone("missing jobs: #{page["gone"]}. #{@missing}")
      Enum.map(page["jobs"], &outcome(Job.from_response(&1)))
    end)
  end

  defp gone(message), do: raise(Error.new(:gone, message))

  # Streams the pages of a list. If `if_missing` is a page, it replaces a "not found" error.
  def pages(client, path, query, if_missing \\ nil) do
    Stream.unfold(%{limit: 1000}, fn at ->
      page = at && get(client, path, Map.merge(query, at), if_missing)
      page && {page, page["cursor"] && %{limit: 1000, cursor: page["cursor"]}}
    end)
  end

  defp get(client, path, query, if_missing) do
    case Transport.call(client, "GET", path, nil, query: Map.to_list(query)) do
      {:ok, found} -> found
      {:error, %{reason: :not_found}} when if_missing != nil -> if_missing
      {:error, error} -> raise error
    end
  end

  @spec outcome(Job.t()) :: map()
  def outcome(job),
    do: %{id: job.id, worker: job.worker, state: job.state, result: elem(read(job), 1), error: error(job)}

  # Returns a job's result, or an error if the job has the marker of a dropped result.
  @spec read(Job.t()) :: {:ok, term()} | {:error, Error.t()}
  def read(%{result: %{"kathikon_dropped_result" => cause} = marker} = job)
      when map_size(marker) == 1 and is_binary(cause),
      do: {:error, Error.new(:result_dropped, "job #{job.id} has completed, but its result was dropped: #{cause}")}

  def read(job), do: {:ok, job.result}

  # Returns the job's last failure reason, or nil if the job completed.
  defp error(%{state: :completed}), do: nil
  defp error(%{errors: errors}), do: List.last(errors)[:reason]

  # Returns the job at the end of a wait if it has completed, and otherwise the wait's error.
  @spec completed(Job.t()) :: {:ok, Job.t()} | {:error, Error.t()}
  def completed(%{state: :completed} = job), do: {:ok, job}

  def completed(job) when job.state in [:discarded, :cancelled] do
    cause = if reason = error(job), do: ": #{reason}"
    {:error, %{Error.new(:failed, "job #{job.id} was #{job.state}#{cause}") | job: job}}
  end

  def completed(job) do
    reason = error(job)
    cause = if reason, do: "last error: #{hd(String.split(reason, "\n"))}", else: "see `kathikon show #{job.id}`"
    {:error, %{Error.new(:timeout, "job #{job.id} has not finished yet: it is #{job.state}; #{cause}") | job: job}}
  end
end
