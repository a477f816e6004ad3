defmodule Kathikon.Stop do
  @moduledoc false
  # Decides what a handler that traps exits may still do after it was asked to stop.
  require Logger
  alias Kathikon.{Attempt, Checkpoint, Job}

  # Publishes that the calling attempt is stopping its handler. The attempt must then answer :ask_stop.
  @spec announce(Attempt.stop_reason(), pid()) :: term()
  def announce(why, handler), do: Registry.register(Checkpoint, {:stopped, self()}, {why, handler})

  # Exits unless the step may start.
  @spec admit_step(Job.t(), String.t(), function()) :: term()
  def admit_step(job, name, function) do
    with {why, handler} <- lookup(job),
         false <- why == :cancelled and handler == self() and cleanup?(job.lease.attempt, function) do
      text = "step #{inspect(name)} did not run, because the handler was asked to stop (#{why})"
      Logger.warning("kathikon: #{Job.label(job)}: #{text}")
      exit({:shutdown, why})
    end
  end

  # Exits if the cluster has confirmed the loss of the lease, so that a hook does not commit work that a
  # retry repeats. After any other stop, a successful handler can still complete its job.
  @spec admit_commit(Job.t()) :: nil
  def admit_commit(job), do: if(lookup(job) && :lost in reasons(job.lease.attempt), do: exit({:shutdown, :lost}))

  # Notes that a hook calls the handler again. If the attempt is stopping, the new call's steps are not cleanup.
  @spec restart(Job.t()) :: term()
  def restart(job), do: if(lookup(job), do: Process.put(__MODULE__, :restarted))

  defp lookup(job) do
    with %{lease: %{attempt: attempt}} <- job,
         [{_, stop}] <- Registry.lookup(Checkpoint, {:stopped, attempt}),
         do: stop,
         else: (_ -> nil)
  end

  # The handler has received the cancellation if it has read the exit signal, or if a step has exited.
  # A loop that catches that exit and continues with the same function is not cleanup.
  defp cleanup?(attempt, function) do
    code = Keyword.take(Function.info(function), [:module, :name])

    cond do
      Process.get(__MODULE__) == :restarted or reasons(attempt) -- [:cancelled, :shutdown] != [] ->
        false

      {:EXIT, attempt, {:shutdown, :cancelled}} not in elem(Process.info(self(), :messages), 1) ->
        true

      true ->
        interrupted = Process.get(__MODULE__, code)
        Process.put(__MODULE__, interrupted)
        interrupted != code
    end
  end

  # Returns all reasons to stop so far. The answer arrives after the attempt's exit signal.
  defp reasons(attempt) do
    monitor = Process.monitor(attempt)
    send(attempt, {:ask_stop, self(), monitor})

    receive do
      {^monitor, reasons} -> tap(reasons, fn _ -> Process.demonitor(monitor, [:flush]) end)
      {:DOWN, ^monitor, _, _, _} -> [:lost]
    end
  end
end
