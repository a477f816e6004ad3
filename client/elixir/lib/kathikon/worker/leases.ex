defmodule Kathikon.Leases do
  @moduledoc false
  # Tracks the jobs that a pool holds, and compares them with each heartbeat. This module does no I/O and
  # reads no clock, but returns actions for the pool. client/README.md explains them.
  alias Kathikon.Claims

  # A lease is counted from when its request was sent, so it really ends a little later.
  @margin_ms 500
  # How long an untracked job can still arrive, which is the time for a claim and its retry.
  @untracked_ms 8000

  # All keys are lease tokens.
  #
  # - held: the pool's data about each job, with its lease, whose `state` is :live, :expired, :lost or :ended
  # - untracked: {time first seen, last claim then} of the jobs that heartbeats list but `held` lacks
  # - unreported: when a job ended without a stored outcome
  # - renewed: when the latest heartbeat was sent
  defstruct held: %{}, untracked: %{}, unreported: %{}, renewed: nil
  @type t() :: %__MODULE__{}
  @type action() :: {:stop, String.t(), :cancelled | :lost | :expired} | {:release | :fail, map()} | :resend

  @spec hold(t(), String.t(), term(), non_neg_integer(), integer(), integer()) :: t()
  def hold(l, token, data, lease_ms, sent, now) do
    one = %{data: data, lease_ms: lease_ms, since: now, until: sent + lease_ms, state: :live}
    put_in(l.held[token], renew(one, l.renewed || sent, is_map_key(l.untracked, token)))
  end

  # If a heartbeat within the lease omits the job, the lease began after that heartbeat.
  defp renew(one, sent, listed?),
    do: if(listed? or sent < one.until, do: %{one | until: max(one.until, sent + one.lease_ms)}, else: one)

  # Notes that a job has no handler to stop anymore.
  @spec finish(t(), String.t()) :: t()
  def finish(l, token), do: %{l | held: Map.replace_lazy(l.held, token, &%{&1 | state: :ended})}

  # Removes the jobs whose outcomes the cluster has stored.
  @spec forget(t(), [String.t()]) :: t()
  def forget(l, tokens), do: %{l | held: Map.drop(l.held, tokens)}

  @spec forget_unreported(t(), String.t(), integer()) :: t()
  def forget_unreported(l, token, now), do: put_in(forget(l, [token]).unreported[token], now)

  # Stops the jobs whose leases have expired without a renewal.
  @spec check(t(), integer()) :: {[action()], t()}
  def check(l, now), do: stop(l, :expired, fn _, one -> one.state == :live and one.until + @margin_ms < now end)

  # Stops all jobs, which other workers may now hold.
  @spec lose_session(t()) :: {[action()], t()}
  def lose_session(l), do: stop(%{l | untracked: %{}}, :lost, fn _, _ -> true end)

  # Compares the jobs in a heartbeat's response with the held jobs. Responses to claims and heartbeats can
  # arrive in either order.
  @spec heartbeat(t(), [map()], integer(), Claims.t()) :: {[action()], t()}
  def heartbeat(l, jobs, sent, claims) do
    listed = Map.new(jobs, &{&1["token"], &1})
    {known, unknown} = Map.split(listed, Map.keys(l.held))

    cancelled =
      for {token, %{"cancel_requested" => true}} <- known, l.held[token].state != :ended, do: {:stop, token, :cancelled}

    returned =
      for {token, {since, last_claim}} <- l.untracked,
          job = unknown[token],
          sent > since + @untracked_ms and not Claims.open_up_to?(claims, last_claim),
          do: {if(is_map_key(l.unreported, token), do: :fail, else: :release), job}

    resend = if Enum.all?(unknown, fn {token, _} -> l.untracked[token] end), do: [], else: [:resend]

    l = %__MODULE__{
      held: :maps.map(&renew(&2, sent, is_map_key(known, &1)), l.held),
      renewed: max(l.renewed || sent, sent),
      untracked: :maps.map(fn token, _ -> l.untracked[token] || {sent, claims.last} end, unknown),
      unreported: Map.filter(l.unreported, fn {token, ended} -> is_map_key(listed, token) or ended >= sent end)
    }

    {lost, l} = stop(l, :lost, fn token, one -> one.since < sent and not is_map_key(known, token) end)
    {cancelled ++ lost ++ returned ++ resend, l}
  end

  defp stop(l, why, selected?) do
    for {token, one} <- l.held, one.state != :ended and selected?.(token, one), reduce: {[], l} do
      {actions, l} -> {[{:stop, token, why} | actions], put_in(l.held[token].state, why)}
    end
  end
end
