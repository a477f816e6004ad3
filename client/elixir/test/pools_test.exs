defmodule Charge do
  use Kathikon.Worker, queue: :charges, client: &__MODULE__.billing/0
  def billing, do: Kathikon.Client.new(url: System.fetch_env!("SECOND_URL"))

  @impl true
  def perform(%{args: %{"n" => n}}), do: {:ok, n}
  def perform(job), do: {:ok, Enum.map(Kathikon.before(job), & &1.result)}
end

defmodule Production do
  use Kathikon.Worker, queue: :production, client: &__MODULE__.client/0
  def client, do: Kathikon.Client.new(url: "http://127.0.0.1:1")

  @impl true
  def perform(_), do: :ok
end

defmodule Doomed do
  use Kathikon.Worker, queue: :doomed, on_discard: &__MODULE__.give_up/2

  @impl true
  def perform(%{args: %{"hang" => _}}), do: notify(:running) && Process.sleep(:infinity)
  def perform(_), do: {:error, :declined}

  def notify(message), do: send(:persistent_term.get(Doomed), message)

  def give_up(job, error) do
    notify({:gave_up, self(), job.attempts, error})
    if job.args["wait"], do: receive(do: (function -> function.()))
  end
end

defmodule WrongClient do
  use Kathikon.Worker, queue: :misconfigured, client: &Map.new/0

  @impl true
  def perform(_), do: :discard
end

defmodule PoolsTest do
  # Tests the parts of pools, routing and the final-failure hook that the conformance rows cannot express.
  use ExUnit.Case, async: false
  alias Kathikon.{Admin, Client, Job, Jobs, Plan, Routing, Spool, Testing, Watchdog}

  setup do
    :persistent_term.put(Doomed, self())
  end

  defp pools(options) do
    Enum.sort(for pool <- Plan.plan!(options), do: {pool[:queues], pool[:concurrency], !!pool[:client].bound})
  end

  test "each named queue and each client gets a pool, and the other queues keep their rule" do
    assert pools(workers: [Charge]) == [{["charges"], 10, true}]

    assert pools(workers: [Charge, Doomed, MyWorker], concurrency: [video: 2]) ==
             [
               {["charges"], 10, true},
               {["doomed=1", "examples=1"], 10, false},
               {["video"], 2, false},
               {["video"], 2, true}
             ]

    assert [{["b", "a"], 10, false}, _] = pools(workers: [Charge], queues: [:b, :video, :a], concurrency: %{video: 2})
  end

  test "a queue that no task names is served only on the clusters that the worker already serves" do
    assert pools(workers: [Charge], queues: [:urgent]) == [{["urgent"], 10, false}]
  end

  test "only the first pool serves a queue of a cluster that has two addresses" do
    servers = :ets.new(:servers, [:public])
    [first, second] = for host <- ~w(one two), do: Client.new(url: "http://#{host}.invalid")
    for client <- [first, second], do: Kathikon.Nodes.put({:cluster, client.nodes}, "1111111111111111")
    for _ <- 1..2, do: assert(Plan.assign(servers, first, "a=1"))
    other = Task.async(fn -> Enum.filter(~w(a b), &Plan.assign(servers, second, &1)) end)
    assert Task.await(other, :infinity) == ["b"]
  end

  test "a task's pool gives up a forbidden queue only if no task names it" do
    pool = Enum.find(Plan.plan!(workers: [Charge], queues: [:urgent, :charges]), & &1[:client].bound)
    rejection = &%Kathikon.Error{status: 403, queue: &1}
    assert Plan.forbidden(pool[:queues], pool[:optional], rejection.("urgent")) == "urgent"
    refute Plan.forbidden(pool[:queues], pool[:optional], rejection.("charges"))
  end

  test "invalid pools and health files are rejected" do
    for {options, message} <- [
          {[concurrency: [mail: 0]], "a positive number"},
          {[concurrency: [mail: 1, mail: 2]], "each queue once"},
          {[concurrency: Map.new(1..64, &{"#{&1}", 1})], "at most 64 pools"},
          {[health_file: System.tmp_dir!()], "a regular file"},
          {[health_file: Path.join([System.tmp_dir!(), Job.new_id(), "health"])], "a writable directory"}
        ] do
      assert assert_raise(ArgumentError, fn -> Kathikon.child_spec([workers: [Doomed]] ++ options) end).message =~
               message
    end
  end

  test "an invalid client or hook of a module is rejected" do
    for {name, _} = option <- [client: :billing, on_discard: :log] do
      assert_raise ArgumentError, ~r/\A#{name}: expected a function/, fn ->
        defmodule Misconfigured, do: use(Kathikon.Worker, [option])
      end
    end

    for call <- [fn -> Kathikon.child_spec(workers: [WrongClient]) end, fn -> Kathikon.insert(WrongClient, %{}) end],
        do: assert_raise(ArgumentError, ~r/returns a Kathikon.Client/, call)
  end

  test "the test node replaces the real cluster of a task" do
    {:ok, job} = Kathikon.insert(Production, %{})
    assert Kathikon.cancel(job.id) == :ok
  end

  test "calls with a job use the client of its module" do
    start_supervised!({Kathikon, workers: [Charge]})
    [first, local] = jobs = [Job.build(Charge, %{n: 7}), Job.build(MyWorker, %{}, queue: :unserved)]
    assert {:ok, %{new: 2}} = Kathikon.insert_all(jobs)
    {:ok, second} = Kathikon.insert(Charge, %{}, after: [first])
    assert Kathikon.result(second) == {:ok, [7]}
    assert Jobs.count(worker: Charge) == {:ok, 2}
    assert {:error, %{reason: :not_found}} = Kathikon.fetch(first.id)
    assert Kathikon.cancel(local.id) == :ok
  end

  test "a job reaches no other cluster than that of its module" do
    {job, other} = {Job.build(Charge, %{}), [client: Client.new()]}

    for call <- [
          fn -> Kathikon.insert(job, other) end,
          fn -> Kathikon.insert_all([job], other) end,
          fn -> Kathikon.schedule("daily", "0 6 * * *", job, other) end,
          fn -> Kathikon.batch([then: job], & &1) end,
          fn -> Kathikon.batch([], &Kathikon.insert(job, batch: &1)) end,
          fn -> Admin.declare(prefix: "a.", schedules: [daily: [cron: "0 6 * * *", job: job]]) end
        ] do
      assert_raise ArgumentError, ~r/task Charge belongs to the cluster at/, call
    end

    spool = System.tmp_dir!()
    Application.put_env(:kathikon, :spool, spool)
    on_exit(fn -> Application.delete_env(:kathikon, :spool) end)
    assert {Charge.billing().spool, Routing.of_task!(Charge).spool} == {spool, nil}
    assert {:error, %{reason: :invalid}} = Spool.insert(job, spool)
  end

  test "drain calls the hook once, after the last run" do
    Testing.drain(fn -> Kathikon.insert(Doomed, %{}) end, runs: 3)
    assert_received {:gave_up, _, 3, :declined}
    refute_received {:gave_up, _, _, _}
  end

  test "a killed hook frees its slot, and a shutdown waits for a running hook" do
    Logs.subscribe()
    worker = start_supervised!({Kathikon, workers: [Doomed], concurrency: 1, grace: 3600})
    for _ <- 1..2, do: {:ok, _} = Kathikon.insert(Doomed, %{wait: true}, max_attempts: 1)
    assert_receive {:gave_up, killed, 1, :declined}
    Process.exit(killed, :kill)
    Logs.await("on_discard failed for job")
    assert_receive {:gave_up, hook, 1, :declined}
    shutdown = Task.async(fn -> GenServer.stop(worker) end)
    assert Task.yield(shutdown, 200) == nil
    send(hook, fn -> Doomed.notify(:finished) end)
    Task.await(shutdown, :infinity)
    assert_received :finished
  end

  test "the jobs of a killed worker fail without a grace period" do
    worker = start_supervised!({Kathikon, workers: [Doomed], grace: 3600}, restart: :temporary)
    {:ok, job} = Kathikon.insert(Doomed, %{hang: true}, max_attempts: 1, lease: 3600)
    assert_receive :running
    Process.exit(worker, :kill)
    assert {:error, %{job: %{errors: [%{reason: "the worker's process ended"}]}}} = Kathikon.result(job)
  end

  test "a restarted watchdog spares a running worker, and reports it once it is killed" do
    worker = start_supervised!({Kathikon, workers: [Doomed], grace: 3600}, restart: :temporary)
    {:ok, job} = Kathikon.insert(Doomed, %{hang: true}, max_attempts: 1, lease: 3600)
    assert_receive :running
    GenServer.stop(Watchdog, :crash)
    eventually(fn -> Process.whereis(Watchdog) end)
    assert %{port: port} = :sys.get_state(Watchdog)
    assert is_port(port)
    Watchdog.ready()
    assert {:ok, %{state: :executing}} = Kathikon.fetch(job)
    Process.exit(worker, :kill)
    assert {:error, %{job: %{errors: [%{reason: "the worker's process ended"}]}}} = Kathikon.result(job)
  end

  test "a quiet request for a pool that is already quiet reaches the other pools" do
    worker = start_supervised!({Kathikon, workers: [Doomed, MyWorker], concurrency: [doomed: 1]})
    [idle, busy] = :sys.get_state(worker).pools
    eventually(fn -> :sys.get_state(idle).opened end)
    # A pool also becomes quiet when another pool serves all its queues.
    send(idle, :quiet)
    refute :sys.get_state(busy).quiet
    {:ok, _} = Kathikon.request("POST", "/v1/sessions/#{:sys.get_state(idle).session}/quiet")
    send(idle, :heartbeat)
    eventually(fn -> :sys.get_state(busy).quiet end)
  end

  # The test's timeout ends the wait.
  defp eventually(holds?), do: holds?.() || with(:ok <- Process.sleep(20), do: eventually(holds?))
end
