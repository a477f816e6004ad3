defmodule Kathikon.Application do
  @moduledoc false
  use Application

  @impl true
  def start(_, _),
    do: Supervisor.start_link([Kathikon.Pool, Kathikon.Watchdog], strategy: :one_for_one, name: Kathikon.Supervisor)
end
