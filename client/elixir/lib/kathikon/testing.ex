defmodule Kathikon.Testing do
  @moduledoc "Test helpers that record inserted jobs or start a real node."
  alias Kathikon.{Client, Error, Job, JSON}

  @doc """
  Calls the function and returns the jobs that it inserted, as a worker would receive them. Jobs
  inserted by a `Task` that the function starts are included. No request reaches a cluster, and
  calls that need a real response raise an exception.

      iex> [job] = Kathikon.Testing.recorded(fn -> Kathikon.insert(MyWorker, %{to: "ada"}) end)
      iex> {job.worker, job.args}
      {MyWorker, %{"to" => "ada"}}
  """
  @spec recorded((() -> any())) :: [Job.t()]
  def recorded(function) do
    before = Process.put(__MODULE__, {self(), ref = make_ref()})

    try do
      function.()
    after
      Process.put(__MODULE__, before)
    end

    taken(ref)
  end

  defp taken(ref) do
    receive do
      {^ref, job} -> [job | taken(ref)]
    after
      0 -> []
    end
  end

  @doc false
  # Returns the recorder of this process or of one of its callers, or nil.
  def recorder do
    Process.get(__MODULE__) ||
      Enum.find_value(Process.get(:"$callers", []), fn caller ->
        with {:dictionary, dictionary} <- Process.info(caller, :dictionary), do: dictionary[__MODULE__]
      end)
  end

  @doc false
  def record(_, "GET", path, _), do: raise("GET #{path} needs a real response; use Kathikon.Testing.node/1")
  def record(to, "POST", "/v1/jobs", {_, lines}), do: take(to, String.split(lines, "\n"))
  def record(to, "POST", "/v1/jobs", body), do: take(to, [JSON.encode!(body)])
  def record(_, _, _, _), do: {:ok, %{}}

  defp take({pid, ref}, lines) do
    for line <- lines do
      {:ok, body} = JSON.decode(line)
      send(pid, {ref, Job.from_response(Map.merge(%{"attempt" => 1, "max_attempts" => 20, "tags" => []}, body))})
    end

    {:ok, %{"new" => length(lines), "exists" => 0, "errors" => [], "state" => "available", "outcome" => "new"}}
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
  node stops after the module's last test.

  ## Options

    * `:program` - the path of `kathikond`. Defaults to `$KATHIKOND`, or `kathikond` from the
      `PATH`.
    * `:settings` - extra lines for the node's configuration file.
  """
  @spec node(keyword()) :: String.t()
  def node(options \\ []) do
    program = options[:program] || System.get_env("KATHIKOND", "kathikond")
    directory = Path.join(System.tmp_dir!(), "kathikon-node-#{Job.new_id()}")
    File.mkdir_p!(directory)
    File.write!("#{directory}/conf", "election_timeout = 100\n#{options[:settings]}\n")
    port = Port.open({:spawn_executable, "/bin/sh"}, args: ["-c", @script, program, directory])
    url = ready("#{directory}/log", port, 3000)
    Application.put_env(:kathikon, :instead, Client.new(url: url))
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
