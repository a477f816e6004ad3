defmodule Kathikon.Engine do
  @moduledoc false
  # The process of a worker. It starts the pools, keeps the health file, and stops all
  # pools in parallel as soon as one of them stops. A supervisor would stop them one at a time.
  use GenServer
  alias Kathikon.{Health, Pool}

  def start_link(settings), do: GenServer.start_link(__MODULE__, settings)

  @impl true
  def init(settings) do
    Process.flag(:trap_exit, true)
    {own, shared} = Keyword.split(settings, [:pools, :health_file])
    shared = [servers: :ets.new(:servers, [:public])] ++ shared
    health = Health.new(own[:health_file])
    {:ok, %{health: health, pools: Enum.map(own[:pools], &start_pool(&1 ++ shared))}}
  end

  defp start_pool(settings) do
    {:ok, pool} = Pool.start_link(settings)
    pool
  end

  @impl true
  def handle_info(:opened, s), do: {:noreply, %{s | health: Health.start(s.health)}}
  def handle_info(:touch, s), do: {:noreply, %{s | health: Health.touch(s.health)}}
  def handle_info({:stopping, reason}, s), do: {:stop, reason, s}

  def handle_info({:EXIT, pid, reason}, s),
    do: if(pid in s.pools, do: {:stop, reason, %{s | pools: s.pools -- [pid]}}, else: {:noreply, s})

  def handle_info(:quiet, s) do
    for pool <- s.pools, do: send(pool, :quiet)
    {:noreply, s}
  end

  def handle_info(_, s), do: {:noreply, s}

  @impl true
  def terminate(_, s) do
    for pool <- s.pools, do: Process.exit(pool, :shutdown)
    s.pools |> Enum.reduce(s.health, &await_exit/2) |> Health.remove()
  end

  defp await_exit(pool, health) do
    receive do
      {:EXIT, ^pool, _} -> health
      :touch -> await_exit(pool, Health.touch(health))
    end
  end
end
