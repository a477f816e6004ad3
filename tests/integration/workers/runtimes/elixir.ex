# The conformance handlers for the Elixir package, with one module per task.
limits = %{hang: 1, limited: String.to_integer(System.fetch_env!("LONG"))}
names = [:ok, :odd, :hang, :hog, :slow, :wait, :program, :limited, :crash]

for name <- names do
  defmodule name do
    use Kathikon.Worker, time_limit: limits[name]
    @impl true
    def perform(_), do: Handlers.perform(__MODULE__)
  end
end

defmodule Handlers do
  @names names

  def perform(:ok), do: {:ok, "ok"}
  def perform(:odd), do: {:discard, "no picture: caf" <> <<0xE9>>}
  def perform(:hang), do: Process.sleep(:infinity)
  # nothing that is written in Elixir can hold the interpreter
  def perform(:hog), do: Process.sleep(1000 * String.to_integer(System.fetch_env!("LONG")))
  def perform(:slow), do: with(:ok <- started(), do: until_go())
  def perform(:wait), do: with(:ok <- started(), do: Process.sleep(:infinity))
  def perform(:crash), do: program("sleep 600 & echo $! >$STARTED; kill -SEGV $$")
  def perform(_), do: program("echo $$ >$STARTED; exec sleep 600")

  defp started, do: File.write!(System.fetch_env!("STARTED"), System.pid())

  defp until_go do
    if File.exists?(System.fetch_env!("STARTED") <> ".go"),
      do: :ok,
      else: with(:ok <- Process.sleep(100), do: until_go())
  end

  defp program(script), do: {_, 0} = Kathikon.cmd("sh", ["-c", script])

  def main do
    [queue, grace] = Enum.map(~w(QUEUE GRACE), &System.fetch_env!/1)
    {:ok, _} = Application.ensure_all_started(:kathikon)
    options = [workers: @names, queues: [queue], concurrency: 2, grace: String.to_integer(grace)]
    if System.get_env("EMBEDDED"), do: embedded(options), else: Kathikon.run(options)
  end

  # a program with a worker in it: after SIGTERM it still has a request to answer
  defp embedded(options) do
    program = self()
    {:ok, supervisor} = Supervisor.start_link([{Kathikon, options}], strategy: :one_for_one)
    :gen_event.delete_handler(:erl_signal_server, :erl_signal_handler, [])
    {:ok, _} = System.trap_signal(:sigterm, fn -> with :sigterm <- send(program, :sigterm), do: :ok end)
    receive do: (:sigterm -> Process.sleep(1000))
    Supervisor.stop(supervisor)
    System.halt(7)
  end
end
