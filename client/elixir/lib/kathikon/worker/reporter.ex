defmodule Kathikon.Reporter do
  @moduledoc false
  # Sends a worker's completions and releases in bulk. Outcomes collect only while other requests are
  # in flight. The pool sends an outcome that a response does not confirm through
  # Kathikon.Outcome, which handles every error.
  alias Kathikon.{Client, HTTP, Job, JSON, Outcome, Transport}

  @requests_max 2
  @rows_max 256
  @bytes_max 1_048_576
  @upload_ms_max 80_000

  # - waiting: the unsent reports, newest first
  # - sent: the reports in flight, by the number of their request
  defstruct waiting: [], sent: %{}, number: 0
  @type t() :: %__MODULE__{}
  @type report() :: {id :: String.t(), token :: String.t(), Outcome.t()}

  @spec add(t(), report()) :: t()
  def add(r, report), do: %{r | waiting: [report | r.waiting]}

  # Returns the number of the next request and a function that sends it, or nil if none can start.
  # The function sends each error to the calling process as a :trouble message.
  @spec next(t(), Client.t()) :: {integer(), (() -> {:ok, [String.t()]}), t()} | nil
  def next(r, _) when r.waiting == [] or map_size(r.sent) >= @requests_max, do: nil

  def next(%{number: number} = r, client) do
    {waiting, reports} = Enum.split(r.waiting, -@rows_max)
    pool = self()
    request = fn -> {:ok, send_all(Enum.reverse(reports), client, pool)} end
    {number, request, %{r | waiting: waiting, sent: Map.put(r.sent, number, reports), number: number + 1}}
  end

  # Takes the result of a request. Returns the lease tokens of the stored outcomes, and the other reports.
  @spec finished(t(), integer(), {:ok, [String.t()]} | {:error, term()}) :: {[String.t()], [report()], t()}
  def finished(r, number, result) do
    {reports, sent} = Map.pop!(r.sent, number)
    stored = with {:ok, tokens} <- result, do: tokens, else: (_ -> [])
    confirmed = MapSet.new(stored)
    {stored, Enum.reject(reports, &(elem(&1, 1) in confirmed)), %{r | sent: sent}}
  end

  defp send_all(reports, client, pool) do
    for {verb, rows} <- Enum.group_by(reports, fn {_, _, {verb, _}} -> verb end, &row/1),
        chunk <- Job.chunk_lines(rows, @rows_max, @bytes_max),
        {tokens, lines} = Enum.unzip(chunk),
        {token, result} <- Enum.zip(tokens, post(client, "/v1/jobs/#{verb}", lines, pool, 100)),
        not is_map_key(result, "status"),
        do: token
  end

  defp row({id, token, {_, fields}}), do: {token, JSON.encode!(Map.merge(fields, %{id: id, token: token}))}

  # Returns the rows of the response, or none if the request was rejected. Retries until a node responds.
  defp post(client, path, lines, pool, pause_ms) do
    case Transport.call(client, "POST", path, Transport.bulk_body(lines)) do
      {:ok, %{"jobs" => rows}} when length(rows) == length(lines) ->
        rows

      {:error, %{reason: reason, status: 0} = error} when reason in [:unavailable, :unknown] ->
        send(pool, {:trouble, "cannot report the outcome", error})
        Process.sleep(pause_ms)
        post(with_more_time(client, lines), path, lines, pool, min(2 * pause_ms, 5000))

      _ ->
        []
    end
  end

  # Doubles the timeout for the retry of an upload, which might otherwise never pass a narrow link.
  defp with_more_time(%{timeout: ms} = client, lines) do
    if ms < @upload_ms_max and HTTP.upload?(IO.iodata_to_binary(lines)), do: %{client | timeout: 2 * ms}, else: client
  end
end
