# A program for the API that release 0.4.0 added. It uses only the documented API, and must pass with every later package and node.
defmodule Echo do
  use Kathikon.Worker, queue: :work
  @impl true
  def perform(%{args: %{"n" => n}}), do: if(n < 0, do: {:discard, "negative"}, else: {:ok, n})
end

defmodule Total do
  use Kathikon.Worker, queue: :work
  @impl true
  def perform(job), do: {:ok, Enum.sum(for one <- Kathikon.before(job), do: one.result)}
end

defmodule Crawl do
  use Kathikon.Worker, queue: :work

  @impl true
  def perform(%{args: %{"depth" => 3}}), do: :ok

  def perform(%{args: %{"depth" => depth}} = job) do
    {:ok, _} = Kathikon.insert(Crawl, %{depth: depth + 1}, batch: Kathikon.batch_of(job), key: job.id)
    :ok
  end
end

defmodule Split do
  use Kathikon.Worker, queue: :work

  @impl true
  def perform(job) do
    jobs = for n <- [10, 20], do: Kathikon.Job.build(Echo, %{n: n})
    options = [then: Kathikon.Job.build(Total, %{}), outer: Kathikon.batch_of(job)]
    {:ok, _} = Kathikon.batch(options, &Kathikon.insert_all(jobs, batch: &1))
    {:ok, 100}
  end
end

defmodule Post do
  use Kathikon.Worker, queue: :work, group_ordered: true

  @impl true
  def perform(%{args: %{"n" => n}} = job) do
    Agent.update(:posted, &(&1 ++ [n]))
    if n == 1 and job.attempts == 0, do: {:error, "busy", 0.05}, else: {:ok, job.group}
  end
end

defmodule Checkout do
  use Kathikon.Worker, queue: :work

  @impl true
  def perform(job) do
    {:ok, receipt} = Kathikon.step(job, "charge", fn -> %{charged_in: job.attempts} end)
    if job.attempts == 0, do: :error, else: {:ok, [receipt["charged_in"], job.attempts]}
  end

  @impl true
  def backoff(_attempt), do: 0
end

defmodule Export do
  use Kathikon.Worker, queue: :exports

  @impl true
  def perform(job) do
    if saved = Kathikon.load_checkpoint(job) do
      {:ok, [saved, job.attempts]}
    else
      send(:waits_for_handler, {:started, Kathikon.stopping?(job)})
      Enum.find(Stream.interval(10), fn _ -> Kathikon.stopping?(job) end)
      :ok = Kathikon.save_checkpoint(job, %{row: 500})
      {:sleep, 0}
    end
  end
end

defmodule Unstorable do
  use Kathikon.Worker, queue: :work
  @impl true
  def perform(job), do: {:ok, if(job.args["large"], do: String.duplicate("x", 70_000), else: self())}
end

defmodule Hooked do
  use Kathikon.Worker, queue: :work
  @impl true
  def perform(_job), do: {:ok, Process.get(:job_id)}
end

{:ok, _} = Application.ensure_all_started(:kathikon)
{:ok, _} = Agent.start_link(fn -> [] end, name: :posted)
Logger.configure(level: :none)
ExUnit.start(autorun: false, timeout: :infinity)

defmodule ProgramTest do
  use ExUnit.Case
  alias Kathikon.{Client, Error, Job, Testing}

  setup_all do
    url = Testing.node()
    workers = [Echo, Total, Crawl, Split, Post, Checkout, Unstorable, Hooked]

    around = fn job, perform ->
      Process.put(:job_id, job.id)
      perform.()
    end

    start_supervised!({Kathikon, workers: workers, prefetch: 16, around: around, name: "program"})
    [url: url]
  end

  defp insert!(worker, args, options \\ []) do
    {:ok, job} = Kathikon.insert(worker, args, options)
    job
  end

  # No worker serves this queue.
  defp idle!(options), do: insert!(Echo, %{}, [queue: :idle] ++ options)

  defp stored!(job) do
    {:ok, stored} = Kathikon.request("GET", "/v1/jobs/#{job.id}")
    stored
  end

  defp echoes(numbers), do: &Kathikon.insert_all(for(n <- numbers, do: Job.build(Echo, %{n: n})), batch: &1)
  defp total, do: [then: Job.build(Total, %{})]

  defp callback_result({:ok, batch}) do
    {:ok, _} = Kathikon.wait(batch)
    {:ok, id} = Kathikon.callback_id(batch)
    Kathikon.result(id)
  end

  test "options" do
    stored =
      stored!(idle!(group: "shop-7", group_limit: 2, group_rate: {100, 60}, expires_at: ~U[2999-01-01 00:00:00Z]))

    assert Enum.map(~w(group group_limit group_rate_count group_rate_period_ms), &stored[&1]) == [
             "shop-7",
             2,
             100,
             60_000
           ]

    assert stored["expires_at_ms"] == DateTime.to_unix(~U[2999-01-01 00:00:00Z], :millisecond)
    assert_raise ArgumentError, fn -> idle!(tenant: "shop-7") end
  end

  test "expiry" do
    stored = stored!(idle!(expires_in: 3600))
    assert stored["expires_at_ms"] - stored["inserted_at_ms"] == 3_600_000
    assert {:error, %Error{reason: :failed, job: %Job{state: :cancelled}}} = Kathikon.result(idle!(expires_in: 0.01))
  end

  test "ordered group" do
    jobs = for n <- 1..3, do: Job.build(Post, %{n: n}, group: "account-7")
    {:ok, _} = Kathikon.insert_all(jobs)
    assert Kathikon.result(List.last(jobs).id) == {:ok, "account-7"}
    assert Agent.get(:posted, & &1) == [1, 1, 2, 3]
  end

  test "steps" do
    assert Kathikon.result(insert!(Checkout, %{})) == {:ok, [0, 1]}
  end

  test "another worker resumes from the checkpoint" do
    Process.register(self(), :waits_for_handler)
    job = insert!(Export, %{})
    start_supervised!({Kathikon, workers: [Export], grace: 600, name: "first"}, id: :first)
    receive do: ({:started, stopping} -> refute stopping)
    stop_supervised!(:first)
    start_supervised!({Kathikon, workers: [Export], name: "second"})
    assert Kathikon.result(job) == {:ok, [%{"row" => 500}, 0]}
  end

  test "backlog with prefetch" do
    assert callback_result(Kathikon.batch(total(), echoes(0..99))) == {:ok, 4950}
  end

  # A retry may run with a later package, which must derive the same ids.
  test "batch with a key" do
    assert_raise RuntimeError, fn ->
      Kathikon.batch([key: "payroll"] ++ total(), fn batch ->
        insert!(Echo, %{n: 1}, batch: batch)
        raise "interrupted"
      end)
    end

    for outcomes <- [[:exists, :new], [:exists, :exists]] do
      opened =
        Kathikon.batch([key: "payroll"] ++ total(), fn batch ->
          jobs = for n <- 1..2, do: insert!(Echo, %{n: n}, batch: batch)
          assert Enum.map(jobs, & &1.outcome) == outcomes
          assert [batch, List.last(jobs).id] == ~w(60f91a7424588e60a572f40dd7df0a12 0a733fae119784118bb1dae024565a3c)
          assert Kathikon.callback_id(batch) == {:ok, "7b7bd45fc55a804993c23065922cd497"}
        end)

      assert callback_result(opened) == {:ok, 3}
    end
  end

  test "nested batches" do
    fill = fn outer -> for numbers <- [[1, 2], [-1]], do: {:ok, _} = Kathikon.batch([outer: outer], echoes(numbers)) end
    {:ok, batch} = Kathikon.batch([], fill)
    assert {:ok, %{"state" => "failed", "members" => 2, "completed" => 1}} = Kathikon.wait(batch)
  end

  test "nested batches with callback jobs" do
    fill = fn outer ->
      {:ok, _} = Kathikon.batch([outer: outer] ++ total(), echoes([1, 2]))
      insert!(Split, %{}, batch: outer)
    end

    for _ <- 1..2, do: assert(callback_result(Kathikon.batch([key: "regions"] ++ total(), fill)) == {:ok, 133})
    assert List.last(Testing.drain(fn -> Kathikon.batch(total(), fill) end)).result == 133
  end

  test "batch that needs one member" do
    {:ok, batch} = Kathikon.batch([need: 1], echoes([1, -1]))
    assert {:ok, %{"state" => "succeeded", "discarded" => 1}} = Kathikon.wait(batch)
  end

  test "member adds jobs" do
    {:ok, batch} = Kathikon.batch([], &insert!(Crawl, %{depth: 1}, batch: &1))
    assert {:ok, %{"completed" => 3}} = Kathikon.wait(batch)
  end

  test "duplicate in a batch" do
    idle!(unique: "report")
    fill = &idle!(unique: "report", batch: &1)
    {:ok, batch} = Kathikon.batch([], fill)
    assert {:ok, %{"members" => 0}} = Kathikon.wait(batch)
    assert %Error{reason: :conflict} = catch_error(Kathikon.batch([duplicates: :error], fill))
  end

  test "result that cannot be stored" do
    for large <- [false, true], do: assert(Kathikon.result(insert!(Unstorable, %{large: large})) == {:ok, nil})
  end

  test "around hook" do
    job = insert!(Hooked, %{})
    assert Kathikon.result(job) == {:ok, job.id}
  end

  @tag :tmp_dir
  test "spool", %{tmp_dir: directory} do
    client = Client.new(url: System.fetch_env!("CLOSED_URL"), timeout: 0.1, spool: directory)
    assert %Job{outcome: :spooled} = insert!(Echo, %{n: 1}, client: client)
    assert {:ok, %{spooled: 1}} = Kathikon.insert_all([Job.build(Echo, %{n: 2})], client: client)
    assert {:ok, %Job{outcome: :spooled}} = Kathikon.Spool.insert(Job.build(Echo, %{n: 3}), directory)
    assert length(Path.wildcard("#{directory}/*.jobs")) == 3
  end

  test "recorded and drain" do
    enqueue = fn -> Kathikon.batch(total(), echoes([2, 3])) end
    assert Enum.map(Testing.recorded(enqueue, callbacks: true), & &1.worker) == [Echo, Echo, Total]
    assert Enum.map(Testing.drain(enqueue), & &1.result) == [2, 3, 5]
    assert [%Job{state: :completed, result: [0, 1]}] = Testing.drain(fn -> insert!(Checkout, %{}) end, runs: 2)
  end
end

%{failures: failures} = ExUnit.run()
exit({:shutdown, min(failures, 1)})
