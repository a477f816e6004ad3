defmodule TransportTest do
  # Tests failover, cluster identity and coalescing against fake nodes that the test answers by hand.
  # They suspend the coalescer, which other tests share.
  use ExUnit.Case, async: false
  alias Kathikon.{Attempt, Client, Coalescer, Error, Job, JSON, Nearest, Nodes, Silence, Transport}

  # Starts a node that passes each request to the test, and returns its address. A healthy node answers
  # health checks itself, and a silent node ignores them. With {:after, address}, a node answers a health
  # check only once the client has had a newer response from that address.
  defp fake_node(name, health \\ :healthy, ip \\ {127, 0, 0, 1}, port \\ 0) do
    {:ok, listener} = :gen_tcp.listen(port, [:binary, ip: ip, active: false, packet: :http_bin])
    {:ok, port} = :inet.port(listener)
    node = %{name: name, health: health, test: self()}
    spawn_link(fn -> accept(listener, node) end)
    "#{:inet.ntoa(ip)}:#{port}"
  end

  defp accept(listener, node) do
    with {:ok, socket} <- :gen_tcp.accept(listener) do
      spawn_link(fn -> accept(listener, node) end)
      serve(socket, node, %{})
    end
  end

  defp serve(socket, node, request) do
    case :gen_tcp.recv(socket, 0) do
      {:ok, {:http_request, _, {:abs_path, target}, _}} -> serve(socket, node, %{path: URI.parse(target).path})
      {:ok, {:http_header, _, _, name, value}} -> serve(socket, node, Map.put(request, name, value))
      {:ok, :http_eoh} -> dispatch(Map.put(request, :socket, socket), node) && serve(socket, node, %{})
      {:error, _} -> :ok
    end
  end

  defp dispatch(%{path: "/healthz"} = request, node) do
    send(node.test, {:probed, node.name})
    with {:after, address} <- node.health, do: await_response(hd(Client.new(url: address).nodes), Transport.now())
    node.health == :silent or respond(request, 200, %{})
  end

  defp dispatch(%{path: "/readyz"} = request, node),
    do: respond(request, if(node.health == :healthy, do: 200, else: 503), %{})

  defp dispatch(%{socket: socket} = request, node) do
    :inet.setopts(socket, packet: :raw)
    {:ok, text} = :gen_tcp.recv(socket, String.to_integer(request["Content-Length"]))
    :inet.setopts(socket, packet: :http_bin)
    send(node.test, {node.name, Map.put(request, :body, elem(JSON.decode(text), 1))})
  end

  defp await_response(node, since) do
    (Nodes.get({:heard, node}) || since) > since or (Process.sleep(1) && await_response(node, since))
  end

  defp respond(request, status, body) do
    type = if status < 300, do: "application/json", else: "application/problem+json"
    text = JSON.encode!(body)
    head = "HTTP/1.1 #{status} -\r\nContent-Type: #{type}\r\nKathikon-Cluster: ours\r\n"
    :gen_tcp.send(request.socket, head <> "Content-Length: #{byte_size(text)}\r\n\r\n" <> text)
  end

  # Returns a client that starts at the first address.
  defp client(addresses) do
    client = Client.new(url: Enum.join(addresses, ","), timeout: 3600)
    Nodes.put({:first, client.nodes}, hd(client.nodes))
    # A survey would use up the scripted responses.
    Nodes.put({:survey, client.nodes}, {Transport.now() + 3_600_000, 0})
    for key <- [:cluster, :no_bulk], do: Nodes.delete({key, client.nodes})
    for node <- client.nodes, do: Nodes.delete({:addresses, node})
    client
  end

  defp insert(client, n \\ 0), do: Task.async(fn -> Kathikon.insert("w", %{n: n}, client: client) end)
  defp stored(job), do: %{id: job["id"], state: "available", outcome: "new"}

  defp accept_job(name) do
    assert_receive {^name, %{path: "/v1/jobs"} = request}
    respond(request, 200, stored(request.body))
    request
  end

  # Notes a response of the node in each of the seconds, and returns those that had a survey.
  defp surveys(client, node, seconds) do
    for second <- seconds, survey = Nearest.note_success(client, node, 1000 * second) do
      monitor = Process.monitor(survey)
      assert_receive {:DOWN, ^monitor, _, _, _}
      second
    end
  end

  test "surveys slow down to one in ten minutes, until the node changes or a probe fails" do
    %{nodes: [a, b]} = client = client([fake_node(:a), fake_node(:b)])
    Nodes.delete({:survey, client.nodes})
    assert surveys(client, a, 0..699) == [1, 5, 21, 621]
    assert surveys(client, b, 700..999) == [741, 801, 861]
    [unready] = Client.new(url: fake_node(:c, :silent)).nodes
    assert surveys(client, unready, 1000..1299) == [1041, 1101, 1161, 1221, 1281]
  end

  test "a hanging DNS lookup does not block an IP address" do
    client = client([String.replace(fake_node(:a), "127.0.0.1", "localhost"), fake_node(:b)])
    # The first lookup starts the resolver. The resolver resumes when this test's process exits.
    {:ok, _} = :inet.getaddrs(~c"localhost", :inet)
    :erlang.suspend_process(Process.whereis(:inet_gethost_native))
    task = insert(client)
    accept_job(:b)
    assert {:ok, _} = Task.await(task, :infinity)
    refute_received {:a, _}
  end

  test "a call leaves the address of a name that hangs or has no leader, and its idle connections" do
    [_, port] = String.split(fake_node(:a), ":")
    fake_node(:b, :healthy, {127, 0, 0, 2}, String.to_integer(port))
    lookup = :inet_db.res_option(:lookup)
    on_exit(fn -> :inet_db.set_lookup(lookup) end)
    :inet_db.set_lookup([:file])
    for last <- 1..2, do: :inet_db.add_host({127, 0, 0, last}, [~c"queue.invalid"])
    client = client(["queue.invalid:#{port}"])
    post = fn -> Task.async(fn -> Transport.call(client, "POST", "/v1/jobs", %{}) end) end

    tasks = for _ <- 1..2, do: post.()
    [{hanging, _}, {hanging, _}] = requests = for _ <- tasks, do: assert_receive({_, %{path: _}})
    for {_, request} <- requests, do: respond(request, 200, %{})
    Task.await_many(tasks, :infinity)

    task = post.()
    assert_receive {^hanging, _}
    assert_receive {other, %{path: _} = request}
    assert other != hanging
    respond(request, 503, %{type: "urn:kathikon:unavailable"})
    assert_receive {third, %{path: _} = request}
    assert third == hanging
    respond(request, 207, %{jobs: [%{id: "1"}, %{status: 503}]})
    assert {:ok, _} = Task.await(task, :infinity)

    task = post.()
    assert_receive {fourth, %{path: _} = request}
    assert fourth == other
    respond(request, 200, %{})
    assert {:ok, _} = Task.await(task, :infinity)
  end

  test "a 503 in a row moves the next call to another node, but a rejected row does not" do
    client = client([fake_node(:a), fake_node(:b, :silent)])

    for {status, next} <- Enum.zip([409, 503], client.nodes) do
      task = Task.async(fn -> Transport.call(client, "POST", "/v1/jobs/complete", %{}) end)
      assert_receive {:a, request}
      respond(request, 207, %{jobs: [%{status: status}]})
      assert {:ok, _} = Task.await(task, :infinity)
      assert Nodes.get({:first, client.nodes}) == next
    end
  end

  test "each node gets the first and longest try of a call during an outage" do
    # These sockets are bound but do not listen, so they refuse connections.
    addresses =
      for _ <- 1..2 do
        {:ok, socket} = :socket.open(:inet, :stream)
        :ok = :socket.bind(socket, %{family: :inet, addr: :loopback, port: 0})
        {:ok, %{port: port}} = :socket.sockname(socket)
        "127.0.0.1:#{port}"
      end

    client = client(addresses)

    for next <- Enum.reverse(client.nodes) do
      assert {:error, %Error{reason: :unavailable}} = Transport.call(client, "GET", "/v1/x", nil, timeout: 200)
      assert Nodes.get({:first, client.nodes}) == next
    end
  end

  test "an attempt ends only after the save of its stopped handler" do
    lease = %{client: client([fake_node(:a)]), token: "1"}
    job = %{Job.build(MyWorker, %{}) | lease: lease, attempts: 0}
    attempt = Task.async(fn -> Attempt.run(MyWorker, job, fn job, _ -> Kathikon.save_checkpoint(job, 7) end, nil) end)
    assert_receive {:a, %{body: %{"checkpoint" => 7}} = save}
    Attempt.stop(attempt.pid, :shutdown)
    refute Task.yield(attempt, 500)
    respond(save, 200, %{})
    assert {{:release, _}, _, nil} = Task.await(attempt, :infinity)
  end

  test "a late response to an earlier request does not move a request" do
    %{nodes: [own, other]} = client = client([fake_node(:a, :silent), fake_node(:b, :silent)])
    {:wait, silence} = Silence.check(Silence.watch(client, own, false))
    Process.sleep(2)
    {:wait, silence} = Silence.check(silence)
    Nodes.put({:heard, other}, Transport.now())
    assert {:wait, _} = Silence.check(silence)
  end

  test "a request stays with a slow node that answers health checks" do
    # The other node cannot win a race of health checks, and the long poll keeps the try from timing out.
    slow = fake_node(:a)
    client = client([slow, fake_node(:b, {:after, slow})])
    task = Task.async(fn -> Transport.call(client, "POST", "/v1/jobs", %{}, wait: 3_600_000) end)
    for _ <- 1..4, do: assert_receive({:probed, :a})
    accept_job(:a)
    assert {:ok, _} = Task.await(task, :infinity)
    refute_received {:b, _}
  end

  # Starts three inserts while two requests are in flight, and returns their tasks and bulk request. The
  # coalescer is suspended until all five have called it, so the result does not depend on timing.
  defp coalesce(client) do
    :sys.suspend(Coalescer)
    tasks = for n <- 1..5, do: tap(insert(client, n), &await_call/1)
    :sys.resume(Coalescer)
    assert_receive {:a, %{path: "/v1/jobs/enqueue"} = bulk}
    for _ <- 1..2, do: accept_job(:a)
    {singles, shared} = Enum.split(tasks, 2)
    Task.await_many(singles, :infinity)
    assert Enum.map(bulk.body["jobs"], & &1["args"]["n"]) == [3, 4, 5]
    {shared, bulk}
  end

  defp await_call(%{pid: pid} = task) do
    {:messages, messages} = Process.info(Process.whereis(Coalescer), :messages)
    Enum.any?(messages, &match?({:"$gen_call", {^pid, _}, _}, &1)) or (Process.sleep(1) && await_call(task))
  end

  test "coalesced inserts get their own results, and only an unanswered row is sent again" do
    {tasks, %{body: %{"jobs" => [first, _, _]}} = bulk} = coalesce(client([fake_node(:a)]))
    respond(bulk, 207, %{jobs: [stored(first), %{status: 403, detail: "forbidden queue"}, %{status: 503}]})
    assert accept_job(:a).body["args"] == %{"n" => 5}

    assert [{:ok, %Job{args: %{n: 3}}}, {:error, %Error{reason: :refused, job: %{args: %{n: 4}}}}, {:ok, %Job{}}] =
             Task.await_many(tasks, :infinity)
  end

  test "the job of a killed caller is not retried" do
    {[killed | tasks], bulk} = coalesce(client([fake_node(:a)]))
    Task.shutdown(killed, :brutal_kill)
    respond(bulk, 503, %{})
    assert Enum.sort(for _ <- tasks, do: accept_job(:a).body["args"]["n"]) == [4, 5]
    assert [{:ok, _}, {:ok, _}] = Task.await_many(tasks, :infinity)
    refute_received {:a, _}
  end

  test "inserts are sent singly if their shared request is rejected" do
    {tasks, bulk} = coalesce(client([fake_node(:a)]))
    respond(bulk, 400, %{type: "urn:kathikon:invalid"})
    for _ <- tasks, do: accept_job(:a)
    assert Enum.all?(Task.await_many(tasks, :infinity), &match?({:ok, _}, &1))
  end
end
