defmodule Asks do
  # A task whose behavior the test controls.
  use Kathikon.Worker, queue: :asks, max_attempts: 2
  @impl true
  def perform(job) do
    test = job.args["test"] |> Base.decode64!() |> :erlang.binary_to_term()
    send(test, {self(), job})
    receive do: ({:do, function} -> function.(job))
  end
end

defmodule Slowly do
  use Kathikon.Worker, queue: :asks, max_attempts: 2
  @impl true
  def perform(_), do: {:error, :busy}
  @impl true
  def backoff(attempt), do: attempt * 3600
end

defmodule WorkTest do
  # Tests how the result of `perform/1` determines the outcome of a job, against a real node.
  use ExUnit.Case, async: false
  alias Kathikon.Error

  @factor String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))

  setup_all do
    # No failed job runs again during the tests.
    {:ok, _} = Kathikon.request("PATCH", "/v1/queues/asks", %{backoff: "fixed", backoff_base_ms: 86_400_000})

    start_supervised!(
      {Kathikon, workers: [Asks, Slowly, MyWorker], queues: [asks: 2, examples: 1], concurrency: 20, grace: 1}
    )

    :ok
  end

  defp ask(options \\ [], function) do
    {:ok, job} = Kathikon.insert(Asks, %{test: self() |> :erlang.term_to_binary() |> Base.encode64()}, options)
    id = job.id
    assert_receive {pid, %{id: ^id}}
    send(pid, {:do, function})
    job
  end

  # The job once it is in that state.
  defp state(job, state) do
    case Kathikon.fetch(job) do
      {:ok, %{state: ^state} = job} -> job
      {:ok, _} -> with :ok <- Process.sleep(20), do: state(job, state)
    end
  end

  test "each answer of perform/1 has its outcome" do
    assert {:ok, nil} = Kathikon.result(ask(fn _ -> :ok end))
    assert {:ok, %{"a" => [1]}} = Kathikon.result(ask(fn _ -> {:ok, %{a: [1]}} end))

    assert %{errors: [%{reason: ":later", attempt: 1}], attempts: 1} =
             state(ask(fn _ -> {:error, :later} end), :retryable)

    assert %{attempts: 0, available_at: at} = state(ask(fn _ -> {:sleep, 3600} end), :scheduled)
    assert DateTime.diff(at, DateTime.utc_now()) in 3000..3600
    assert %{available_at: at} = state(ask(fn _ -> {:error, "busy", 7200} end), :retryable)
    assert DateTime.diff(at, DateTime.utc_now()) in 6600..7200

    for {function, reason} <- [
          {fn _ -> :discard end, "discarded"},
          {fn _ -> {:discard, "no such user"} end, "no such user"},
          {fn _ -> 5 end, "perform/1 returned 5"},
          {fn _ -> {:ok, self()} end, "the result is not JSON serializable"},
          {fn _ -> {:ok, String.duplicate("x", 70_000)} end, "the result has 70002 bytes; the limit is 65536"}
        ] do
      assert {:error, %Error{reason: :failed, message: message, job: %{state: :discarded}}} =
               Kathikon.result(ask(function))

      assert message =~ reason
    end
  end

  test "what a handler raises, throws or is killed by is the job's error" do
    for {function, reason} <- [
          {fn _ -> raise "no paper" end, ~r/\A\*\* \(RuntimeError\) no paper\n.*work_test.exs:\d+/s},
          {fn _ -> throw(:ball) end, ~r/\A\*\* \(throw\) :ball/},
          {fn _ -> Process.exit(self(), :kill) end, ~r/\Aits process ended: killed/},
          {fn _ -> spawn_link(fn -> exit(:linked) end) && Process.sleep(:infinity) end,
           ~r/\Aits process ended: :linked/}
        ] do
      assert %{errors: [%{reason: said}]} = state(ask(function), :retryable)
      assert said =~ reason
    end
  end

  test "a module says how long its jobs wait for the next attempt" do
    {:ok, job} = Kathikon.insert(Slowly, %{})
    assert %{available_at: at} = state(job, :retryable)
    assert DateTime.diff(at, DateTime.utc_now()) in 3000..3600
  end

  test "a handler says how far it is, and hears that its job is cancelled" do
    test = self()

    job =
      ask([lease: 2 * @factor], fn job ->
        Process.flag(:trap_exit, true)
        for percent <- 1..40, do: Kathikon.progress(job, percent, "page #{percent}")
        receive do: ({:EXIT, _, why} -> send(test, why))
      end)

    id = job.id

    wait = fn wait ->
      with {:ok, %{"progress" => %{"note" => "page 40"}}} <- Kathikon.request("GET", "/v1/jobs/#{id}"),
           do: :ok,
           else: (_ -> wait.(wait))
    end

    wait.(wait)
    assert :ok = Kathikon.cancel(job)
    assert_receive {:shutdown, :cancelled}
    assert %{attempts: 0} = state(job, :cancelled)
  end

  test "a job sees the results of those before it" do
    {:ok, batch} =
      Kathikon.batch(
        [then: Kathikon.Job.build(Asks, %{test: self() |> :erlang.term_to_binary() |> Base.encode64()})],
        fn batch ->
          Kathikon.insert_all(for(n <- 1..3, do: Kathikon.Job.build(MyWorker, %{"n" => n})), batch: batch)
        end
      )

    assert_receive {pid, last}
    send(pid, {:do, fn job -> {:ok, job |> Kathikon.before() |> Enum.map(& &1.result["n"]) |> Enum.sum()} end})
    assert {:ok, 6} = Kathikon.result(last)
    assert {:ok, %{"state" => "succeeded", "completed" => 3}} = Kathikon.wait(batch)

    assert [%{worker: MyWorker, state: :completed, result: %{"n" => 1}, error: nil}, _, _] =
             Enum.sort_by(Kathikon.results(batch), & &1.result["n"])

    {:ok, job} = Kathikon.insert(MyWorker, %{}, after: [last])
    assert {:ok, _} = Kathikon.result(job)
    assert [%{result: 6}] = Enum.to_list(Kathikon.before(job))
    :ok = Kathikon.delete(last)
    assert_raise Error, ~r/missing jobs: 1/, fn -> Enum.to_list(Kathikon.before(job)) end
    assert [] = Enum.to_list(Kathikon.before(job, partial: true))
  end

  test "telemetry hears of each attempt" do
    Process.register(self(), :listens)
    %{id: id} = ask(fn _ -> :ok end)
    assert_receive {[:kathikon, :job, :start], %{system_time: _}, %{job: %{id: ^id}}}
    assert_receive {[:kathikon, :job, :stop], %{duration: _}, %{job: %{id: ^id}, result: :ok}}
    %{id: id} = ask(fn _ -> raise "no paper" end)

    assert_receive {[:kathikon, :job, :exception], _,
                    %{job: %{id: ^id}, kind: :error, reason: %RuntimeError{}, stacktrace: [_ | _]}}
  end

  test "a program ends with the process that runs it, and so does what it has started" do
    test = self()
    {pid, monitor} = spawn_monitor(fn -> Kathikon.cmd("sh", ["-c", "sleep 600 & echo $! >#{pipe(test)}; wait"]) end)
    assert_receive {:pipe, path}
    child = started(path)
    assert File.exists?("/proc/#{child}")
    Process.exit(pid, :kill)
    assert_receive {:DOWN, ^monitor, _, _, _}
    gone(child)
    assert Kathikon.cmd("sh", ["-c", "echo out; echo err >&2; exit 3"]) == {"out\nerr\n", 3}
  end

  defp pipe(test) do
    path = Path.join(System.tmp_dir!(), Kathikon.Job.new_id())
    send(test, {:pipe, path})
    path
  end

  defp started(path) do
    case File.read(path) do
      {:ok, text} when text != "" -> with :ok <- File.rm(path), do: String.trim(text)
      _ -> with :ok <- Process.sleep(10), do: started(path)
    end
  end

  defp gone(pid) do
    case File.read("/proc/#{pid}/stat") do
      {:ok, stat} -> unless stat =~ ") Z ", do: with(:ok <- Process.sleep(10), do: gone(pid))
      _ -> :ok
    end
  end
end
