defmodule ShutdownTest do
  use ExUnit.Case, async: true
  alias Kathikon.Shutdown

  test "a quick second SIGTERM is a copy only under npm" do
    counted = fn times, under_npm? -> Enum.reduce(times, [], &Shutdown.add_signal(&2, &1, under_npm?)) end
    assert counted.([-100, 149, 150, 151], true) == [-100, 150]
    assert counted.([-100, 149, 150, 151], false) == [-100, 149]
  end
end
