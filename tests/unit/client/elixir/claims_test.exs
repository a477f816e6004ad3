defmodule ClaimsTest do
  use ExUnit.Case, async: true
  alias Kathikon.Claims

  test "with a backlog, a few free slots wait for a large claim, but not for a small one" do
    filled = %Claims{} |> Claims.begin(100) |> Claims.finish(1, 100, false)
    refute Claims.can_begin?(Claims.begin(filled, 90), 10)
    assert Claims.can_begin?(Claims.begin(filled, 50), 50)
    assert Claims.can_begin?(Claims.begin(filled, 9), 1)
    assert Claims.can_begin?(%{Claims.begin(filled, 90) | backlog: false}, 10)
  end
end
