defmodule Kathikon.Plan do
  @moduledoc false
  # Divides a worker into pools. A pool has one client, the queues that share its slots, and the number
  # of those slots.
  require Logger
  import Kathikon.Options, only: [check!: 4]
  alias Kathikon.{Client, Error, HTTP, Nodes, Routing}

  @concurrency 10
  @pools_max 64

  # Returns the settings of each pool. Raises ArgumentError for an invalid option.
  @spec plan!(keyword()) :: [keyword()]
  def plan!(options) do
    own = check!(options[:client] || Client.new(), :client, "a Kathikon.Client", &is_struct(&1, Client))
    {shared, limits} = concurrency!(Keyword.get(options, :concurrency, @concurrency))
    tasks = for module <- options[:workers], do: {queue_of(module), Routing.of_task!(module) || own}
    queues = queues!(options[:queues] || Enum.uniq(Enum.map(tasks, &elem(&1, 0)) ++ Map.keys(limits)))
    names = Enum.map(queues, &name/1)
    served = for {queue, client} <- tasks, queue in names, do: client
    # Any task that the worker serves can have jobs in a queue that is no task's default.
    everywhere = [own | Enum.reject(served, &shares_address?(&1, own))]

    if options[:queues] do
      warn_unused(Map.keys(limits) -- names, "the worker does not serve")
      warn_unserved(names, tasks, everywhere)
    else
      warn_unused(Map.keys(limits) -- Enum.map(tasks, &elem(&1, 0)), "no task uses")
    end

    exclusive? = &(is_map_key(limits, name(&1)) or not List.keymember?(tasks, name(&1), 0))

    pools =
      for(queue <- queues, client <- clients(name(queue), tasks, everywhere, exclusive?.(queue)), do: {queue, client})
      |> Enum.group_by(fn {queue, one} -> {{one.nodes, credentials(one)}, limits[name(queue)] && name(queue)} end)
      |> Enum.map(fn {{_, separate}, members} ->
        {queues, [client | _]} = Enum.unzip(members)
        queues = if options[:queues] || tl(queues) == [], do: queues, else: Enum.map(queues, &queue({&1, 1}))
        optional = Enum.reject(queues, &(shares_address?(client, own) or List.keymember?(tasks, name(&1), 0)))
        slots = limits[separate] || shared
        exclusive = Enum.filter(queues, exclusive?)
        [client: client, queues: queues, optional: optional, exclusive: exclusive, concurrency: slots]
      end)

    required = Enum.count(pools, &(&1[:queues] != &1[:optional]))
    check!(required, :concurrency, "at most #{@pools_max} pools for all queues and clients", &(&1 <= @pools_max))
    if pools == [], do: [[client: own, queues: [], optional: [], concurrency: shared]], else: pools
  end

  @spec spans_clusters?([keyword()]) :: boolean()
  def spans_clusters?([first | others]), do: not Enum.all?(others, &Routing.same_cluster?(&1[:client], first[:client]))

  # Returns whether the calling pool is the first to serve a queue of its cluster. Only the cluster's id
  # shows that different addresses belong to one cluster.
  @spec assign(:ets.tid(), Client.t(), String.t()) :: boolean()
  def assign(servers, client, queue) do
    cluster = Nodes.get({:cluster, client.nodes})
    key = {cluster, credentials(client), name(queue)}
    cluster == nil or :ets.insert_new(servers, {key, self()}) or :ets.lookup_element(servers, key, 2) == self()
  end

  # Returns the optional queue for which the cluster has rejected a claim of several queues, or nil.
  @spec forbidden([String.t()], [String.t()], Error.t()) :: String.t() | nil
  def forbidden(queues, optional, error),
    do: if(length(queues) > 1, do: Enum.find(queues, &(&1 in optional and name(&1) == error.queue)))

  # Returns the slots that queues share, and the slots of each named queue.
  defp concurrency!(limits) when is_list(limits) or (is_map(limits) and not is_struct(limits)) do
    valid? = &match?({name, slots} when (is_atom(name) or is_binary(name)) and is_integer(slots) and slots > 0, &1)
    for limit <- limits, do: check!(limit, :concurrency, "a queue with a positive number of jobs", valid?)
    by_name = Map.new(limits, fn {name, slots} -> {"#{name}", slots} end)
    check!(limits, :concurrency, "each queue once", &(Enum.count(&1) == map_size(by_name)))
    {@concurrency, by_name}
  end

  defp concurrency!(slots), do: {check!(slots, :concurrency, "a number of jobs", &(is_integer(&1) and &1 >= 0)), %{}}

  defp queues!(given), do: given |> check!(:queues, "a list of queues", &Enumerable.impl_for/1) |> Enum.map(&queue/1)

  defp warn_unused(names, why) do
    advice = "check its spelling, or list it in :queues"

    for name <- names,
        do: Logger.warning("kathikon: concurrency names the queue #{inspect(name)}, which #{why}; #{advice}")
  end

  # Warns about each task's cluster that no pool serves, although a listed queue may have its jobs there.
  defp warn_unserved(names, tasks, served) do
    nodes = for {_, one} <- tasks, not Enum.any?(served, &shares_address?(&1, one)), uniq: true, do: hd(one.nodes)

    for name <- names, not List.keymember?(tasks, name, 0), node <- nodes do
      advice = "if its jobs are on that cluster, give the worker that cluster's client"
      Logger.warning("kathikon: not serving the queue #{inspect(name)} at #{HTTP.authority(node)}; #{advice}")
    end
  end

  # Returns a queue's clients. Of several equivalent clients, an exclusive queue gets the one with the most addresses.
  defp clients(queue, tasks, _, false = _exclusive?),
    do: Enum.uniq_by(for({^queue, client} <- tasks, do: client), &{&1.nodes, credentials(&1)})

  defp clients(queue, tasks, everywhere, true) do
    all = with [] <- for({^queue, client} <- tasks, do: client), do: everywhere
    all = Enum.sort_by(all, &(-length(&1.nodes)))
    for client <- all, uniq: true, do: Enum.find(all, &equivalent?(&1, client))
  end

  # Other credentials can have other permissions.
  defp equivalent?(one, other), do: shares_address?(one, other) and credentials(one) == credentials(other)
  defp shares_address?(one, other), do: Enum.any?(one.nodes, &(&1 in other.nodes))
  defp credentials(client), do: {client.secret, client.tls}
  defp queue_of(module), do: "#{Keyword.get(module.__job__(), :queue, :default)}"
  defp queue({name, weight}), do: "#{name}=#{weight}"
  defp queue(name), do: "#{name}"
  defp name(queue), do: hd(String.split(queue, "="))
end
