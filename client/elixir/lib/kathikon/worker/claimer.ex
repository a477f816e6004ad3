defmodule Kathikon.Claimer do
  @moduledoc false
  # Chooses the sizes, poll times and retries of a pool's claims. The pool runs the requests.
  alias Kathikon.{Claims, Client, JSONDecoder, Prefetch, Transport}
  import Transport, only: [now: 0]

  # Long-poll times, kept short so that a lost claim is noticed quickly. The shorter time applies after a
  # claim that returned jobs, because more jobs with short leases may follow.
  @wait_ms 2000
  @busy_wait_ms 1000
  # The long-poll time while other claims are open, because a node limits its long polls.
  @extra_wait_ms 500
  # When a response is @overdue_ms late, it may be lost. The pool then sends a heartbeat, which lists any
  # jobs that the claim leased and renews their leases.
  # The claim times out when it is @hung_ms late. Its retry gets twice as long, because all nodes may be slow.
  @overdue_ms 300
  @hung_ms 2000
  # Completions carry a claim only if the latest claim was filled within this time. The conformance suite raises it.
  @prompt_ms 100
  @pause_ms 100
  @pause_ms_max 5000
  # The cluster's limits for the jobs of one claim and of one session.
  @claim_max 1000
  @held_max 4096

  # - wait_ms_max: at most half of the shortest lease so far, because a lease is counted from the start of its poll
  # - prompt: the latest claim was filled within @prompt_ms
  # - carried: the number of the claim that waits for a response to completions, and the reference of that response
  defstruct [:prefetch, :carried, claims: %Claims{}, wait_ms: @busy_wait_ms, wait_ms_max: @wait_ms] ++
              [pause_ms: @pause_ms, pauses: false, prompt: false]

  @type t() :: %__MODULE__{}

  # Opens claims for the free slots. Finished jobs count as `held` until their outcomes are stored.
  @spec fill(t(), integer(), non_neg_integer()) :: t()
  def fill(c, slots, held), do: if(more = begin(c, slots, held), do: fill(more, slots, held), else: c)

  defp begin(%{claims: claims, prefetch: prefetch} = c, slots, held) do
    free = min(min(slots, @held_max - held) - Claims.reserved(claims), @claim_max)
    extra = min(prefetch.count, min(@claim_max, @held_max - held) - free)

    if free > 0 and held < 2 * (prefetch.concurrency + prefetch.count) and Claims.can_begin?(claims),
      do: %{c | claims: Claims.begin(claims, free, extra)}
  end

  # Opens a claim for the completions that leave now, or returns nil if no claim is ready. Returns the claim's body,
  # and a function that takes its jobs or nil. The caller receives {:carried, reference, result} from that function,
  # and again with nil when the response is overdue.
  @spec carry(t(), integer(), non_neg_integer(), map()) :: {Kathikon.Reporter.cargo(), t()} | nil
  def carry(c, slots, held, body) do
    if c = c.prompt && c.carried == nil && begin(c, slots, held) do
      {number, pool, reference, sent} = {c.claims.last, self(), make_ref(), now()}
      Process.send_after(pool, {:carried, reference, nil}, @overdue_ms)
      deliver = fn jobs -> send(pool, {:carried, reference, jobs && {:ok, jobs, sent}}) end
      c = put_in(c.claims.open[number].carried, true)
      {{body(c, number, body), deliver}, %{c | carried: {number, reference}}}
    end
  end

  # Stops waiting for the carried claim, which is then repeated on its own route.
  @spec recall(t()) :: t()
  def recall(c), do: %{c | carried: nil, prompt: false}

  # Returns the numbers of the open claims that need their own requests.
  @spec uncarried(t()) :: [pos_integer()]
  def uncarried(c), do: for({number, _} <- c.claims.open, not match?({^number, _}, c.carried), do: number)

  defp body(c, number, body) do
    %{count: count, prefetch: prefetch} = c.claims.open[number]
    body = Map.merge(body, %{count: count, number: number})
    if prefetch > 0, do: Map.put(body, :prefetch, prefetch), else: body
  end

  # Returns a function that sends an open claim, and the time after which its response is overdue. A retried
  # claim keeps its sequence number and count, so the cluster resends the jobs from a lost response.
  @spec request(t(), pos_integer(), Client.t(), map(), boolean()) :: {(() -> term()), pos_integer(), t()}
  def request(c, number, client, body, quiet) do
    %{extra: extra, overdue: overdue, carried: carried} = c.claims.open[number]
    wait_ms = if quiet or carried, do: 0, else: if(extra, do: @extra_wait_ms, else: min(c.wait_ms, c.wait_ms_max))
    hung_ms = if tl(client.nodes) == [], do: @hung_ms, else: 2 * @hung_ms
    options = [wait: wait_ms, timeout: if(overdue, do: 2 * hung_ms, else: hung_ms)]
    body = body(c, number, body)
    {fn -> fetch(client, body, options) end, wait_ms + @overdue_ms, put_in(c.claims.open[number].overdue, false)}
  end

  # Returns a claim's jobs, and the time at which its last try was sent. If one job's payload makes the
  # response undecodable, the claim is repeated for payloads that can be decoded separately.
  defp fetch(client, body, options) do
    note_try = fn -> Process.put(:sent, now()) end
    post = &Transport.call(client, "POST", "/v1/jobs/claim", body, [query: &1, retry_if: note_try] ++ options)
    note_try.()

    case post.([]) do
      {:ok, %{"jobs" => jobs}} ->
        {:ok, jobs, Process.get(:sent)}

      {:error, %{reason: :unreadable}} ->
        with {:ok, %{"jobs" => jobs}} <- post.(payloads: :text),
             do: {:ok, Enum.map(jobs, &(&1 |> decode("args") |> decode("meta"))), Process.get(:sent)}

      error ->
        error
    end
  end

  # As in any other response, a payload stays text unless it is JSON without surrounding whitespace.
  defp decode(job, name) do
    {text, others} = Map.pop(job, name <> "_text")

    case text && String.trim(text) == text && JSONDecoder.parse(text) do
      {:ok, value} -> Map.put(others, name, value)
      :out_of_range -> Map.put(others, :unreadable, "a number in its #{name} is out of range")
      _ -> job
    end
  end

  # Closes a claim that has returned jobs, and buffers the extra ones. Returns the lease tokens of the others.
  @spec finish(t(), pos_integer(), [map()], integer()) :: {[String.t()], t()}
  def finish(c, number, jobs, sent) do
    %{count: count, prefetch: wanted} = c.claims.open[number]
    {ordinary, prefetched} = jobs |> Enum.map(& &1["token"]) |> Enum.split(count)
    prefetch = Prefetch.claimed(c.prefetch, prefetched, length(jobs) == count + wanted)
    wait_ms_max = Enum.reduce(jobs, c.wait_ms_max, &min(&2, max(div(&1["lease_ms"], 2), @extra_wait_ms)))
    c = %{c | prefetch: prefetch, claims: Claims.finish(c.claims, number, length(jobs), prefetch), pause_ms: @pause_ms}
    prompt_ms = :persistent_term.get({__MODULE__, :prompt_ms}, @prompt_ms)
    c = %{c | prompt: length(jobs) >= count and now() < sent + prompt_ms}
    {ordinary, %{c | wait_ms: if(jobs == [], do: @wait_ms, else: @busy_wait_ms), wait_ms_max: wait_ms_max}}
  end

  # Closes a claim without its jobs, which later heartbeats release.
  @spec abandon(t(), pos_integer()) :: t()
  def abandon(c, number), do: %{c | claims: Claims.finish(c.claims, number, 0, c.prefetch)}

  # Backs off after an error. The caller receives :again at the end of the pause.
  @spec pause(t(), :transient | :rejected) :: t()
  def pause(%{pauses: true} = c, _), do: c

  def pause(c, cause) do
    ms = if cause == :rejected, do: @pause_ms_max, else: c.pause_ms
    Process.send_after(self(), :again, ms)
    %{c | pauses: true, prompt: false, pause_ms: min(2 * ms, @pause_ms_max)}
  end
end
