defmodule Kathikon.Slots do
  @moduledoc false
  # Counts a pool's running handlers, and decides whether a job can have one. Kathikon.Attempt supervises
  # each handler, with its time limit and hooks.
  alias Kathikon.{Attempt, Outcome, Trouble}

  @advice "Every worker of a queue needs all of its tasks, so deploy the task or give it a separate queue"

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
        Trouble.pass_on(trouble, {:job, job.id}, "its worker cannot read it: #{why}")

      module = slots.workers[name] ->
        {:run, fn -> Attempt.run(module, job, around, trace) end, %{slots | free: slots.free - 1}}

      true ->
        minutes = div(trouble.deploy_wait_ms, 60_000)
        action = if trouble.deploy_wait_ms == 0, do: "failing", else: "requeuing"

        trouble =
          Trouble.warn(trouble, "no handler for task #{name}", "#{action} its jobs. #{@advice}", 60_000, :warning)

        why = "this worker has had no handler for #{name}#{if minutes > 1, do: " for #{minutes} minutes"}"
        Trouble.pass_on(trouble, {:task, name}, why)
    end
  end

  # Frees the slot of a job that keeps its lease until its handler has ended.
  @spec time_limit(t(), String.t()) :: t()
  def time_limit(slots, token), do: %{finish(slots, token) | overdue: [token | slots.overdue]}

  @spec finish(t(), String.t()) :: t()
  def finish(slots, token), do: if(token in slots.overdue, do: slots, else: %{slots | free: slots.free + 1})
end
