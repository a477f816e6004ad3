defmodule Billing do
  # An application with one worker per queue. Its jobs append what they do to the file `ledger`.
  use Application

  @impl true
  def start(_type, _args) do
    options = [
      workers: [Billing.Run, Billing.Charge, Billing.Invoice, Billing.Export],
      grace: Application.fetch_env!(:billing, :grace),
      around: &with_metadata/2
    ]

    workers = for queue <- [:runs, :charges, :exports], do: {Kathikon, [queues: [queue], name: queue] ++ options}
    Supervisor.start_link(workers, strategy: :one_for_one)
  end

  defp with_metadata(job, perform) do
    Logger.metadata(job: job.id)
    perform.()
  end

  def path(name), do: Path.join(Application.fetch_env!(:billing, :directory), name)

  def record(text),
    do: File.write!(path("ledger"), "#{text}, job #{Keyword.fetch!(Logger.metadata(), :job)}\n", [:append])
end

defmodule Billing.Run do
  use Kathikon.Worker, queue: :runs

  @impl true
  def perform(job) do
    Kathikon.batch([key: job.id, then: Kathikon.Job.build(Billing.Invoice, %{})], fn batch ->
      for amount <- job.args["amounts"] do
        if job.attempts == 0 and amount < 10, do: Process.exit(self(), :kill)
        {:ok, _} = Kathikon.insert(Billing.Charge, %{amount: amount}, batch: batch)
      end
    end)
  end

  @impl true
  def backoff(_), do: 0
end

defmodule Billing.Charge do
  use Kathikon.Worker, queue: :charges

  @impl true
  def perform(%{args: %{"amount" => amount}}) do
    Billing.record("charged #{amount}")
    {:ok, amount}
  end
end

defmodule Billing.Invoice do
  use Kathikon.Worker, queue: :charges

  @impl true
  def perform(job) do
    amounts = Enum.map(Kathikon.before(job), & &1.result)
    Billing.record("invoiced #{Enum.sum(amounts)} in #{length(amounts)} charges")
    {:ok, DateTime.utc_now()}
  end
end

defmodule Billing.Export do
  use Kathikon.Worker, queue: :exports

  @impl true
  def perform(job) do
    Billing.record("export began")
    wait_until(fn -> Kathikon.stopping?(job) end)
    Billing.record("export saw the shutdown")
    wait_until(fn -> File.exists?(Billing.path("finish")) end)
  end

  defp wait_until(condition), do: if(condition.(), do: :ok, else: Process.sleep(20) && wait_until(condition))
end
