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
  def perform(%{args: %{"how" => "link"}}), do: Task.await(Task.async(fn -> exit(:broken) end), :infinity)
  def perform(%{args: %{"how" => "raise"}}), do: raise("busy")
  def perform(_), do: {:error, :busy}
  @impl true
  def backoff(attempt), do: attempt * 3600
end

defmodule Limited do
  use Kathikon.Worker, queue: :asks, max_attempts: 2, time_limit: 0.05
  @impl true
  def perform(_), do: Process.sleep(:infinity)
  @impl true
  defdelegate backoff(attempt), to: Slowly
end

defmodule BadBackoff do
  # Misbehaves in a different way for each attempt.
  use Kathikon.Worker, queue: :asks
  @impl true
  def perform(%{attempts: 4}), do: :ok
  def perform(_), do: {:error, "busy"}
  @impl true
  def backoff(1), do: raise("no backoff")
  def backoff(2), do: :soon
  def backoff(3), do: Process.exit(self(), :kill)
  def backoff(4), do: Process.sleep(:infinity)
end

defmodule Wrapped do
  defexception [:message, :causes]
end

defmodule Unprintable do
  defexception []
  @impl true
  def message(_), do: Process.exit(self(), :kill)
end

defmodule WorkTest do
  # Tests how the result of `perform/1` determines the outcome of a job, against a real node.
  use ExUnit.Case, async: false
  alias Kathikon.Error

  @factor String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))

  setup_all do
    # No failed job runs again during the tests.
    {:ok, _} = Kathikon.request("PATCH", "/v1/queues/asks", %{backoff: "fixed", backoff_base_ms: 86_400_000})

    start_supervised!({
      Kathikon,
      # This is more than one claim may request.
      workers: [Asks, Slowly, Limited, BadBackoff, MyWorker],
      queues: [asks: 2, examples: 1],
      concurrency: 2000,
      grace: 1,
      around: &around/2
    })

    :ok
  end

  defp around(%{tags: ["wrap"]}, perform), do: {:ok, perform.()}
  defp around(%{tags: ["exit"]}, _), do: exit(:in_hook)

  defp around(%{tags: ["commit"]}, perform) do
    with {:ok, test} <- perform.(), do: send(test, :committed) && :ok
  end

  defp around(_, perform), do: perform.()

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
          {fn _ -> {:ok, Stream.map([1], & &1)} end, "returned a Stream or a Task"},
          {fn _ -> {:ok, Task.async_stream([1], & &1)} end, "returned a Stream or a Task"},
          {fn _ -> {:ok, [Task.async(fn -> 1 end)]} end, "returned a Stream or a Task"},
          {fn _ -> 5 end, "perform/1 returned 5"}
        ] do
      assert {:error, %Error{reason: :failed, message: message, job: %{state: :discarded}}} =
               Kathikon.result(ask(function))

      assert message =~ reason
    end
  end

  test "a snooze takes Oban's periods" do
    assert %{attempts: 0} = state(ask(fn _ -> {:snooze, 3600} end), :scheduled)
    assert %{errors: [%{reason: "perform/1 returned" <> _}]} = state(ask(fn _ -> {:snooze, {1, :eon}} end), :discarded)
    periods = [7, {1, :second}, {5, :minutes}, {1, :hour}, {2, :days}, {1, :week}]

    for {period, seconds} <- Enum.zip(periods, [7, 1, 300, 3600, 172_800, 604_800]),
        do: assert(Kathikon.Outcome.of_return({:snooze, period}, nil) == {:snooze, %{delay_ms: 1000 * seconds}})
  end

  test "what a handler raises, throws or is killed by is the job's error" do
    for {function, reason} <- [
          {fn _ -> raise "no paper" end, ~r/\A\*\* \(RuntimeError\) no paper\n.*work_test.exs:\d+/s},
          {fn _ -> exit({{:badarith, [{Shop, :tax, 1, []}]}, {GenServer, :call, [Shop, :tax]}}) end,
           ~r/\A\*\* \(exit\) exited in: GenServer.call\(Shop, :tax\) \*\* \(ArithmeticError\)/},
          {fn _ -> throw(:ball) end, ~r/\A\*\* \(throw\) :ball/},
          {fn _ -> Process.exit(self(), :kill) end, ~r/\Aits process ended: killed/},
          {fn _ -> spawn_link(fn -> exit(:linked) end) && Process.sleep(:infinity) end,
           ~r/\Aits process ended: :linked/}
        ] do
      assert %{errors: [%{reason: said}]} = state(ask(function), :retryable)
      assert said =~ reason
    end
  end

  test "an exception in a handler ends the processes that are linked to it" do
    test = self()

    ask(fn _ ->
      send(test, Agent.start_link(fn -> :progress end))
      raise "no paper"
    end)

    assert_receive {:ok, agent}
    monitor = Process.monitor(agent)
    assert_receive {:DOWN, ^monitor, _, _, _}
  end

  test "every kind of failure has a last event, a warning and the module's backoff" do
    Process.register(self(), :listens)
    Logs.subscribe()

    for {worker, how, event, reason} <- [
          {Slowly, "return", :stop, ":busy"},
          {Slowly, "raise", :exception, "** (RuntimeError) busy"},
          {Slowly, "link", :exception, "its process ended: :broken"},
          {Limited, "hang", :exception, "time limit"}
        ] do
      {:ok, %{id: id}} = Kathikon.insert(worker, %{how: how})
      assert %{available_at: at, errors: [%{at: failed_at}]} = state(id, :retryable)
      assert DateTime.diff(at, failed_at) == 3600
      assert_received {[:kathikon, :job, ^event], %{duration: _}, %{job: %{id: ^id}}}
      refute_received {_, %{duration: _}, %{job: %{id: ^id}}}
      Logs.await("#{id} (#{inspect(worker)}) failed, attempt 1 of 2, and may be retried: #{reason}")
    end

    Logs.await("#{ask(fn _ -> :discard end).id} (Asks) failed, attempt 1 of 2, and is discarded")
    Logs.await("#{ask([max_attempts: 1], fn _ -> :error end).id} (Asks) failed, attempt 1 of 1, and is discarded")
  end

  test "work that succeeded is completed even if its result cannot be stored" do
    deep = Enum.reduce(1..2000, [], fn _, list -> [list] end)

    for {result, cause} <- [
          {{:secret, 7}, "the result is not JSON"},
          {String.duplicate("x", 70_000), "the result has 70002 bytes, but the limit is 65536"},
          {deep, "the cluster rejected the result"}
        ] do
      job = ask(fn _ -> {:ok, result} end)
      assert {:error, %Error{reason: :result_dropped, message: message}} = Kathikon.result(job)
      assert message =~ cause and not (message =~ "secret")
      assert Kathikon.wait(job) == :ok
    end
  end

  test "delays are clamped, and an error tuple of any size is retried" do
    assert %{attempts: 0} = state(ask(fn _ -> {:sleep, 1.0e308} end), :scheduled)
    assert %{errors: [%{reason: "busy"}]} = state(ask(fn _ -> {:error, "busy", 10 ** 20} end), :retryable)
    assert %{errors: [%{reason: reason}]} = state(ask(fn _ -> {:error, :charge, :timeout, %{}} end), :retryable)
    assert reason == "{:error, :charge, :timeout, %{}}"
  end

  test "a hook wraps each job, and application code that misbehaves affects only its own job" do
    test = self()
    bystander = ask([tags: ["wrap"]], fn _ -> send(test, {:waiting, self()}) && receive(do: (:go -> {:ok, 1})) end)
    assert_receive {:waiting, pid}
    {:ok, job} = Kathikon.insert(MyWorker, %{}, queue: :asks, tags: ["exit"])
    assert %{errors: [%{reason: "** (exit) :in_hook" <> _}]} = state(job, :retryable)

    assert %{errors: [%{reason: "the error cannot be formatted; its type is Unprintable"}]} =
             state(ask(fn _ -> raise Unprintable end), :retryable)

    {:ok, job} = Kathikon.insert(BadBackoff, %{})
    for _ <- 1..4, do: :ok = Kathikon.retry(state(job, :retryable))
    assert Enum.map(state(job, :completed).errors, & &1.reason) == ["busy", "busy", "busy", "busy"]
    send(pid, :go)
    assert Kathikon.result(bystander) == {:ok, 1}
  end

  test "a reason includes the causes of an exception" do
    inner = %Wrapped{message: "no connection", causes: {:error, %ArgumentError{message: "bad port"}}}
    error = %Wrapped{message: String.duplicate("long ", 2000), causes: [inner]}

    for function <- [fn _ -> raise error end, fn _ -> {:error, error} end] do
      assert %{errors: [%{reason: reason}]} = state(ask(function), :retryable)
      assert reason =~ "\ncaused by: ** (Wrapped) no connection\ncaused by: ** (ArgumentError) bad port"
    end
  end

  test "a member adds jobs and batches to its own closed batch" do
    args = %{test: self() |> :erlang.term_to_binary() |> Base.encode64()}
    {:ok, batch} = Kathikon.batch([], &Kathikon.insert(Asks, args, batch: &1))
    assert_receive {pid, member}

    add = fn job ->
      own = Kathikon.batch_of(job)
      {:ok, _} = Kathikon.insert(MyWorker, %{}, batch: own)
      {:ok, _} = Kathikon.batch([outer: own], &Kathikon.insert(MyWorker, %{}, batch: &1))
      Kathikon.insert_all(for(n <- 1..2, do: Kathikon.Job.build(MyWorker, %{n: n})), batch: own)
    end

    send(pid, {:do, add})
    assert {:ok, %{"new" => 2}} = Kathikon.result(member)
    assert {:ok, %{"state" => "succeeded", "members" => 5}} = Kathikon.wait(batch)
  end

  test "a handler sees that its own worker is stopping, and other workers continue" do
    start_supervised!({Kathikon, workers: [Asks], queues: [:leaving], name: "leaving", grace: 60 * @factor})
    wait = fn wait, job -> Kathikon.stopping?(job) or (Process.sleep(10) && wait.(wait, job)) end
    job = ask([queue: :leaving], &{:ok, wait.(wait, &1)})
    stop_supervised!({Kathikon, "leaving"})
    assert {:ok, %{state: :completed}} = Kathikon.fetch(job)
    assert Kathikon.result(ask(&{:ok, Kathikon.stopping?(&1)})) == {:ok, false}
  end

  test "a job that the worker cannot decode is snoozed without using an attempt, and its neighbors run" do
    neighbors =
      for fields <- [%{args: %{n: 1}}, %{args_text: "{not JSON"}, %{args_text: " 1"}],
          do:
            elem(
              Kathikon.request("POST", "/v1/jobs", Map.merge(fields, %{worker: "MyWorker", queue: "undecodable"})),
              1
            )

    body = {"application/json", ~S({"worker":"MyWorker","queue":"undecodable","args":{"n":1e999}})}
    {:ok, %{"id" => id}} = Kathikon.request("POST", "/v1/jobs", body)
    start_supervised!({Kathikon, workers: [MyWorker], queues: [:undecodable], name: "undecodable", grace: 0})

    wait = fn wait ->
      {:ok, %{"jobs" => jobs}} =
        Kathikon.request("GET", "/v1/jobs", nil, query: [queue: :undecodable, state: :scheduled])

      List.first(jobs) || (Process.sleep(20) && wait.(wait))
    end

    assert %{"id" => ^id, "state" => "scheduled", "attempts" => 0} = wait.(wait)
    assert Enum.map(neighbors, &Kathikon.result(&1["id"])) == [ok: %{"n" => 1}, ok: "{not JSON", ok: " 1"]
  end

  # Repeats the updates, because the worker drops an update that times out. Returns the exit signal's reason.
  defp report_progress_until_stopped(job) do
    for percent <- 1..40, do: Kathikon.progress(job, percent, "page #{percent}")

    receive do
      {:EXIT, _, why} -> why
    after
      3000 -> report_progress_until_stopped(job)
    end
  end

  test "a handler says how far it is, and hears that its job is cancelled" do
    test = self()

    job =
      ask([lease: 2 * @factor], fn job ->
        Process.flag(:trap_exit, true)
        send(test, report_progress_until_stopped(job))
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

  test "a hook cannot commit after the lease is lost, even if the handler succeeds" do
    test = self()

    job =
      ask([lease: 2 * @factor, tags: ["commit"]], fn job ->
        Process.flag(:trap_exit, true)
        send(test, {:trapping, self(), job.lease.token})
        receive do: ({:EXIT, _, {:shutdown, :lost}} -> {:ok, test})
      end)

    assert_receive {:trapping, handler, token}
    monitor = Process.monitor(handler)
    {:ok, _} = Kathikon.request("POST", "/v1/jobs/#{job.id}/fail", %{token: token, permanent: true})
    assert_receive {:DOWN, ^monitor, _, _, _}
    refute_received :committed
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

  test "a subprocess with its own process group is killed when the job stops or the program exits" do
    test = self()
    start = fn -> "timeout 600 sh -c 'echo $$ >#{pipe(test)}; exec sleep 600' &" end
    pid = spawn(fn -> Kathikon.cmd("sh", ["-c", "#{start.()} wait"]) end)
    assert_receive {:pipe, path}
    child = started(path)
    Process.exit(pid, :kill)
    gone(child)

    command = Task.async(fn -> Kathikon.cmd("sh", ["-c", "#{start.()} echo $$ >#{pipe(test)}; wait"]) end)
    assert_receive {:pipe, path}
    assert_receive {:pipe, program_path}
    child = started(path)
    {_, 0} = System.cmd("sh", ["-c", "kill -TERM #{started(program_path)}"])
    assert {_, 143} = Task.await(command, :infinity)
    gone(child)
  end

  test "the output of a leftover subprocess does not change a program's exit status" do
    writer = "(for i in $(seq 5000); do printf 7; sleep 0.001; done) & exit 3"
    for _ <- 1..20, do: assert({_, 3} = Kathikon.cmd("sh", ["-c", writer]))
  end

  test "a stopped pipeline does not treat its killed producer as the end of its input" do
    test = self()
    published = Path.join(System.tmp_dir!(), Kathikon.Job.new_id())
    on_exit(fn -> File.rm(published) end)

    for _ <- 1..20 do
      consumer = "sh -c 'echo $$ >#{pipe(test)}; read line; : >#{published}'"
      pid = spawn(fn -> Kathikon.cmd("sh", ["-c", "sleep 600 | #{consumer}"]) end)
      assert_receive {:pipe, path}
      child = started(path)
      Process.exit(pid, :kill)
      gone(child)
      refute File.exists?(published)
    end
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
