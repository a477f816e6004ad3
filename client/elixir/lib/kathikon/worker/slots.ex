defmodule Kathikon.Slots do
  @moduledoc false
  # Counts a pool's running handlers, and decides whether a job can have one. Kathikon.Attempt supervises
  # each handler, with its time limit and hooks.
  alias Kathikon.{Attempt, Outcome, Trouble}

  # The node recognizes a missing handler by this exact delay.
  @unknown_task_ms 10_009

  # - workers: the handlers' modules by task name
  # - overdue: the lease tokens of the jobs that have passed their time limit, and so have no slot
  defstruct [:workers, :around, :free, overdue: []]
  @type t() :: %__MODULE__{}

  # Returns a function that runs the job in a slot, or else the job's outcome.
  @spec start(t(), map(), Trouble.t()) :: {:run, (() -> term()), t()} | {Outcome.t(), Trouble.t()}
  def start(%{around: around} = slots, %{job: job, name: name, trace: trace, unreadable: why}, trouble) do
    cond do
      why ->
        trouble = Trouble.warn(trouble, "cannot decode a job of task #{name}", why, 60_000, :error)
        Trouble.pass_on(trouble, job.id, "its worker cannot read it: #{why}")

      module = slots.workers[name] ->
        {:run, fn -> Attempt.run(module, job, around, trace) end, %{slots | free: slots.free - 1}}

      true ->
        trouble = Trouble.warn(trouble, "no handler for task #{name}", "requeuing its jobs", 60_000, :warning)
        {{:snooze, %{delay_ms: @unknown_task_ms}}, trouble}
    end
  end

  # Frees the slot of a job that keeps its lease until its handler has ended.
  @spec time_limit(t(), String.t()) :: t()
  def time_limit(slots, token), do: %{finish(slots, token) | overdue: [token | slots.overdue]}

  @spec finish(t(), String.t()) :: t()
  def finish(slots, token), do: if(token in slots.overdue, do: slots, else: %{slots | free: slots.free + 1})
end
