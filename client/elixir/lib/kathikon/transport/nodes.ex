defmodule Kathikon.Nodes do
  @moduledoc false
  # What this VM has learned about the addresses that it uses. The keys are:
  #
  # - {:first, nodes}: the home node, at which a call starts unless the client uses the leader
  # - {:leader, nodes}: the node that invites this client while it is busy, and the home that it was compared with
  # - {:drained, nodes}: the monotonic time in ms at which the bucket that measures the client's load is empty
  # - {:search, nodes}: the earliest monotonic time in ms of the next search for the leader, and the pause after it
  # - {:searching, nodes}: present during a search for the leader
  # - {:cluster, nodes}: the id of the cluster behind these addresses
  # - {:heard, node}: the monotonic time in ms of the node's latest response
  # - {:addresses, node}: the IP addresses from the latest successful lookup of the node's host name
  # - {:rejections, node}: a map from these IP addresses to the other cluster that each last named
  # - {:confirmed, node}: the rejections whose address a later lookup returned
  # - {:failed, node}: the IP addresses of the node's host name that have failed, newest first
  # - {:passed, node}: the monotonic time in ms at which the latest successful health check was sent
  # - {:probe, node}: present while a health check of the node is in flight
  # - {:survey, nodes}: the monotonic time in ms at which to look for a nearer node, and the interval
  # - {:streak, nodes}: the current node, and the survey intervals since it changed or a node failed a survey
  # - {:process}: the random id that all sessions of this VM send
  # - {:watched, pid}: what the watchdog does with that pool's session after a crash

  # Creates the table, which lives as long as the calling process.
  @spec create() :: atom()
  def create, do: :ets.new(__MODULE__, [:named_table, :public, read_concurrency: true])

  @spec get(tuple()) :: term()
  def get(key), do: with([{_, value}] <- :ets.lookup(__MODULE__, key), do: value, else: ([] -> nil))

  # Returns the second element and the value of each key that is a pair with this tag.
  @spec all(atom()) :: [{term(), term()}]
  def all(tag), do: for([name, value] <- :ets.match(__MODULE__, {{tag, :"$1"}, :"$2"}), do: {name, value})

  @spec put(tuple(), term()) :: true
  def put(key, value), do: :ets.insert(__MODULE__, {key, value})

  # Returns false if the key exists already.
  @spec put_new(tuple(), term()) :: boolean()
  def put_new(key, value), do: :ets.insert_new(__MODULE__, {key, value})

  @spec delete(tuple()) :: true
  def delete(key), do: :ets.delete(__MODULE__, key)

  # Changes the home node, unless another call has already left `from`, or `from` is only the leader.
  @spec move([map()], map(), map()) :: term()
  def move(nodes, from, to), do: if(get({:first, nodes}) == from, do: put({:first, nodes}, to))

  # Returns the other nodes, starting with the one that follows `node` in the list.
  @spec others([map()], map()) :: [map()]
  def others(nodes, node) do
    {earlier, later} = Enum.split_while(nodes, &(&1 != node))
    Enum.reject(later ++ earlier, &(&1 == node))
  end
end
