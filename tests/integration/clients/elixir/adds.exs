# Enqueues jobs for another language and runs its own jobs, until FILE exists.
#
#   adds.exs OWN_QUEUE OTHER_QUEUE FILE
#
# Prints the number of enqueued jobs once all have completed correctly on their first attempt. Then keeps working until SIGTERM.
defmodule :add do
  use Kathikon.Worker
  @impl true
  def perform(%{args: %{"n" => n}}), do: {:ok, n + 1}
end

defmodule Adds do
  def produce(other, until, made \\ []) do
    if File.exists?(until) do
      for {id, n} <- made |> Enum.reverse() |> Enum.with_index() do
        {:ok, sum} = Kathikon.result(id)
        {:ok, %{attempts: 1, errors: []}} = Kathikon.fetch(id)
        ^sum = n + 1
      end

      IO.puts(length(made))
    else
      {:ok, %{id: id}} = Kathikon.insert(:add, %{n: length(made)}, queue: other)
      Process.sleep(10)
      produce(other, until, [id | made])
    end
  end
end

[mine, other, until] = System.argv()
# it writes to stdout
Logger.configure(level: :error)
{:ok, _} = Application.ensure_all_started(:kathikon)
spawn_link(fn -> Adds.produce(other, until) end)
Kathikon.run(workers: [:add], queues: [mine], concurrency: 8)
