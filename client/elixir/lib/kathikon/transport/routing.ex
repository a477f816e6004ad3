defmodule Kathikon.Routing do
  @moduledoc false
  # Chooses a job's cluster. A worker module with the :client option is bound to that client's cluster.
  alias Kathikon.{Client, HTTP, Job, Nodes}

  # Returns the client that a task names, or nil. Raises ArgumentError for an invalid option.
  @spec of_task!(term()) :: Client.t() | nil
  def of_task!(worker) do
    if option = Job.has_options?(worker) && worker.__option__(:client) do
      case option.() do
        %Client{} = client -> bind(client)
        _ -> raise ArgumentError, "client of #{Job.name(worker)}: expected a function that returns a Kathikon.Client"
      end
    end
  end

  # Returns the client for an existing job, or nil if the default client reaches the job.
  @spec of_job(Job.t()) :: Client.t() | nil
  def of_job(%{lease: %{client: origin}}), do: if(origin.bound || origin.nodes != Client.default().nodes, do: origin)
  def of_job(job), do: if(Job.worker_module?(job.worker), do: of_task!(job.worker))

  # The relay of an inherited spool may deliver to another cluster.
  defp bind(client), do: %{client | bound: true, spool: if(client.owns_spool, do: client.spool)}

  # Returns the client that stores a task's new jobs. Raises ArgumentError if the `given` client has
  # other addresses than the task's client, because no worker would look for the jobs there.
  @spec for_insert!(term(), Client.t() | nil) :: Client.t()
  def for_insert!(worker, given) do
    case of_task!(worker) do
      own when own == nil or given == nil ->
        own || given || Client.default()

      own when own.nodes == given.nodes ->
        bind(given)

      own ->
        raise ArgumentError,
              "task #{Job.name(worker)} belongs to the cluster at #{addresses(own)}, not #{addresses(given)}; " <>
                "pass the task's client in the :client option"
    end
  end

  defp addresses(client), do: Enum.map_join(client.nodes, ",", &HTTP.authority/1)

  # Returns whether two clients use the same cluster. Until both know its id, different addresses mean
  # different clusters only if a task is bound to one of the clients.
  @spec same_cluster?(Client.t(), Client.t()) :: boolean()
  def same_cluster?(%{nodes: nodes}, %{nodes: nodes}), do: true

  def same_cluster?(one, other) do
    [ours, theirs] = for client <- [one, other], do: Nodes.get({:cluster, client.nodes})
    if ours && theirs, do: ours == theirs, else: !one.bound and !other.bound
  end
end
