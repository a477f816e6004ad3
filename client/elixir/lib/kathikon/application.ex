defmodule Kathikon.Application do
  @moduledoc false
  use Application
  require Logger
  alias Kathikon.{Checkpoint, Client, Coalescer, Nodes, Options, Pool, Spool, Watchdog}

  @impl true
  def start(_, _) do
    known = [:test_cluster | Client.option_names()]

    for {name, _} <- Application.get_all_env(:kathikon), name not in known do
      Logger.warning("kathikon: " <> Options.unknown(name, known, "a setting of `config :kathikon`"))
    end

    Nodes.create()
    # The id must not be zero.
    Nodes.put({:process}, Base.encode16(<<:crypto.strong_rand_bytes(8)::bits-63, 1::1>>, case: :lower))
    children = [Pool, Coalescer, Spool, {Registry, keys: :unique, name: Checkpoint}, Watchdog]
    Supervisor.start_link(children, strategy: :one_for_one, name: Kathikon.Supervisor)
  end
end
