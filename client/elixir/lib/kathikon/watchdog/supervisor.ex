defmodule Kathikon.Watchdog do
  @moduledoc false
  # Reports the jobs of crashed workers as failed. The first worker starts a small watchdog VM,
  # whose stdin is a pipe from the main VM. When that pipe closes, the main VM has died.
  use GenServer
  require Logger
  alias Kathikon.{Client, Connections, Context, Error, HTTP, JSON, JSONDecoder, Nodes, Sandbox, Silence, Transport}

  # How long a worker waits for the watchdog VM to start.
  @start_ms 15_000
  # How long to retry the crash report. Without it, the attempts fail when their leases expire.
  @crash_report_ms 60_000
  # Jobs per request.
  @jobs_max 1000
  # Use one scheduler and ignore Ctrl-C.
  @flags ~w(+S 1:1 +SDcpu 1:1 +SDio 1 +A 1 +Bi -noinput -kernel logger_level none)
  # Preload the modules for a crash report. On a busy machine, leases could expire while they load.
  @preload [Client, Context, Error, HTTP, JSON, JSONDecoder, Sandbox, Transport, Access, Application, Enum] ++
             [List, Map, Process, Regex, String, String.Unicode, System, Task, Task.Supervised, URI] ++
             [Kathikon.Connector, Kathikon.Nearest, Kathikon.Text, Keyword, Silence, :timer, :gen_tcp, :inet_tcp, :json]

  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  # Sets what happens to the session's jobs if the caller dies: :fail, :release, or :nothing after a
  # graceful shutdown. Workers call this periodically, which also restarts a dead watchdog VM.
  def on_crash(client, session, what) do
    with {:ok, client} <- Sandbox.route(client),
         do: GenServer.cast(__MODULE__, {self(), {client, Nodes.get({:cluster, client.nodes}), session, what}})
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
    {:ok, %{port: nil, plans: %{}, output: "", warned: false, waiting: []}}
  end

  @impl true
  def handle_call(:ready, from, s) do
    if s.port == nil or s.output != "", do: {:reply, :ok, s}, else: {:noreply, %{s | waiting: [from | s.waiting]}}
  end

  @impl true
  def handle_cast({worker, plan}, s) do
    if not is_map_key(s.plans, worker), do: Process.monitor(worker)
    {:noreply, update_watchdog(%{s | port: s.port || open(), plans: Map.put(s.plans, worker, plan)})}
  end

  @impl true
  def handle_info({:DOWN, _, _, worker, _}, s) do
    {plan, plans} = Map.pop(s.plans, worker)
    spawn(fn -> clean_up(plan) end)
    {:noreply, update_watchdog(%{s | plans: plans})}
  end

  # The watchdog VM prints an empty line when it is ready. Any other output is an error message.
  def handle_info({port, {:data, text}}, %{port: port} = s),
    do: {:noreply, wake_waiters(%{s | output: s.output <> text})}

  def handle_info({:EXIT, port, reason}, %{port: port} = s) do
    text = "the watchdog VM exited; if the worker is killed, its jobs will wait until their leases expire"

    if not s.warned, do: Logger.warning("kathikon: #{text}. Reason: #{inspect(reason)} #{String.trim(s.output)}")
    {:noreply, wake_waiters(%{s | port: nil, output: "", warned: true})}
  end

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
    args = @flags ++ ["-boot", boot <> "/start_clean"] ++ variables ++ ["-s", "#{__MODULE__}", "main"]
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

  # ---- Code that runs in the watchdog VM ----

  def main do
    # Service managers signal every process, but the watchdog must outlive the workers.
    for signal <- [:sigterm, :sighup], do: :os.set_signal(signal, :ignore)
    Nodes.create()
    {:ok, _} = Connections.start_link(nil)
    port = Port.open({:fd, 0, 0}, [:in, :binary, :eof, packet: 4])
    {:ok, _} = Application.ensure_all_started(:ssl)
    :code.ensure_modules_loaded(@preload)
    IO.puts("")
    port |> listen([]) |> Enum.map(&Task.async(fn -> clean_up(&1) end)) |> Task.await_many(:infinity)
    System.halt()
  end

  defp listen(port, plans) do
    receive do
      {^port, {:data, plans}} -> listen(port, :erlang.binary_to_term(plans))
      {^port, :eof} -> plans
    end
  end

  defp clean_up({_, _, _, :nothing}), do: :ok

  defp clean_up({client, cluster, session_id, what}) do
    client = %{client | timeout: @crash_report_ms}
    session = "/v1/sessions/#{session_id}"
    Nodes.put_new({:cluster, client.nodes}, cluster)

    held =
      if what == :fail, do: Transport.call(client, "POST", session <> "/heartbeat", %{}), else: {:ok, %{"jobs" => []}}

    with {:ok, %{"jobs" => jobs}} <- held do
      for some <- Enum.chunk_every(jobs, @jobs_max) do
        died = for one <- some, do: %{id: one["id"], token: one["token"], reason: "the worker's process ended"}
        fail_all(client, died)
      end

      Transport.call(client, "DELETE", session)
    end
  end

  # Retries the rows that reached no leader, because closing the session would release their jobs.
  defp fail_all(client, rows) do
    with {:ok, %{"jobs" => results}} <- Transport.call(client, "POST", "/v1/jobs/fail", %{jobs: rows}) do
      open = for {row, %{"status" => status}} <- Enum.zip(rows, results), status in [503, 504], do: row
      Enum.take_while(open, &fail_one(client, &1))
    end
  end

  # Returns false if no node has responded in time.
  defp fail_one(client, row) do
    result = Transport.call(client, "POST", "/v1/jobs/#{row.id}/fail", Map.delete(row, :id))
    not match?({:error, %{status: 0}}, result)
  end
end
