defmodule Kathikon.Waits do
  @moduledoc false
  # Waits for a job or batch to finish. A long poll occupies a connection, so only some waits send long
  # polls, and the others take turns to send short polls. A turn is a key in a registry, which frees the
  # keys of a process that dies.
  alias Kathikon.{Error, Options, Transport}
  import Transport, only: [now: 0]

  @turns %{long: 64, short: 8}
  @finished ~w(completed cancelled discarded succeeded failed)
  @probes 8
  @pause_ms 50
  @pause_ms_max 1000

  # Returns the record at `path` once it has finished, or its current record after the :timeout option.
  # A `spooled` job may not have reached the cluster yet.
  @spec until_finished(String.t(), keyword(), boolean()) :: {:ok, map()} | {:error, Error.t()}
  def until_finished(path, options, spooled) do
    client = Options.client!(options, [:timeout])
    deadline = if options[:timeout] not in [nil, :infinity], do: now() + Options.ms!(options[:timeout], :timeout)
    poll(%{client: client, path: path, deadline: deadline, spooled: spooled}, @pause_ms)
  end

  # Each long poll lasts at most 30 s, so that proxies do not time out. With several nodes the polls
  # are shorter, so that a hung node is detected sooner.
  defp poll(%{client: client, deadline: deadline} = w, pause_ms) do
    most = if tl(client.nodes) == [], do: 30_000, else: 5000
    left = if deadline, do: max(0, deadline - now()), else: most
    long = if left > 0, do: get(w, :long, min(most, left))

    case long || get(w, :short, 0) do
      {:ok, %{"state" => state} = found} when state in @finished or left == 0 ->
        {:ok, found}

      {:ok, _} when long != nil ->
        poll(%{w | spooled: false}, @pause_ms)

      {:ok, _} ->
        pause(%{w | spooled: false}, pause_ms, left)

      {:error, %{reason: reason} = error} when w.spooled and reason in [:not_found, :unavailable] ->
        late = Error.new(:timeout, "the spooled job has not reached the cluster yet: #{error.message}")
        if left == 0, do: {:error, late}, else: pause(w, pause_ms, left)

      {:error, _} = error ->
        error

      nil ->
        if deadline && now() > deadline + client.timeout,
          do: {:error, Error.new(:unavailable, "request timed out, because other waits occupy the connections")},
          else: pause(w, pause_ms, if(left == 0, do: @pause_ms, else: left))
    end
  end

  # The jitter spreads the polls of waits that began together.
  defp pause(w, ms, left) do
    Process.sleep(min(left, div(ms, 2) + :rand.uniform(div(ms, 2))))
    poll(w, min(2 * ms, @pause_ms_max))
  end

  # Sends a poll and returns its result, or returns nil if it finds no free turn.
  defp get(%{client: client, path: path}, kind, wait_ms) do
    first = :rand.uniform(@turns[kind])
    keys = for number <- first..(first + @probes - 1), do: {client.nodes, kind, rem(number, @turns[kind])}

    if key = Enum.find(keys, &match?({:ok, _}, Registry.register(__MODULE__, &1, nil))) do
      try do
        Transport.call(client, "GET", path, nil, wait: wait_ms)
      after
        Registry.unregister(__MODULE__, key)
      end
    end
  end
end
