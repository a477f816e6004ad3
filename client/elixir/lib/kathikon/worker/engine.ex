defmodule Kathikon.Coordinator do
  @moduledoc false
  # The process of a worker. It starts an engine for each pool, keeps the health file, and stops all
  # engines in parallel as soon as one of them stops. A supervisor would stop them one at a time.
  use GenServer
  alias Kathikon.{Engine, HealthFile}

  def start_link(settings), do: GenServer.start_link(__MODULE__, settings)

  @impl true
  def init(settings) do
    Process.flag(:trap_exit, true)
    {own, shared} = Keyword.split(settings, [:pools, :health_file])
    shared = [servers: :ets.new(:servers, [:public])] ++ shared
    health = HealthFile.new(own[:health_file])
    {:ok, %{health: health, engines: Enum.map(own[:pools], &start_engine(&1 ++ shared))}}
  end

  defp start_engine(settings) do
    {:ok, engine} = Engine.start_link(settings)
    engine
  end

  @impl true
  def handle_info(:opened, s), do: {:noreply, %{s | health: HealthFile.start(s.health)}}
  def handle_info(:touch, s), do: {:noreply, %{s | health: HealthFile.touch(s.health)}}
  def handle_info({:stopping, reason}, s), do: {:stop, reason, s}

  def handle_info({:EXIT, pid, reason}, s),
    do: if(pid in s.engines, do: {:stop, reason, %{s | engines: s.engines -- [pid]}}, else: {:noreply, s})

  def handle_info(:quiet, s) do
    for engine <- s.engines, do: send(engine, :quiet)
    {:noreply, s}
  end

  def handle_info(_, s), do: {:noreply, s}

  @impl true
  def terminate(_, s) do
    for engine <- s.engines, do: Process.exit(engine, :shutdown)
    s.engines |> Enum.reduce(s.health, &await_exit/2) |> HealthFile.remove()
  end

  defp await_exit(engine, health) do
    receive do
      {:EXIT, ^engine, _} -> health
      :touch -> await_exit(engine, HealthFile.touch(health))
    end
  end
end
