defmodule Kathikon.Trouble do
  @moduledoc false
  # A worker's bounded memory of recurring problems. It limits the rate of warnings, and decides how
  # long the worker passes on jobs that it cannot run.
  require Logger
  alias Kathikon.{Attempt, Outcome}
  import Kathikon.Transport, only: [now: 0]

  # The node recognizes unfit arguments by this exact delay.
  @pass_on_ms 10_007
  @subjects_max 1000

  # - warned: when each subject was last logged
  # - first_seen: when each undecodable job was first seen
  # - deploy_wait_ms: how long such jobs are passed on before they fail
  defstruct warned: %{}, first_seen: %{}, deploy_wait_ms: 600_000
  @type t() :: %__MODULE__{}

  # Logs a problem and emits a telemetry event, at most once per interval for each subject.
  @spec warn(t(), String.t(), Exception.t() | String.t(), non_neg_integer(), Logger.level()) :: t()
  def warn(t, about, error, every_ms, level) do
    if now() < Map.get(t.warned, about, now() - every_ms) + every_ms do
      t
    else
      Logger.log(level, "kathikon: #{about}: #{if is_exception(error), do: error.message, else: error}")
      spawn(Attempt, :event, [[:worker, :trouble], %{}, %{about: about, error: error}])
      %{t | warned: put_bounded(t.warned, about, now())}
    end
  end

  # Returns the outcome for a job that this worker cannot run. During a deploy a newer worker may be
  # able to, so at first the job is snoozed without using an attempt.
  @spec pass_on(t(), String.t(), String.t()) :: {Outcome.t(), t()}
  def pass_on(t, id, why) do
    since = Map.get(t.first_seen, id, now())
    outcome = if now() < since + t.deploy_wait_ms, do: {:snooze, %{delay_ms: @pass_on_ms}}, else: Outcome.fail(why)

    {outcome, %{t | first_seen: put_bounded(t.first_seen, id, since)}}
  end

  defp put_bounded(map, key, value), do: Map.put(if(map_size(map) < @subjects_max, do: map, else: %{}), key, value)
end
