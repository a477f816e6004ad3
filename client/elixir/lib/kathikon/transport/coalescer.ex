defmodule Kathikon.Coalescer do
  @moduledoc false
  # Request coalescing for concurrent enqueues. While few requests are in flight, a caller sends its
  # own job. Otherwise its job waits for one of those requests to finish, and then shares a bulk
  # request with the other waiting jobs. Only equal clients share requests, so access tokens and
  # timeouts never mix.
  use GenServer
  alias Kathikon.{Client, Error, Job, Transport}

  @requests_max 2
  @rows_max 256
  @bytes_max 1_048_576
  # A job waits 1 ms for each request in flight, up to this time. So a stalled cluster gets new
  # connections ever more slowly.
  @wait_ms 50

  # The state of one client:
  #
  # - requests: the monitors of the processes whose requests are in flight
  # - waiting: {caller, encoded job} pairs, newest first
  # - timer: ends the wait of those jobs
  @idle %{requests: [], waiting: [], timer: nil}

  @spec start_link(term()) :: GenServer.on_start()
  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  # Enqueues an encoded job, and returns what a single POST /v1/jobs would return. A shared request
  # cannot carry the `lease` header, so the job is sent again alone if the cluster is full.
  @spec enqueue(Client.t(), String.t(), [{String.t(), String.t()}]) :: {:ok, map()} | {:error, Error.t()}
  def enqueue(client, job, lease) do
    began = Transport.now()

    post = fn maybe_done ->
      options = [timeout: client.timeout - (Transport.now() - began), maybe_done: maybe_done, headers: lease]
      Transport.call(client, "POST", "/v1/jobs", {"application/json", job}, options)
    end

    if Transport.fake() do
      post.(false)
    else
      case GenServer.call(__MODULE__, {client, job}, :infinity) do
        {:send, request} -> tap(post.(false), fn _ -> GenServer.cast(__MODULE__, {:done, client, request}) end)
        {:resend, maybe_done} -> post.(maybe_done)
        {:error, %{reason: :full}} when lease != [] -> post.(false)
        result -> result
      end
    end
  end

  @impl true
  def init(_), do: {:ok, %{}}

  @impl true
  def handle_call({client, job}, caller, lanes) do
    lane = Map.get(lanes, client, @idle)
    lane = %{lane | waiting: [{caller, job} | lane.waiting]}

    if length(lane.requests) < @requests_max,
      do: {:noreply, flush(lanes, client, lane)},
      else: {:noreply, Map.put(lanes, client, %{lane | timer: lane.timer || start_timer(client, lane)})}
  end

  @impl true
  def handle_cast({:done, client, request}, lanes) do
    Process.demonitor(request)
    {:noreply, finish(lanes, client, request)}
  end

  @impl true
  def handle_info({{:down, client}, request, :process, _, _}, lanes), do: {:noreply, finish(lanes, client, request)}

  def handle_info({:timeout, timer, client}, lanes) do
    case lanes do
      %{^client => %{timer: ^timer} = lane} -> {:noreply, flush(lanes, client, lane)}
      _ -> {:noreply, lanes}
    end
  end

  defp start_timer(client, lane), do: :erlang.start_timer(min(length(lane.requests), @wait_ms), self(), client)

  defp finish(lanes, client, request) do
    lane = Map.get(lanes, client, @idle)
    lane = %{lane | requests: lane.requests -- [request]}
    if length(lane.requests) < @requests_max, do: flush(lanes, client, lane), else: Map.put(lanes, client, lane)
  end

  # Sends all waiting jobs, except those whose callers have been killed.
  defp flush(lanes, client, lane) do
    if lane.timer, do: Process.cancel_timer(lane.timer)
    waiting = for {{pid, _}, _} = row <- Enum.reverse(lane.waiting), Process.alive?(pid), do: row
    started = for rows <- Job.chunk_lines(waiting, @rows_max, @bytes_max), do: start(client, rows)

    case started ++ lane.requests do
      [] -> Map.delete(lanes, client)
      requests -> Map.put(lanes, client, %{@idle | requests: requests})
    end
  end

  defp start(client, [{{pid, _} = caller, _}]), do: tap(monitor(pid, client), &GenServer.reply(caller, {:send, &1}))
  defp start(client, rows), do: monitor(spawn(fn -> send_bulk(client, rows) end), client)

  defp monitor(pid, client), do: :erlang.monitor(:process, pid, tag: {:down, client})

  # ---- The process of a bulk request ----

  defp send_bulk(client, rows) do
    {callers, jobs} = Enum.unzip(rows)
    # A retry must not store the job of a killed caller much later, so the other callers continue singly.
    all_alive = fn -> Enum.all?(callers, fn {pid, _} -> Process.alive?(pid) end) end
    Enum.zip_with(callers, replies(client, jobs, retry_if: all_alive), &GenServer.reply/2)
  end

  defp replies(client, jobs, options) do
    case Transport.tracked_call(client, "POST", "/v1/jobs/enqueue", Transport.bulk_body(jobs), options) do
      {{:ok, %{"jobs" => rows}}, maybe_done} when length(rows) == length(jobs) -> Enum.map(rows, &reply(&1, maybe_done))
      {result, maybe_done} -> Stream.cycle([failure(result, maybe_done)])
    end
  catch
    # Every caller needs a reply. A single request reports the problem in the caller's process.
    _, _ -> Stream.cycle([{:resend, true}])
  end

  # Returns the reply to all callers of a failed request. `maybe_done` is true if the request may have stored jobs.
  defp failure({:error, %{status: 0} = error}, _) when error.reason in [:unavailable, :unknown], do: {:error, error}
  defp failure({:error, :abandoned}, maybe_done), do: {:resend, maybe_done}
  defp failure({:error, %{status: status}}, maybe_done) when status in 400..499, do: {:resend, maybe_done}
  defp failure(_, _), do: {:resend, true}

  defp reply(%{"status" => status}, maybe_done) when status in [503, 504], do: {:resend, maybe_done or status == 504}
  defp reply(%{"status" => status} = problem, _), do: {:error, Error.from_response(status, problem)}
  defp reply(stored, _), do: {:ok, stored}
end
