defmodule Kathikon.Outcome do
  @moduledoc false
  # Converts the result of an attempt into an outcome, {API verb, body fields}, and reports it.
  require Logger
  alias Kathikon.{Job, JSON, Transport}

  # The cluster's limits for a failure reason and a result.
  @reason_bytes 4096
  @result_bytes 65_536

  # Runs `perform/1` and returns the outcome. The engine calls this in a separate process.
  def of_attempt(module, job) do
    event([:job, :start], %{system_time: System.system_time()}, %{job: job})
    began = System.monotonic_time()

    {outcome, name, more} =
      try do
        returned = module.perform(job)
        {of_return(returned), :stop, %{result: returned}}
      catch
        kind, error ->
          more = %{kind: kind, reason: error, stacktrace: __STACKTRACE__}
          {fail(Exception.format(kind, error, __STACKTRACE__)), :exception, more}
      end

    took = System.monotonic_time() - began
    event([:job, name], %{duration: took}, Map.put(more, :job, job))

    outcome
    |> with_backoff(module, job.attempts + 1)
    |> log_outcome(job, System.convert_time_unit(took, :native, :millisecond))
  end

  # Returns the outcome for a handler process that was killed, for example by a linked process.
  def of_exit(job, reason) do
    event([:job, :exception], %{}, %{job: job, kind: :exit, reason: reason, stacktrace: []})
    log_outcome(fail("its process ended: " <> Exception.format_exit(reason)), job, 0)
  end

  # Returns the outcome for a handler that was asked to stop, or nil if the worker has lost the job.
  def of_stop(:cancelled), do: {:fail, %{reason: "cancelled", confirm_cancel: true}}
  def of_stop(:time_limit), do: {:fail, %{reason: "time limit"}}
  def of_stop(:shutdown), do: {:release, %{}}
  def of_stop(:lost), do: nil

  # Emits a :telemetry event if the :telemetry library is loaded. Attaching a telemetry handler
  # loads the library, so no handler misses an event.
  def event(name, measured, about) do
    if function_exported?(:telemetry, :execute, 3),
      do: apply(:telemetry, :execute, [[:kathikon | name], measured, about])
  end

  defp log_outcome({verb, fields} = outcome, job, took_ms) do
    what = "kathikon: job #{job.id} (#{Job.name(job.worker)})"

    case verb do
      :complete -> Logger.info("#{what} done in #{took_ms / 1000} s")
      :fail -> Logger.warning("#{what} failed, attempt #{job.attempts + 1} of #{job.max_attempts}: #{fields.reason}")
      :snooze -> Logger.info("#{what} was snoozed")
    end

    outcome
  end

  defp of_return(:ok), do: {:complete, %{}}
  defp of_return({:ok, result}), do: of_result(result)
  defp of_return({:error, reason}), do: fail(reason)
  defp of_return({:error, reason, seconds}) when is_number(seconds), do: fail(reason, %{retry_in_ms: ms(seconds)})
  defp of_return({:sleep, seconds}) when is_number(seconds), do: {:snooze, %{delay_ms: max(1, ms(seconds))}}
  defp of_return(:discard), do: fail("discarded", %{permanent: true})
  defp of_return({:discard, reason}), do: fail(reason, %{permanent: true})
  # Do not retry, because the handler may already have done its work.
  defp of_return(other), do: fail("perform/1 returned #{inspect(other)}; see Kathikon.Worker", %{permanent: true})

  defp ms(seconds), do: max(0, round(seconds * 1000))

  # A result that cannot be stored fails the job permanently, because a retry would fail in the same
  # way.
  defp of_result(result) do
    size = byte_size(JSON.encode!(result, "the result"))
    if size > @result_bytes, do: raise(ArgumentError, "the result has #{size} bytes; the limit is #{@result_bytes}")
    {:complete, if(result == nil, do: %{}, else: %{result: result})}
  rescue
    error in ArgumentError -> fail(error.message, %{permanent: true})
  end

  def fail(reason, more \\ %{}) do
    reason = if is_exception(reason), do: Exception.message(reason), else: reason
    text = if is_binary(reason), do: reason, else: inspect(reason)
    {:fail, Map.put(more, :reason, JSON.valid(text, @reason_bytes))}
  end

  defp with_backoff({:fail, fields}, module, attempt)
       when not is_map_key(fields, :permanent) and not is_map_key(fields, :retry_in_ms) do
    own = if function_exported?(module, :backoff, 1), do: %{retry_in_ms: ms(module.backoff(attempt))}, else: %{}
    {:fail, Map.merge(fields, own)}
  end

  defp with_backoff(outcome, _, _), do: outcome

  # Sends the last progress update, if any, and then the outcome. Retries until a node responds.
  def report(outcome, client, engine, path, token, progress, pause_ms \\ 100) do
    if progress, do: Transport.call(client, "POST", path <> "progress", Map.put(progress, :token, token), timeout: 2000)
    {verb, fields} = outcome
    result = Transport.call(client, "POST", "#{path}#{verb}", Map.put(fields, :token, token))
    with {:error, error} <- result, do: send(engine, {:trouble, "cannot report the outcome", error})

    case result do
      # If the outcome is invalid, fail the job permanently with that error as the reason.
      {:error, %{reason: :invalid, message: why}} when not is_map_key(fields, :permanent) ->
        report(fail("the cluster rejected the outcome: #{why}", %{permanent: true}), client, engine, path, token, nil)

      {:error, %{reason: reason}} when reason in [:unavailable, :unknown, :unreadable, :refused] ->
        Process.sleep(pause_ms)
        report(outcome, client, engine, path, token, nil, min(2 * pause_ms, 5000))

      # The outcome was stored, or the worker has lost the job.
      _ ->
        :ok
    end
  end
end
