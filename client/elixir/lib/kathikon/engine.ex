defmodule Kathikon.Engine do
  @moduledoc false
  # The GenServer behind a worker. It keeps a table of the jobs that the worker holds. Each
  # heartbeat response is reconciled with that table in both directions, so neither the worker nor
  # the cluster can lose track of a job. Handlers and requests run in separate, linked processes.
  use GenServer
  require Logger
  alias Kathikon.{Error, Job, Keeper, Outcome, Transport}
  import Transport, only: [now: 0]

  # Long-poll times for claims, kept short so that a lost claim is noticed quickly. The shorter time
  # applies after a claim that returned jobs, because more jobs with short leases may follow.
  @wait_ms 2000
  @busy_wait_ms 1000
  # When a claim is @overdue_ms late, a heartbeat renews and lists any jobs from its lost response.
  # The claim times out when it is @hung_ms late.
  @overdue_ms 300
  @hung_ms 2000
  # The longest interval between heartbeats, and the interval while a claim response may be lost.
  @beat_ms 20_000
  @strange_ms 600
  @pause_ms 100
  @pause_ms_max 5000
  # A standalone worker exits after the cluster has rejected it for this long.
  @refused_ms 60_000
  # Jobs with an unknown task name are snoozed for this long, in case a newer worker can run them.
  @unknown_ms 600_000
  # The time that handlers have to clean up after they are asked to stop.
  @tidy_ms 2000
  @names_max 1000

  # Fields that need explanation:
  #
  # - session_number: the cluster's number for the session, or nil until the session is open
  # - count: the number of jobs that the pending claim requests
  # - single_claims: counts down the claims that request only one job
  # - lasts: keep running even if the cluster rejects the worker
  # - exit_reason: set when the worker should exit
  # - tasks: the linked processes, by purpose
  # - held: the jobs that the worker holds, by lease token
  # - untracked: when each job that only the cluster lists was first seen, by lease token
  # - unknown: when each unknown task name was first seen
  defstruct [:client, :who, :workers, :queues, :concurrency, :grace_ms, :lasts, :session, :seat, :beat_timer, :over] ++
              [number: 1, count: 0, careful: 0, wait_ms: @busy_wait_ms, pause_ms: @pause_ms, refused_at: :first] ++
              [pauses: false, overdue: false, quiet: false, signals: 0, tasks: %{}, held: %{}, strange: %{}] ++
              [unknown: %{}, told: %{}]

  def start_link(options), do: GenServer.start_link(__MODULE__, options)

  @impl true
  def init(options) do
    Process.flag(:trap_exit, true)
    {:ok, _} = :timer.send_interval(@beat_ms, :wish)
    {:ok, struct!(__MODULE__, [session: Job.new_id()] ++ options), {:continue, :step}}
  end

  @impl true
  def handle_continue(:step, s), do: next(s)

  defp next(s) do
    case step(s) do
      %{over: nil} = s -> {:noreply, s}
      %{over: reason} = s -> {:stop, reason, s}
    end
  end

  # ---- Linked processes ----

  defp start(s, tag, does) do
    engine = self()
    put_in(s.tasks[tag], spawn_link(fn -> send(engine, {:done, tag, self(), does.()}) end))
  end

  defp ask(s, tag, method, path, body, options) do
    client = s.client
    start(s, tag, fn -> Transport.call(client, method, path, body, options) end)
  end

  # Ignores results from processes that were abandoned or replaced.
  @impl true
  def handle_info({:done, tag, pid, result}, s) do
    if s.tasks[tag] == pid, do: next(done(tag, result, %{s | tasks: Map.delete(s.tasks, tag)})), else: {:noreply, s}
  end

  def handle_info({:EXIT, _, :normal}, s), do: {:noreply, s}

  def handle_info({:EXIT, pid, reason}, s) do
    case Enum.find(s.tasks, fn {_, task} -> task == pid end) do
      nil -> {:noreply, s}
      {{:job, _} = tag, _} -> handle_info({:done, tag, pid, {:exit, reason}}, s)
      {tag, _} -> handle_info({:done, tag, pid, {:error, Error.new(:unavailable, Exception.format_exit(reason))}}, s)
    end
  end

  def handle_info(:again, s), do: next(%{s | pauses: false})
  def handle_info(:beat, s), do: next(beat(s))
  def handle_info(:wish, s), do: next(if s.seat, do: open(s), else: s)
  def handle_info({:overdue, pid}, %{tasks: %{claim: pid}} = s), do: next(beat(%{s | overdue: true}))
  def handle_info({:limit, token}, s), do: next(stop(token, s, :time_limit))
  def handle_info({:kill, pid}, s), do: with(true <- Process.exit(pid, :kill), do: {:noreply, s})
  def handle_info({:trouble, about, error}, s), do: {:noreply, trouble(s, about, error)}
  def handle_info(:signal, s), do: {:noreply, %{s | signals: s.signals + 1}}

  def handle_info({:progress, token, word}, %{held: held} = s) when is_map_key(held, token),
    do: next(speak(put_in(s.held[token].word, word), token))

  def handle_info(_, s), do: {:noreply, s}

  # Logs a problem and emits a telemetry event, at most once per interval for each subject.
  defp trouble(s, about, error, every_ms \\ @pause_ms_max, level \\ :warning) do
    if now() < Map.get(s.told, about, now() - every_ms) + every_ms do
      s
    else
      Logger.log(level, "kathikon: #{about}: #{if is_exception(error), do: error.message, else: error}")
      Outcome.event([:worker, :trouble], %{}, %{about: about, error: error})
      %{s | told: s.told |> bounded() |> Map.put(about, now())}
    end
  end

  defp bounded(names), do: if(map_size(names) < @names_max, do: names, else: %{})

  # ---- Claims ----

  defp step(%{pauses: false, over: nil, tasks: tasks} = s)
       when not is_map_key(tasks, :claim) and not is_map_key(tasks, :part) do
    free = s.concurrency - running(s)

    cond do
      s.seat == nil -> if s.quiet or is_map_key(tasks, :open), do: s, else: open(s)
      # Resend the pending claim, because a lost response may have contained jobs.
      s.count > 0 and (not s.quiet or s.strange != %{}) -> claim(s)
      s.count == 0 and not s.quiet and free > 0 and map_size(s.held) < 2 * s.concurrency -> claim(careful(s, free))
      true -> s
    end
  end

  defp step(s), do: s

  defp running(s), do: Enum.count(s.tasks, &match?({{:job, _}, _}, &1))

  # Creates or renews the session. The response carries any control request (quiet or stop).
  defp open(s) do
    Keeper.will(s.client, s.session, :fail)
    {client, path, who} = {s.client, "/v1/sessions/#{s.session}", s.who}

    start(s, :open, fn ->
      with {:ok, _} = seat <- Transport.call(client, "PUT", path, who), :ok <- Keeper.ready(), do: seat
    end)
  end

  defp careful(%{careful: careful} = s, free),
    do: %{s | count: if(careful > 1, do: 1, else: free), careful: max(0, careful - 1)}

  # Sends a claim. A retried claim keeps its sequence number and count, so the cluster resends the
  # jobs from a lost response and their slots are still free.
  defp claim(s) do
    wait_ms = if s.quiet, do: 0, else: s.wait_ms
    hung_ms = if tl(s.client.nodes) == [], do: @hung_ms, else: 2 * @hung_ms
    body = %{queues: s.queues, count: s.count, session: s.session, number: s.number}
    s = ask(%{s | overdue: false}, :claim, "POST", "/v1/jobs/claim", body, wait: wait_ms, timeout: hung_ms)
    Process.send_after(self(), {:overdue, s.tasks.claim}, wait_ms + @overdue_ms)
    s
  end

  # Abandons the request in flight. The claim is resent with the same sequence number.
  defp drop_claim(s) do
    {pid, tasks} = Map.pop(s.tasks, :claim)
    if pid, do: Process.exit(pid, :kill)
    %{s | tasks: tasks}
  end

  defp answered(s), do: %{s | number: s.number + 1, count: 0, pause_ms: @pause_ms, refused_at: nil}

  defp done(:open, {:ok, %{"number" => seat, "wish" => wish}}, s) do
    cond do
      s.seat == nil -> beat_in(%{s | seat: seat, number: 1, count: 0}, @beat_ms)
      s.seat != seat -> lose(s)
      wish == "stop" -> %{s | over: :normal}
      wish == "quiet" -> rest(s)
      true -> s
    end
  end

  defp done(:claim, {:ok, %{"jobs" => jobs}}, s),
    do: Enum.reduce(jobs, %{answered(s) | wait_ms: if(jobs == [], do: @wait_ms, else: @busy_wait_ms)}, &take/2)

  # The claim response could not be decoded. A heartbeat identifies the claimed jobs, which are
  # released and then claimed one at a time. A job that is undecodable on its own fails permanently.
  defp done(:claim, {:error, %{reason: :unreadable, message: why}}, s) do
    {client, path} = {s.client, "/v1/sessions/#{s.session}/heartbeat"}
    which = fn -> with {:ok, %{"jobs" => jobs}} <- Transport.call(client, "POST", path, %{}), do: {why, jobs} end
    s |> trouble("jobs cannot be read", why, 0, :error) |> start(:part, which)
  end

  defp done(:part, {why, jobs}, s) when is_list(jobs) do
    strange = Enum.reject(jobs, &is_map_key(s.held, &1["token"]))
    alone = Outcome.fail("its worker cannot read it: #{why}", %{permanent: true})
    outcome = if s.count == 1, do: alone, else: {:release, %{}}
    Enum.reduce(strange, %{answered(s) | careful: 2 * length(strange) + 1}, &report(&2, &1["id"], &1["token"], outcome))
  end

  defp done({:beat, sent}, {:ok, %{"jobs" => jobs}}, s) do
    theirs = Map.new(jobs, &{&1["token"], &1})
    s = Enum.reduce(s.held, s, fn {token, held}, s -> compare(s, token, held, theirs[token], sent) end)
    strange = Map.drop(theirs, Map.keys(s.held))
    s = Enum.reduce(strange, %{s | strange: Map.take(s.strange, Map.keys(strange))}, &strange(&1, &2, sent))
    beat_in(s, every_ms(s))
  end

  defp done({:job, token}, outcome, s), do: ended(s, token, s.held[token], outcome)
  defp done({:report, token}, _, s), do: %{s | held: Map.delete(s.held, token)}
  defp done({:word, token}, {:error, error}, s), do: s |> trouble("progress is not stored", error) |> speak(token)
  defp done({:word, token}, _, s), do: speak(s, token)

  # The request timed out or was rejected.
  defp done(tag, {:error, error}, s) do
    cond do
      error.reason == :not_found or error.type == "session" ->
        lose(s)

      match?({:beat, _}, tag) ->
        # Stop the jobs whose leases have expired without a successful heartbeat.
        late = for {token, %{until: until}} <- s.held, until < elem(tag, 1), do: token
        s = Enum.reduce(late, trouble(s, "no heartbeat", error), &stop(&1, &2, :lost))
        beat_in(s, every_ms(s))

      error.reason in [:unavailable, :unknown, :unreadable] ->
        pause(trouble(s, "no jobs", error), s.pause_ms)

      not s.lasts and s.refused_at != nil and (s.refused_at == :first or now() > s.refused_at + @refused_ms) ->
        %{s | over: {:shutdown, error}}

      true ->
        s = trouble(s, "the cluster refuses this worker", error, @refused_ms, :error)
        pause(%{s | refused_at: s.refused_at || now()}, @pause_ms_max)
    end
  end

  defp pause(s, ms) do
    Process.send_after(self(), :again, ms)
    %{s | pauses: true, pause_ms: min(2 * ms, @pause_ms_max)}
  end

  defp lose(s) do
    s = trouble(s, "the cluster had not heard of this worker for too long", "its jobs are somebody else's", 0)
    # Ignore pending claims and heartbeats from the lost session.
    tasks = Map.filter(s.tasks, fn {tag, _} -> is_tuple(tag) and elem(tag, 0) != :beat end)
    s = %{s | tasks: tasks, session: Job.new_id(), seat: nil, strange: %{}}
    Enum.reduce(Map.keys(s.held), s, &stop(&1, &2, :lost))
  end

  # Stops claiming jobs. Running jobs continue.
  defp rest(s), do: if(s.quiet, do: s, else: %{drop_claim(s) | quiet: true})

  # ---- Heartbeats ----

  defp beat(%{seat: nil} = s), do: s

  defp beat(s) do
    if s.beat_timer, do: Process.cancel_timer(s.beat_timer)
    path = "/v1/sessions/#{s.session}/heartbeat"
    ask(%{s | beat_timer: nil}, {:beat, now()}, "POST", path, %{}, timeout: max(every_ms(s), 1000))
  end

  # Returns the heartbeat interval, which is at most a third of the shortest lease.
  defp every_ms(%{strange: strange, held: held}) do
    most = if strange == %{}, do: @beat_ms, else: @strange_ms
    Enum.min([most | for({_, one} <- held, do: div(one.lease_ms, 3))])
  end

  # Schedules a heartbeat, unless one is already due sooner.
  defp beat_in(%{beat_timer: timer} = s, ms) do
    if timer && (Process.read_timer(timer) || 0) <= ms do
      s
    else
      if timer, do: Process.cancel_timer(timer)
      %{s | beat_timer: Process.send_after(self(), :beat, ms)}
    end
  end

  defp compare(s, token, held, nil, sent), do: if(held.since < sent, do: stop(token, s, :lost), else: s)

  defp compare(s, token, held, theirs, sent) do
    s = put_in(s.held[token].until, sent + held.lease_ms)
    if theirs["cancel_requested"], do: stop(token, s, :cancelled), else: s
  end

  # Handles a job that the cluster lists but the worker does not hold. The claim response may have
  # been lost, so an overdue claim is resent. If the job still does not arrive, it fails.
  defp strange({token, %{"id" => id}}, s, sent) do
    cond do
      not is_map_key(s.strange, token) ->
        s = put_in(s.strange[token], sent)
        if s.overdue, do: drop_claim(s), else: s

      sent > s.strange[token] + 2 * (@wait_ms + @hung_ms) ->
        why = "its worker has lost sight of it"
        s |> trouble("job #{id}", why, 0, :error) |> report(id, token, Outcome.fail(why))

      true ->
        s
    end
  end

  # ---- Jobs ----

  defp take(%{"token" => token, "worker" => name, "lease_ms" => lease_ms} = claimed, s) do
    job = %{Job.of_answer(claimed) | lease: {self(), token}}
    held = %{job: job, lease_ms: lease_ms, since: now(), until: now() + lease_ms, stop: nil, word: nil}
    s = beat_in(put_in(s.held[token], held), div(lease_ms, 3))

    case s.workers do
      %{^name => module} ->
        if limit = module.__time_limit__(), do: Process.send_after(self(), {:limit, token}, round(limit * 1000))
        start(s, {:job, token}, fn -> Outcome.of_attempt(module, job) end)

      _ ->
        unknown(s, job, token, Map.get(s.unknown, name, now()))
    end
  end

  # Handles a job that has no handler. During a deploy a newer worker may have one, so at first the
  # job is snoozed without using an attempt.
  defp unknown(s, job, token, since) do
    name = Job.name(job.worker)
    s = %{s | unknown: s.unknown |> bounded() |> Map.put(name, since)}
    s = trouble(s, "nobody here knows #{name}", "its jobs go back", @refused_ms)
    why = Outcome.fail("no worker for #{name} here for #{div(@unknown_ms, 60_000)} minutes")
    report(s, job.id, token, if(now() < since + @unknown_ms, do: {:snooze, %{delay_ms: 10_000}}, else: why))
  end

  # Stops a handler with an exit signal that it can trap to clean up, and kills it after
  # @cleanup_ms.
  defp stop(token, s, why) do
    pid = s.tasks[{:job, token}]

    if pid && s.held[token].stop == nil do
      Process.exit(pid, {:shutdown, why})
      Process.send_after(self(), {:kill, pid}, @tidy_ms)
      put_in(s.held[token].stop, why)
    else
      s
    end
  end

  # Handles the end of a handler. The slot is free, but the worker holds the job until a node has
  # received the outcome.
  defp ended(s, token, %{job: job, stop: nil} = held, {:exit, reason}),
    do: ended(s, token, held, Outcome.of_exit(job, reason))

  defp ended(s, token, %{job: job, stop: why}, {verb, _}) when why != nil and verb != :complete do
    Logger.info("kathikon: job #{job.id} (#{Job.name(job.worker)}) was stopped: #{why}")
    outcome = Outcome.of_stop(why)
    if outcome, do: report(s, job.id, token, outcome), else: %{s | held: Map.delete(s.held, token)}
  end

  defp ended(s, token, held, outcome),
    do: report(put_in(s.held[token].word, nil), held.job.id, token, outcome, held.word)

  defp report(s, id, token, outcome, word \\ nil) do
    {engine, client} = {self(), s.client}
    start(s, {:report, token}, fn -> Outcome.report(outcome, client, engine, "/v1/jobs/#{id}/", token, word) end)
  end

  # Sends the job's latest progress, at most twice per second.
  defp speak(%{held: held, tasks: tasks} = s, token) do
    with %{^token => %{word: %{} = word, job: job}} <- held, false <- is_map_key(tasks, {:word, token}) do
      {client, body} = {s.client, Map.put(word, :token, token)}

      start(put_in(s.held[token].word, nil), {:word, token}, fn ->
        answer = Transport.call(client, "POST", "/v1/jobs/#{job.id}/progress", body, timeout: @wait_ms)
        with :ok <- Process.sleep(500), do: answer
      end)
    else
      _ -> s
    end
  end

  # ---- Shutdown ----

  # Gives running jobs the grace period to finish, then requeues them without using an attempt. A
  # second SIGTERM skips the wait.
  @impl true
  def terminate(_, s) do
    Logger.info("kathikon: the worker ends; jobs that run: #{running(s)}")
    Keeper.will(s.client, s.session, :release)
    tidy_ms = min(@tidy_ms, div(s.grace_ms, 2))
    s = until(rest(s), now() + s.grace_ms - tidy_ms)
    s = until(Enum.reduce(Map.keys(s.held), s, &stop(&1, &2, :shutdown)), now() + tidy_ms)
    for {_, pid} <- s.tasks, do: Process.exit(pid, :kill)
    if s.held != %{}, do: Logger.info("kathikon: jobs that go back: #{map_size(s.held)}")
    if s.seat, do: Transport.call(s.client, "DELETE", "/v1/sessions/#{s.session}", nil, timeout: 1000)
    Keeper.will(s.client, s.session, :nothing)
  end

  defp until(s, time) do
    if s.held == %{} or s.signals > 1 do
      s
    else
      receive do
        message -> message |> handle_info(s) |> Tuple.to_list() |> List.last() |> until(time)
      after
        max(0, time - now()) -> s
      end
    end
  end
end
