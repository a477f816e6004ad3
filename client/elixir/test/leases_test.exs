defmodule LeasesTest do
  use ExUnit.Case, async: true
  alias Kathikon.{Claims, JSON, Leases}

  @external_resource Path.expand("../../../tests/integration/workers/leases.json", __DIR__)
  {:ok, [_ | _] = rows} = JSON.decode(File.read!(@external_resource))

  for %{"name" => name, "steps" => steps} <- rows do
    test name do
      Enum.reduce(unquote(Macro.escape(steps)), %Leases{}, fn step, leases ->
        {actions, leases} = event(step["event"], step, step["at"], leases)
        assert {step["at"], actions |> Enum.map(&text/1) |> Enum.sort()} == {step["at"], step["actions"] || []}
        leases
      end)
    end
  end

  test "a heartbeat extends a lease that it omits only if that lease cannot have ended before" do
    for {sent, until} <- [{1900, 3900}, {2100, 2000}] do
      {_, before} = Leases.heartbeat(%Leases{}, [], sent, %Claims{})
      {_, later} = Leases.heartbeat(Leases.hold(%Leases{}, "a", nil, 2000, 0, 2200), [], sent, %Claims{})
      assert {Leases.hold(before, "a", nil, 2000, 0, 2200).held["a"].until, later.held["a"].until} == {until, until}
    end
  end

  defp event("hold", step, at, l), do: {[], Leases.hold(l, step["token"], nil, step["lease_ms"], at, at)}
  defp event("end", step, _, l), do: {[], Leases.finish(l, step["token"])}
  defp event("forget", %{"stored" => true} = step, _, l), do: {[], Leases.forget(l, [step["token"]])}
  defp event("forget", step, at, l), do: {[], Leases.forget_unreported(l, step["token"], at)}
  defp event("check", _, at, l), do: Leases.check(l, at)
  defp event("lose_session", _, _, l), do: Leases.lose_session(l)

  defp event("heartbeat", step, at, l) do
    jobs = for token <- step["jobs"], do: %{"token" => token, "cancel_requested" => token in (step["cancelled"] || [])}

    Leases.heartbeat(l, jobs, at, %Claims{
      last: step["last_claim"],
      open: Map.new(step["open_claims"] || [], &{&1, %{}})
    })
  end

  defp text({:stop, token, why}), do: "stop #{token} #{why}"
  defp text({verb, job}), do: "#{verb} #{job["token"]}"
  defp text(:resend), do: "resend"
end
