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
end
