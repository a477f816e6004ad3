defmodule Kathikon.Outcome do
  @moduledoc false
  # The outcome of an attempt, as {API verb, body fields}, and its delivery to the cluster.
  require Logger
  alias Kathikon.{Client, Job, JSON, Options, Reason, Transport}

  @type t() :: {:complete | :fail | :snooze | :release, map()}

  # The cluster's limits for a failure reason and a result.
  @reason_bytes 4096
  @result_bytes 65_536

  # The units of Oban's periods, in singular and plural.
  @units [second: 1, minute: 60, hour: 3600, day: 86_400, week: 604_800]
  @seconds Map.new(@units ++ for({unit, seconds} <- @units, do: {:"#{unit}s", seconds}))

  # Such a job is not retried, because the handler may already have done a part of its work.
  @lazy_result "perform/1 returned a Stream or a Task, so its work may not be done; call Stream.run/1 or Task.await/2 first"

  # Many streams, such as those of Task.async_stream/3, are functions with two arguments.
  defguardp is_lazy(value) when is_struct(value, Stream) or is_struct(value, Task) or is_function(value, 2)

  # Returns the outcome for the return value of `perform/1`.
  @spec of_return(term(), Job.t()) :: t()
  def of_return(:ok, _), do: {:complete, %{}}
  def of_return({:ok, nil}, _), do: {:complete, %{}}
  def of_return({:ok, lazy}, _) when is_lazy(lazy), do: fail(@lazy_result, %{permanent: true})
  def of_return({:ok, [lazy | _]}, _) when is_lazy(lazy), do: fail(@lazy_result, %{permanent: true})
  def of_return({:ok, result}, job), do: {:complete, result_fields(result, job)}
  def of_return({:error, reason}, _), do: fail(reason)

  def of_return({:error, reason, seconds}, _) when is_number(seconds),
    do: fail(reason, %{retry_in_ms: Options.delay_ms(seconds)})

  def of_return({:snooze, {count, unit}}, job) when is_number(count) and is_map_key(@seconds, unit),
    do: of_return({:snooze, count * @seconds[unit]}, job)

  def of_return({verb, seconds}, _) when verb in [:sleep, :snooze] and is_number(seconds),
    do: {:snooze, %{delay_ms: max(1, Options.delay_ms(seconds))}}

  def of_return({:snooze, period, options}, job) when is_list(options) do
    with {:snooze, fields} <- of_return({:snooze, period}, job),
         do: Enum.reduce(options, {:snooze, fields}, &put_snooze_option/2)
  end

  def of_return(:discard, _), do: fail("discarded", %{permanent: true})
  def of_return({:discard, reason}, _), do: fail(reason, %{permanent: true})
  # Libraries have errors of other shapes, such as the four-element tuple of a failed Ecto.Multi.
  def of_return(error, _) when error == :error or elem(error, 0) == :error, do: fail(error)
  # Do not retry, because the handler may already have done its work.
  def of_return(other, _), do: fail("perform/1 returned #{inspect(other)}; see Kathikon.Worker", %{permanent: true})

  defp put_snooze_option(_, {:fail, _} = failure), do: failure
  defp put_snooze_option({name, nil}, outcome) when name in [:throttle, :reason], do: outcome

  defp put_snooze_option({:throttle, scope}, {:snooze, fields}) when scope in [:queue, :group],
    do: {:snooze, Map.put(fields, :throttle, Atom.to_string(scope))}

  defp put_snooze_option({:reason, reason}, {:snooze, fields}),
    do: {:snooze, Map.put(fields, :reason, JSON.valid(Reason.returned(reason), @reason_bytes))}

  defp put_snooze_option(option, _),
    do: fail("a snooze takes throttle: :queue or :group, and reason:, but got #{inspect(option)}")

  # The work has succeeded, so a result that cannot be stored does not fail the job.
  defp result_fields(result, job) do
    size = byte_size(JSON.encode!(result, "the result"))

    if size > @result_bytes,
      do: drop(job, "the result has #{size} bytes, but the limit is #{@result_bytes}"),
      else: %{result: result}
  rescue
    # The error's message shows the value, so only the log gets it.
    error in ArgumentError ->
      drop(job, "the result is not JSON: it contains a struct, a tuple or another such term", error)
  end

  defp drop(job, cause, error \\ nil) do
    Logger.warning("kathikon: dropping the result of #{Job.label(job)}: #{if error, do: error.message, else: cause}")
    marker(cause)
  end

  # Returns the fields of a completion whose result was dropped.
  @spec marker(String.t()) :: map()
  def marker(cause), do: %{result: %{kathikon_dropped_result: cause}}

  @spec fail(term(), map()) :: t()
  def fail(reason, more \\ %{}), do: {:fail, Map.put(more, :reason, JSON.valid(Reason.returned(reason), @reason_bytes))}

  @spec cancelled() :: t()
  def cancelled, do: fail("cancelled", %{confirm_cancel: true})

  @resent [:unavailable, :full, :unknown, :unreadable, :refused]

  # Returns whether to retry a request that records finished work.
  @spec resend?(Kathikon.Error.t()) :: boolean()
  def resend?(error), do: error.reason in @resent

  # Sends the last progress update, if any, and then the outcome. Retries until a node responds, and
  # sends each error to the pool as a :trouble message. Returns the job's new state, or nil if the
  # outcome was not stored.
  @spec report(t(), Client.t(), pid(), String.t(), String.t(), map() | nil) :: String.t() | nil
  def report(outcome, client, pool, id, token, progress) do
    post = &Transport.call(client, "POST", "/v1/jobs/#{id}/#{&1}", Map.put(&2, :token, token), &3)
    if progress, do: post.(:progress, progress, timeout: 2000)
    state = deliver(outcome, post, pool, 100)
    if state == "cancelled" and outcome != cancelled(), do: Logger.info("kathikon: job #{id} was cancelled")
    state
  end

  defp deliver({verb, fields} = outcome, post, pool, pause_ms) do
    result = post.(verb, fields, [])
    with {:error, error} <- result, do: send(pool, {:trouble, "cannot report the outcome", error})

    case result do
      {:error, %{reason: :invalid, message: why}} ->
        if simpler = simplify(outcome, why), do: deliver(simpler, post, pool, pause_ms)

      {:error, %{reason: reason}} when reason in @resent ->
        Process.sleep(pause_ms)
        deliver(outcome, post, pool, min(2 * pause_ms, 5000))

      {:ok, %{"state" => state}} ->
        state

      # The worker has lost the job.
      _ ->
        nil
    end
  end

  # Returns the outcome to send instead of a rejected one, or nil if there is no simpler outcome.
  defp simplify({:complete, %{result: %{kathikon_dropped_result: _}}}, _), do: {:complete, %{}}
  defp simplify({:complete, %{result: _}}, _), do: {:complete, marker("the cluster rejected the result")}
  defp simplify({:fail, %{reason: "the cluster rejected the outcome: " <> _}}, _), do: nil

  defp simplify({_, fields}, why),
    do: fail("the cluster rejected the outcome: #{why}", Map.take(fields, [:permanent, :confirm_cancel]))
end
