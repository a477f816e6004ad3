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
  # A larger request would delay a claim, so it carries none.
  @carrier_bytes_max 16_384
  # The size of a row without its result.
  @row_bytes 80

  # - waiting: the unsent reports, newest first
  # - sent: the reports in flight, by the number of their request
  # - carrier: the number of the latest request with a claim
  defstruct waiting: [], sent: %{}, number: 0, carrier: nil
  @type t() :: %__MODULE__{}
  @type report() :: {id :: String.t(), token :: String.t(), Outcome.t()}
  # The body of a claim that completions carry, and a function that takes its jobs, or nil if there is no usable response.
  @type cargo() :: {map(), ([map()] | nil -> term())}

  @spec add(t(), report()) :: t()
  def add(r, report), do: %{r | waiting: [report | r.waiting]}

  # Returns whether a request can start. The request with a claim does not count, because it must delay no completion.
  @spec ready?(t()) :: boolean()
  def ready?(r), do: r.waiting != [] and map_size(Map.delete(r.sent, r.carrier)) < @requests_max

  # Returns whether the next request may carry a claim. Only one request in flight does.
  @spec can_carry?(t()) :: boolean()
  def can_carry?(r), do: not is_map_key(r.sent, r.carrier) and small_completions?(r.waiting, @carrier_bytes_max)

  defp small_completions?([{_, _, {:complete, fields}} | rest], room) when room > 0,
    do: small_completions?(rest, room - @row_bytes - :erlang.external_size(fields))

  defp small_completions?(reports, room), do: reports == [] and room > 0

  # Returns the number of the next request and a function that sends it.
  # The function sends each error to the calling process as a :trouble message.
  @spec next(t(), Client.t(), cargo() | nil) :: {integer(), (() -> {:ok, [String.t()]}), t()}
  def next(%{number: number} = r, client, cargo) do
    {waiting, reports} = Enum.split(r.waiting, -@rows_max)
    pool = self()
    request = fn -> {:ok, send_all(Enum.reverse(reports), client, pool, cargo)} end
    r = if cargo, do: %{r | carrier: number}, else: r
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

  defp send_all(reports, client, pool, cargo) do
    for {verb, rows} <- Enum.group_by(reports, fn {_, _, {verb, _}} -> verb end, &row/1),
        chunk <- Job.chunk_lines(rows, @rows_max, @bytes_max),
        {tokens, lines} = Enum.unzip(chunk),
        {token, result} <-
          Enum.zip(tokens, carry(client, lines, cargo) || post(client, "/v1/jobs/#{verb}", lines, pool, 100)),
        not is_map_key(result, "status"),
        do: token
  end

  defp row({id, token, {_, fields}}), do: {token, JSON.encode!(Map.merge(fields, %{id: id, token: token}))}

  # Tries the completions once together with a claim. Returns the rows of the response, or nil.
  defp carry(_, _, nil), do: nil

  defp carry(client, lines, {claim, deliver}) do
    body = Transport.bulk_body(lines, [~S(,"claim":), JSON.encode!(claim)])

    case Transport.call(client, "POST", "/v1/jobs/complete", body, retry_if: fn -> false end) do
      {:ok, %{"jobs" => rows} = response} when length(rows) == length(lines) ->
        tap(rows, fn _ -> deliver.(response["claim"]["jobs"]) end)

      _ ->
        tap(nil, deliver)
    end
  end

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
