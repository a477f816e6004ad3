defmodule Kathikon.Pool do
  @moduledoc false
  # A pool of idle connections. A process owns a connection while using it, so the connection closes
  # if that process is killed.
  use GenServer

  @idle_max 32

  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  # Returns an idle {module, socket} for the destination, or nil if there is none.
  def take(destination), do: GenServer.call(__MODULE__, {:take, destination}, :infinity)

  def put(destination, {kind, socket} = conn) do
    given = kind.controlling_process(socket, Process.whereis(__MODULE__))
    if given == :ok, do: GenServer.cast(__MODULE__, {:put, destination, conn})
  end

  @impl true
  def init(_), do: {:ok, %{}}

  @impl true
  def handle_call({:take, destination}, {caller, _}, idle) do
    case idle do
      %{^destination => [{kind, socket} = conn | rest]} ->
        conn = if kind.controlling_process(socket, caller) == :ok, do: conn
        {:reply, conn, %{idle | destination => rest}}

      _ ->
        {:reply, nil, idle}
    end
  end

  @impl true
  def handle_cast({:put, destination, {kind, socket} = conn}, idle) do
    conns = Map.get(idle, destination, [])
    full = length(conns) == @idle_max
    if full, do: kind.close(socket)
    {:noreply, if(full, do: idle, else: Map.put(idle, destination, [conn | conns]))}
  end
end
