defmodule Kathikon.Pool do
  @moduledoc false
  # A pool of idle connections. A process owns a connection while using it, so the connection closes
  # if that process is killed.
  use GenServer

  @idle_max 32

  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  # Returns an idle {module, socket} for the destination, or nil if there is none.
  def take(home), do: GenServer.call(__MODULE__, {:take, home}, :infinity)

  def put(home, {kind, socket} = link) do
    given = kind.controlling_process(socket, Process.whereis(__MODULE__))
    if given == :ok, do: GenServer.cast(__MODULE__, {:put, home, link})
  end

  @impl true
  def init(_), do: {:ok, %{}}

  @impl true
  def handle_call({:take, home}, {caller, _}, idle) do
    case idle do
      %{^home => [{kind, socket} = link | rest]} ->
        link = if kind.controlling_process(socket, caller) == :ok, do: link
        {:reply, link, %{idle | home => rest}}

      _ ->
        {:reply, nil, idle}
    end
  end

  @impl true
  def handle_cast({:put, home, {kind, socket} = link}, idle) do
    links = Map.get(idle, home, [])
    full = length(links) == @idle_max
    if full, do: kind.close(socket)
    {:noreply, if(full, do: idle, else: Map.put(idle, home, [link | links]))}
  end
end
