# Runs the given test files with a shared private node, which exits with this program.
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

{:ok, _} = Application.ensure_all_started(:kathikon)
{:ok, _} = Registry.start_link(keys: :duplicate, name: Logs)
Logger.configure(level: :warning)
for handler <- :logger.get_handler_ids(), do: :logger.remove_handler(handler)
:ok = :logger.add_handler(:tests, Logs, %{})
Kathikon.Testing.node()
hang_ms = 60_000 * String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))
ExUnit.start(autorun: false, seed: 1, timeout: 2 * hang_ms, assert_receive_timeout: hang_ms)
for file <- System.argv(), do: Code.require_file(file)
%{failures: failures} = ExUnit.run()
exit({:shutdown, min(failures, 1)})
