defmodule Kathikon.Around do
  @moduledoc false
  # A worker's :around hook. The hook can fail, snooze or discard a job. Otherwise, the handler's last call
  # decides the outcome, whatever the hook returns.
  alias Kathikon.{Checkpoint, Job}

  defguardp is_request(value) when value in [:error, :discard] or elem(value, 0) in [:error, :discard, :snooze, :sleep]

  # Calls the hook with a function that runs the handler, and returns what perform/1 would return.
  @spec run(Kathikon.around(), Job.t(), (() -> term())) :: term()
  def run(nil, _, handler), do: handler.()

  def run(hook, job, handler) do
    # The hook can call the handler from another process.
    calls = :ets.new(__MODULE__, [:public])

    try do
      case {hook.(job, fn -> call(calls, job, handler) end), :ets.lookup(calls, :last)} do
        {value, _} when is_request(value) -> value
        {_, [{_, {:returned, value}}]} -> value
        {_, [{_, {kind, error, stack}}]} -> :erlang.raise(kind, error, stack)
        {_, [{_, :running}]} -> {:error, "the around hook did not wait for the handler"}
        {_, []} -> {:error, "the around hook did not call the handler"}
      end
    after
      :ets.delete(calls)
    end
  end

  defp call(calls, job, handler) do
    if :ets.member(calls, :last), do: Checkpoint.forget_finished_names(job)
    :ets.insert(calls, {:last, :running})
    tap(handler.(), &:ets.insert(calls, {:last, {:returned, &1}}))
  catch
    kind, error ->
      :ets.insert(calls, {:last, {kind, error, __STACKTRACE__}})
      :erlang.raise(kind, error, __STACKTRACE__)
  end
end
