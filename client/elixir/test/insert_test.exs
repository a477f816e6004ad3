defmodule InsertTest do
  # Tests enqueuing jobs against a real node.
  use ExUnit.Case, async: true
  alias Kathikon.{Client, Error, Job}

  @factor String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))

  doctest Kathikon.Job
  doctest Kathikon.Testing

  defp claim(queue) do
    {:ok, %{"jobs" => jobs}} = Kathikon.request("POST", "/v1/jobs/claim", %{queues: [queue], count: 1000})
    jobs
  end

  test "a job is what it was made as, each field of it" do
    options = [
      queue: :fields,
      priority: 5,
      max_attempts: 3,
      schedule_in: 3600.5,
      tags: ["a"],
      meta: %{"b" => 1.5},
      lease: 60
    ]

    {:ok, made} =
      Kathikon.insert(
        MyWorker,
        %{"text" => "é\n😀", "big" => 12_345_678_901_234_567_890, "list" => [nil, true, 0.1]},
        options
      )

    assert {made.state, made.outcome} == {:scheduled, :new}
    assert {:ok, job} = Kathikon.fetch(made)
    same = [:id, :worker, :args, :queue, :priority, :max_attempts, :state, :tags, :meta, :attempts, :errors]
    assert Map.take(job, same) == Map.take(made, same)
    assert %DateTime{} = job.inserted_at
    assert DateTime.compare(job.scheduled_at, job.inserted_at) == :gt
    assert {job.completed_at, job.cancelled_at, job.started_at} == {nil, nil, nil}
  end

  test "a job that is sent twice is stored once" do
    job = Job.build(MyWorker, %{}, queue: :twice)
    assert {:ok, %{outcome: :new}} = Kathikon.insert(job)
    assert {:ok, %{outcome: :exists}} = job |> Job.to_record() |> Job.decode_payload() |> Kathikon.insert()
    {:ok, %{id: id}} = Kathikon.insert(MyWorker, %{}, queue: :twice, key: "order 1")
    assert {:ok, %{id: ^id, outcome: :exists}} = Kathikon.insert(MyWorker, %{}, queue: :twice, key: "order 1")
    {:ok, %{id: id}} = Kathikon.insert(MyWorker, %{}, queue: :twice, unique: "report")
    assert {:ok, %{id: ^id, outcome: :duplicate}} = Kathikon.insert(MyWorker, %{}, queue: :twice, unique: "report")
    assert length(claim(:twice)) == 3
  end

  test "many jobs go in few requests, and the one that is refused is named" do
    large = String.duplicate("x", 300_000)

    jobs =
      for n <- 1..2100,
          do: Job.build(MyWorker, %{n: n, text: if(n < 20, do: large, else: "")}, queue: :many, unique: "#{max(n, 3)}")

    assert {:ok, made} = Kathikon.insert_all(jobs)
    [first, second, third | _] = jobs
    assert made == %{new: 2098, exists: 0, duplicates: %{second.id => first.id, third.id => first.id}}
    bad = Job.build(MyWorker, %{}, queue: "no such name")

    assert {:error, %Error{reason: :invalid, job: ^bad, message: message}} =
             Kathikon.insert_all([Job.build(MyWorker, %{}), bad])

    assert message =~ bad.id
    assert {:ok, %{new: 0}} = Kathikon.insert_all([])
  end

  test "a job is cancelled, runs again, and is removed" do
    {:ok, job} = Kathikon.insert(MyWorker, %{}, queue: :verbs)
    assert :ok = Kathikon.cancel(job)

    assert {:error, %Error{reason: :failed, job: %{state: :cancelled, cancelled_at: %DateTime{}}}} =
             Kathikon.result(job)

    assert :ok = Kathikon.retry(job)
    assert {:error, %Error{reason: :conflict}} = Kathikon.delete(job)
    assert {:error, %Error{reason: :timeout, message: message}} = Kathikon.result(job, timeout: 0.1)
    assert message =~ "it is available"
    assert :ok = Kathikon.cancel(job.id)
    assert [:ok, :ok] = [Kathikon.delete(job), Kathikon.delete(job)]
    assert {:error, %Error{reason: :not_found, status: 404}} = Kathikon.fetch(job)
  end

  test "a retry counts the jobs that it resumes" do
    {:ok, job} = Kathikon.insert(MyWorker, %{}, queue: :resumes)
    {:ok, _} = Kathikon.insert(MyWorker, %{}, queue: :resumes, after: [job.id])
    assert :ok = Kathikon.cancel(job)
    assert [{:ok, 1}, {:ok, 0}] = [Kathikon.retry_counted(job), Kathikon.retry_counted(job)]
  end

  test "a batch that fails in the making is cancelled, and a schedule is stored" do
    fill = fn batch -> Kathikon.insert(MyWorker, %{}, batch: batch, queue: :batch) end
    assert {:ok, batch} = Kathikon.batch([note: "night"], fill)
    assert {:error, %Error{reason: :timeout, message: message}} = Kathikon.wait(batch, timeout: 0.1)
    assert message =~ "0 of 1 jobs are completed"
    assert_raise RuntimeError, fn -> Kathikon.batch([], &(fill.(&1) && raise("no more"))) end
    assert {:error, :empty} = Kathikon.batch([], fn _ -> {:error, :empty} end)
    assert [%{"batch" => ^batch}] = claim(:batch)

    assert :ok =
             Kathikon.schedule("nightly", "0 3 * * *", Job.build(MyWorker, %{a: 1}),
               zone: "Asia/Tokyo",
               skip_overlap: true
             )

    assert {:ok, %{"zone" => "Asia/Tokyo", "job" => %{"worker" => "MyWorker"}}} =
             Kathikon.request("GET", "/v1/schedules/nightly")
  end

  test "a repeat matches its job, and other content is a conflict" do
    job = Job.build(MyWorker, Map.new(1..40, &{"key #{&1}", "a \"quoted\" line\n"}), queue: :repeat, key: "repeat")
    assert {:ok, %{outcome: :new}} = Kathikon.insert(job)
    assert {:ok, %{outcome: :exists, inserted_at: %DateTime{}}} = Kathikon.insert(job)
    assert {:ok, %{new: 0, exists: 1}} = Kathikon.insert_all([job])
    assert {:error, %Error{reason: :conflict}} = Kathikon.insert(put_in(job.args["key 1"], "other"))
    assert {:error, %Error{reason: :conflict}} = Kathikon.insert_all([put_in(job.args["key 1"], "other")])
  end

  test "a member adds to its closed batch in bulk, and only while it has its lease" do
    leaves = fn count, options -> for _ <- 1..count, do: Job.build(MyWorker, %{}, [queue: :bulk_leaves] ++ options) end
    {:ok, own} = Kathikon.batch([], &Kathikon.insert(MyWorker, %{}, queue: :bulk_members, batch: &1, lease: 3600))
    {:ok, other} = Kathikon.batch([], &Kathikon.insert_all(leaves.(1, batch: &1)))
    [%{"id" => id, "token" => token}] = claim(:bulk_members)
    running = %Job{id: id, lease: %{client: Client.default(), batch: own, token: token}}
    as_member = fn jobs -> Kathikon.Context.bind(:job, running, fn -> Kathikon.insert_all(jobs) end) end

    jobs = leaves.(2000, batch: own)
    assert {:ok, %{new: 2000}} = as_member.(jobs)
    assert {:ok, %{new: 0, exists: 2000}} = as_member.(jobs)
    [holder, duplicate] = leaves.(2, batch: own, unique: "bulk members")
    assert {:ok, %{new: 2, duplicates: duplicates}} = as_member.([holder] ++ leaves.(1, []) ++ [duplicate])
    assert duplicates == %{duplicate.id => holder.id}

    # A rejected member does not keep the later members of its request out.
    [changed, later] = [%{hd(jobs) | args: %{other: true}} | leaves.(1, batch: own)]
    assert {:error, %Error{reason: :conflict}} = as_member.([changed, later])

    rejections = [as_member.(leaves.(1, batch: other)), Kathikon.insert_all(leaves.(1, batch: own))]
    {:ok, _} = Kathikon.request("POST", "/v1/jobs/#{id}/release", %{token: token})

    for rejection <- [as_member.(leaves.(1, batch: own)) | rejections] do
      assert {:error, %Error{reason: :conflict, message: message}} = rejection
      assert message =~ "the batch is closed"
    end

    assert {:ok, %{"members" => 2003}} = Kathikon.request("GET", "/v1/batches/#{own}")
  end

  test "a batch with a key continues where a failed attempt stopped" do
    fill = fn count ->
      fn batch ->
        jobs = for n <- 1..count, do: Job.build(MyWorker, %{n: n}, queue: :keyed)
        own = Kathikon.insert(MyWorker, %{}, queue: :keyed, batch: batch, key: "own key")
        send(self(), {own, Task.await(Task.async(fn -> Kathikon.insert_all(jobs, batch: batch) end), :infinity)})
        if count < 4, do: raise("interrupted")
        {:ok, _} = Kathikon.batch([outer: batch], &Kathikon.insert(MyWorker, %{}, queue: :keyed, batch: &1))
      end
    end

    options = [key: "import 7", need: 2, then: Job.build(MyWorker, %{}, queue: :keyed)]
    assert_raise RuntimeError, fn -> Kathikon.batch(options, fill.(2)) end
    assert_received {{:ok, %{outcome: :new}}, {:ok, %{new: 2}}}
    assert {:ok, batch} = Kathikon.batch(options, fill.(4))
    assert_received {{:ok, %{outcome: :exists}}, {:ok, %{new: 2, exists: 2}}}
    assert {:ok, ^batch} = Kathikon.batch(options, fill.(4))
    assert_received {{:ok, %{outcome: :exists}}, {:ok, %{new: 0, exists: 4}}}
    late = &Kathikon.insert(MyWorker, %{}, queue: :keyed, batch: &1, key: "late")
    assert_raise Error, ~r/was closed without/, fn -> Kathikon.batch(options, late) end

    assert {:ok, %{"state" => "closed", "members" => 6, "need" => 2, "job_id" => callback}} =
             Kathikon.request("GET", "/v1/batches/#{batch}")

    assert Kathikon.callback_id(batch) == {:ok, callback}
    assert {:ok, %{args: %{"n" => 1}}} = Kathikon.fetch(Job.build(MyWorker, %{}, key: "batch:#{batch}:0"))
    assert length(claim(:keyed)) == 6
    {:ok, _} = Kathikon.request("POST", "/v1/batches/#{batch}/cancel")
    assert {:error, %Error{reason: :conflict, message: message}} = Kathikon.batch(options, fill.(4))
    assert message =~ "was cancelled"
  end

  test "a batch with a key recognizes a member by its original id" do
    link = &Job.build(MyWorker, %{}, queue: :chain, after: &1)

    {:ok, batch} =
      Kathikon.batch([key: "chain"], fn batch ->
        first = link.([])
        assert {:ok, %{id: id, outcome: :new}} = Kathikon.insert(first, batch: batch)
        assert {:ok, %{id: ^id, outcome: :exists}} = Kathikon.insert(first, batch: batch)
        second = link.([first])
        assert {:ok, %{new: 2}} = Kathikon.insert_all([second, link.([id, second.id])], batch: batch)
      end)

    assert {:ok, %{"members" => 3}} = Kathikon.request("GET", "/v1/batches/#{batch}")
  end

  test "a closed batch accepts only its own jobs" do
    fill = fn keys ->
      jobs = for key <- keys, do: Job.build(MyWorker, %{}, queue: :short, unique: key)
      Kathikon.batch([key: "short"], &Kathikon.insert_all(jobs, batch: &1))
    end

    assert [{:ok, batch}, {:ok, batch}] = for(_ <- 1..2, do: fill.(~w(a b a)))
    assert {:ok, %{"members" => 2}} = Kathikon.get_batch(batch)
    assert_raise Kathikon.Error, ~r/was closed without/, fn -> fill.(~w(a b c)) end
  end

  test "a closed batch rejects a nested batch that it never had" do
    insert = &Kathikon.insert(MyWorker, %{}, queue: :short, batch: &1)
    nest = &Kathikon.batch([outer: &1], insert)
    for _ <- 1..2, do: assert({:ok, _} = Kathikon.batch([key: "nested"], nest))
    {:ok, _} = Kathikon.batch([key: "flat"], insert)
    assert {:error, %{reason: :conflict}} = Kathikon.batch([key: "flat"], nest)
  end

  test "a duplicate in a batch waits for the holder, or is an error on request" do
    job = fn -> Job.build(MyWorker, %{}, queue: :held, unique: "held") end
    {:ok, %{id: holder}} = Kathikon.insert(job.())
    member = job.()

    Kathikon.batch([], fn batch ->
      assert {:ok, %{outcome: :duplicate, id: id}} = Kathikon.insert(member, batch: batch)
      assert id == member.id
    end)

    for fill <- [&Kathikon.insert(job.(), batch: &1), &Kathikon.insert_all([job.()], batch: &1)] do
      assert {:ok, batch} = Kathikon.batch([], fill)
      assert {:ok, %{"state" => "closed", "members" => 1}} = Kathikon.request("GET", "/v1/batches/#{batch}")
      assert %{holder: ^holder} = assert_raise(Error, fn -> Kathikon.batch([duplicates: :error], fill) end)
    end
  end

  test "a node that does not answer is passed over, and the error says what is known" do
    {:ok, silent} = :gen_tcp.listen(0, ip: {127, 0, 0, 1})
    {:ok, port} = :inet.port(silent)
    {:ok, %{nodes: [good]}} = Kathikon.Sandbox.route(Client.new())
    both = Client.new(url: "http://127.0.0.1:#{port},http://127.0.0.1:#{good.port}", timeout: 30 * @factor)
    assert {:ok, _} = Kathikon.insert(MyWorker, %{}, client: both)
    hung = Client.new(url: "http://127.0.0.1:#{port}", timeout: 1.5 * @factor)
    job = Job.build(MyWorker, %{})
    assert {:error, %Error{reason: :unknown, job: ^job, message: message}} = Kathikon.insert(job, client: hung)
    assert message =~ ~r/last error: 127.0.0.1:#{port}: no response; the access token may be missing or wrong/
    # This socket does not listen, so it refuses connections, and no other test can take its port.
    {:ok, socket} = :socket.open(:inet, :stream)
    :ok = :socket.bind(socket, %{family: :inet, addr: :loopback, port: 0})
    {:ok, %{port: port}} = :socket.sockname(socket)
    refused = Client.new(url: "http://127.0.0.1:#{port}", timeout: 0.1)
    assert {:error, %Error{reason: :unavailable}} = Kathikon.insert(job, client: refused)
  end
end
