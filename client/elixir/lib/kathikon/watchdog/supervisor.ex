defmodule Kathikon.Watchdog do
  @moduledoc false
  # Starts the watchdog VM for the first worker, restarts it, and tells it the sessions of all workers.
  use GenServer
  require Logger
  alias Kathikon.{Nodes, Sandbox, WatchdogProcess}

  # How long a worker waits for the watchdog VM to start.
  @start_ms 15_000
  @restart_ms 10_000
  # Use one scheduler and ignore Ctrl-C.
  @flags ~w(+S 1:1 +SDcpu 1:1 +SDio 1 +A 1 +Bi -noinput -kernel logger_level none)

  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  # Sets what happens to the session's jobs if the caller dies: :fail, :release, or :nothing after a
  # graceful shutdown. The table keeps the plan for a restart of this server.
  def on_crash(client, session, what) do
    with {:ok, client} <- Sandbox.route(client) do
      plan = {client, Nodes.get({:cluster, client.nodes}), session, what}
      Nodes.put({:watched, self()}, plan)
      GenServer.cast(__MODULE__, {self(), plan})
    end
  end

  # Waits until the watchdog VM is listening or has failed to start. A worker must wait before it
  # claims, because its first job could crash the VM.
  def ready do
    GenServer.call(__MODULE__, :ready, @start_ms)
  catch
    :exit, _ -> :ok
  end

  @impl true
  def init(_) do
    Process.flag(:trap_exit, true)
    {:ok, Enum.reduce(Nodes.all(:watched), %{port: nil, plans: %{}, output: "", warned: false, waiting: []}, &watch/2)}
  end

  @impl true
  def handle_call(:ready, from, s) do
    if s.port == nil or s.output != "", do: {:reply, :ok, s}, else: {:noreply, %{s | waiting: [from | s.waiting]}}
  end

  @impl true
  def handle_cast(entry, s), do: {:noreply, watch(entry, s)}

  defp watch({worker, plan}, s) do
    if not is_map_key(s.plans, worker), do: Process.monitor(worker)
    update_watchdog(%{s | port: s.port || open(), plans: Map.put(s.plans, worker, plan)})
  end

  @impl true
  def handle_info({:DOWN, _, _, worker, _}, s) do
    {plan, plans} = Map.pop(s.plans, worker)
    Nodes.delete({:watched, worker})
    spawn(WatchdogProcess, :clean_up, [plan])
    {:noreply, update_watchdog(%{s | plans: plans})}
  end

  # The watchdog VM prints an empty line when it is ready. Any other output is an error message.
  def handle_info({port, {:data, text}}, %{port: port} = s),
    do: {:noreply, wake_waiters(%{s | output: s.output <> text})}

  def handle_info({:EXIT, port, reason}, %{port: port} = s) do
    text = "the watchdog VM exited; if the worker is killed, its jobs will wait until their leases expire"

    if not s.warned, do: Logger.warning("kathikon: #{text}. Reason: #{inspect(reason)} #{String.trim(s.output)}")
    Process.send_after(self(), :restart, @restart_ms)
    {:noreply, wake_waiters(%{s | port: nil, output: "", warned: true})}
  end

  def handle_info(:restart, %{port: nil} = s) when s.plans != %{}, do: {:noreply, update_watchdog(%{s | port: open()})}

  def handle_info(_, s), do: {:noreply, s}

  # The workers can outlive this process. Clear the watchdog's state before the port closes, so that
  # the watchdog does not report a crash.
  @impl true
  def terminate(_, s), do: update_watchdog(%{s | plans: %{}})

  defp wake_waiters(s) do
    for from <- s.waiting, do: GenServer.reply(from, :ok)
    %{s | waiting: []}
  end

  defp update_watchdog(s) do
    data = :erlang.term_to_binary(Map.values(s.plans))
    if is_port(s.port), do: send(s.port, {self(), {:command, [<<byte_size(data)::32>>, data]}})
    s
  end

  # Starts the watchdog VM and returns its port. A Mix release has its own boot files. The code
  # paths go in the environment, so that `pkill -f` with the application's name does not match the
  # watchdog.
  defp open do
    root = :code.root_dir()
    boot = with {:ok, [[boot] | _]} <- :init.get_argument(:boot), do: Path.dirname(boot), else: (_ -> "#{root}/bin")
    variables = for {:boot_var, data} <- :init.get_arguments(), arg <- [~c"-boot_var" | data], do: arg
    args = @flags ++ ["-boot", boot <> "/start_clean"] ++ variables ++ ["-s", "#{WatchdogProcess}", "main"]
    code = Enum.map_join([:elixir, :kathikon], ":", &Path.dirname(Application.app_dir(&1)))
    # Do not inherit the main VM's flags. Disable crash dumps, which could contain an access token.
    without = for name <- [~c"ERL_FLAGS", ~c"ERL_AFLAGS", ~c"ERL_ZFLAGS"], do: {name, false}
    env = [{~c"ERL_LIBS", to_charlist(code)}, {~c"ERL_CRASH_DUMP_SECONDS", ~c"0"} | without]
    program = "#{root}/erts-#{:erlang.system_info(:version)}/bin/erl"
    Port.open({:spawn_executable, program}, [:binary, :stderr_to_stdout, args: args, env: env])
  rescue
    # The executable is missing, or the system cannot create a process.
    error -> with {:EXIT, port, _} <- send(self(), {:EXIT, make_ref(), error}), do: port
  end
end
