defmodule Kathikon.Testing.Nodes do
  @moduledoc """
  The nodes of a temporary cluster from `Kathikon.Testing.cluster/2`. They are numbered from 1 to 3,
  and the field `url` lists their addresses. The other fields are internal.

  Each function returns once the cluster has a leader again, unless a majority is down, and raises
  `Kathikon.Error` on failure.
  """
  @behaviour GenServer
  alias Kathikon.{Client, Error, JSON, Sandbox, Text}

  # A separate process owns the port of `kathikon sandbox`, so that any process can send commands.
  defstruct [:url, :owner]
  @type t() :: %__MODULE__{url: String.t(), owner: pid()}

  @doc "Returns the leader's number, or `nil` if a majority is down."
  @spec leader(t()) :: 1..3 | nil
  def leader(nodes), do: request!(nodes, "status")["leader"]

  @doc "Kills the leader with SIGKILL."
  @spec kill_leader(t()) :: :ok
  def kill_leader(nodes), do: change(nodes, "kill leader")

  @doc "Kills one node or all nodes with SIGKILL."
  @spec kill(t(), 1..3 | :all) :: :ok
  def kill(nodes, node \\ :all), do: change(nodes, "kill #{node}")

  @doc "Shuts down one node or all nodes gracefully."
  @spec stop(t(), 1..3 | :all) :: :ok
  def stop(nodes, node \\ :all), do: change(nodes, "stop #{node}")

  @doc "Restarts one node, or all nodes that are down, with their data."
  @spec start(t(), 1..3 | :all) :: :ok
  def start(nodes, node \\ :all), do: change(nodes, "start #{node}")

  @doc false
  @spec open(String.t(), (t() -> result)) :: result when result: term()
  def open(settings, function) do
    {:ok, owner} = GenServer.start_link(__MODULE__, {program!(), settings})

    try do
      {port, line} = GenServer.call(owner, :startup, :infinity)
      url = decode!(line)["url"]
      Sandbox.add_nodes(Client.new(url: url).nodes, port)
      function.(%__MODULE__{url: url, owner: owner})
    after
      GenServer.call(owner, "quit", :infinity)
      Process.unlink(owner)
      GenServer.stop(owner)
    end
  end

  defp program! do
    beside = String.replace(Text.variable!("KATHIKOND") || "", ~r{[^/]*$}, "kathikon", global: false)

    if(beside =~ "/" and File.regular?(beside), do: beside, else: System.find_executable("kathikon")) ||
      raise Error.new(:unavailable, "the program kathikon is neither next to $KATHIKOND nor on the PATH")
  end

  defp change(nodes, command) do
    request!(nodes, command)
    :ok
  end

  defp request!(nodes, command), do: decode!(GenServer.call(nodes.owner, command, :infinity))

  defp decode!(line) do
    {:ok, status} = JSON.decode(line)
    if status["error"], do: raise(Error.new(:unavailable, "kathikon sandbox: #{status["error"]}")), else: status
  end

  @impl true
  def init({program, settings}) do
    # A write to a command that has exited would otherwise kill the test.
    Process.flag(:trap_exit, true)
    options = [:binary, line: 65_536, args: ["sandbox", "--json", "--settings", settings]]
    port = Port.open({:spawn_executable, program}, options)
    {:ok, {port, response(port)}}
  end

  @impl true
  def handle_call(:startup, _, startup), do: {:reply, startup, startup}

  def handle_call(command, _, {port, _} = startup) do
    send(port, {self(), {:command, [command, ?\n]}})
    {:reply, response(port), startup}
  end

  @impl true
  def handle_info(_, startup), do: {:noreply, startup}

  defp response(port) do
    monitor = Port.monitor(port)

    receive do
      {^port, {:data, {:eol, line}}} -> tap(line, fn _ -> Port.demonitor(monitor, [:flush]) end)
      {:DOWN, ^monitor, _, _, _} -> ~s({"error": "the command has exited"})
    end
  end
end
