defmodule Kathikon.Sandbox do
  @moduledoc false
  # Test isolation. Under `mix test`, requests reach only the nodes that Kathikon.Testing started and
  # those that the program names with `url:`. The environment's cluster and the default are blocked.
  alias Kathikon.{Client, Error}

  @compile {:no_warn_undefined, Mix}
  @nodes {__MODULE__, :nodes}
  @isolated "tests cannot reach a real cluster. Use Kathikon.Testing.recorded/1, drain/1 or node/0, pass `url:`, " <>
              "or set `config :kathikon, test_cluster: true` if the environment's cluster is for tests"

  # Returns whether the program runs in Mix's test environment and has no cluster for tests.
  @spec active?() :: boolean()
  def active? do
    function_exported?(Mix, :env, 0) and Application.get_env(:kathikon, :test_cluster) != true and
      (Mix.env() == :test or match?(["test" | _], System.argv()))
  catch
    # A release can contain Mix without running it.
    _, _ -> false
  end

  # Registers the nodes of a test cluster, which runs for as long as the port is open.
  @spec add_nodes([map()], port()) :: :ok
  def add_nodes(nodes, port) do
    :global.trans({@nodes, self()}, fn -> :persistent_term.put(@nodes, [{nodes, port} | test_nodes()]) end, [node()])
  end

  defp test_nodes, do: :persistent_term.get(@nodes, [])

  # Returns the client to use instead of the given one, or an error if the client must not be used.
  # Once a test node has been started, clients created without `url:` use the newest running one.
  @spec route(Client.t()) :: {:ok, Client.t()} | {:error, Error.t()}
  def route(client) do
    started = test_nodes()
    running = for {nodes, port} <- started, Port.info(port, :id), do: nodes
    # The client of a task is part of the application, so its `url:` may lead to a real cluster.
    foreign = client.bound == true and not Enum.any?(started, fn {nodes, _} -> client.nodes -- nodes == [] end)
    redirect = client.turns or foreign

    cond do
      redirect and running != [] -> {:ok, %{client | nodes: hd(running), secret: nil, spool: nil}}
      redirect and started != [] -> {:error, Error.new(:unavailable, "the test node has stopped")}
      not active?() -> {:ok, client}
      client.explicit and not foreign -> {:ok, %{client | spool: nil}}
      true -> {:error, Error.new(:unavailable, @isolated)}
    end
  end
end
