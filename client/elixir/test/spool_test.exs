defmodule SpoolTest do
  # Tests the spool against a closed port, and its files against a real relay.
  use ExUnit.Case, async: true
  alias Kathikon.{Client, Error, Job, Spool, Subprocess}

  @factor String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))

  setup do
    directory = Path.join(System.tmp_dir!(), Job.new_id())
    File.mkdir!(directory)
    on_exit(fn -> File.rm_rf!(directory) end)
    # The socket does not listen, so it reserves a port that rejects connections.
    {:ok, socket} = :socket.open(:inet, :stream)
    :ok = :socket.bind(socket, %{family: :inet, addr: :loopback, port: 0})
    {:ok, %{port: port}} = :socket.sockname(socket)
    [directory: directory, offline: Client.new(url: "127.0.0.1:#{port}", spool: directory, timeout: 0.1)]
  end

  defp files(directory), do: Enum.sort(Path.wildcard("#{directory}/*.jobs"))
  defp lines(file), do: file |> File.read!() |> String.split("\n", trim: true)

  defp start_relay(directory) do
    address = System.fetch_env!("SECOND_NODES")
    cli = Path.expand("../kathikon", System.fetch_env!("KATHIKOND"))
    start_supervised!({Task, fn -> Subprocess.run(cli, ["--nodes", address, "relay", "--spool", directory]) end})
  end

  test "a relay delivers spooled jobs, and a direct repeat is the same job", %{directory: directory, offline: offline} do
    online = Client.new(url: System.fetch_env!("SECOND_URL"), spool: directory)
    start_relay(directory)
    options = [queue: :spooled, key: "spooled", meta: %{by: "ada"}, tags: ["a"], group: "ada", expires_in: 3600]
    job = Job.build(MyWorker, %{text: "a\n"}, options)
    assert {:ok, %{outcome: :spooled} = spooled} = Kathikon.insert(job, client: offline)
    assert {:error, %Error{reason: :timeout}} = Kathikon.result(spooled, timeout: 0, client: offline)
    assert {:ok, later} = Spool.insert(Job.build(MyWorker, %{}, queue: :spooled, schedule_in: 0.01), directory)
    start_supervised!({Kathikon, workers: [MyWorker], queues: [:spooled], grace: 1, client: online})
    assert Kathikon.result(spooled, client: online) == {:ok, %{"text" => "a\n"}}
    assert Kathikon.result(later, client: online) == {:ok, %{}}
    assert {:ok, %{outcome: :exists}} = Kathikon.insert(job, client: online)
  end

  test "files keep the relay's limits, their order and the time of the call", %{directory: directory} do
    {:ok, silent} = :gen_tcp.listen(0, ip: {127, 0, 0, 1})
    {:ok, port} = :inet.port(silent)
    client = Client.new(url: "127.0.0.1:#{port}", spool: directory, timeout: 1.5 * @factor)

    accepted =
      Task.async(fn -> :gen_tcp.accept(silent) && {System.os_time(:millisecond), receive(do: (:go -> :ok))} end)

    jobs = for n <- 1..1001, do: Job.build(MyWorker, %{n: n}, schedule_in: 60)
    assert {:ok, %{new: 0, spooled: 1001}} = Kathikon.insert_all(jobs, client: client)
    send(accepted.pid, :go)
    {requested_at, _} = Task.await(accepted, :infinity)

    assert [first, second] = files(directory)
    assert [1000, 1] = [length(lines(first)), length(lines(second))]
    assert hd(lines(second)) =~ ~s("args":{"n":1001}) and hd(lines(second)) =~ ~s("schedule_in_ms":60000)
    [_, time] = Regex.run(~r/\A(\d{13})-[0-9a-f]{16}\.jobs\z/, Path.basename(first))
    assert String.to_integer(time) <= requested_at
    assert Bitwise.band(File.stat!(first).mode, 0o777) == 0o640
  end

  test "names stay in order without moving into the future" do
    names = for _ <- 1..5000, do: Spool.reserve_names()
    assert elem(List.last(names), 0) <= System.os_time(:millisecond)
    assert names == Enum.sort(Enum.uniq(names))
  end

  test "a streamed job gets the time of its request", %{directory: directory, offline: offline} do
    produce = fn _ -> Process.sleep(10) && Job.build(MyWorker, %{at: System.os_time(:millisecond)}) end
    assert {:ok, %{spooled: 1}} = Kathikon.insert_all(Stream.map([1], produce), client: offline)
    [file] = files(directory)
    [_, produced_at] = Regex.run(~r/"at":(\d+)/, File.read!(file))
    assert Path.basename(file) >= produced_at
  end

  # Inserts the jobs through a server that responds to each request with the summary.
  defp insert_all_with(summary, jobs, directory) do
    {:ok, listener} = :gen_tcp.listen(0, ip: {127, 0, 0, 1}, active: true)
    {:ok, port} = :inet.port(listener)
    head = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Type: application/json\r\n"
    response = "#{head}Content-Length: #{byte_size(summary)}\r\n\r\n#{summary}"
    serve = fn _ -> with {:ok, socket} <- :gen_tcp.accept(listener), do: :gen_tcp.send(socket, response) end
    start_supervised!({Task, fn -> Enum.each(1..3, serve) end})
    Kathikon.insert_all(jobs, client: Client.new(url: "127.0.0.1:#{port}", spool: directory))
  end

  test "ordered jobs do not follow an unordered job", %{directory: directory} do
    jobs = for n <- 1..2000, do: Job.build(MyWorker, %{}, group: "g", group_ordered: n != 1000)
    summary = ~S({"new":999,"exists":0,"errors":[{"line":1000,"status":507}]})
    assert {:ok, %{spooled: 2}} = insert_all_with(summary, jobs, directory)
  end

  test "ordered jobs follow a spooled job of the same call", %{directory: directory} do
    jobs = for _ <- 1..2000, do: Job.build(MyWorker, %{}, group: "g", group_ordered: true)
    summary = ~S({"new":999,"exists":0,"errors":[{"line":1000,"status":507}]})
    assert {:ok, %{new: 999, spooled: 1001}} = insert_all_with(summary, jobs, directory)
  end

  test "a bulk insert spools only the jobs that did not fit, and reports scoped ids", %{directory: directory} do
    [scoped, full, _] = jobs = for n <- 1..3, do: Job.build(MyWorker, %{n: n})
    summary = ~S({"new":2,"exists":0,"ids":[{"line":1,"id":"stored"}],"errors":[{"line":2,"status":507}]})
    assert {:ok, %{new: 2, spooled: 1, ids: ids}} = insert_all_with(summary, jobs, directory)
    assert ids == %{scoped.id => "stored"}
    assert [line] = Enum.flat_map(files(directory), &lines/1)
    assert line =~ full.id
  end

  test "a job that cannot be spooled gets the cluster's error", %{directory: directory, offline: offline} do
    member = Job.build(MyWorker, %{}, batch: Job.new_id())
    assert {:error, %Error{reason: :unavailable}} = Kathikon.insert(member, client: offline)
    assert {:error, %Error{reason: :invalid}} = Spool.insert(member, directory)
    File.rmdir!(directory)
    Logs.subscribe()
    assert {:error, %Error{reason: :unavailable}} = Kathikon.insert(MyWorker, %{}, client: offline)
    Logs.await("cannot spool to #{directory}: no such file or directory")
    assert_raise Error, ~r/is not a writable directory/, fn -> Client.new(spool: directory <> "/missing") end
  end
end
