defmodule Kathikon.Claims do
  @moduledoc false
  # A session's open claims, which have no response yet. This module decides when another claim may
  # start, and how many slots it reserves. It does no I/O. client/README.md explains
  # the rules.

  @open_max 4
  # The cluster remembers this many claim numbers of a session.
  @numbers_kept 64
  # With more slots and shorter jobs than this, overlapping claims would only add requests for a backlog.
  @few_slots 16
  @short_us 2000

  # - open: the claims by number
  # - last: the highest number so far
  # - limit: the limit on open claims, which grows while claims return jobs
  # - backlog: the latest response filled its claim
  # - ample: prefetching is ample
  defstruct open: %{}, last: 0, limit: 1, backlog: false, ample: false
  @type t() :: %__MODULE__{open: %{pos_integer() => claim()}}
  # `extra` is true if other claims were open when the claim began. `carried` is true if completions
  # carried its first try.
  @type claim() :: %{
          count: pos_integer(),
          prefetch: non_neg_integer(),
          extra: boolean(),
          overdue: boolean(),
          carried: boolean()
        }

  @spec reserved(t()) :: non_neg_integer()
  def reserved(c), do: Enum.sum(for {_, claim} <- c.open, do: claim.count)

  @spec can_begin?(t()) :: boolean()
  def can_begin?(c), do: map_size(c.open) < c.limit and not open_up_to?(c, c.last + 1 - @numbers_kept)

  @spec open_up_to?(t(), integer()) :: boolean()
  def open_up_to?(c, last), do: Enum.any?(c.open, fn {number, _} -> number <= last end)

  # Adds a claim. Without a backlog, it leaves some of the `free` slots to the claims that may follow.
  @spec begin(t(), pos_integer(), non_neg_integer()) :: t()
  def begin(c, free, wanted \\ 0) do
    count = if c.backlog, do: free, else: ceil(free / (c.limit - map_size(c.open)))
    # Other claims may reserve all other slots.
    share = if Enum.any?(c.open, fn {_, other} -> other.prefetch > 0 end), do: 0, else: min(wanted, count)
    prefetch = if c.ample, do: wanted, else: share
    claim = %{count: count, prefetch: prefetch, extra: c.open != %{}, overdue: false, carried: false}
    %{c | last: c.last + 1, open: Map.put(c.open, c.last + 1, claim)}
  end

  # Closes a claim that returned this many jobs. While prefetching is ample, the worker sends one claim at a time.
  @spec finish(t(), pos_integer(), non_neg_integer(), Kathikon.Prefetch.t()) :: t()
  def finish(c, number, jobs, prefetch) do
    {claim, open} = Map.pop!(c.open, number)
    backlog = jobs >= claim.count
    many_short_jobs = backlog and prefetch.concurrency > @few_slots and (prefetch.mean_us || 0) < @short_us
    ample = prefetch.count >= prefetch.concurrency
    limit = if jobs == 0 or ample or many_short_jobs, do: 1, else: min(c.limit + 1, @open_max)
    %{c | open: open, limit: limit, backlog: backlog, ample: ample}
  end
end
