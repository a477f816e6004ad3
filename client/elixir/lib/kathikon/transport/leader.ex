defmodule Kathikon.Leader do
  @moduledoc false
  # Decides when a busy client bypasses its home node, and uses the leader that invites it. This module does no I/O
  # and reads no clock. Its state is in Kathikon.Nodes, because all processes that use the same addresses share it.
  # client/README.md explains the rules.
  alias Kathikon.Nodes

  # A leaky bucket measures the client's load, so only more than 25 responses a second make it busy.
  @response_ms 40
  @busy_ms 1000
  @bucket_ms 3000
  # The pause between searches, which doubles up to the maximum.
  @pause_ms 1000
  @pause_ms_max 60_000
  # No node can be noticeably nearer than this.
  @near_us 500

  # Returns the node at which a call starts.
  @spec start([map()], map(), integer()) :: map()
  def start(nodes, home, now) do
    case Nodes.get({:leader, nodes}) do
      nil -> home
      {leader, ^home} -> if Nodes.get({:drained, nodes}) > now + @busy_ms, do: leader, else: home
      # The new home may be in a nearer zone.
      {leader, _} -> tap(home, fn _ -> leave(nodes, leader, now) end)
    end
  end

  # Records a successful response, and returns whether the caller must search for the leader. `random` returns a
  # number between 0 and 1.
  @spec note_response([map()], map(), boolean(), integer(), (() -> number())) :: boolean()
  def note_response(nodes, node, invites, now, random \\ &:rand.uniform/0) do
    last = Nodes.get({:drained, nodes})
    if last == nil, do: Nodes.put({:search, nodes}, {now + @pause_ms, @pause_ms})
    drained = min(max(last || now, now) + @response_ms, now + @bucket_ms)
    Nodes.put({:drained, nodes}, drained)
    knew_leader = Nodes.get({:leader, nodes}) != nil
    if not invites, do: leave(nodes, node, now, random)

    with true <- not invites and not knew_leader and drained > now + @busy_ms,
         {due, ms} when now >= due <- Nodes.get({:search, nodes}) do
      Nodes.put({:search, nodes}, {now + ms * (1 + random.()), min(2 * ms, @pause_ms_max)})
    else
      _ -> false
    end
  end

  # Remembers a node that invites the client, unless the home is much nearer. The times are in microseconds.
  @spec found([map()], map(), number(), map(), number()) :: term()
  def found(nodes, node, us, home, home_us),
    do: if(us < 2 * home_us + @near_us, do: Nodes.put({:leader, nodes}, {node, home}))

  # Forgets the leader if it is this node.
  @spec leave([map()], map(), integer(), (() -> number())) :: term()
  def leave(nodes, node, now, random \\ &:rand.uniform/0) do
    if match?({^node, _}, Nodes.get({:leader, nodes})) do
      {due, ms} = Nodes.get({:search, nodes})
      # An earlier reset would let clients oscillate around a full leader.
      ms = if now > due + @pause_ms_max, do: @pause_ms, else: ms
      Nodes.put({:search, nodes}, {max(due, now + @pause_ms * random.()), ms})
      Nodes.delete({:leader, nodes})
    end
  end
end
