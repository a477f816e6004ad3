defmodule LeaderTest do
  use ExUnit.Case, async: true
  alias Kathikon.{JSON, Leader}

  @external_resource Path.expand("../../../tests/integration/workers/leader.json", __DIR__)
  {:ok, [_ | _] = rows} = JSON.decode(File.read!(@external_resource))

  for %{"name" => name, "random" => random, "steps" => steps} <- rows do
    test name do
      nodes = [make_ref()]

      for %{"at" => first} = step <- unquote(Macro.escape(steps)) do
        times = first..((step["until"] || first + 1) - 1)//(step["every"] || 1)
        searches = Enum.count(times, &(event(step["event"], step, &1, nodes, fn -> unquote(random) end) == :search))
        assert {first, searches} == {first, step["searches"] || 0}
      end
    end
  end

  defp event("response", step, at, nodes, random),
    do: if(Leader.note_response(nodes, step["node"], step["invites"] == true, at, random), do: :search)

  defp event("failure", step, at, nodes, random), do: Leader.leave(nodes, step["node"], at, random)

  defp event("found", step, _, nodes, _),
    do: Leader.found(nodes, step["node"], 1000 * step["ms"], 0, 1000 * step["home_ms"])

  defp event("call", step, at, nodes, _), do: assert({at, Leader.start(nodes, 0, at)} == {at, step["starts"]})
end
