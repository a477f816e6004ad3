defmodule Kathikon.Pool do
  @moduledoc false
  # Owns one session and its shutdown, and connects the claimer, leases, slots and reporter. Attempts and
  # requests run in separate, linked processes.
  use GenServer
  require Logger
  alias Kathikon.{Attempt, Claimer, Claims, DiscardHook, Error, Job, Leases, Nodes, Outcome, Plan, Prefetch}
  alias Kathikon.{Reporter, Sandbox, Signals, Slots, Transport, Trouble, Watchdog}
  import Transport, only: [now: 0]

  # The longest interval between heartbeats, and the interval while a claim response may be lost.
  @heartbeat_ms 20_000
  @untracked_ms 600
  # The cluster's default lifetime of a session.
  @ttl_ms 60_000
  @lease_check_ms 200
  # A standalone worker exits after its only cluster has rejected it for this long.
  @refused_ms 60_000
  # How often the worker checks whether the program is shutting down or a test node has started.
  @tick_ms 100
  # The time that handlers have to clean up after a second SIGTERM.
  @forced_ms 500
  # The time for a progress update, and for the last reports of a shutdown.
  @best_effort_ms 2000

  # - opened: the cluster has confirmed the session
  # - declared: the cluster has stored the session's tasks
  # - lasts: keep running even if the cluster rejects the worker
  # - exit_reason: set when the worker should exit
  # - tasks: the linked processes, by purpose
  # - step_due: a :step message is pending
  # - progress: the unsent updates, by lease token
  # - released: the ids of the jobs that were released during the shutdown
  # - route: the addresses that requests go to, or nil while tests must not reach the cluster
  # - optional: the queues that the pool serves only if its user may claim from them
  # - exclusive: the queues that only one of several equivalent clients serves
  # - servers: the worker's table for Plan.assign/3
  # - stopping: an atomic flag that tells handlers that this worker is shutting down
  defstruct [:client, :who, :queues, :concurrency, :grace_ms, :lasts, :session, :route, :stopping, :engine, :servers] ++
              [:heartbeat_timer, :exit_reason, :claimer, :slots, :optional, exclusive: [], refused_at: :first] ++
              [leases: %Leases{}, reporter: %Reporter{}, trouble: %Trouble{}, tasks: %{}, progress: %{}] ++
              [released: [], opened: false, declared: false, step_due: false, quiet: false]

  def start_link(options), do: GenServer.start_link(__MODULE__, [engine: self()] ++ options)

  @impl true
  def init(options) do
    Process.flag(:trap_exit, true)

    if Sandbox.active?() and not options[:client].explicit,
      do: Logger.info("kathikon: in tests, a worker without `url:` claims only from Kathikon.Testing.node/0")

    Kathikon.Settings.log_queues(options[:queues])
    Signals.watch()
    send(self(), :tick)
    send(self(), :check_leases)
    {parts, options} = Keyword.split(options, [:workers, :around, :prefetch])
    s = struct!(__MODULE__, [session: Job.new_id(), stopping: :atomics.new(1, [])] ++ options)
    slots = %Slots{workers: parts[:workers], around: parts[:around], free: s.concurrency}
    {:ok, %{s | slots: slots, claimer: %Claimer{prefetch: Prefetch.new(parts[:prefetch], s.concurrency)}}}
  end

  # Schedules the next step after the messages that are already waiting, so that jobs that finish
  # together share one bulk completion and one claim.
  defp next(%{exit_reason: reason} = s) when reason != nil, do: {:stop, reason, s}
  defp next(%{step_due: true} = s), do: {:noreply, s}

  defp next(s) do
    send(self(), :step)
    {:noreply, %{s | step_due: true}}
  end

  defp step(s), do: s |> start_prefetched() |> send_reports() |> maybe_claim()

  # ---- Linked processes ----

  defp start(s, tag, function) do
    pool = self()
    put_in(s.tasks[tag], Attempt.start_process(fn -> send(pool, {:done, tag, self(), function.()}) end))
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
      {{:job, _} = tag, _} -> handle_info({:done, tag, pid, {Outcome.fail("its process was killed"), nil, nil}}, s)
      {tag, _} -> handle_info({:done, tag, pid, {:error, Error.new(:unavailable, Exception.format_exit(reason))}}, s)
    end
  end

  def handle_info(:tick, s) do
    if began = Signals.grace_began() do
      next(drain(s, began))
    else
      Process.send_after(self(), :tick, @tick_ms)
      next(follow_route(if Signals.announced?(), do: go_quiet(s), else: s))
    end
  end

  def handle_info(:check_leases, s) do
    Process.send_after(self(), :check_leases, @lease_check_ms)
    {:noreply, carry_out(Leases.check(s.leases, now()), s)}
  end

  def handle_info(:step, s), do: {:noreply, step(%{s | step_due: false})}
  def handle_info(:quiet, s), do: next(go_quiet(s))
  def handle_info(:again, s), do: next(put_in(s.claimer.pauses, false))
  def handle_info(:heartbeat, s), do: next(heartbeat(s))
  def handle_info({:trouble, about, error}, s), do: {:noreply, warn(s, about, error)}

  def handle_info({:time_limit, token}, s) when is_map_key(s.leases.held, token),
    do: next(%{s | slots: Slots.time_limit(s.slots, token)})

  def handle_info({:overdue, number, pid}, s) when :erlang.map_get({:claim, number}, s.tasks) == pid,
    do: next(heartbeat(put_in(s.claimer.claims.open[number].overdue, true)))

  def handle_info({:carried, reference, result}, %{claimer: %{carried: {number, reference}}} = s) do
    s = %{s | claimer: Claimer.recall(s.claimer)}
    next(if result, do: done({:claim, number}, result, s), else: s)
  end

  def handle_info({:progress, token, update}, s), do: next(send_progress(put_in(s.progress[token], update), token))
  def handle_info(_, s), do: {:noreply, s}

  defp warn(s, about, error, every_ms \\ 5000, level \\ :warning),
    do: %{s | trouble: Trouble.warn(s.trouble, about, error, every_ms, level)}

  # Starts a new session when a test node starts or stops.
  defp follow_route(s) do
    route = with {:ok, client} <- Sandbox.route(s.client), do: client.nodes, else: (_ -> nil)
    if route == s.route, do: s, else: %{reset_session(s) | route: route}
  end

  # ---- Claims ----

  # During a shutdown, open claims are resent so that their jobs can be released, unless the cluster rejected the worker.
  defp maybe_claim(%{claimer: %{pauses: false} = claimer, exit_reason: reason} = s)
       when (reason == nil or (s.quiet and reason in [:normal, :shutdown])) and s.route != nil do
    if s.opened do
      claimer = if s.quiet, do: claimer, else: Claimer.fill(claimer, s.slots.free, map_size(s.leases.held))
      unsent = for number <- Claimer.uncarried(claimer), not is_map_key(s.tasks, {:claim, number}), do: number
      Enum.reduce(unsent, %{s | claimer: claimer}, &claim/2)
    else
      if s.quiet or is_map_key(s.tasks, :open), do: s, else: open(s)
    end
  end

  defp maybe_claim(s), do: s

  defp claim(number, s) do
    {request, overdue_ms, claimer} = Claimer.request(s.claimer, number, s.client, claim_body(s), s.quiet)
    s = start(%{s | claimer: claimer}, {:claim, number}, request)
    Process.send_after(self(), {:overdue, number, s.tasks[{:claim, number}]}, overdue_ms)
    s
  end

  defp claim_body(s), do: %{queues: s.queues, session: s.session}

  # Returns a claim for the completions that leave now, and the new claimer.
  defp carry(s) do
    ready =
      s.opened and not s.quiet and s.exit_reason == nil and not s.claimer.pauses and Reporter.can_carry?(s.reporter)

    (ready && Claimer.carry(s.claimer, s.slots.free, map_size(s.leases.held), claim_body(s))) || {nil, s.claimer}
  end

  # Abandons the requests of the selected claims, which are resent with the same sequence numbers. A request with
  # completions continues.
  defp drop_claims(s, which) do
    tags = for {number, claim} <- s.claimer.claims.open, which.(claim), do: {:claim, number}
    {dropped, tasks} = Map.split(s.tasks, tags)
    for {_, pid} <- dropped, do: Process.exit(pid, :kill)
    %{s | tasks: tasks}
  end

  defp drop_all_claims(s), do: %{drop_claims(s, & &1) | claimer: Claimer.recall(s.claimer)}

  # Stops claiming jobs. Running jobs continue.
  defp go_quiet(s), do: if(s.quiet, do: s, else: %{drop_all_claims(s) | quiet: true})

  # ---- Results of the linked processes ----

  defp done(:open, {:ok, response}, s) do
    # The watchdog needs the cluster's id, which the first response has just supplied.
    if not s.quiet, do: Watchdog.on_crash(s.client, s.session, :fail)
    send(s.engine, :opened)
    queues = Enum.filter(s.queues, &(&1 not in s.exclusive or Plan.assign(s.servers, s.client, &1)))
    s = if queues == [] and s.queues != [], do: go_quiet(s), else: %{s | queues: queues}
    heartbeat_after(%{s | opened: true, declared: response["tasks"] != nil}, now())
  end

  defp done(:declare, result, s), do: %{s | declared: match?({:ok, %{"tasks" => _}}, result)}

  defp done({:claim, number}, {:ok, jobs, sent}, s) do
    {ordinary, claimer} = Claimer.finish(s.claimer, number, jobs, sent)
    s = %{s | claimer: claimer, leases: Enum.reduce(jobs, s.leases, &hold(&1, &2, s, sent)), refused_at: nil}
    Enum.reduce(ordinary, heartbeat_after(s, sent), if(s.quiet, do: &release/2, else: &run/2))
  end

  defp done({:claim, number}, {:error, %{reason: :unreadable} = error}, s) do
    claimer = s.claimer |> Claimer.abandon(number) |> Claimer.pause(:transient)
    heartbeat(warn(%{s | claimer: claimer}, "cannot decode claimed jobs", error, 0, :error))
  end

  defp done({:heartbeat, sent}, {:ok, %{"jobs" => jobs} = response}, s) do
    if response["wish"] == "quiet", do: send(s.engine, :quiet)
    s = if response["wish"] == "stop", do: %{s | exit_reason: s.exit_reason || :normal}, else: s
    # A quiet worker sends no claim that could show that the cluster accepts it again.
    s = if s.quiet, do: %{s | refused_at: nil}, else: declare_again(s)
    s.leases |> Leases.heartbeat(jobs, sent, s.claimer.claims) |> carry_out(s) |> heartbeat_after(sent)
  end

  # The slot is free, but the worker holds the job until a node has received the outcome.
  defp done({:job, token}, {outcome, microseconds, nil}, s) do
    claimer = %{s.claimer | prefetch: Prefetch.handler_took(s.claimer.prefetch, microseconds)}
    s = %{s | claimer: claimer, slots: Slots.finish(s.slots, token), leases: Leases.finish(s.leases, token)}
    if outcome, do: report(s, job(s, token).id, token, outcome), else: done({:report, token}, nil, s)
  end

  # The job keeps its slot for the hook, and stays held so that a shutdown waits for the hook.
  defp done({:job, token}, {outcome, _, hook}, %{client: client} = s) do
    {job, pool, {progress, s}} = {job(s, token), self(), pop_in(s.progress[token])}

    start(%{s | leases: Leases.finish(s.leases, token)}, {:discard, token}, fn ->
      if Outcome.report(outcome, client, pool, job.id, token, progress) == "discarded", do: DiscardHook.run(hook, job)
    end)
  end

  defp done({:discard, token}, _, s), do: done({:job, token}, {nil, nil, nil}, s)

  defp done({:reports, number}, result, s) do
    {stored, unconfirmed, reporter} = Reporter.finished(s.reporter, number, result)
    Enum.reduce(unconfirmed, forget(%{s | reporter: reporter}, stored), &report_alone(&2, &1))
  end

  defp done({:report, token}, state, s) when is_binary(state), do: forget(s, [token])

  defp done({:report, token}, _, s),
    do: forget(%{s | leases: Leases.forget_unreported(s.leases, token, now())}, [token])

  defp done({:progress, token}, {:error, error}, s),
    do: s |> warn("progress was not stored", error) |> send_progress(token)

  defp done({:progress, token}, _, s), do: send_progress(s, token)

  defp done(_, {:error, error}, s) when error.type in ["not_found", "session"],
    do: s |> warn("the worker's session expired", "its jobs have lost their leases", 0) |> reset_session()

  defp done({:heartbeat, sent}, {:error, error}, s) do
    s = if error.reason == :refused and s.quiet, do: rejected(s, error), else: warn(s, "heartbeat failed", error)
    heartbeat_after(s, sent)
  end

  defp done(_, {:error, error}, s) when error.reason in [:unavailable, :full, :unknown, :unreadable],
    do: warn(%{s | claimer: Claimer.pause(s.claimer, :transient)}, "cannot claim jobs", error)

  defp done(_, {:error, error}, s) do
    if queue = Plan.forbidden(s.queues, s.optional, error),
      do: warn(%{s | queues: s.queues -- [queue]}, "not serving the queue #{queue}", error),
      else: rejected(s, error)
  end

  defp rejected(s, error) do
    if not s.lasts and s.refused_at != nil and (s.refused_at == :first or now() > s.refused_at + @refused_ms) do
      %{s | exit_reason: {:shutdown, error}}
    else
      where = if s.client.bound, do: "#{Kathikon.HTTP.authority(hd(s.client.nodes))}: "
      s = warn(s, "#{where}the cluster rejected this worker", error, @refused_ms, :error)
      %{s | refused_at: s.refused_at || now(), claimer: Claimer.pause(s.claimer, :rejected)}
    end
  end

  # ---- The session ----

  defp open(s) do
    Watchdog.on_crash(s.client, s.session, :fail)
    declare = declaration(s)
    start(s, :open, fn -> with {:ok, _} = opened <- declare.(), :ok <- Watchdog.ready(), do: opened end)
  end

  # Returns a function that opens or renews the session, and declares the tasks that its claims may take.
  defp declaration(%{client: client, session: session, who: who}) do
    options = [headers: [{"Kathikon-Process", Nodes.get({:process})}]]
    fn -> Transport.call(client, "PUT", "/v1/sessions/#{session}", who, options) end
  end

  # Repeats a declaration that the cluster could not store.
  defp declare_again(s) when s.declared or is_map_key(s.tasks, :declare), do: s
  defp declare_again(s), do: start(s, :declare, declaration(s))

  defp reset_session(s) do
    # Ignore pending claims and heartbeats from the lost session.
    s = drop_all_claims(s)
    tasks = Map.filter(s.tasks, fn {tag, _} -> is_tuple(tag) and elem(tag, 0) != :heartbeat end)
    s = %{s | tasks: tasks, session: Job.new_id(), opened: false, claimer: %{s.claimer | claims: %Claims{}}}
    carry_out(Leases.lose_session(s.leases), s)
  end

  defp heartbeat(%{opened: false} = s), do: %{s | heartbeat_timer: nil}

  defp heartbeat(s) do
    if s.heartbeat_timer, do: Process.cancel_timer(s.heartbeat_timer)
    {client, path} = {s.client, "/v1/sessions/#{s.session}/heartbeat"}
    # One of several nodes gets only half of a call's time.
    timeout = max(every_ms(s), 1000) * min(length(s.client.nodes), 2)
    request = fn -> Transport.call(client, "POST", path, %{}, timeout: timeout) end
    start(%{s | heartbeat_timer: nil}, {:heartbeat, now()}, request)
  end

  # Returns the heartbeat interval, which is at most a third of the shortest lease and of the session's lifetime.
  defp every_ms(s) do
    shortest = :maps.fold(fn _, one, ms -> min(one.lease_ms, ms) end, s.who[:ttl_ms] || @ttl_ms, s.leases.held)
    min(@heartbeat_ms, div(shortest, 3))
  end

  # Schedules a heartbeat one interval after a request was sent, unless one is already due sooner.
  defp heartbeat_after(%{heartbeat_timer: timer} = s, sent) do
    interval = if s.leases.untracked == %{}, do: every_ms(s), else: min(every_ms(s), @untracked_ms)
    ms = max(0, sent + interval - now())

    if timer && (Process.read_timer(timer) || 0) <= ms do
      s
    else
      if timer, do: Process.cancel_timer(timer)
      %{s | heartbeat_timer: Process.send_after(self(), :heartbeat, ms)}
    end
  end

  defp carry_out({actions, leases}, s), do: Enum.reduce(actions, %{s | leases: leases}, &act/2)

  defp act(:resend, s), do: drop_claims(s, & &1.overdue)

  defp act({:stop, token, :expired}, s) when is_map_key(s.tasks, {:job, token}) do
    s = warn(s, "stopping job #{job(s, token).id}", "no node responded before the lease expired", 0)
    stop(token, s, :presumed_lost)
  end

  defp act({:stop, token, why}, s), do: stop(token, s, why)

  defp act({verb, %{"id" => id, "token" => token}}, s) do
    why = "the worker lost track of the job"
    outcome = if verb == :fail, do: Outcome.fail(why), else: {:release, %{}}
    s |> warn("job #{id}", why, 0, :error) |> report(id, token, outcome)
  end

  # ---- Jobs ----

  defp hold(%{"token" => token} = claimed, leases, s, sent) do
    lease = %{pool: self(), client: s.client, token: token, batch: claimed["batch"], stopping: s.stopping}
    job = %{Job.from_response(claimed) | lease: lease}
    data = %{job: job, name: claimed["worker"], trace: claimed["trace"], unreadable: claimed[:unreadable]}
    Leases.hold(leases, token, data, claimed["lease_ms"], sent, now())
  end

  defp job(s, token), do: s.leases.held[token].data.job

  defp forget(s, tokens),
    do: %{s | leases: Leases.forget(s.leases, tokens), slots: %{s.slots | overdue: s.slots.overdue -- tokens}}

  # Starts prefetched jobs in the unreserved slots, or releases them if they must not wait any longer.
  defp start_prefetched(s) when s.claimer.prefetch.tokens == [], do: s

  defp start_prefetched(s) do
    case Prefetch.next(s.claimer.prefetch, Claims.reserved(s.claimer.claims) < s.slots.free, s.quiet) do
      nil -> s
      {:start, token, prefetch} -> start_prefetched(run(token, put_in(s.claimer.prefetch, prefetch)))
      {:release, tokens, prefetch} -> Enum.reduce(tokens, put_in(s.claimer.prefetch, prefetch), &release/2)
    end
  end

  defp release(token, s), do: report(s, job(s, token).id, token, {:release, %{}})

  defp run(token, s) do
    %{data: data, until: until} = s.leases.held[token]

    case not stopping?(s) and now() < until and Slots.start(s.slots, data, s.trouble) do
      false -> release(token, s)
      {:run, attempt, slots} -> start(%{s | slots: slots}, {:job, token}, attempt)
      {outcome, trouble} -> report(%{s | trouble: trouble}, data.job.id, token, outcome)
    end
  end

  defp stop(token, s, why) do
    if attempt = s.tasks[{:job, token}], do: Attempt.stop(attempt, why)

    case {Prefetch.remove(s.claimer.prefetch, token), why} do
      {nil, _} -> s
      {rest, :cancelled} -> report(put_in(s.claimer.prefetch, rest), job(s, token).id, token, Outcome.cancelled())
      {rest, _} -> release(token, put_in(s.claimer.prefetch, rest))
    end
  end

  defp report(s, id, token, {verb, _} = outcome) do
    s = if verb == :release and stopping?(s), do: %{s | released: [id | s.released]}, else: s

    if verb in [:complete, :release] and not is_map_key(s.progress, token),
      do: %{s | reporter: Reporter.add(s.reporter, {id, token, outcome})},
      else: report_alone(s, {id, token, outcome})
  end

  defp report_alone(%{client: client} = s, {id, token, outcome}) do
    {pool, {progress, s}} = {self(), pop_in(s.progress[token])}
    start(s, {:report, token}, fn -> Outcome.report(outcome, client, pool, id, token, progress) end)
  end

  defp stopping?(s), do: Signals.announced?() or :atomics.get(s.stopping, 1) == 1

  defp send_reports(s) do
    if Reporter.ready?(s.reporter) do
      {cargo, claimer} = carry(s)
      {number, request, reporter} = Reporter.next(s.reporter, s.client, cargo)
      send_reports(start(%{s | reporter: reporter, claimer: claimer}, {:reports, number}, request))
    else
      s
    end
  end

  # Sends the job's latest progress, at most twice per second.
  defp send_progress(s, token) when is_map_key(s.tasks, {:progress, token}), do: s

  defp send_progress(%{client: client} = s, token) do
    case pop_in(s.progress[token]) do
      {%{} = update, s} when is_map_key(s.leases.held, token) ->
        {path, body} = {"/v1/jobs/#{job(s, token).id}/progress", Map.put(update, :token, token)}

        start(s, {:progress, token}, fn ->
          tap(Transport.call(client, "POST", path, body, timeout: @best_effort_ms), fn _ -> Process.sleep(500) end)
        end)

      {_, s} ->
        s
    end
  end

  # ---- Shutdown ----

  # A killed worker gets no grace period, and the watchdog reports its jobs.
  @impl true
  def terminate(:killed, _), do: Process.exit(self(), :kill)

  def terminate(reason, s) do
    send(s.engine, {:stopping, reason})
    began = if Signals.announced?(), do: Signals.begin_grace(), else: Signals.grace_began()
    drain(s, began || now())
  end

  # Gives running jobs the rest of the grace period to finish, then requeues them without using an
  # attempt. A second SIGTERM skips the wait. Afterwards the worker is idle.
  defp drain(%{opened: false} = s, _) when s.leases.held == %{} do
    Watchdog.on_crash(s.client, s.session, :nothing)
    %{s | tasks: %{}, quiet: true}
  end

  defp drain(s, began) do
    :atomics.put(s.stopping, 1, 1)
    Logger.info("kathikon: shutting down; running jobs: #{s.concurrency - s.slots.free}")
    Watchdog.on_crash(s.client, s.session, :release)
    cleanup_ms = min(Attempt.cleanup_ms(), div(s.grace_ms, 2))
    s = until(step(go_quiet(s)), began + s.grace_ms - cleanup_ms, fn _ -> Signals.forced?() end)
    s = Enum.reduce(Map.keys(s.leases.held), s, &stop(&1, &2, :shutdown))
    stopped_at = now()
    s = until(s, stopped_at + cleanup_ms, fn _ -> Signals.forced?() and now() >= stopped_at + @forced_ms end)
    # Closing the session would requeue the jobs that are past their time limit, instead of failing them.
    for token <- s.slots.overdue, attempt = s.tasks[{:job, token}], do: Attempt.kill(attempt)
    s = until(s, now() + @best_effort_ms, &(&1.slots.overdue == []))
    for {_, pid} <- s.tasks, do: Process.exit(pid, :shutdown)
    requeued = Enum.uniq(s.released ++ for({token, _} <- s.leases.held, do: job(s, token).id))
    if requeued != [], do: Logger.info("kathikon: requeuing unfinished jobs: #{length(requeued)}")
    if s.opened, do: Transport.call(s.client, "DELETE", "/v1/sessions/#{s.session}", nil, timeout: 1000)
    Watchdog.on_crash(s.client, s.session, :nothing)
    %{s | opened: false, tasks: %{}, leases: %Leases{}, released: [], reporter: %Reporter{}}
  end

  # Handles messages until no job is left, the time is reached, or `gives_up` returns true.
  defp until(s, time, gives_up) do
    if s.leases.held == %{} or gives_up.(s) do
      s
    else
      receive do
        :tick -> until(s, time, gives_up)
        {:EXIT, engine, :killed} when engine == s.engine -> terminate(:killed, s)
        {:EXIT, engine, reason} when engine == s.engine -> until(%{s | exit_reason: reason}, time, gives_up)
        message -> message |> handle_info(s) |> Tuple.to_list() |> List.last() |> step() |> until(time, gives_up)
      after
        min(max(0, time - now()), @tick_ms) -> if now() < time, do: until(s, time, gives_up), else: s
      end
    end
  end
end
