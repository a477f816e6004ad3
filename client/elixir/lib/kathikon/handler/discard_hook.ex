defmodule Kathikon.DiscardHook do
  @moduledoc false
  # The :on_discard hook of a worker module, which runs after a job's final failure.
  require Logger
  alias Kathikon.Job

  @type t() :: (() -> term())

  # Returns a function that calls the module's hook for a failed attempt, or nil if there is no hook.
  # `ending` tells how the handler ended, as in Kathikon.Attempt.
  @spec new(module(), Job.t(), tuple()) :: t() | nil
  def new(module, job, ending) do
    hook = module.__option__(:on_discard)

    if is_function(hook, 2),
      do: fn -> hook.(%{job | state: :discarded, attempts: job.attempts + 1, lease: nil}, error(ending)) end
  end

  defp error({:exception, e}), do: Exception.normalize(e.kind, e.reason, e.stacktrace)
  defp error({:killed, reason}), do: reason
  defp error({:stop, %{result: {kind, reason}}}) when kind in [:error, :discard], do: reason
  defp error({:stop, %{result: {:error, reason, seconds}}}) when is_number(seconds), do: reason
  defp error({:stop, %{result: result}}), do: result

  # Calls the hook in a linked process and logs its failure. An exit signal to the caller kills the hook.
  @spec run(t(), Job.t()) :: term()
  def run(hook, job) do
    Process.flag(:trap_exit, true)
    pid = spawn_link(fn -> call(hook, job) end)

    receive do
      {:EXIT, ^pid, reason} -> if reason != :normal, do: log(job, :exit, reason, [])
      {:EXIT, _, reason} when reason != :normal -> Process.exit(pid, :kill)
    end
  end

  defp call(hook, job) do
    hook.()
  catch
    kind, error -> log(job, kind, error, __STACKTRACE__)
  end

  defp log(job, kind, error, stack) do
    text = "kathikon: on_discard failed for #{Job.label(job)}: #{Exception.format(kind, error, stack)}"
    Logger.error(text, crash_reason: {Exception.normalize(kind, error, stack), stack})
  end
end
