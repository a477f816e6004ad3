defmodule Shop.Mail do
  use Kathikon.Worker, queue: :mail, max_attempts: 7, time_limit: 60
  @impl true
  def perform(_), do: :ok
end

defmodule JobTest do
  use ExUnit.Case, async: true
  alias Kathikon.{Job, Testing}

  test "backoff grows with the square, up to a day" do
    assert Enum.map([-1, 0, 1, 2, 3, 131, 132, 1000], &Job.backoff_seconds/1) == [
             1,
             1,
             5,
             20,
             45,
             85_805,
             86_400,
             86_400
           ]
  end

  test "a module's options hold for its jobs, unless the job has its own" do
    job = Job.build(Shop.Mail, %{}, max_attempts: 3)
    assert {job.queue, job.max_attempts, job.worker, job.attempts, job.errors} == {:mail, 3, Shop.Mail, 0, []}
    assert %{worker: "Shop.Mail", queue: :mail, max_attempts: 3, id: id} = Job.body(job)
    assert id =~ ~r/\A[0-9a-f]{32}\z/
    # without a number that of the queue counts
    refute is_map_key(Job.body(Job.build(:"mail.send", %{})), :max_attempts)
    assert Job.body(Job.build(:"mail.send", %{}, max_attempts: 20)).max_attempts == 20
  end

  test "a job's time says whether it can be claimed" do
    now = DateTime.utc_now()

    for options <- [[schedule_in: 60], [schedule_at: DateTime.add(now, 60)]] do
      job = Job.build(Shop.Mail, %{}, options)
      assert job.state == :scheduled
      assert DateTime.diff(job.scheduled_at, now) in 59..61
      refute Job.claimable?(job, DateTime.add(now, 3600))
      assert Job.claimable?(%{job | state: :available}, DateTime.add(now, 3600))
      refute Job.claimable?(%{job | state: :retryable}, now)
    end

    assert Job.build(Shop.Mail, %{}, schedule_in: 0).state == :available
    refute Job.claimable?(%{Job.build(Shop.Mail, %{}) | state: :executing}, now)
  end

  test "a key names the job as a node does" do
    assert Job.build(Shop.Mail, %{}, key: "welcome-4711").id == "7f2c4acf5e77819aa5e025f250779b6a"
  end

  test "what is no option or no JSON is refused" do
    assert_raise ArgumentError, ~r/unknown option :delay;/, fn -> Job.build(Shop.Mail, %{}, delay: 3) end

    assert_raise ArgumentError, ~r/job.args.to is not JSON serializable/, fn ->
      Kathikon.insert(Shop.Mail, %{to: self()})
    end

    assert_raise ArgumentError, ~r/job.meta is not JSON serializable/, fn ->
      Kathikon.insert_all([Job.build(Shop.Mail, %{}, meta: {1})])
    end
  end

  test "unknown and invalid options are rejected before anything is sent" do
    worker = &Kathikon.child_spec([workers: [Shop.Mail]] ++ &1)

    for {call, message} <- [
          {fn -> Kathikon.batch([duplicates: :raise], & &1) end, "duplicates: expected :warn or :error"},
          {fn -> Job.build(Shop.Mail, %{}, schedule_in: {5, :minutes}) end,
           "schedule_in: expected a number of seconds"},
          {fn -> Job.build(Shop.Mail, %{}, rate_limit: 5) end, "a rate limit is a queue setting"},
          {fn -> worker.(concurrent: 1) end, "did you mean :concurrency?"},
          {fn -> Kathikon.insert_all([], bacth: 1) end, "unknown option :bacth; did you mean :batch?"},
          {fn -> Kathikon.insert_all([], key: "a") end, "unknown option :key"},
          {fn -> Kathikon.batch([then: Job.build(Shop.Mail, %{}, key: "a")], & &1) end, "omit the options key and id"},
          {fn -> Job.build(Shop.Mail, %{}, key: "a", id: Job.new_id()) end, "key and id conflict"},
          {fn -> worker.(grace: -1) end, "grace: expected 0 to"},
          {fn -> worker.(concurrency: "10") end, ~s(concurrency: expected a number of jobs, got: "10")},
          {fn -> worker.(grace: :infinity) end, "grace: expected 0 to"},
          {fn -> worker.(around: & &1) end, "around: expected a function with 2 arguments"},
          {fn -> Kathikon.Worker.check!(time_limit: :infinity) end, "time_limit: expected a number"}
        ] do
      assert assert_raise(ArgumentError, call).message =~ message
    end

    assert Job.body(Job.build(Shop.Mail, %{}, schedule_in: -2)).schedule_in_ms == 0
  end

  test "a misspelled module is logged" do
    Logs.subscribe()
    Job.build(Shop.Chrage, %{})
    Logs.await("the module Shop.Chrage does not exist")
  end

  test "bytes that are no job are refused, and make no atoms" do
    assert_raise ArgumentError, ~r/expected a job, got :ok/, fn -> Job.decode_payload(:erlang.term_to_binary(:ok)) end
    assert_raise ArgumentError, fn -> Job.decode_payload(<<131, 119, 9, "atom-4711">>) end
  end

  test "names of the cluster are modules and atoms, until the table of atoms is half full" do
    job = fn worker ->
      Job.from_response(%{"attempt" => 1, "worker" => worker, "queue" => "q-" <> worker, "state" => "available"})
    end

    assert job.("Shop.Mail").worker == Shop.Mail
    assert job.("mail.send").worker == :"mail.send"
    assert job.(String.duplicate("x", 300)).worker == String.duplicate("x", 300)
    program = ~s|IO.inspect Kathikon.Job.from_response(%{"attempt" => 1, "worker" => "is-new", "queue" => "default"})|
    {said, 0} = System.cmd("elixir", ["-e", program], env: [{"ELIXIR_ERL_OPTIONS", "+t 16384"}])
    assert said =~ ~s(worker: "is-new")
    assert said =~ "queue: :default"
  end

  test "inserts are recorded, those of tasks too, and others are not" do
    other = Testing.recorded(fn -> :ok end)

    jobs =
      Testing.recorded(fn ->
        assert {:ok, %{outcome: :new, state: :available}} = Kathikon.insert(Shop.Mail, %{to: "ada"}, tags: ["a"])
        Task.await(Task.async(fn -> Kathikon.insert_all([Job.build(:x, %{}), Job.build(:y, %{n: 1})]) end))
        assert Kathikon.cancel("00") == :ok
        assert_raise RuntimeError, ~r/GET .* needs a real response/, fn -> Kathikon.fetch("00") end
      end)

    assert other == []

    assert [
             %{worker: Shop.Mail, args: %{"to" => "ada"}, queue: :mail, max_attempts: 7, tags: ["a"]},
             %{worker: :x},
             %{args: %{"n" => 1}}
           ] = jobs
  end

  test "the spool's error for an invalid id points to the key" do
    assert {"id", reason} = Kathikon.Validation.problem(%{id: "order-7", args: %{}})
    assert reason =~ "use the option key"
  end

  test "progress becomes a whole percentage" do
    for {given, sent} <- [{100 / 3, 33}, {-1, 0}, {101, 100}] do
      Kathikon.progress(%Job{lease: %{pool: self(), token: "1"}}, given)
      assert_received {:progress, "1", %{percent: ^sent}}
    end
  end
end
