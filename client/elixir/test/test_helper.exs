# Runs the tests with the node that make built, and without the caller's settings.
program = System.get_env("KATHIKOND") || Path.join(System.get_env("KTH_BUILD", "build/release"), "kathikond")
program = Path.expand(program, Path.expand("../../..", __DIR__))
File.regular?(program) or Mix.raise("#{program} does not exist: run make in the repository's root, or set KATHIKOND")
factor = String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))
for {"KATHIKON_" <> _ = name, _} <- System.get_env(), do: System.delete_env(name)
System.put_env(%{"KATHIKOND" => program, "KATHIKON_TIMEOUT" => "#{30 * factor}s"})
# Some tests start another VM, which needs the compiled package.
System.put_env("ERL_LIBS", Path.join(Mix.Project.build_path(), "lib"))

defmodule MyWorker do
  use Kathikon.Worker, queue: :examples
  @impl true
  def perform(job), do: {:ok, job.args}
end

# Replaces the telemetry package, and forwards its events to the waiting test.
defmodule :telemetry do
  def execute(event, measured, about) do
    if pid = Process.whereis(:listens), do: send(pid, {event, measured, about})
  end
end

# A logger handler that forwards messages to the tests that have subscribed.
defmodule Logs do
  def subscribe, do: Registry.register(Logs, :all, nil)

  def log(%{msg: {:string, text}}, _),
    do: for({pid, _} <- Registry.lookup(Logs, :all), do: send(pid, {:log, IO.chardata_to_string(text)}))

  def log(_, _), do: :ok

  # Waits for a message that contains the text.
  def await(text), do: receive(do: ({:log, line} -> line =~ text or await(text)))
end

{:ok, _} = Registry.start_link(keys: :duplicate, name: Logs)
Logger.configure(level: :warning)
for handler <- :logger.get_handler_ids(), do: :logger.remove_handler(handler)
:ok = :logger.add_handler(:tests, Logs, %{})

# The package turns the spool off under `mix test`, unless the tests have their own cluster.
Application.put_env(:kathikon, :test_cluster, true)

directory = Path.join(System.tmp_dir!(), "kathikon-tests-#{Kathikon.Job.new_id()}")
File.mkdir!(directory)
System.put_env("TMPDIR", directory)
System.at_exit(fn _ -> File.rm_rf(directory) end)

# Clients use the newest test node, so this one is a second cluster. Only its log has the port for the CLI.
url = Kathikon.Testing.node()
[log] = Path.wildcard("#{directory}/*/log")
[_, port] = Regex.run(~r/ event=ready .* port=(\d+)/, File.read!(log))
System.put_env(%{"SECOND_URL" => url, "SECOND_NODES" => "127.0.0.1:#{port}"})
Kathikon.Testing.node()
ExUnit.start(timeout: 120_000 * factor, assert_receive_timeout: 60_000 * factor)
