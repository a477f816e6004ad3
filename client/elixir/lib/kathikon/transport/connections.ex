defmodule Kathikon.Connections do
  @moduledoc false
  # A pool of keep-alive connections. Each socket belongs to an owner process, which opens the socket
  # and then only keeps it alive. So a caller can abandon a connection without blocking, even while
  # it is being opened. If a process dies while it uses a connection, the pool closes the connection.
  use GenServer
  import Kathikon.Transport, only: [now: 0]

  @type conn() :: {:gen_tcp | :ssl, socket :: term(), owner :: pid(), :inet.ip_address()}

  # The most idle connections for each destination.
  @idle_max 256

  @spec start_link(term()) :: GenServer.on_start()
  def start_link(_), do: GenServer.start_link(__MODULE__, nil, name: __MODULE__)

  # Returns the destination's most recently used idle connection, or nil if none was used within `idle_ms`.
  @spec take(term(), pos_integer()) :: conn() | nil
  def take(destination, idle_ms), do: GenServer.call(__MODULE__, {:take, destination, now() - idle_ms}, :infinity)

  @spec put(term(), conn()) :: :ok
  def put(destination, conn), do: GenServer.cast(__MODULE__, {:put, destination, conn})

  # Closes the destination's idle connections.
  @spec clear(term()) :: :ok
  def clear(destination), do: GenServer.cast(__MODULE__, {:clear, destination})

  @spec close(conn() | pid()) :: true
  def close({_, _, owner, _}), do: close(owner)
  def close(owner), do: Process.exit(owner, :shutdown)

  # Calls `connect` in a new owner process, and returns that process with a reference. The caller
  # receives either {reference, result} or the owner's :DOWN message.
  @spec open((() -> term())) :: {pid(), reference()}
  def open(connect) do
    caller = self()

    owner =
      spawn(fn ->
        :ok = GenServer.call(__MODULE__, {:lend, caller}, :infinity)
        result = connect.()
        receive do: ({:reply_to, reference} -> send(reference, {reference, result}))
        :erlang.hibernate(:timer, :sleep, [:infinity])
      end)

    reference = :erlang.monitor(:process, owner, alias: :reply_demonitor)
    send(owner, {:reply_to, reference})
    {owner, reference}
  end

  # `lent` maps the owner of each connection in use to the monitor of its user.
  @impl true
  def init(_) do
    Process.flag(:trap_exit, true)
    {:ok, %{idle: %{}, lent: %{}}}
  end

  @impl true
  def handle_call({:take, destination, oldest}, {caller, _}, s) do
    case s.idle do
      %{^destination => [{{_, _, owner, _} = conn, used_at} | rest]} when used_at >= oldest ->
        {:reply, conn, lend(put_in(s.idle[destination], rest), owner, caller)}

      _ ->
        {:reply, nil, close_idle(s, destination)}
    end
  end

  def handle_call({:lend, caller}, {owner, _}, s) do
    Process.link(owner)
    {:reply, :ok, lend(s, owner, caller)}
  end

  @impl true
  def handle_cast({:put, destination, {_, _, owner, _} = conn}, s) do
    {conns, excess} = Enum.split([{conn, now()} | Map.get(s.idle, destination, [])], @idle_max)
    Enum.each(excess, &close(elem(&1, 0)))
    {:noreply, end_loan(put_in(s.idle[destination], conns), owner)}
  end

  def handle_cast({:clear, destination}, s), do: {:noreply, close_idle(s, destination)}

  @impl true
  def handle_info({:EXIT, owner, _}, s), do: {:noreply, end_loan(s, owner)}

  def handle_info({{:user_of, owner}, _, :process, _, _}, s) do
    close(owner)
    {:noreply, end_loan(s, owner)}
  end

  defp close_idle(s, destination) do
    {conns, idle} = Map.pop(s.idle, destination, [])
    Enum.each(conns, &close(elem(&1, 0)))
    %{s | idle: idle}
  end

  defp lend(s, owner, user), do: put_in(s.lent[owner], :erlang.monitor(:process, user, tag: {:user_of, owner}))

  defp end_loan(s, owner) do
    {monitor, lent} = Map.pop(s.lent, owner)
    if monitor, do: Process.demonitor(monitor, [:flush])
    %{s | lent: lent}
  end
end
