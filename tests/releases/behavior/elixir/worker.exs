# The Elixir program for ../driver.py. With the argument "spool", the producer also uses a spool.
defmodule Program do
  # Earlier releases lack some of the functions.
  @compile {:no_warn_undefined, Kathikon}

  # Records an effect, and returns whether it has happened for the first time.
  defp note(name, effect) do
    File.write!("effects/#{name}", effect <> "\n", [:append, :raw])
    "effects/#{name}" |> File.read!() |> String.split("\n") |> Enum.count(&(&1 == effect)) == 1
  end

  def perform(job) do
    Process.flag(:trap_exit, true)
    first? = note(job.id, "run")
    act(job.args["use"], job, "charge")
    if first?, do: finish(job.args["end"], job), else: :ok
  end

  defp act("no step", _, _), do: nil
  defp act("step", job, name), do: step(job, name, 1)
  defp act("large step", job, name), do: step(job, name, 40_000)

  defp act("handled large step", job, name) do
    act("large step", job, name)
  rescue
    Kathikon.Error -> note(job.id, "handled")
  end

  defp act("checkpoint", job, name) do
    if Kathikon.load_checkpoint(job) != name do
      note(job.id, name)
      Kathikon.save_checkpoint(job, name)
    end
  end

  defp step(job, name, size) do
    Kathikon.step(job, name, fn ->
      note(job.id, name)
      String.duplicate("x", size)
    end)
  end

  defp finish("succeed", _), do: :ok
  defp finish("fail", _), do: {:error, "the handler failed"}
  defp finish("bare error", _), do: :error
  defp finish("raise", _), do: raise("the handler raised")
  defp finish("snooze", _), do: {:sleep, 0.001}
  defp finish("snooze tuple", _), do: {:snooze, 0.001}
  defp finish("discard", _), do: :discard
  defp finish("large result", _), do: {:ok, String.duplicate("x", 70_000)}

  defp finish(reaction, job) do
    note(job.id, "wait")
    wait(reaction, job)
  end

  defp wait(reaction, job) do
    receive do
      {:EXIT, _, reason} when reason != :normal ->
        note(job.id, "stopped")
        if reaction == "clean up", do: act(job.args["use"], job, "refund")
        if reaction == "return", do: :ok, else: exit(reason)
    after
      250 -> if reaction == "finish offline" and File.exists?("offline"), do: :ok, else: wait(reaction, job)
    end
  end

  def transaction(job, perform) do
    {hook, first?} = {"#{job.queue}", note(job.id, "begin")}
    result = roll_back_on_exception(job, perform)
    result = if first? and hook == "failing-commit", do: {:error, "the commit failed"}, else: result
    commits? = result == :ok or match?({:ok, _}, result)
    note(job.id, if(commits?, do: "commit", else: "rollback"))

    cond do
      hook == "retrying" and first? and not commits? -> transaction(job, perform)
      hook == "swallowing" -> :ok
      true -> result
    end
  end

  defp roll_back_on_exception(job, perform) do
    perform.()
  catch
    kind, error ->
      note(job.id, "rollback")
      :erlang.raise(kind, error, __STACKTRACE__)
  end

  def produce do
    for _ <- 1..20, do: note("serial", enqueue([]))

    for route <- ["direct" | System.argv()], priority <- [2, "2", 70_000] do
      options = if route == "spool", do: [url: System.get_env("CLOSED_URL"), spool: "spool", timeout: 0.1], else: []
      result = enqueue(priority: priority, client: Kathikon.Client.new(options))
      note("enqueues", "#{route}, priority #{inspect(priority)}: #{result}")
    end

    note("produced", "all")
  end

  defp enqueue(options) do
    case Kathikon.insert(:unserved, %{}, options) do
      {:ok, job} -> job.id
      {:error, %{reason: :invalid}} -> "rejected"
    end
  end

  def second_client, do: Kathikon.Client.new(url: System.get_env("SECOND_URL"))
end

remote = if System.get_env("SECOND_URL"), do: [remote: [queue: :remote, client: &Program.second_client/0]], else: []
tasks = [work: [], limited: [time_limit: String.to_integer(System.get_env("TIME_LIMIT"))]] ++ remote

for {name, options} <- tasks do
  defmodule name do
    use Kathikon.Worker, options
    defdelegate perform(job), to: Program
  end
end

{:ok, _} = Application.ensure_all_started(:kathikon)
Program.produce()
common = [workers: Keyword.keys(tasks), concurrency: 16, grace: 3]
hooks = String.split(System.get_env("HOOKS"))
if hooks != [], do: spawn_link(Kathikon, :run, [[queues: hooks, around: &Program.transaction/2] ++ common])
Kathikon.run([queues: ~w(plain listed remote)] ++ common)
# The VM exits once both workers have shut down.
Process.sleep(:infinity)
