defmodule Kathikon.Silence do
  @moduledoc false
  # Failure detection for a node that neither responds nor closes its connections. While a request
  # waits, health checks go to its node and then to the other nodes. The request moves only if
  # another node responds and its own node does not. The request itself is not hedged, because a
  # duplicate would turn the outcome `new` into `exists`, and add load to a slow cluster.
  alias Kathikon.{Client, HTTP, Nodes}
  import Kathikon.Transport, only: [now: 0]

  # How long a node may be silent before it gets a health check, without and with a long poll.
  @patience_ms 250
  @poll_patience_ms 1000
  # The delay before each further node gets a health check.
  @stagger_ms 250
  # How often a request looks for the results of the health checks.
  @check_ms 20
  @probe_timeout_ms 2000

  # - since: when the node was last known to be alive
  # - widened_at: nil at first, :next once the request's node has been probed, and then the time at
  #   which the first other node was probed
  # - due: when check/1 must be called next
  defstruct [:client, :node, :patience_ms, :since, :widened_at, :due]
  @type t() :: %__MODULE__{}

  # Returns the detector for a request that starts now, or nil if there is no other node.
  @spec watch(Client.t(), map(), boolean()) :: t() | nil
  def watch(%{nodes: [_]}, _, _), do: nil

  def watch(client, node, long_poll) do
    patience_ms = if long_poll, do: @poll_patience_ms, else: @patience_ms
    alive(%__MODULE__{client: client, node: node, patience_ms: patience_ms}, now())
  end

  # Returns {:wait, detector}, or {:leave, node} with a node that responds.
  @spec check(t()) :: {:wait, t()} | {:leave, map()}
  def check(s) do
    heard = Nodes.get({:heard, s.node}) || s.since

    cond do
      heard > s.since ->
        {:wait, alive(s, heard)}

      s.widened_at == nil ->
        probe(s.client, s.node)
        {:wait, %{s | widened_at: :next, due: now() + @stagger_ms}}

      true ->
        search(if s.widened_at == :next, do: %{s | widened_at: now()}, else: s)
    end
  end

  defp alive(s, time), do: %{s | since: time, widened_at: nil, due: time + s.patience_ms}

  defp search(s) do
    others = Nodes.others(s.client.nodes, s.node)

    # A response to an earlier request proves nothing, because all nodes may be equally slow.
    if found = Enum.find(others, &((Nodes.get({:passed, &1}) || s.since) >= s.widened_at)) do
      {:leave, found}
    else
      for node <- [s.node | Enum.take(others, 1 + div(now() - s.widened_at, @stagger_ms))], do: probe(s.client, node)
      {:wait, %{s | due: now() + @check_ms}}
    end
  end

  # Starts a health check unless one is in flight. Kathikon.HTTP records the time of the response.
  defp probe(client, node) do
    spawn(fn ->
      if Nodes.put_new({:probe, node}, true) do
        try do
          sent = now()

          case HTTP.request(client, node, ["GET", "/healthz", [], ""], [], @probe_timeout_ms) do
            {:error, _, _} -> Process.sleep(@stagger_ms)
            _ -> Nodes.put({:passed, node}, sent)
          end
        after
          Nodes.delete({:probe, node})
        end
      end
    end)
  end
end
