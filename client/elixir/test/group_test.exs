defmodule Ledger do
  # Runs the function that the test has stored under the job's "script" argument.
  use Kathikon.Worker, queue: :ledger, max_attempts: 3
  @impl true
  def perform(job), do: :persistent_term.get({Ledger, job.args["script"]}).(job)
  @impl true
  def backoff(_), do: 0
end

defmodule GroupTest do
  # Tests groups, expiry, checkpoints and steps against a real node and the recorder.
  use ExUnit.Case, async: true
  alias Kathikon.{Error, Job, Testing}

  setup_all do
    start_supervised!({Kathikon, workers: [Ledger], grace: 1})
    :ok
  end

  defp insert(options \\ [], script) do
    name = Job.new_id()
    :persistent_term.put({Ledger, name}, script)
    with {:ok, job} <- Kathikon.insert(Ledger, %{script: name}, options), do: job
  end

  # Returns the result of the script in a real worker, after checking that the recorder agrees.
  defp result(script) do
    [%{state: :completed, result: recorded}] = Testing.drain(fn -> insert(script) end, runs: 3)
    assert Kathikon.result(insert(script)) == {:ok, recorded}
    recorded
  end

  test "the options reach the cluster and the recorder, and the handler sees its group" do
    options = [group: 42, group_limit: 2, group_rate: {100, 60}, expires_in: 3600, group_ordered: false]
    job = insert(options, &{:ok, &1.group})
    assert Kathikon.result(job) == {:ok, "42"}
    rules = %{group_limit: 2, group_rate_count: 100, group_rate_period_ms: 60_000}
    {:ok, stored} = Kathikon.request("GET", "/v1/jobs/#{job.id}")
    for {key, value} <- rules, do: assert(stored["#{key}"] == value)
    assert stored["expires_at_ms"] > System.os_time(:millisecond)

    assert [%{group: "42"} = recorded] = Testing.recorded(fn -> insert(options, & &1) end)
    assert Map.take(recorded.options, [:expires_in_ms | Map.keys(rules)]) == Map.put(rules, :expires_in_ms, 3_600_000)
    assert {:error, %Error{reason: :invalid, field: "group_limit"}} = insert([group: "a", group_limit: 0], & &1)
    assert_raise ArgumentError, ~r/group_rate: expected {count, seconds}/, fn -> insert([group_rate: 5], & &1) end
  end

  test "an ordered group keeps its order across a retry" do
    test = self()

    for n <- 1..3 do
      insert([group: "account", group_ordered: true], fn job ->
        if n == 1 and job.attempts == 0, do: {:error, "busy", 0.1}, else: send(test, {:posted, n}) && :ok
      end)
    end

    assert for(_ <- 1..3, do: assert_receive({:posted, _})) == [posted: 1, posted: 2, posted: 3]
  end

  test "an expired job does not start" do
    job = insert([queue: :unserved, expires_at: DateTime.add(DateTime.utc_now(), 100, :millisecond)], & &1)
    assert {:error, %Error{job: %{state: :cancelled}}} = Kathikon.result(job)
  end

  test "a retry skips the finished steps, including concurrent ones" do
    script = fn job ->
      step = &Kathikon.step(job, &1, fn -> {:ok, %{attempt: job.attempts}} end)

      charges =
        for {:ok, {:ok, %{"attempt" => attempt}}} <- Task.async_stream(1..3, step, timeout: :infinity), do: attempt

      mail = fn -> if job.attempts == 0, do: {:error, "busy"}, else: job.attempts end
      with {:ok, attempt} <- Kathikon.step(job, :mail, mail), do: {:ok, charges ++ [attempt]}
    end

    assert result(script) == [0, 0, 0, 1]
  end

  test "a step's name is free again only if the step failed" do
    result(fn job ->
      assert_raise RuntimeError, fn -> Kathikon.step(job, "a", fn -> raise "busy" end) end
      assert_raise ArgumentError, ~r/step "a" is not JSON/, fn -> Kathikon.step(job, "a", &self/0) end
      assert Kathikon.step(job, "a", fn -> :error end) == :error
      assert Kathikon.step(job, "a", fn -> :ok end) == {:ok, nil}
      assert_raise ArgumentError, ~r/already used the step name "a"/, fn -> Kathikon.step(job, "a", fn -> 1 end) end
      Kathikon.save_checkpoint(job, 7)
      assert_raise ArgumentError, ~r/JSON object/, fn -> Kathikon.step(job, "b", fn -> 1 end) end
      :ok
    end)
  end

  test "a checkpoint survives a snooze" do
    script = fn job ->
      page = Kathikon.load_checkpoint(job) || 0
      if page < 2, do: Kathikon.save_checkpoint(job, page + 1) && {:sleep, 0}, else: {:ok, [page, job.attempts]}
    end

    assert result(script) == [2, 0]
  end

  test "a save stops the handler if the lease is lost" do
    test = self()

    insert(fn job ->
      Process.flag(:trap_exit, true)
      {:ok, _} = Kathikon.request("POST", "/v1/jobs/#{job.id}/complete", %{token: job.lease.token})
      error = assert_raise Error, fn -> Kathikon.save_checkpoint(job, 1) end
      receive do: ({:EXIT, _, reason} -> send(test, {error.type, reason}))
    end)

    assert_receive {"fenced", {:shutdown, :lost}}
  end
end
