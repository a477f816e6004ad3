defmodule Kathikon.Cancellation do
  @moduledoc false
  # Decides what a handler that traps exits may still do after it was asked to stop.
  require Logger
  alias Kathikon.{Attempt, Checkpoint, Job}

  @advice ". If the step cleans up after a cancellation, pass cleanup: true"

  # Publishes that the calling attempt is stopping its handler. The attempt must then answer :ask_stop.
  @spec announce(Attempt.stop_reason(), pid()) :: term()
  def announce(why, handler), do: Registry.register(Checkpoint, {:stopped, self()}, {why, handler})

  # Exits unless the step may start. `cleanup` is the step's option, if it has one.
  @spec admit_step(Job.t(), String.t(), boolean() | nil) :: nil
  def admit_step(job, name, cleanup) do
    with {why, _} <- lookup(job) do
      may_clean_up = why == :cancelled and reasons(job.lease.attempt) -- [:cancelled, :shutdown, :refused_step] == []

      unless may_clean_up && cleanup do
        text = "step #{inspect(name)} did not run, because the handler was asked to stop (#{why})"
        Logger.warning("kathikon: #{Job.label(job)}: #{text}#{if may_clean_up, do: @advice}")
        send(job.lease.attempt, {:stop, :refused_step})
        exit({:shutdown, why})
      end
    end
  end

  # Exits if a handler that has returned can no longer complete its job, so that a hook does not commit its work.
  @spec admit_return(Job.t()) :: nil
  def admit_return(job) do
    with {why, handler} <- lookup(job) do
      is_over = Enum.any?(reasons(job.lease.attempt), &(&1 in [:lost, :time_limit, :refused_step]))
      if is_over or not unread?(job, handler), do: exit({:shutdown, why})
    end
  end

  # Returns whether the calling process is the handler's, and has received the stop.
  @spec received?(Job.t()) :: boolean()
  def received?(job) do
    # The response to reasons/1 arrives after the exit signal.
    match?({_, handler} when handler == self(), lookup(job)) and reasons(job.lease.attempt) != [] and
      not unread?(job, self())
  end

  defp unread?(%{lease: %{attempt: attempt}}, handler) do
    {:messages, messages} = Process.info(handler, :messages) || {:messages, []}
    Enum.any?(messages, &match?({:EXIT, ^attempt, _}, &1))
  end

  defp lookup(%{lease: %{attempt: attempt}}),
    do: with([{_, stop}] <- Registry.lookup(Checkpoint, {:stopped, attempt}), do: stop, else: ([] -> nil))

  defp lookup(_), do: nil

  # Returns all reasons to stop so far.
  defp reasons(attempt) do
    monitor = Process.monitor(attempt)
    send(attempt, {:ask_stop, self(), monitor})

    receive do
      {^monitor, reasons} -> tap(reasons, fn _ -> Process.demonitor(monitor, [:flush]) end)
      {:DOWN, ^monitor, _, _, _} -> [:lost]
    end
  end
end
