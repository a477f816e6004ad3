defmodule PrefetchTest do
  use ExUnit.Case, async: true
  alias Kathikon.{Claimer, Client, Job, Leases, Pool, Prefetch}

  defp full_claim(p), do: Prefetch.claimed(p, List.duplicate("1", p.count), true)
  defp counts(p), do: p |> Stream.iterate(&full_claim/1) |> Enum.take(6) |> Enum.map(& &1.count)
  defp after_handler(microseconds), do: Prefetch.handler_took(Prefetch.new(20, 10), microseconds)

  test "the number of extra jobs grows only as far as the limit and the handlers' speed allow" do
    assert counts(after_handler(10)) == [0, 1, 3, 7, 15, 20]
    assert counts(after_handler(10_000)) == [0, 1, 3, 5, 5, 5]
    assert counts(after_handler(1_000_000)) == [0, 0, 0, 0, 0, 0]
    assert Prefetch.claimed(full_claim(after_handler(10)), [], false).count == 0
  end

  test "only delivered extra jobs make prefetching ample" do
    seen = Enum.scan([[], [], [], ["1"], [], ["2"], []], after_handler(10), &Prefetch.claimed(&2, &1, true))
    assert Enum.map(seen, & &1.count) == [1, 1, 1, 3, 3, 7, 7]
  end

  test "a prefetched job does not start after a heartbeat shows that it was cancelled or lost" do
    tokens = ~w(cancelled lost kept)
    leases = Enum.reduce(tokens, %Leases{}, &Leases.hold(&2, &1, %{job: %Job{id: Job.new_id()}}, 60_000, 0, 0))
    claimer = %Claimer{prefetch: Prefetch.claimed(after_handler(10), tokens, true)}
    pool = %Pool{client: Client.new(), leases: leases, claimer: claimer, tasks: %{{:heartbeat, 1} => self()}}
    pool = %{pool | stopping: :atomics.new(1, [])}
    jobs = [%{"token" => "cancelled", "cancel_requested" => true}, %{"token" => "kept", "cancel_requested" => false}]

    {:noreply, pool} = Pool.handle_info({:done, {:heartbeat, 1}, self(), {:ok, %{"jobs" => jobs}}}, pool)
    assert pool.claimer.prefetch.tokens == ["kept"]
    assert [{_, "lost", {:release, _}}] = pool.reporter.waiting
    assert_receive {:done, {:report, "cancelled"}, _, _}
  end
end
