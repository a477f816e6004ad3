defmodule Kathikon.Testing do
  @moduledoc """
  Test helpers that record inserted jobs, run them, or start real nodes.

  Under `mix test`, clients and workers reach only the nodes that this module starts, and those that
  you name with `url:` in `Kathikon.Client.new/1` or `config :kathikon`. Other calls return an
  error, other workers stay idle, and the spool is off. To test against the cluster that the
  environment names, set `config :kathikon, test_cluster: true`.
  """
  alias Kathikon.{Client, Error, HTTP, Job, Options, Recorder, Sandbox, Settings, Text}
  alias Kathikon.Testing.Nodes

  @doc """
  Calls the function and returns the jobs that it inserted, with their arguments as a worker would
  receive them. Jobs inserted by a `Task` that the function starts are included. No request reaches
  a cluster, and calls that need a real response raise an exception.

  Each job's `options` field holds the options that have no field, under their names in the HTTP
  API. With `callbacks: true`, the callback jobs of closed batches follow the other jobs.

      iex> [job] = Kathikon.Testing.recorded(fn -> Kathikon.insert(MyWorker, %{to: "ada"}, unique: "ada") end)
      iex> {job.worker, job.args, job.options.unique_key}
      {MyWorker, %{"to" => "ada"}, "ada"}
  """
  @spec recorded((() -> any()), keyword()) :: [Job.t()]
  def recorded(function, options \\ []) do
    Options.validate!(options, [:callbacks])

    Recorder.record(fn recorder ->
      function.()
      Recorder.jobs(recorder) ++ if(options[:callbacks], do: Recorder.callbacks(recorder), else: [])
    end)
  end

  @doc """
  Records jobs like `recorded/2`, and then runs them in the calling process. This includes the jobs
  that they insert and the callback jobs of batches, which can use `Kathikon.before/2`.

  Returns the jobs in the order in which they ran, with their `state`, `result` and `errors`. Jobs
  that could not run, because a dependency did not finish, come last.

  By default each job runs once, regardless of its delay, expiry, group and unique key. A job that
  returns an error is discarded, which calls its `:on_discard` hook. An exception in a handler or hook
  reaches the caller.

      iex> [job] = Kathikon.Testing.drain(fn -> Kathikon.insert(MyWorker, %{to: "ada"}) end)
      iex> {job.state, job.result}
      {:completed, %{"to" => "ada"}}

  ## Options

    * `:around` - the hook to run each job in. See `Kathikon.child_spec/1`.
    * `:limit` - raises an exception after this many jobs. Defaults to 1,000.
    * `:runs` - runs a job up to this many times if it returns an error or snoozes. The job keeps its
      checkpoint, so finished steps are skipped. Defaults to 1.
    * `:twice` - runs each job again after it succeeds, as if its worker had died before it reported the
      result. The next attempt has the same id and checkpoint. Use it to test that handlers are idempotent.
  """
  @spec drain((() -> any()), keyword()) :: [Job.t()]
  def drain(function, options \\ []) do
    Options.validate!(options, [:around, :limit, :runs, :twice])
    limit = Options.check!(options[:limit] || 1000, :limit, "a number of jobs", &is_integer/1)
    runs = Options.check!(options[:runs] || 1, :runs, "a positive number", &(is_integer(&1) and &1 > 0))
    twice = Options.check!(options[:twice] || false, :twice, "true or false", &is_boolean/1)

    Recorder.record(fn recorder ->
      if twice, do: Recorder.deduplicate(recorder)
      function.()
      Recorder.drain(recorder, %{around: Settings.around!(options[:around]), limit: limit, runs: runs, twice: twice})
    end)
  end

  @doc """
  Makes one more insert inside `recorded/2` or `drain/2` return an error with this reason. With
  `:unavailable`, the insert records nothing. With `:unknown`, it records its jobs first. From then on,
  only one job is recorded for each id, as in a cluster.
  """
  @spec fail_next(:unavailable | :unknown) :: :ok
  def fail_next(reason) when reason in [:unavailable, :unknown],
    do: Recorder.fail_next(Recorder.current() || raise("call fail_next/1 inside recorded/2 or drain/2"), reason)

  @doc """
  Starts a three-node cluster, and calls the function with its `Kathikon.Testing.Nodes`, which you can
  kill and restart. Meanwhile, every client without an explicit `:url` uses this cluster, so the test
  needs `async: false`. The cluster is removed afterward, even if the VM is killed.

  This runs `kathikon sandbox` from the directory of `$KATHIKOND`, or from the `PATH`. The option
  `:settings` has extra lines for each node's configuration file.
  """
  @spec cluster((Nodes.t() -> result), keyword()) :: result when result: term()
  def cluster(function, options \\ []) do
    Options.validate!(options, [:settings])
    Nodes.open(options[:settings] || "", function)
  end

  # The script kills the node when its stdin closes, which happens when the port's owner or the VM
  # exits.
  @script """
  env -i PATH="$PATH:/usr/local/sbin:/usr/sbin" "$0" --config "$1/conf" --data "$1/data" --listen_client 127.0.0.1:0 \\
    --listen_http 127.0.0.1:0 >"$1/log" 2>&1 </dev/null &
  cat >/dev/null
  kill -KILL $!
  wait
  rm -rf -- "$1"
  """

  @doc """
  Starts a single-node cluster on a free port and returns its URL. Every client without an
  explicit `:url` then uses this node. Raises `Kathikon.Error` if the node does not start.

  The node stops when the calling process exits. If you call this function in `setup_all`, the
  node stops after the module's last test. Such a module needs `async: false`, because the clients of
  concurrent tests would also move to its node.

  ## Options

    * `:program` - the path of `kathikond`. Defaults to `$KATHIKOND`, or `kathikond` from the
      `PATH`.
    * `:settings` - extra lines for the node's configuration file.
  """
  @spec node(keyword()) :: String.t()
  def node(options \\ []) do
    Options.validate!(options, [:program, :settings])
    program = options[:program] || Text.variable!("KATHIKOND") || "kathikond"
    directory = Path.join(System.tmp_dir!(), "kathikon-node-#{Job.new_id()}")
    File.mkdir_p!(directory)
    File.write!("#{directory}/conf", "election_timeout = 100\n#{options[:settings]}\n")
    port = Port.open({:spawn_executable, "/bin/sh"}, args: ["-c", @script, program, directory])
    url = ready("#{directory}/log", port, 3000)
    Sandbox.add_nodes(Client.new(url: url).nodes, port)
    url
  end

  @doc """
  Like `node/1`, but under `kathikon sandbox`, deletes the sandbox's data and uses its nodes and
  faults until the calling process exits.
  """
  @spec sandbox_or_node() :: String.t()
  def sandbox_or_node do
    case Text.variable!("KATHIKON_SANDBOX") do
      nil -> __MODULE__.node()
      control -> use_sandbox(Client.new(url: control), Text.variable!("KATHIKON_URL"))
    end
  end

  defp use_sandbox(_, nil), do: raise(Error.new(:invalid, "KATHIKON_SANDBOX is set, but KATHIKON_URL is not"))

  defp use_sandbox(control, url) do
    case HTTP.request(control, hd(control.nodes), ["POST", "/reset", [], ""], [], 300_000) do
      # The port only marks the lifetime of the calling process.
      {:ok, 200, _, _, _} -> Sandbox.add_nodes(Client.new(url: url).nodes, Port.open({:spawn, "cat"}, []))
      failure -> raise Error.new(:unavailable, "cannot reset the sandbox: #{inspect(failure)}")
    end

    url
  end

  defp ready(log, port, tries) do
    output = with {:ok, text} <- File.read(log), do: text, else: (_ -> "")
    found = output =~ "event=leader_ready" && Regex.run(~r/ event=ready .*http_port=(\d+)/, output)

    cond do
      found ->
        "http://127.0.0.1:#{tl(found)}"

      tries == 0 or output =~ "not found" ->
        Port.close(port)
        raise Error.new(:unavailable, "kathikond did not start: #{output}")

      true ->
        Process.sleep(10)
        ready(log, port, tries - 1)
    end
  end
end
