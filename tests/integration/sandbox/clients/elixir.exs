# The Elixir client of test_clients.py.
defmodule :mail do
  use Kathikon.Worker
  @impl true
  def perform(_job), do: IO.puts("ran")
end

[queue] = System.argv()
Logger.configure(level: :none)
{:ok, _} = Application.ensure_all_started(:kathikon)

for _ <- IO.stream(:stdio, :line) do
  {:ok, _} = Kathikon.insert(:mail, %{}, queue: queue)
  IO.puts("enqueued")
end

Kathikon.run(workers: [:mail], queues: [queue])
