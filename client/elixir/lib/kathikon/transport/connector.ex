defmodule Kathikon.Connector do
  @moduledoc false
  # Opens a connection to a node. The addresses of a host name share one timeout, and those that
  # failed are tried last. During a DNS outage, the name's last known addresses stay in use.
  alias Kathikon.{Client, Connections, Nodes, TLS}
  import Kathikon.Transport, only: [now: 0]

  # The most failed addresses that are remembered for each node.
  @failed_max 16
  # How long to wait for a DNS lookup before using the last known addresses.
  @lookup_patience_ms 100

  # Connects in the calling process, which becomes the socket's owner.
  @spec connect(Client.t(), map(), keyword(), non_neg_integer()) :: {:ok, Connections.conn()} | {:error, term()}
  def connect(client, node, options, ms) do
    {host, until} = {String.to_charlist(node.host), now() + ms}
    {kind, options} = if node.tls, do: {:ssl, options ++ TLS.options(client.tls, host)}, else: {:gen_tcp, options}

    open = fn address, ms ->
      with {:ok, socket} when kind == :ssl <- kind.connect(address, node.port, [family(address) | options], ms),
           do: TLS.check_name(socket, client.tls, host)
    end

    with {:ok, addresses} <- resolve(client, node, host),
         failed = Enum.reverse(Nodes.get({:failed, node}) || []),
         ordered = Enum.sort_by(addresses, fn address -> Enum.find_index(failed, &(&1 == address)) || -1 end),
         {:ok, socket, address} <- first_open(ordered, node, open, until),
         do: {:ok, {kind, socket, self(), address}}
  catch
    :exit, reason -> {:error, reason}
  end

  # Returns whether the host is a name that has several addresses, or that has not been resolved yet.
  @spec several_addresses?(map()) :: boolean()
  def several_addresses?(node) do
    case Nodes.get({:addresses, node}) do
      nil -> name?(node)
      addresses -> length(addresses) > 1
    end
  end

  # Records that one of the node's IP addresses does not serve requests.
  @spec put_failed(map(), :inet.ip_address()) :: true
  def put_failed(node, address) do
    failed = Enum.uniq([address | Nodes.get({:failed, node}) || []])
    Nodes.put({:failed, node}, Enum.take(failed, @failed_max))
  end

  # Records that another cluster responded on the connection, and returns whether the node's host
  # really leads there. The connection's address may be outdated, so a lookup must have returned it
  # again since it first named that cluster.
  @spec confirm_rejection(map(), Connections.conn(), String.t() | nil) :: boolean()
  def confirm_rejection(node, {_, _, _, address}, cluster) do
    Nodes.put({:rejections, node}, Map.put(rejections(node), address, cluster))
    not name?(node) or Nodes.get({:confirmed, node})[address] == cluster
  end

  defp rejections(node), do: Nodes.get({:rejections, node}) || %{}

  defp name?(node), do: match?({:error, _}, :inet.parse_address(String.to_charlist(node.host)))

  # An IP address bypasses the resolver, where it could wait behind hanging lookups. Another cluster may
  # have taken over the last known addresses, so only a client that knows its cluster's id gets them.
  defp resolve(client, node, host) do
    can_fall_back = Nodes.get({:cluster, client.nodes}) && Nodes.get({:addresses, node})

    case :inet.parse_address(host) do
      {:ok, address} -> {:ok, [address]}
      {:error, _} -> if can_fall_back, do: refresh(node, host), else: look_up(node, host)
    end
  end

  defp look_up(node, host) do
    found = with {:error, :nxdomain} <- :inet.getaddrs(host, :inet), do: :inet.getaddrs(host, :inet6)

    with {:ok, addresses} <- found do
      confirmed = Map.take(rejections(node), addresses)
      for key <- [:rejections, :confirmed], do: Nodes.put({key, node}, confirmed)
      Nodes.put({:addresses, node}, addresses)
      found
    end
  end

  # Repeats the lookup in another process, so that a slow lookup still benefits later connections.
  defp refresh(node, host) do
    {_, monitor} = spawn_monitor(fn -> look_up(node, host) end)

    receive do
      {:DOWN, ^monitor, _, _, _} -> true
    after
      @lookup_patience_ms -> Process.demonitor(monitor, [:flush])
    end

    {:ok, Nodes.get({:addresses, node})}
  end

  defp first_open([address | others], node, open, until) do
    case open.(address, max(div(until - now(), length(others) + 1), 1)) do
      {:ok, socket} ->
        {:ok, socket, address}

      error ->
        put_failed(node, address)
        if others == [], do: error, else: first_open(others, node, open, until)
    end
  end

  defp family(address), do: if(tuple_size(address) == 4, do: :inet, else: :inet6)
end
