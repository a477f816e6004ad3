defmodule Kathikon.Application do
  @moduledoc false
  use Application
  alias Kathikon.{Checkpoint, Client, Coalescer, Connections, Nodes, Options, Spool, SpoolOrder, Waits, Watchdog}

  @impl true
  def start(_, _) do
    Options.validate!(Application.get_all_env(:kathikon), [:test_cluster | Client.option_names()])
    Nodes.create()
    # The id must not be zero.
    Nodes.put({:process}, Base.encode16(<<:crypto.strong_rand_bytes(8)::bits-63, 1::1>>, case: :lower))
    registries = for name <- [Checkpoint, Waits], do: {Registry, keys: :unique, name: name}
    children = [Connections, Coalescer, Spool, SpoolOrder] ++ registries ++ [Watchdog]
    Supervisor.start_link(children, strategy: :one_for_one, name: Kathikon.Supervisor)
  end
end
