# The conformance tester for the Elixir package.
defmodule Tester do
  use Kathikon.Worker
  alias Kathikon.{Job, Testing, Testing.Nodes}

  def main do
    {:ok, _} = Application.ensure_all_started(:kathikon)

    case System.fetch_env!("HELPER") do
      "cluster" -> Testing.cluster(&serve/1, settings: System.fetch_env!("SETTINGS"))
      "recorded" -> Testing.drain(fn -> serve(nil) end, twice: true)
    end
  end

  @impl true
  def perform(%{args: %{"name" => name}} = job) do
    attempt = job.attempts + 1
    {:ok, step} = Kathikon.step(job, "a", fn -> {:ok, attempt} end)
    IO.puts("ran #{name}, attempt #{attempt}, step #{step}")
    if name == "parent", do: Kathikon.insert(job_of("child", job.id))
    :ok
  end

  defp job_of(name, key \\ nil), do: Job.build(Tester, %{name: name}, key: key || name)

  defp serve(nodes) do
    for line <- IO.stream(:stdio, :line), do: line |> String.split() |> respond(nodes) |> text() |> IO.puts()
  end

  defp respond(["enqueue", name], _), do: Kathikon.insert(job_of(name))
  defp respond(["resend"], _), do: Kathikon.insert(Process.get(:unknown))
  defp respond(["bulk" | names], _), do: Kathikon.insert_all(Enum.map(names, &job_of/1))
  defp respond(["fail", reason], _), do: Testing.fail_next(String.to_atom(reason))

  defp respond(["batch"], _) do
    callback = Job.build(Tester, %{name: "callback"}, [])
    elem(Kathikon.batch([then: callback], &Kathikon.insert(job_of("member"), batch: &1)), 0)
  end

  defp respond([verb | words], nodes) do
    if words == ["leader"],
      do: Nodes.kill_leader(nodes),
      else: apply(Nodes, String.to_atom(verb), [nodes | Enum.map(words, &String.to_integer/1)])

    if Nodes.leader(nodes), do: "a leader", else: "no leader"
  end

  defp text({:ok, %Job{} = job}), do: job.outcome
  defp text({:ok, made}), do: "#{made.new} new, #{made.exists} exist"
  defp text({:error, error}), do: tap(error.reason, fn _ -> Process.put(:unknown, error.job) end)
  defp text(other), do: other
end
