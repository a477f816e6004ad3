defmodule SignalsTest do
  use ExUnit.Case, async: true
  alias Kathikon.Signals

  test "a quick second SIGTERM is a copy only under npm" do
    counted = fn times, under_npm? -> Enum.reduce(times, [], &Signals.add_signal(&2, &1, under_npm?)) end
    assert counted.([-100, 149, 150, 151], true) == [-100, 150]
    assert counted.([-100, 149, 150, 151], false) == [-100, 149]
  end
end
