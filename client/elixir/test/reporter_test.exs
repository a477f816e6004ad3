defmodule Kathikon.ReporterTest do
  use ExUnit.Case, async: true
  alias Kathikon.Reporter

  defp add(reporter), do: Reporter.add(reporter, {"id", "1", {:complete, %{}}})
  defp start(reporter, cargo), do: reporter |> Reporter.next(nil, cargo) |> elem(2) |> add()

  test "a request with a claim leaves both senders to later completions" do
    reporter = %Reporter{} |> add() |> start({%{}, & &1}) |> start(nil)
    assert Reporter.ready?(reporter)
    refute Reporter.can_carry?(reporter)
    refute reporter |> start(nil) |> Reporter.ready?()
  end
end
