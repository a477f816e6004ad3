defmodule ClaimsTest do
  use ExUnit.Case, async: true
  alias Kathikon.{Claims, Prefetch}

  defp overlaps?(slots, jobs, handler_us) do
    prefetch = Prefetch.handler_took(Prefetch.new(0, slots), handler_us)
    %Claims{} |> Claims.begin(slots) |> Claims.finish(1, jobs, prefetch) |> Claims.begin(1) |> Claims.can_begin?()
  end

  test "claims overlap, unless many slots serve a backlog of short jobs" do
    refute overlaps?(100, 100, 50)
    assert overlaps?(100, 100, 20_000)
    assert overlaps?(100, 3, 50)
    assert overlaps?(10, 10, 50)
  end

  defp after_full_claim(extra),
    do: %Claims{} |> Claims.begin(8) |> Claims.finish(1, 8, %{Prefetch.new(50, 8) | count: extra})

  test "one of several open claims requests extra jobs, and at most one for each of its slots" do
    claims = Claims.begin(after_full_claim(7), 2, 7)
    assert Claims.can_begin?(claims)
    assert %{2 => %{prefetch: 2}, 3 => %{prefetch: 0}} = Claims.begin(claims, 6, 7).open
  end

  test "ample prefetching sends one claim at a time" do
    claims = Claims.begin(after_full_claim(8), 2, 8)
    assert claims.open[2].prefetch == 8
    refute Claims.can_begin?(claims)
  end
end
