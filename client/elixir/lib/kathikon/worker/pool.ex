defmodule Kathikon.Pool do
  @moduledoc false
  # The GenServer behind one pool of a worker. It keeps a table of the jobs that it holds. Each
  # heartbeat response lists the jobs that the cluster has leased to this worker. The pool
  # compares that list with its table to find jobs that are missing from either. Attempts and
  # requests run in separate, linked processes.
  use GenServer
  require Logger
  alias Kathikon.{Attempt, Claims, DiscardHook, Error, Job, Nodes, Outcome, Prefetch, Reporter}
  alias Kathikon.{Plan, Sandbox, Signals, Transport, Trouble, Watchdog}
  import Transport, only: [now: 0]

  # Long-poll times for claims, kept short so that a lost claim is noticed quickly. The shorter time
  # applies after a claim that returned jobs, because more jobs with short leases may follow.
  @wait_ms 2000
  @busy_wait_ms 1000
  # The long-poll time while other claims are open, because a node limits its long polls.
  @extra_wait_ms 500
  # When a claim response is @overdue_ms late, it may be lost. The worker then sends a heartbeat,
  # which lists any jobs that the claim leased and renews their leases.
  # The claim times out when it is @hung_ms late. Its retry gets twice as long, because all nodes may be slow.
  @overdue_ms 300
  @hung_ms 2000
  # The longest interval between heartbeats, and the interval while a claim response may be lost.
  @heartbeat_ms 20_000
  @untracked_ms 600
  # The cluster's default lifetime of a session.
  @ttl_ms 60_000
  # A lease is counted from when its request was sent, so it really ends a little later.
  @lease_margin_ms 500
  @lease_check_ms 200
  @pause_ms 100
  @pause_ms_max 5000
  # A standalone worker exits after its only cluster has rejected it for this long.
  @refused_ms 60_000
  # How often the worker checks whether the program is shutting down or a test node has started.
  @tick_ms 100
  # The time that handlers have to clean up after a second SIGTERM.
  @forced_ms 500
  # The cluster's limits for the jobs of one claim and of one session.
  @claim_max 1000
  @held_max 4096

  # Fields that need explanation:
  #
  # - session_number: the cluster's number for the session, or nil until the session is open
  # - single_claims: counts down the claims that request only one job
  # - wait_ms_max: at most half of the shortest lease so far, because a lease is counted from the start of its poll
  # - lasts: keep running even if the cluster rejects the worker
  # - exit_reason: set when the worker should exit
  # - tasks: the linked processes, by purpose
  # - held: the jobs that the worker holds, by lease token
  # - running: the number of slots in use
  # - step_due: a :step message is pending
  # - poll_due: a poll for control requests waits for the next heartbeat response
  # - untracked: jobs that heartbeats list but `held` lacks, as lease token => {time first seen, last claim then}
  # - unreported: when a job ended without a stored outcome, by lease token
  # - released: the ids of the jobs that were released during the shutdown
  # - route: the addresses that requests go to, or nil while tests must not reach the cluster
  # - optional: the queues that the pool serves only if its user may claim from them
  # - exclusive: the queues that only one of several equivalent clients serves
  # - servers: the worker's table for Plan.assign/3
  # - parent: the worker's engine
  # - stopping: an atomic flag that tells handlers that this worker is shutting down
  defstruct [:client, :who, :workers, :queues, :concurrency, :around, :grace_ms, :lasts, :session, :session_number] ++
              [:route, :stopping, :parent, :heartbeat_timer, :exit_reason, :prefetch, reporter: %Reporter{}] ++
              [:optional, :servers, exclusive: [], ttl_ms: @ttl_ms, wait_ms_max: @wait_ms] ++
              [claims: %Claims{}, single_claims: 0, running: 0, step_due: false, wait_ms: @busy_wait_ms] ++
              [pause_ms: @pause_ms, refused_at: :first, pauses: false, quiet: false, poll_due: false] ++
              [tasks: %{}, held: %{}, untracked: %{}, unreported: %{}, released: [], trouble: %Trouble{}]

  def start_link(options), do: GenServer.start_link(__MODULE__, [parent: self()] ++ options)

  @impl true
  def init(options) do
    Process.flag(:trap_exit, true)
    {:ok, _} = :timer.send_interval(@heartbeat_ms, :control)

    if Sandbox.active?() and not options[:client].explicit,
      do: Logger.info("kathikon: in tests, a worker without `url:` claims only from Kathikon.Testing.node/0")

    Kathikon.Settings.log_queues(options[:queues])
    Signals.watch()
    send(self(), :tick)
    send(self(), :check_leases)
    options = [ttl_ms: options[:who][:ttl_ms] || @ttl_ms] ++ options
    options = Keyword.update!(options, :prefetch, &Prefetch.new(&1, options[:concurrency]))
    {:ok, struct!(__MODULE__, [session: Job.new_id(), stopping: :atomics.new(1, [])] ++ options)}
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
    limit = now() - @lease_margin_ms
    expired = for {token, %{until: until, expired: false}} <- s.held, until < limit, s.tasks[{:job, token}], do: token
    {:noreply, Enum.reduce(expired, s, &presume_lost/2)}
  end

  def handle_info(:step, s), do: {:noreply, step(%{s | step_due: false})}
  def handle_info(:quiet, s), do: next(go_quiet(s))
  def handle_info(:again, s), do: next(%{s | pauses: false})
  def handle_info(:heartbeat, s), do: next(heartbeat(s))
  def handle_info(:control, s), do: next(heartbeat(%{s | poll_due: true}))
  def handle_info({:trouble, about, error}, s), do: {:noreply, warn(s, about, error)}

  # The job gives up its slot, but keeps its lease until the handler has ended.
  def handle_info({:time_limit, token}, %{held: held} = s) when is_map_key(held, token),
    do: next(%{put_in(s.held[token][:timed_out], true) | running: s.running - 1})

  def handle_info({:overdue, number, pid}, s) when :erlang.map_get({:claim, number}, s.tasks) == pid,
    do: next(heartbeat(put_in(s.claims.open[number].overdue, true)))

  def handle_info({:progress, token, progress}, %{held: held} = s) when is_map_key(held, token),
    do: next(send_progress(put_in(s.held[token].progress, progress), token))

  def handle_info(_, s), do: {:noreply, s}

  defp warn(s, about, error, every_ms \\ @pause_ms_max, level \\ :warning),
    do: %{s | trouble: Trouble.warn(s.trouble, about, error, every_ms, level)}

  # Starts a new session when a test node starts or stops.
  defp follow_route(s) do
    route = with {:ok, client} <- Sandbox.route(s.client), do: client.nodes, else: (_ -> nil)
    if route == s.route, do: s, else: %{reset_session(s) | route: route}
  end

  # ---- Claims ----

  # During a shutdown, open claims are resent so that their jobs can be released, unless the cluster rejected the worker.
  defp maybe_claim(%{pauses: false, exit_reason: reason, tasks: tasks} = s)
       when (reason == nil or (s.quiet and reason in [:normal, :shutdown])) and
              s.route != nil and not is_map_key(tasks, :undecodable) do
    reserved = Claims.reserved(s.claims)
    free = min(min(s.concurrency - s.running, @held_max - map_size(s.held)) - reserved, @claim_max)
    unsent = for {number, %{undecodable: nil}} <- s.claims.open, not is_map_key(tasks, {:claim, number}), do: number
    # Finished jobs stay held until their outcomes are stored.
    has_capacity = free > 0 and map_size(s.held) < 2 * (s.concurrency + s.prefetch.count)

    cond do
      s.session_number == nil -> if s.quiet or is_map_key(tasks, :open), do: s, else: open(s)
      unsent != [] -> maybe_claim(Enum.reduce(unsent, s, &claim/2))
      why = Claims.error_to_recover(s.claims) -> recover(s, why)
      not s.quiet and has_capacity and Claims.can_begin?(s.claims) -> maybe_claim(size_claim(s, free))
      true -> s
    end
  end

  defp maybe_claim(s), do: s

  # Creates or renews the session. The response carries any control request (quiet or stop).
  defp open(s) do
    Watchdog.on_crash(s.client, s.session, :fail)
    {client, path, who} = {s.client, "/v1/sessions/#{s.session}", s.who}
    options = [headers: [{"Kathikon-Process", Nodes.get({:process})}]]

    start(s, :open, fn ->
      with {:ok, _} = opened <- Transport.call(client, "PUT", path, who, options), :ok <- Watchdog.ready(), do: opened
    end)
  end

  defp assign_queues(s) do
    queues = Enum.filter(s.queues, &(&1 not in s.exclusive or Plan.assign(s.servers, s.client, &1)))
    if queues == [] and s.queues != [], do: go_quiet(s), else: %{s | queues: queues}
  end

  # Polls for control requests if that is due. A heartbeat goes first, because a poll would reopen an expired session.
  defp poll(s), do: if(s.poll_due, do: open(%{s | poll_due: false}), else: s)

  defp size_claim(%{single_claims: left} = s, _) when left > 1,
    do: %{s | claims: Claims.begin(s.claims, 1), single_claims: left - 1}

  defp size_claim(s, free) do
    most = min(@claim_max, @held_max - map_size(s.held)) - free
    %{s | claims: Claims.begin(s.claims, free, min(s.prefetch.count, most)), single_claims: 0}
  end

  # Sends a claim. A retried claim keeps its sequence number and count, so the cluster resends the
  # jobs from a lost response. The worker keeps slots free for those jobs.
  defp claim(number, s) do
    %{count: count, prefetch: prefetch, extra: extra, overdue: overdue} = s.claims.open[number]
    wait_ms = if s.quiet, do: 0, else: if(extra, do: @extra_wait_ms, else: min(s.wait_ms, s.wait_ms_max))
    hung_ms = if tl(s.client.nodes) == [], do: @hung_ms, else: 2 * @hung_ms
    timeout = if overdue, do: 2 * hung_ms, else: hung_ms
    body = %{queues: s.queues, count: count, session: s.session, number: number}
    body = if prefetch > 0, do: Map.put(body, :prefetch, prefetch), else: body
    client = s.client
    s = start(s, {:claim, number}, fn -> request_jobs(client, body, wait: wait_ms, timeout: timeout) end)
    Process.send_after(self(), {:overdue, number, s.tasks[{:claim, number}]}, wait_ms + @overdue_ms)
    put_in(s.claims.open[number].overdue, false)
  end

  # Returns a claim's jobs, and the time at which its last try was sent.
  defp request_jobs(client, body, options) do
    Process.put(:sent, now())
    options = [retry_if: fn -> Process.put(:sent, now()) end] ++ options

    with {:ok, %{"jobs" => jobs}} <- Transport.call(client, "POST", "/v1/jobs/claim", body, options),
         do: {:ok, jobs, Process.get(:sent)}
  end

  # Abandons the requests of the selected claims, which are resent with the same sequence numbers.
  defp drop_claims(s, which \\ & &1) do
    {dropped, tasks} = Map.split(s.tasks, for({number, claim} <- s.claims.open, which.(claim), do: {:claim, number}))
    for {_, pid} <- dropped, do: Process.exit(pid, :kill)
    %{s | tasks: tasks}
  end

  defp claim_done(s, number, jobs),
    do: %{s | claims: Claims.finish(s.claims, number, jobs, s.prefetch), pause_ms: @pause_ms, refused_at: nil}

  # Recovers from claim responses that could not be decoded. Finds their jobs with a heartbeat, releases
  # them, and then claims one job at a time to isolate the bad job, which another worker may be able to read.
  defp recover(s, why) do
    {client, path} = {s.client, "/v1/sessions/#{s.session}/heartbeat"}
    which = fn -> with {:ok, %{"jobs" => jobs}} <- Transport.call(client, "POST", path, %{}), do: {why, jobs} end
    s |> warn("cannot decode claimed jobs", why, 0, :error) |> start(:undecodable, which)
  end

  defp done(:open, {:ok, %{"number" => number, "wish" => control}}, s) do
    # The watchdog needs the cluster's id, which the first response has just supplied.
    if s.session_number == nil and not s.quiet, do: Watchdog.on_crash(s.client, s.session, :fail)
    send(s.parent, :opened)
    if control == "quiet", do: send(s.parent, :quiet)

    cond do
      s.session_number == nil -> schedule_heartbeat(assign_queues(%{s | session_number: number}), every_ms(s))
      s.session_number != number -> lose_session(s)
      control == "stop" -> %{s | exit_reason: :normal}
      true -> s
    end
  end

  defp done({:claim, number}, {:ok, jobs, sent}, s) do
    %{count: count, prefetch: wanted} = s.claims.open[number]
    {ordinary, prefetched} = jobs |> Enum.map(& &1["token"]) |> Enum.split(count)
    s = %{s | prefetch: Prefetch.claimed(s.prefetch, prefetched, length(jobs) == count + wanted)}
    s = claim_done(s, number, length(jobs))
    s = Enum.reduce(jobs, %{s | wait_ms: if(jobs == [], do: @wait_ms, else: @busy_wait_ms)}, &hold(&1, &2, sent))
    Enum.reduce(ordinary, heartbeat_after(s, sent), if(s.quiet, do: &release/2, else: &run/2))
  end

  defp done({:claim, number}, {:error, %{reason: :unreadable, message: why}}, s),
    do: put_in(s.claims.open[number].undecodable, why)

  defp done(:undecodable, {why, jobs}, s) when is_list(jobs) do
    untracked = Enum.reject(jobs, &is_map_key(s.held, &1["token"]))
    isolated = Enum.all?(s.claims.open, fn {_, claim} -> claim.count + claim.prefetch == 1 end)
    s = Enum.reduce(Map.keys(s.claims.open), s, &claim_done(&2, &1, 0))

    Enum.reduce(untracked, %{s | single_claims: 2 * length(untracked) + 1}, fn %{"id" => id} = job, s ->
      if isolated,
        do: pass_on(s, {:job, id}, id, job["token"], "its worker cannot read it: #{why}"),
        else: report(s, id, job["token"], {:release, %{}})
    end)
  end

  defp done({:heartbeat, sent}, {:ok, %{"jobs" => jobs}}, s) do
    theirs = Map.new(jobs, &{&1["token"], &1})
    s = Enum.reduce(s.held, s, fn {token, held}, s -> reconcile(s, token, held, theirs[token], sent) end)
    s = %{s | unreported: Map.filter(s.unreported, fn {token, ended} -> is_map_key(theirs, token) or ended >= sent end)}
    untracked = Map.drop(theirs, Map.keys(s.held))
    s = Enum.reduce(untracked, %{s | untracked: Map.take(s.untracked, Map.keys(untracked))}, &untracked(&1, &2, sent))
    heartbeat_after(poll(s), sent)
  end

  # The slot is free, but the worker holds the job until a node has received the outcome.
  defp done({:job, token}, {outcome, microseconds, nil}, s) do
    %{job: job, progress: progress} = held = s.held[token]
    running = if held[:timed_out], do: s.running, else: s.running - 1
    s = %{s | running: running, prefetch: Prefetch.handler_took(s.prefetch, microseconds)}

    cond do
      outcome == nil -> done({:report, token}, nil, s)
      progress -> report_alone(put_in(s.held[token], %{held | progress: nil}), {job.id, token, outcome}, progress)
      true -> report(s, job.id, token, outcome)
    end
  end

  # The job keeps its slot for the hook, and stays held so that a shutdown waits for the hook.
  defp done({:job, token}, {outcome, _, hook}, s) do
    {%{job: job, progress: progress}, client, pool} = {s.held[token], s.client, self()}

    start(put_in(s.held[token].progress, nil), {:discard, token}, fn ->
      if Outcome.report(outcome, client, pool, job.id, token, progress) == "discarded", do: DiscardHook.run(hook, job)
    end)
  end

  defp done({:discard, token}, _, s), do: done({:job, token}, {nil, nil, nil}, s)

  defp done({:reports, number}, result, s) do
    {stored, unconfirmed, reporter} = Reporter.finished(s.reporter, number, result)
    Enum.reduce(unconfirmed, %{s | held: Map.drop(s.held, stored), reporter: reporter}, &report_alone(&2, &1, nil))
  end

  defp done({:report, token}, state, s) when is_binary(state), do: %{s | held: Map.delete(s.held, token)}

  defp done({:report, token}, _, s),
    do: %{s | held: Map.delete(s.held, token), unreported: Map.put(s.unreported, token, now())}

  defp done({:progress, token}, {:error, error}, s),
    do: s |> warn("progress was not stored", error) |> send_progress(token)

  defp done({:progress, token}, _, s), do: send_progress(s, token)

  # The request timed out or was rejected.
  defp done(tag, {:error, error}, s) do
    cond do
      error.reason == :not_found or error.type == "session" ->
        lose_session(s)

      match?({:heartbeat, _}, tag) ->
        s = warn(s, "heartbeat failed", error)
        # A quiet worker sends no claims, so only a rejected poll makes it exit.
        heartbeat_after(if(error.reason == :refused, do: poll(s), else: s), elem(tag, 1))

      error.reason in [:unavailable, :full, :unknown, :unreadable] ->
        pause(warn(s, "cannot claim jobs", error), s.pause_ms)

      queue = Plan.forbidden(s.queues, s.optional, error) ->
        warn(%{s | queues: s.queues -- [queue]}, "not serving the queue #{queue}", error)

      not s.lasts and s.refused_at != nil and (s.refused_at == :first or now() > s.refused_at + @refused_ms) ->
        %{s | exit_reason: {:shutdown, error}}

      true ->
        where = if s.client.bound, do: "#{Kathikon.HTTP.authority(hd(s.client.nodes))}: "
        s = warn(s, "#{where}the cluster rejected this worker", error, @refused_ms, :error)
        pause(%{s | refused_at: s.refused_at || now()}, @pause_ms_max)
    end
  end

  defp pause(%{pauses: true} = s, _), do: s

  defp pause(s, ms) do
    Process.send_after(self(), :again, ms)
    %{s | pauses: true, pause_ms: min(2 * ms, @pause_ms_max)}
  end

  defp lose_session(s),
    do: s |> warn("the worker's session expired", "its jobs have lost their leases", 0) |> reset_session()

  defp reset_session(s) do
    # Ignore pending claims and heartbeats from the lost session.
    tasks = Map.filter(drop_claims(s).tasks, fn {tag, _} -> is_tuple(tag) and elem(tag, 0) != :heartbeat end)
    s = %{s | tasks: tasks, session: Job.new_id(), session_number: nil, untracked: %{}, claims: %Claims{}}
    Enum.reduce(Map.keys(s.held), s, &stop(&1, &2, :lost))
  end

  # Stops claiming jobs. Running jobs continue.
  defp go_quiet(s), do: if(s.quiet, do: s, else: %{drop_claims(s) | quiet: true})

  # ---- Heartbeats ----

  defp heartbeat(%{session_number: nil} = s), do: s

  defp heartbeat(s) do
    if s.heartbeat_timer, do: Process.cancel_timer(s.heartbeat_timer)
    {client, path} = {s.client, "/v1/sessions/#{s.session}/heartbeat"}
    # One of several nodes gets only half of a call's time. Untracked jobs shorten only the interval.
    timeout = max(every_ms(%{s | untracked: %{}}), 1000) * min(length(s.client.nodes), 2)
    request = fn -> Transport.call(client, "POST", path, %{}, timeout: timeout) end
    start(%{s | heartbeat_timer: nil}, {:heartbeat, now()}, request)
  end

  # Returns the heartbeat interval, which is at most a third of the shortest lease and of the session's lifetime.
  defp every_ms(%{untracked: untracked, held: held, ttl_ms: ttl_ms}) do
    most = if untracked == %{}, do: @heartbeat_ms, else: @untracked_ms
    Enum.min([most, div(ttl_ms, 3) | for({_, one} <- held, do: div(one.lease_ms, 3))])
  end

  # Schedules a heartbeat one interval after a request was sent.
  defp heartbeat_after(s, sent), do: schedule_heartbeat(s, max(0, sent + every_ms(s) - now()))

  # Schedules a heartbeat, unless one is already due sooner.
  defp schedule_heartbeat(%{heartbeat_timer: timer} = s, ms) do
    if timer && (Process.read_timer(timer) || 0) <= ms do
      s
    else
      if timer, do: Process.cancel_timer(timer)
      %{s | heartbeat_timer: Process.send_after(self(), :heartbeat, ms)}
    end
  end

  defp reconcile(s, token, held, nil, sent), do: if(held.since < sent, do: stop(token, s, :lost), else: s)

  defp reconcile(s, token, held, theirs, sent) do
    s = put_in(s.held[token].until, max(held.until, sent + held.lease_ms))
    if theirs["cancel_requested"], do: stop(token, s, :cancelled), else: s
  end

  # Handles a job that the cluster lists but the worker does not hold. The claim response may have
  # been lost, so an overdue claim is resent. If the job still does not arrive, it is released,
  # unless it has already run.
  defp untracked({token, %{"id" => id}}, s, sent) do
    {since, last_claim} = seen = Map.get(s.untracked, token, {sent, s.claims.last})

    cond do
      not is_map_key(s.untracked, token) ->
        drop_claims(put_in(s.untracked[token], seen), & &1.overdue)

      sent > since + 2 * (@wait_ms + @hung_ms) and not Claims.open_up_to?(s.claims, last_claim) ->
        why = "the worker lost track of the job"
        outcome = if is_map_key(s.unreported, token), do: Outcome.fail(why), else: {:release, %{}}
        s |> warn("job #{id}", why, 0, :error) |> report(id, token, outcome)

      true ->
        s
    end
  end

  # ---- Jobs ----

  defp hold(%{"token" => token, "worker" => name, "lease_ms" => lease_ms} = claimed, s, sent) do
    s = %{s | wait_ms_max: min(s.wait_ms_max, max(div(lease_ms, 2), @extra_wait_ms))}
    %{client: client, stopping: stopping} = s
    lease = %{pool: self(), client: client, token: token, batch: claimed["batch"], stopping: stopping}
    held = %{job: %{Job.from_response(claimed) | lease: lease}, name: name, trace: claimed["trace"], progress: nil}
    put_in(s.held[token], Map.merge(held, %{lease_ms: lease_ms, since: now(), until: sent + lease_ms, expired: false}))
  end

  defp presume_lost(token, s) do
    s = stop(token, put_in(s.held[token].expired, true), :presumed_lost)
    warn(s, "stopping job #{s.held[token].job.id}", "no node responded before the lease expired", 0)
  end

  # Starts prefetched jobs in the unreserved slots, or releases them if they must not wait any longer.
  defp start_prefetched(s) do
    case Prefetch.next(s.prefetch, s.running + Claims.reserved(s.claims) < s.concurrency, s.quiet) do
      nil -> s
      {:start, token, prefetch} -> start_prefetched(run(token, %{s | prefetch: prefetch}))
      {:release, tokens, prefetch} -> Enum.reduce(tokens, %{s | prefetch: prefetch}, &release/2)
    end
  end

  defp release(token, s), do: report(s, s.held[token].job.id, token, {:release, %{}})

  defp run(token, s) do
    %{job: job, name: name, trace: trace, until: until} = s.held[token]
    {module, around} = {s.workers[name], s.around}

    cond do
      stopping?(s) or now() >= until ->
        release(token, s)

      module ->
        start(%{s | running: s.running + 1}, {:job, token}, fn -> Attempt.run(module, job, around, trace) end)

      true ->
        action = if s.trouble.deploy_wait_ms == 0, do: "failing", else: "requeuing"
        advice = "Every worker of a queue needs all of its tasks, so deploy the task or give it a separate queue"
        s = warn(s, "no handler for task #{name}", "#{action} its jobs. #{advice}", @refused_ms)
        pass_on(s, {:task, name}, job.id, token, Trouble.no_handler(s.trouble, name))
    end
  end

  defp pass_on(s, subject, id, token, why) do
    {outcome, trouble} = Trouble.pass_on(s.trouble, subject, why)
    report(%{s | trouble: trouble}, id, token, outcome)
  end

  defp stop(token, s, why) do
    if attempt = s.tasks[{:job, token}], do: Attempt.stop(attempt, why)

    case {Prefetch.remove(s.prefetch, token), why} do
      {nil, _} -> s
      {rest, :cancelled} -> report(%{s | prefetch: rest}, s.held[token].job.id, token, Outcome.cancelled())
      {rest, _} -> release(token, %{s | prefetch: rest})
    end
  end

  defp report(s, id, token, {verb, _} = outcome) when verb in [:complete, :release],
    do: %{note_release(s, id, outcome) | reporter: Reporter.add(s.reporter, {id, token, outcome})}

  defp report(s, id, token, outcome), do: report_alone(s, {id, token, outcome}, nil)

  defp report_alone(%{client: client} = s, {id, token, outcome}, progress) do
    pool = self()
    s = note_release(s, id, outcome)
    start(s, {:report, token}, fn -> Outcome.report(outcome, client, pool, id, token, progress) end)
  end

  defp note_release(s, id, {:release, _}),
    do: if(stopping?(s), do: %{s | released: [id | s.released]}, else: s)

  defp note_release(s, _, _), do: s

  defp stopping?(s), do: Signals.announced?() or :atomics.get(s.stopping, 1) == 1

  defp send_reports(s) do
    case Reporter.next(s.reporter, s.client) do
      nil -> s
      {number, request, reporter} -> send_reports(start(%{s | reporter: reporter}, {:reports, number}, request))
    end
  end

  # Sends the job's latest progress, at most twice per second.
  defp send_progress(%{held: held, tasks: tasks} = s, token) do
    with %{^token => %{progress: %{} = progress, job: job}} <- held, false <- is_map_key(tasks, {:progress, token}) do
      {client, body} = {s.client, Map.put(progress, :token, token)}

      start(put_in(s.held[token].progress, nil), {:progress, token}, fn ->
        response = Transport.call(client, "POST", "/v1/jobs/#{job.id}/progress", body, timeout: @wait_ms)
        with :ok <- Process.sleep(500), do: response
      end)
    else
      _ -> s
    end
  end

  # ---- Shutdown ----

  # A killed worker gets no grace period, and the watchdog reports its jobs.
  @impl true
  def terminate(:killed, _), do: Process.exit(self(), :kill)

  def terminate(reason, s) do
    send(s.parent, {:stopping, reason})
    began = if Signals.announced?(), do: Signals.begin_grace(), else: Signals.grace_began()
    drain(s, began || now())
  end

  # Gives running jobs the rest of the grace period to finish, then requeues them without using an
  # attempt. A second SIGTERM skips the wait. Afterwards the worker is idle.
  defp drain(%{session_number: nil, held: held} = s, _) when held == %{} do
    Watchdog.on_crash(s.client, s.session, :nothing)
    %{s | tasks: %{}, quiet: true}
  end

  defp drain(s, began) do
    :atomics.put(s.stopping, 1, 1)
    Logger.info("kathikon: shutting down; running jobs: #{s.running}")
    Watchdog.on_crash(s.client, s.session, :release)
    cleanup_ms = min(Attempt.cleanup_ms(), div(s.grace_ms, 2))
    s = until(step(go_quiet(s)), began + s.grace_ms - cleanup_ms, fn _ -> Signals.forced?() end)
    s = Enum.reduce(Map.keys(s.held), s, &stop(&1, &2, :shutdown))
    stopped_at = now()
    s = until(s, stopped_at + cleanup_ms, fn _ -> Signals.forced?() and now() >= stopped_at + @forced_ms end)
    # Closing the session would requeue the jobs that are past their time limit, instead of failing them.
    for {token, %{timed_out: true}} <- s.held, attempt = s.tasks[{:job, token}], do: Attempt.kill(attempt)
    s = until(s, now() + @hung_ms, &(not Enum.any?(&1.held, fn {_, held} -> held[:timed_out] end)))
    for {_, pid} <- s.tasks, do: Process.exit(pid, :shutdown)
    requeued = Enum.uniq(s.released ++ for({_, held} <- s.held, do: held.job.id))
    if requeued != [], do: Logger.info("kathikon: requeuing unfinished jobs: #{length(requeued)}")
    if s.session_number, do: Transport.call(s.client, "DELETE", "/v1/sessions/#{s.session}", nil, timeout: 1000)
    Watchdog.on_crash(s.client, s.session, :nothing)
    %{s | session_number: nil, tasks: %{}, held: %{}, released: [], running: 0, reporter: %Reporter{}}
  end

  # Handles messages until no job is left, the time is reached, or `gives_up` returns true.
  defp until(s, time, gives_up) do
    if s.held == %{} or gives_up.(s) do
      s
    else
      receive do
        :tick -> until(s, time, gives_up)
        {:EXIT, parent, :killed} when parent == s.parent -> terminate(:killed, s)
        {:EXIT, parent, reason} when parent == s.parent -> until(%{s | exit_reason: reason}, time, gives_up)
        message -> message |> handle_info(s) |> Tuple.to_list() |> List.last() |> step() |> until(time, gives_up)
      after
        min(max(0, time - now()), @tick_ms) -> if now() < time, do: until(s, time, gives_up), else: s
      end
    end
  end
end
