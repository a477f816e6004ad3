defmodule TokenTest do
  # Tests where an access token is sent, using fake servers that record their requests.
  use ExUnit.Case, async: true
  alias Kathikon.{Client, HTTP}

  @alert <<21, 3, 3, 0, 2, 2, 70>>
  @refusal "HTTP/1.1 401 Unauthorized\r\nContent-Type: application/problem+json\r\nContent-Length: 2\r\n\r\n{}"
  @answer "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"
  @page "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 2\r\n\r\nhi"

  # A port that gives these answers, one to each request, and closes the connection after those in braces.
  defp port(answers) do
    {:ok, listener} = :gen_tcp.listen(0, [:binary, ip: {127, 0, 0, 1}, active: false])
    {:ok, port} = :inet.port(listener)
    test = self()
    spawn_link(fn -> serve(listener, nil, test, answers) end)
    "http://127.0.0.1:#{port}"
  end

  defp serve(_, _, _, []), do: Process.sleep(:infinity)

  defp serve(listener, nil, test, answers) do
    {:ok, socket} = :gen_tcp.accept(listener)
    serve(listener, socket, test, answers)
  end

  defp serve(listener, socket, test, [answer | rest] = answers) do
    case :gen_tcp.recv(socket, 0) do
      {:ok, bytes} ->
        send(test, {:got, bytes})
        {text, next} = if is_tuple(answer), do: {elem(answer, 0), nil}, else: {answer, socket}
        :ok = :gen_tcp.send(socket, text)
        if next == nil, do: :gen_tcp.close(socket)
        serve(listener, next, test, rest)

      {:error, :closed} ->
        serve(listener, nil, test, answers)
    end
  end

  defp got do
    assert_receive {:got, bytes}, 60_000
    [line | _] = String.split(bytes, " HTTP/1.1")
    {line |> String.split("?") |> hd(), bytes =~ "kth_secret"}
  end

  defp ask(client), do: Kathikon.request("GET", "/v1/cluster", nil, client: client)

  with {:error, _} <- :gen_udp.open(0, [:inet6, ip: {0, 0, 0, 0, 0, 0, 0, 1}]) do
    IO.puts("\nSKIPPED: this machine has no IPv6 loopback address")
    @tag :skip
  end

  test "an IPv6 address has brackets in the Host header" do
    {:ok, listener} = :gen_tcp.listen(0, [:binary, :inet6, ip: {0, 0, 0, 0, 0, 0, 0, 1}, active: false])
    {:ok, port} = :inet.port(listener)
    test = self()
    spawn_link(fn -> serve(listener, nil, test, [@answer]) end)
    assert {:ok, %{}} = ask(Client.new(url: "http://[::1]:#{port}"))
    assert_receive {:got, request}
    assert request =~ "\r\nHost: [::1]:#{port}\r\n"
  end

  test "no token goes where no node answers without it" do
    for answer <- [{@alert}, @page] do
      client = Client.new(url: port([answer]), token: "kth_secret")
      call = ["GET", "/v1/cluster", [], ""]
      assert {:error, words, false} = HTTP.request(client, hd(client.nodes), call, Client.authorization(client), 60_000)
      assert words =~ "the access token was not sent; if it uses TLS, specify https://"
      assert got() == {"GET /v1", false}
    end
  end

  test "the silence of a later try does not hide why the access token was not sent" do
    seconds = 2 * String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))
    client = Client.new(url: port([{@alert}, @answer, ""]), token: "kth_secret", timeout: seconds)
    assert {:error, %Kathikon.Error{reason: :unavailable, message: message}} = ask(client)
    assert message =~ "the access token was not sent"
  end

  test "a node is asked once, and again after it did not answer or closed the connection" do
    answers = [@refusal, @answer, @answer, {@alert}, @answer, {@answer}, @answer, @answer]
    client = Client.new(url: port(answers), token: "kth_secret", timeout: 60)
    for _ <- 1..4, do: assert({:ok, %{}} = ask(client))
    {first, later} = {{"GET /v1", false}, {"GET /v1/cluster", true}}
    assert for(_ <- answers, do: got()) == [first, later, later, later, first, later, first, later]
  end
end
