defmodule Kathikon.Prefetch do
  @moduledoc false
  # Prefetching: how many extra jobs a worker claims, and the lease tokens of those that have not
  # started. The number grows while the queues have a backlog and the handlers are fast. A worker
  # claims only if a slot is free, so the buffer holds the jobs of one claim at most. The node's limit
  # on a claim's size therefore also limits the buffer's memory.
  import Kathikon.Transport, only: [now: 0]

  # A worker prefetches at most the jobs that its handlers finish in this time.
  @horizon_us 5000
  # Jobs that have not started after this time are released.
  @wait_ms 100

  # - count: the number of extra jobs for the next claim
  # - mean_us: the moving average of the handlers' run time, or nil if it is unknown
  defstruct [:limit, :concurrency, :mean_us, :release_at, count: 0, tokens: []]
  @type t() :: %__MODULE__{}

  @spec new(non_neg_integer(), non_neg_integer()) :: t()
  def new(limit, concurrency), do: %__MODULE__{limit: limit, concurrency: concurrency}

  @spec handler_took(t(), non_neg_integer() | nil) :: t()
  def handler_took(p, nil), do: p
  def handler_took(%{mean_us: nil} = p, us), do: %{p | mean_us: us}
  def handler_took(p, us), do: %{p | mean_us: p.mean_us + (us - p.mean_us) / 8}

  # Buffers a claim's extra jobs. `full` is true if the claim returned all the jobs that it asked for.
  # The caller receives :step when the jobs have waited too long.
  @spec claimed(t(), [String.t()], boolean()) :: t()
  def claimed(p, [], full), do: resize(p, full, max(p.count, 1))

  def claimed(p, tokens, full) do
    Process.send_after(self(), :step, @wait_ms)
    resize(%{p | tokens: p.tokens ++ tokens, release_at: now() + @wait_ms - 1}, full, 2 * p.count + 1)
  end

  defp resize(p, true, grown) when p.mean_us != nil,
    do: %{p | count: Enum.min([p.limit, grown, trunc(p.concurrency * @horizon_us / max(p.mean_us, 1))])}

  defp resize(p, _, _), do: %{p | count: 0}

  # Returns the job to start, the jobs to release, or nil if they must wait. The buffer must not be empty.
  @spec next(t(), boolean(), boolean()) :: {:start, String.t(), t()} | {:release, [String.t()], t()} | nil
  def next(%{tokens: [token | rest]} = p, slot_free, quiet) do
    cond do
      quiet or now() >= p.release_at -> {:release, p.tokens, %{p | tokens: [], count: 0, mean_us: nil}}
      slot_free -> {:start, token, %{p | tokens: rest}}
      true -> nil
    end
  end

  # Removes a job from the buffer. Returns nil if the job is not in the buffer.
  @spec remove(t(), String.t()) :: t() | nil
  def remove(p, token), do: if(token in p.tokens, do: %{p | tokens: List.delete(p.tokens, token)})
end
