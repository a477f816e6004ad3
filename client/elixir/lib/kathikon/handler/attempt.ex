defmodule Kathikon.Attempt do
  @moduledoc false
  # Supervises one attempt of a job. The attempt's process runs no application code. The handler runs
  # in a linked process, and so does everything else that the application can influence: backoff/1,
  # error messages, telemetry handlers and the logger. So the attempt always produces an outcome,
  # whether that code raises, exits, is killed or hangs.
  require Logger
  alias Kathikon.{Around, Cancellation, Checkpoint, Context, DiscardHook, Job, Options, Outcome, Reason, Trace}

  @compile {:no_warn_undefined, :telemetry}
  # The time that a handler has to clean up after it is asked to stop.
  @cleanup_ms 2000
  # The time limit for application code other than the handler.
  @callback_ms 5000

  # A lease is presumed lost if it could not be renewed. The handler sees that reason as :lost.
  @type stop_reason() :: :cancelled | :lost | :presumed_lost | :shutdown | :time_limit

  @spec cleanup_ms() :: pos_integer()
  def cleanup_ms, do: @cleanup_ms

  # Starts a linked process whose heap lets a short job or request finish without a garbage collection.
  @spec start_process((() -> term())) :: pid()
  def start_process(function), do: Process.spawn(function, [:link, min_heap_size: 610])

  # Kills the attempt's handler at once.
  @spec kill(pid()) :: term()
  def kill(attempt), do: send(attempt, :kill)

  # Asks the attempt to stop its handler.
  @spec stop(pid(), stop_reason()) :: term()
  def stop(attempt, why), do: send(attempt, {:stop, why})

  # Runs the job. Returns its outcome (nil if the worker has lost the job), the handler's run time in
  # microseconds, and the hook to call if the cluster discards the job. An exit signal to the calling
  # process kills the handler.
  @spec run(module(), Job.t(), Kathikon.around(), String.t() | nil) ::
          {Outcome.t() | nil, non_neg_integer(), DiscardHook.t() | nil}
  def run(module, job, around, trace) do
    Process.flag(:trap_exit, true)
    if limit = module.__option__(:time_limit), do: Process.send_after(self(), :time_limit, Options.delay_ms(limit))
    job = %{job | lease: Map.put(job.lease, :attempt, self())}
    s = %{module: module, job: job, span: Trace.start(job, trace), began: System.monotonic_time(), attempt: self()}
    handler = start_process(fn -> handle(s, around) end)
    s = s |> Map.merge(%{ending: nil, stop: nil, reasons: [], metadata: [], took: nil}) |> await(handler)
    # A stopped handler may leave a save behind, which the cluster would reject after the outcome.
    if not match?({:stop, _}, s.ending), do: Checkpoint.await_saves(@callback_ms)
    outcome = conclude(s)
    ending = if s.stop, do: {:killed, s.stop}, else: s.ending
    hook = if match?({:fail, _}, outcome), do: DiscardHook.new(module, job, ending)
    {outcome, System.convert_time_unit(s.took || System.monotonic_time() - s.began, :native, :microsecond), hook}
  end

  # Calls the handler inside the hook, in the calling process.
  @spec perform(module(), Job.t(), Kathikon.around()) :: term()
  def perform(module, job, around) do
    handler = fn -> tap(module.perform(job), fn _ -> Cancellation.admit_return(job) end) end
    Context.bind(:job, job, fn -> Around.run(around, job, handler) end)
  end

  # Emits a :telemetry event if the :telemetry library is loaded. Attaching a telemetry handler
  # loads the library, so no handler misses an event.
  @spec event([atom()], map(), map()) :: term()
  def event(name, measurements, metadata) do
    if function_exported?(:telemetry, :execute, 3), do: :telemetry.execute([:kathikon | name], measurements, metadata)
  catch
    _, _ -> nil
  end

  # ---- The handler's process ----

  defp handle(%{job: job} = s, around) do
    Trace.attach(s.span)
    event([:job, :start], %{system_time: System.system_time()}, %{job: job})
    began = System.monotonic_time()

    ending =
      try do
        {:stop, %{result: perform(s.module, job, around)}}
      catch
        kind, error -> {:exception, %{kind: kind, reason: error, stacktrace: __STACKTRACE__}}
      end

    send(s.attempt, {:ended, ending, Logger.metadata(), System.monotonic_time() - began})
    last_event(s, ending)
    # An exception ends the handler's linked processes, so that they do not run alongside the retry.
    with {:exception, _} <- ending, do: exit(:shutdown)
  end

  defp last_event(s, {name, metadata}),
    do: event([:job, name], %{duration: System.monotonic_time() - s.began}, Map.put(metadata, :job, s.job))

  # ---- The attempt's process ----

  defp await(s, handler) do
    receive do
      {:ended, ending, metadata, took} ->
        Process.send_after(self(), :kill, @callback_ms)
        await(%{s | ending: ending, metadata: metadata, took: took}, handler)

      # The attempt fails whatever the handler does next, even if it was already asked to stop.
      :time_limit when s.ending == nil ->
        send(s.job.lease.pool, {:time_limit, s.job.lease.token})
        await(%{ask_to_stop(s, handler, :time_limit) | stop: :time_limit}, handler)

      {:stop, reason} ->
        await(ask_to_stop(s, handler, reason), handler)

      {:ask_stop, from, tag} ->
        send(from, {tag, s.reasons})
        await(s, handler)

      :kill ->
        Process.exit(handler, :kill)
        await(s, handler)

      {:EXIT, ^handler, reason} ->
        if s.ending, do: s, else: killed(s, if(s.stop, do: {:shutdown, s.stop}, else: reason))

      {:EXIT, _, reason} ->
        Process.exit(handler, :kill)
        exit(reason)
    end
  end

  # A handler can trap the exit signal to clean up.
  defp ask_to_stop(%{stop: nil, ending: nil} = s, handler, reason) do
    why = if reason == :presumed_lost, do: :lost, else: reason
    Cancellation.announce(why, handler)
    Process.exit(handler, {:shutdown, why})
    Process.send_after(self(), :kill, @cleanup_ms)
    %{s | stop: why, reasons: [reason]}
  end

  defp ask_to_stop(s, _, reason), do: %{s | reasons: Enum.uniq([reason | s.reasons])}

  # Emits the last event for a handler that could not emit it.
  defp killed(s, reason) do
    isolated(fn -> last_event(s, {:exception, %{kind: :exit, reason: reason, stacktrace: []}}) end)
    %{s | ending: {:killed, reason}}
  end

  defp conclude(s) do
    outcome =
      case {safe_outcome(s), s.stop} do
        {_, :time_limit} -> plan_retry(Outcome.fail("time limit"), s)
        {{:fail, _} = failure, nil} -> plan_retry(failure, s)
        {{verb, _} = outcome, stop} when verb == :complete or stop == nil -> outcome
        {_, :cancelled} -> Outcome.cancelled()
        {_, :shutdown} -> {:release, %{}}
        # The cluster rejects the release if a presumed loss was real.
        {_, :lost} -> if :lost not in s.reasons, do: {:release, %{}}
      end

    if match?({:fail, _}, outcome) or :logger.allow(:info, __MODULE__), do: isolated(fn -> log(outcome, s) end)
    if s.span, do: isolated(fn -> Trace.finish(s.span, span_error(outcome, s)) end)
    outcome
  end

  defp safe_outcome(%{ending: {:stop, %{result: :ok}}} = s), do: outcome(s)
  defp safe_outcome(s), do: isolated(fn -> outcome(s) end) || fallback(s.ending)

  defp outcome(%{ending: {:stop, %{result: result}}, job: job}), do: Outcome.of_return(result, job)
  defp outcome(%{ending: {:killed, reason}}), do: Outcome.fail(Reason.exited(reason))

  defp outcome(%{ending: {:exception, error}}),
    do: Outcome.fail(Reason.caught(error.kind, error.reason, error.stacktrace))

  # Returns the outcome if the application's code fails while the result or error is formatted.
  defp fallback({:stop, %{result: {:ok, _}}}),
    do: {:complete, Outcome.marker("the result is not JSON: its encoding failed")}

  defp fallback({:stop, %{result: {:discard, _}}}), do: Outcome.fail("discarded", %{permanent: true})
  defp fallback(ending), do: Outcome.fail("the error cannot be formatted; its type is #{error_type(ending)}")

  # Makes a failure final after an unsavable step. Otherwise adds the module's backoff, unless the handler has decided.
  defp plan_retry({:fail, fields} = failure, %{module: module, job: job}) do
    cond do
      Checkpoint.unsavable?(self()) -> {:fail, %{reason: fields.reason, permanent: true}}
      fields[:permanent] || fields[:retry_in_ms] || not function_exported?(module, :backoff, 1) -> failure
      ms = isolated(fn -> backoff_ms(module, job) end) -> {:fail, Map.put(fields, :retry_in_ms, ms)}
      true -> failure
    end
  end

  defp backoff_ms(module, job) do
    module.backoff(job.attempts + 1) |> Options.check!("backoff/1", "seconds", &is_number/1) |> Options.delay_ms()
  catch
    kind, error ->
      why = Exception.format_banner(kind, error, __STACKTRACE__)
      Logger.warning("kathikon: #{Job.label(job)} uses the queue's backoff, because backoff/1 failed: #{why}")
      nil
  end

  defp log(outcome, %{job: job} = s) do
    Logger.metadata(s.metadata)
    what = "kathikon: #{Job.label(job)}"

    case outcome do
      {:complete, _} ->
        took_ms = System.convert_time_unit(System.monotonic_time() - s.began, :native, :millisecond)
        Logger.info("#{what} done in #{took_ms / 1000} s")

      {:snooze, _} ->
        Logger.info("#{what} was snoozed")

      {:fail, fields} when not is_map_key(fields, :confirm_cancel) ->
        attempt = job.attempts + 1
        # The cluster does not retry a job that was just cancelled.
        fate = if fields[:permanent] || attempt >= job.max_attempts, do: "is discarded", else: "may be retried"
        text = "#{what} failed, attempt #{attempt} of #{job.max_attempts}, and #{fate}: #{fields.reason}"
        crash = not error_hook?() && crash_reason(s.ending)
        if crash, do: Logger.error(text, crash_reason: crash), else: Logger.warning(text)

      _ ->
        Logger.info("#{what} was stopped: #{s.stop}")
    end
  end

  # Returns the Logger metadata that error trackers collect, or nil if the handler chose the failure.
  defp crash_reason({:exception, %{kind: :throw} = e}), do: {{:nocatch, e.reason}, e.stacktrace}
  defp crash_reason({:exception, e}), do: {Exception.normalize(e.kind, e.reason, e.stacktrace), e.stacktrace}
  # A linked process that crashed has logged its own exception.
  defp crash_reason({:killed, {_, [{_, _, _, _} | _]}}), do: nil
  defp crash_reason({:killed, reason}), do: {reason, []}
  defp crash_reason({:stop, %{result: result}}) when result == :discard or elem(result, 0) == :discard, do: nil
  defp crash_reason({:stop, %{result: {:error, _, seconds}}}) when is_number(seconds), do: nil
  defp crash_reason({:stop, %{result: {:error, reason}}}), do: {reason, []}
  defp crash_reason({:stop, %{result: result}}), do: {result, []}

  defp error_hook? do
    function_exported?(:telemetry, :list_handlers, 1) and :telemetry.list_handlers([:kathikon, :job, :exception]) != []
  catch
    _, _ -> false
  end

  defp span_error({:fail, %{reason: reason}}, s), do: {"#{s.stop || error_type(s.ending)}", reason}
  defp span_error(_, _), do: nil

  defp error_type({:exception, %{reason: %module{}}}), do: inspect(module)
  defp error_type({:exception, %{kind: kind}}), do: kind
  defp error_type({:stop, %{result: {_, %module{}}}}), do: inspect(module)
  defp error_type({:stop, _}), do: :error
  defp error_type({:killed, _}), do: :exit

  # Calls the function in a separate process. Returns its result, or nil if it fails or hangs.
  defp isolated(function) do
    {pid, monitor} = :erlang.spawn_opt(fn -> exit({:returned, function.()}) end, [:link, :monitor])
    await_isolated(pid, monitor, @callback_ms)
  end

  # Counts the time in short steps, so that a pause of the whole VM does not look like a hang.
  defp await_isolated(pid, monitor, left_ms) do
    if left_ms <= 0, do: Process.exit(pid, :kill)

    receive do
      {:DOWN, ^monitor, _, _, {:returned, result}} -> result
      {:DOWN, ^monitor, _, _, _} -> nil
    after
      100 -> await_isolated(pid, monitor, left_ms - 100)
    end
  end
end
