# The conformance handlers for the Elixir package, with one module per task.
limits = %{
  overdue: 1,
  hang: 1,
  "doomed-late": 1,
  "late-limited": 1,
  limited: String.to_integer(System.fetch_env!("LONG"))
}

names =
  ~w(ok odd hang hog slow wait program limited crash bad-hook bad-backoff bad-error exit tidy snooze-past snooze-far
           retry-past retry-far not-json large too-large occurrence fill grow grow-many grow-wide fan-out checkpoint progress steps caused
           step-not-json step-too-large step-late cross doomed doomed-now doomed-late
           step-loop step-handled step-wrapped refund again late-limited child-error late replace nothing collect overdue
           step-ignored step-cut step-unread hook-skips hook-snoozes hook-retries hook-discards hook-fails throttles counted)a

for name <- names do
  defmodule name do
    hook = if "#{name}" =~ "doomed", do: &Handlers.final_failure/2
    use Kathikon.Worker, time_limit: limits[name], on_discard: hook
    @impl true
    def perform(job), do: Handlers.perform(__MODULE__, job)

    if name == :"bad-backoff" do
      @impl true
      def backoff(_), do: exit(:broken_backoff)
    end
  end
end

defmodule Unprintable do
  defexception []
  @impl true
  def message(_), do: exit(:broken_formatter)
end

defmodule Tracker do
  def log(%{meta: %{crash_reason: {{message, _cause}, _stack}}}, _), do: IO.puts("tracked: #{message}")
  def log(_, _), do: IO.puts("tracked: another error")

  # Imitates the :telemetry library with an attached error handler.
  def attach_hook do
    defmodule :telemetry do
      def list_handlers(_), do: [%{id: :errors}]
      def execute([_, _, event], _, about), do: event == :stop and IO.puts("tracked: #{inspect(about.job.args)}")
    end
  end
end

defmodule Tracer do
  # Imitates OpenTelemetry.
  def install do
    defmodule(:opentelemetry, do: def(get_tracer(_), do: nil))
    defmodule(:otel_ctx, do: def(new, do: nil))
    defmodule(:otel_propagator_text_map, do: def(extract_to(_, _, _), do: nil))
    defmodule(:otel_span, do: def(set_attribute(_, name, _), do: IO.puts("span has #{name}")))

    defmodule :otel_tracer do
      def start_span(_, _, _, _), do: nil
      def set_current_span(_, _), do: nil
    end
  end
end

defmodule Handlers do
  @names names
  @century 100 * 365 * 24 * 3600

  def perform(:grow, job), do: with({:ok, _} <- add_member(Kathikon.batch_of(job)), do: :ok)

  def perform(:occurrence, %{schedule: nil, occurrence: nil}), do: {:ok, "none"}
  def perform(:occurrence, job), do: {:ok, "#{job.schedule} #{DateTime.to_unix(job.occurrence, :millisecond)}"}

  def perform(:"grow-many", job) do
    options = [queue: System.fetch_env!("QUEUE") <> "-2", batch: Kathikon.batch_of(job)]
    Kathikon.insert_all(for _ <- 1..2000, do: Kathikon.Job.build(:ok, %{}, options))
  end

  def perform(:"grow-wide", job) do
    options = [queue: System.fetch_env!("QUEUE") <> "-2", batch: Kathikon.batch_of(job)]
    add = fn _ -> {:ok, _} = Kathikon.insert(Kathikon.Job.build(:ok, %{}, options)) end
    Stream.run(Task.async_stream(1..20, add, max_concurrency: 20, timeout: :infinity))
  end

  def perform(:fill, job) do
    fill = fn batch ->
      for _ <- 1..3 do
        {:ok, _} = add_member(batch)
        if first_call?(), do: raise("interrupted")
      end
    end

    with {:ok, _} <- Kathikon.batch([key: job.id], fill), do: :ok
  end

  def perform(:"fan-out", _job) do
    Stream.run(
      Task.async_stream(1..20, fn _ -> {:ok, _} = add_member(nil) end, max_concurrency: 20, timeout: :infinity)
    )

    Kathikon.batch([], &Kathikon.insert_all([member(&1), member(&1)]))
  end

  def perform(:checkpoint, job) do
    started()
    until(fn -> Kathikon.stopping?(job) end)
    IO.puts("checkpoint saved")
  end

  def perform(:progress, job) do
    started()
    until(fn -> Kathikon.progress(job, 50) == :ok and File.exists?(System.fetch_env!("STARTED") <> ".go") end)
  end

  def perform(:steps, job) do
    results = for name <- ~w(a b c), do: elem(Kathikon.step(job, name, fn -> job.attempts + 1 end), 1)
    Kathikon.save_checkpoint(job, "sum #{Enum.sum(results)}")
  end

  def perform(:"step-not-json", job), do: Kathikon.step(job, "charge", &self/0)
  def perform(:"step-too-large", job), do: Kathikon.step(job, "charge", fn -> String.duplicate("x", 40_000) end)

  def perform(:late, job), do: late_steps(job, []) || :ok
  def perform(:replace, job), do: late_steps(job, []) || raise("cleanup is broken")
  def perform(:"step-late", job), do: late_steps(job, ["late"])
  def perform(:"step-loop", job), do: late_steps(job, ~w(a b c))

  def perform(name, job) when name in [:"step-handled", :"step-wrapped"] do
    perform(:"step-too-large", job)
  rescue
    error -> {:error, if(name == :"step-handled", do: "mail is down", else: {"no feed", error})}
  end

  def perform(:"step-ignored", job), do: with({:error, _} <- perform(:"step-handled", job), do: :ok)

  def perform(:"step-cut", job) do
    {:ok, 1} = Kathikon.step(job, "first", fn -> 1 end)
    {:ok, value} = Kathikon.step(job, "mail", fn -> late_steps(job, []) || "half" end)
    IO.puts("the step returned #{value}")
  end

  # Traps exits, but finishes without receiving the stop's signal.
  def perform(:"step-unread", job) do
    Process.flag(:trap_exit, true)
    has_signal? = fn -> Enum.any?(elem(Process.info(self(), :messages), 1), &match?({:EXIT, _, {:shutdown, _}}, &1)) end
    Kathikon.step(job, "charge", fn -> with :ok <- started(), do: until(has_signal?) end)
  end

  def perform(:collect, job) do
    members = job |> Kathikon.before(partial: true) |> Enum.map(&IO.inspect/1)
    {:ok, Map.new(members, &{&1.worker, with(%Kathikon.Error{reason: :result_dropped} <- &1.result, do: "dropped")})}
  end

  def perform(:refund, job) do
    perform(:tidy)
  after
    Kathikon.step(job, "refund", fn -> IO.puts("refund ran") end, cleanup: true)
  end

  def perform(:again, job) do
    Kathikon.step(job, "charge", fn -> IO.puts("charge ran") end)
    if first_call?(), do: {:error, "could not serialize access"}, else: IO.puts("call succeeded")
  end

  def perform(:"second-steps", job), do: perform(:steps, job)
  def perform(:counted, job), do: with(:ok <- IO.puts("counted #{job.id}"), do: {:ok, "ok"})
  def perform(name, _job), do: perform(name)

  def perform(name) when name in [:ok, :first, :second, :twin], do: {:ok, "ok"}
  def perform(:overdue), do: with(false <- Process.flag(:trap_exit, true), do: perform(:slow))
  def perform(:nothing), do: {:ok, nil}

  def perform(name) when name in ~w(hook-skips hook-snoozes hook-retries hook-discards hook-fails)a,
    do: IO.puts("handler ran")

  def perform(:cross), do: with({:ok, _} <- Kathikon.insert(:second, %{}), do: :ok)
  def perform(:doomed), do: raise("boom")
  def perform(:"doomed-now"), do: {:discard, "boom"}
  def perform(name) when name in [:"doomed-late", :"late-limited"], do: perform(:wait)
  def perform(:"child-error"), do: Task.await(Task.async(Map, :fetch!, [%{}, "no price"]), :infinity)
  def perform(:odd), do: {:discard, "no picture: caf" <> <<0xE9>>}
  def perform(:hang), do: Process.sleep(:infinity)
  # nothing that is written in Elixir can hold the interpreter
  def perform(:hog), do: Process.sleep(1000 * String.to_integer(System.fetch_env!("LONG")))

  def perform(:slow),
    do: with(:ok <- started(), do: until(fn -> File.exists?(System.fetch_env!("STARTED") <> ".go") end))

  def perform(:wait), do: with(:ok <- started(), do: Process.sleep(:infinity))
  def perform(:crash), do: program("sleep 600 & echo $! >$STARTED; kill -SEGV $$")
  def perform(name) when name in [:program, :limited], do: program("echo $$ >$STARTED; exec sleep 600")
  def perform(:"bad-hook"), do: :ok
  def perform(:"bad-backoff"), do: {:error, "card declined"}
  def perform(:"bad-error"), do: raise(Unprintable)
  def perform(:exit), do: Process.exit(self(), :normal)
  def perform(:"snooze-past"), do: if(first_call?(), do: {:sleep, -2}, else: :ok)
  def perform(:throttles), do: {:snooze, {1, :hour}, throttle: :queue, reason: "HTTP\n429"}
  def perform(:"snooze-far"), do: {:sleep, @century}
  def perform(:"retry-past"), do: {:error, "busy", -2}
  def perform(:"retry-far"), do: {:error, "busy", @century}
  def perform(:"not-json"), do: {:ok, self()}
  def perform(:large), do: {:ok, String.duplicate("x", 60_000)}
  def perform(:"too-large"), do: {:ok, String.duplicate("x", 70_000)}
  def perform(:caused), do: {:error, {"no invoice", %RuntimeError{message: "disk is full"}}}

  def perform(:tidy) do
    Process.flag(:trap_exit, true)
    IO.puts("handler output")
    started()
    receive do: ({:EXIT, _, reason} -> exit(reason))
  after
    IO.puts("handler cleanup")
  end

  def final_failure(job, error) do
    IO.puts("final failure: #{job.worker} #{if is_exception(error), do: error.message, else: error}")
    if System.get_env("HOOK_RAISES"), do: raise("broken hook")
  end

  # Clients with equal settings are one client, so a second client for the same cluster repeats its address.
  def second_client do
    url = System.fetch_env!("SECOND_URL")
    Kathikon.Client.new(url: if(url == System.get_env("KATHIKON_URL"), do: "#{url},#{url}", else: url))
  end

  # Equal clients are one client in Elixir, so this one repeats the address.
  def twin_client, do: Kathikon.Client.new(url: Enum.map_join(1..2, ",", fn _ -> System.fetch_env!("KATHIKON_URL") end))

  defp around(%{worker: :"bad-hook"}, _perform), do: throw("broken hook")
  defp around(%{worker: :again}, perform), do: with({:error, _} <- perform.(), do: perform.())
  defp around(%{worker: :"hook-skips"}, _perform), do: :ok
  defp around(%{worker: :"hook-snoozes"}, _perform), do: {:snooze, 3600}
  defp around(%{worker: :"hook-retries"}, _perform), do: {:error, "busy", 3600}
  defp around(%{worker: :"hook-discards"}, _perform), do: {:discard, "refunded"}
  defp around(%{worker: :"hook-fails"}, perform), do: with(:ok <- perform.(), do: {:error, "broken hook"})
  defp around(_job, perform), do: hook(System.get_env("HOOK"), perform)

  defp hook(nil, perform), do: perform.()
  defp hook("logs", perform), do: perform.() && IO.puts("hook ended")
  defp hook("wraps", perform), do: {:ok, Task.await(Task.async(perform), :infinity)}

  defp hook("hides", perform) do
    perform.() && {:ok, "hidden"}
  catch
    _, _ -> {:ok, "hidden"}
  end

  defp add_mistake(options, nil), do: options
  defp add_mistake(options, "worker option"), do: [{:concurency, 1} | options]
  defp add_mistake(options, "task option"), do: add_task(options, :twice, qeue: :mail)
  defp add_mistake(options, "time limit"), do: add_task(options, :twice, time_limit: -1)
  defp add_mistake(options, "two handlers"), do: options |> add_task(:twice, []) |> add_task(:"Elixir.twice", [])

  defp add_task(options, name, defaults) do
    defmodule name do
      use Kathikon.Worker, defaults
      @impl true
      def perform(_), do: :ok
    end

    Keyword.update!(options, :workers, &[name | &1])
  end

  # Tries steps after an exit signal, and returns the last step's result.
  defp late_steps(job, names) do
    Process.flag(:trap_exit, true)
    started()
    receive do: ({:EXIT, _, {:shutdown, _}} -> :ok)
    names |> Enum.map(&try_step(job, &1)) |> List.last()
  end

  defp try_step(job, name) do
    Kathikon.step(job, name, fn -> 1 end)
  catch
    :exit, reason -> {:error, reason}
  end

  defp add_member(batch), do: Kathikon.insert(member(batch))
  defp member(batch), do: Kathikon.Job.build(:ok, %{}, queue: System.fetch_env!("QUEUE"), batch: batch)

  # Returns true only the first time that a handler of this worker calls it.
  defp first_call?, do: tap(not File.exists?(System.fetch_env!("STARTED")), fn _ -> started() end)

  defp started, do: File.write!(System.fetch_env!("STARTED"), System.pid())

  defp until(done?), do: if(done?.(), do: :ok, else: with(:ok <- Process.sleep(100), do: until(done?)))

  defp program(script), do: {_, 0} = Kathikon.cmd("sh", ["-c", script])

  def main do
    [concurrency, grace] = for name <- ~w(CONCURRENCY GRACE), do: String.to_integer(System.fetch_env!(name))
    {:ok, _} = Application.ensure_all_started(:kathikon)

    if prompt = System.get_env("PROMPT"),
      do: :persistent_term.put({Kathikon.Claimer, :prompt_ms}, 1000 * String.to_integer(prompt))

    options = [
      workers: @names,
      queues: [System.fetch_env!("QUEUE")],
      concurrency: queue_concurrency(System.fetch_env!("QUEUE")) || concurrency,
      health_file: System.get_env("HEALTH_FILE"),
      prefetch: String.to_integer(System.get_env("PREFETCH", "0")),
      grace: grace,
      around: &around/2
    ]

    options = Keyword.merge(options, queue_options(System.get_env("QUEUES"), System.fetch_env!("QUEUE")))
    options = add_mistake(options, System.get_env("MISTAKE"))
    if System.get_env("TRACKER"), do: :logger.add_handler(:tracker, Tracker, %{level: :error})
    if System.get_env("TRACER"), do: Tracer.install()
    if System.get_env("ERROR_HOOK"), do: Tracker.attach_hook()
    if System.get_env("EMBEDDED"), do: embedded(options), else: Kathikon.run(options)
  end

  defp queue_concurrency(first) do
    misspelled = for name <- List.wrap(System.get_env("MISSPELLED")), do: {name, 1}

    if limits = System.get_env("QUEUE_CONCURRENCY"),
      do: Enum.zip([first, "#{first}-2"], Enum.map(String.split(limits, ","), &String.to_integer/1)) ++ misspelled
  end

  defp queue_options(nil, _), do: []

  # A module's queue is fixed when the module is compiled, so these modules are compiled at startup.
  defp queue_options(mode, first) do
    second = [queue: "#{first}-2", client: System.get_env("SECOND_URL") && (&Handlers.second_client/0)]
    twin = if System.get_env("TWIN"), do: [twin: [queue: first, client: &Handlers.twin_client/0]], else: []
    tasks = [first: [queue: first], second: second, "second-steps": second] ++ twin

    for {name, options} <- tasks do
      defmodule name do
        use Kathikon.Worker, options
        @impl true
        def perform(job), do: Handlers.perform(__MODULE__, job)
      end
    end

    third = if System.get_env("THIRD_QUEUE"), do: ["#{first}-3"], else: []
    [workers: @names ++ Keyword.keys(tasks), queues: if(mode == "listed", do: [first, "#{first}-2" | third])]
  end

  # a program with a worker in it: after SIGTERM it still has a request to answer
  defp embedded(options) do
    program = self()
    {:ok, supervisor} = Supervisor.start_link([{Kathikon, options}], strategy: :one_for_one)
    :gen_event.delete_handler(:erl_signal_server, :erl_signal_handler, [])
    {:ok, _} = System.trap_signal(:sigterm, fn -> with :sigterm <- send(program, :sigterm), do: :ok end)
    receive do: (:sigterm -> Process.sleep(1000))
    Supervisor.stop(supervisor)
    System.halt(7)
  end
end
