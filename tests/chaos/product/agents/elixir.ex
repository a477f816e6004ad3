# The producer and worker that use the Elixir package.
defmodule :task do
  use Kathikon.Worker

  @impl true
  def perform(%{args: args} = job) do
    checksum = Base.encode16(:erlang.md5(args["data"]), case: :lower)
    run = %{job: job.id, result: Base.encode16(:rand.bytes(16)), checksum: checksum}
    run = if args["step"], do: step(job, run), else: run
    run = if args["upstream"], do: Map.put(run, :upstream, upstream(job)), else: run
    File.write!(System.fetch_env!("JOURNAL"), [Kathikon.JSON.encode!(run), "\n"], [:append])

    if run[:error] || job.attempts < args["failures"] || !File.exists?(args["needs"]),
      do: {:error, run[:error] || "planned failure"},
      else: {:ok, run.result}
  end

  defp step(job, run) do
    {:ok, saved} = Kathikon.step(job, "charge", fn -> run.result end)
    Map.put(run, :step, saved)
  rescue
    error in Kathikon.Error -> Map.put(run, :error, to_string(error.reason))
  end

  defp upstream(job) do
    Enum.map(Kathikon.before(job), &[&1.id, &1.result])
  rescue
    error in Kathikon.Error -> if error.reason == :gone, do: nil, else: reraise(error, __STACKTRACE__)
  end
end

defmodule :timed do
  use Kathikon.Worker

  @impl true
  def perform(%{args: args} = job) do
    note(job, "starts")
    tick(job, args["ticks"])
    note(job, if(args["crashes"], do: "crashes", else: "returns"))
    if args["crashes"], do: :erlang.halt(137, flush: false), else: :ok
  end

  defp tick(job, left) do
    if left > 0 or File.exists?(job.args["hold"], [:raw]) do
      Process.sleep(200)
      note(job, "runs")
      tick(job, left - 1)
    end
  end

  defp note(job, event) do
    line = "#{job.id} #{job.lease.token} #{event} #{System.os_time(:millisecond)}\n"
    File.write!(System.fetch_env!("JOURNAL"), line, [:append, :raw])
  end
end

defmodule Handlers do
  def main do
    {:ok, _} = Application.ensure_all_started(:kathikon)
    Logger.configure_backend(:console, device: :standard_error)
    queues = String.split(System.fetch_env!("QUEUES"), ",")
    if System.get_env("SLOTS"), do: join_fleet(queues), else: serve(queues)
  end

  defp join_fleet(queues) do
    [slots, prefetch] = for name <- ~w(SLOTS PREFETCH), do: String.to_integer(System.fetch_env!(name))
    concurrency = if System.fetch_env!("POOLS") == "", do: slots, else: Enum.map(queues, &{&1, slots})
    Kathikon.run(workers: [:timed], queues: queues, concurrency: concurrency, prefetch: prefetch, grace: 3)
  end

  defp serve(queues) do
    {:ok, _} = Supervisor.start_link([{Kathikon, workers: [:task], queues: queues}], strategy: :one_for_one)

    for line <- IO.stream(:stdio, :line) do
      {:ok, rows} = Kathikon.JSON.decode(line)
      jobs = for row <- rows, do: Kathikon.Job.build(:task, row["args"], Enum.map(row["options"], &option/1))
      IO.puts(jobs |> enqueue() |> outcome())
    end
  end

  defp option({"group_rate", [count, period]}), do: {:group_rate, {count, period}}
  defp option({name, value}) when name in ~w(if_failed unique_until), do: {String.to_atom(name), String.to_atom(value)}
  defp option({name, value}), do: {String.to_atom(name), value}

  defp enqueue([job]), do: Kathikon.insert(job)
  defp enqueue(jobs), do: Kathikon.insert_all(jobs)

  defp outcome({:ok, result}), do: Map.get(result, :outcome, :stored)
  defp outcome({:error, %{reason: reason}}) when reason in [:full, :unavailable, :unknown], do: reason
  defp outcome({:error, error}), do: inspect(Exception.message(error))
end
