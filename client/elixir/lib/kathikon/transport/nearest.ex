defmodule Kathikon.Nearest do
  @moduledoc false
  # Latency-based node selection. While a client is in use, it times its nodes in the background, and
  # moves to a node that is twice as near. Clients that are equally far from all nodes stay spread
  # over them.
  alias Kathikon.{Client, HTTP, Leader, Nodes}

  # A program that uses its client for less time sends no probes.
  @first_ms 1000
  # The interval quadruples up to this time, because a survey can fail while a program starts.
  @every_ms 60_000
  # A busy node can seem distant, so this many surveys must confirm the current node.
  @confirmations 3
  # After that, only one interval in so many has a survey.
  @stride 10
  # No node can be noticeably nearer than this.
  @near_us 500
  # The probes for each node. The first one also connects.
  @probes 3
  @probe_timeout_ms 2000

  # Starts a survey if one is due. `node` is the home.
  @spec note_success(Client.t(), map(), integer()) :: term()
  def note_success(%{nodes: nodes} = client, node, now) do
    {due, ms} = Nodes.get({:survey, nodes}) || tap({now + @first_ms, @first_ms}, &Nodes.put({:survey, nodes}, &1))

    if now >= due do
      ms = min(4 * ms, @every_ms)
      Nodes.put({:survey, nodes}, {now + ms, ms})
      {previous, count} = Nodes.get({:streak, nodes}) || {node, 0}
      streak = if previous == node, do: count + 1, else: 1
      Nodes.put({:streak, nodes}, {node, streak})
      if streak <= @confirmations or rem(streak, @stride) == @confirmations, do: spawn(fn -> survey(client, node) end)
    end
  end

  defp survey(%{nodes: nodes} = client, current) do
    with own when own != nil and own >= @near_us <- time(client, current),
         times = for(node <- Nodes.others(nodes, current), us = time(client, node), do: {us, node}),
         [{best, nearest} | _] when 2 * best < own <- Enum.sort(times),
         # This VM may have been busy during the first measurement.
         true <- 2 * best < (time(client, current) || own),
         do: Nodes.move(nodes, current, nearest)
  end

  # Looks for another node that invites the client. One search runs at a time, so that a late result cannot
  # restore a forgotten leader.
  @spec search_leader(Client.t(), map()) :: term()
  def search_leader(client, home), do: if(Nodes.put_new({:searching, client.nodes}, true), do: search(client, home))

  defp search(%{nodes: nodes} = client, home) do
    with {node, us} <- Enum.find_value(Nodes.others(nodes, home), &if(us = time(client, &1, true), do: {&1, us})),
         do: Leader.found(nodes, node, us, home, time(client, home) || us)
  after
    Nodes.delete({:searching, nodes})
  end

  # Returns whether a response's headers invite busy clients.
  @spec invites?(map()) :: boolean()
  def invites?(headers), do: headers["kathikon-direct"] == "true"

  # Returns a node's shortest response time in microseconds, or nil if the node is not ready, or if it must invite
  # the client and does not.
  defp time(client, node, must_invite \\ false) do
    headers = if cluster = Nodes.get({:cluster, client.nodes}), do: [{"Kathikon-Cluster", cluster}], else: []

    Enum.reduce_while(1..@probes, nil, fn number, best ->
      headers = if number == @probes, do: [{"Connection", "close"} | headers], else: headers

      case :timer.tc(fn -> HTTP.request(client, node, ["GET", "/readyz", headers, ""], [], @probe_timeout_ms) end) do
        {us, {:ok, 200, _, got, _}} ->
          if must_invite and not invites?(got), do: {:halt, nil}, else: {:cont, min(us, best || us)}

        _ ->
          {:halt, not_ready(client)}
      end
    end)
  rescue
    # The client's own requests report an error such as an unreadable certificate.
    Kathikon.Error -> not_ready(client)
  end

  defp not_ready(client) do
    Nodes.delete({:streak, client.nodes})
    nil
  end
end
