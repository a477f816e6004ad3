defmodule HTTPTest do
  # Tests pooled connections against a fake node.
  use ExUnit.Case, async: true
  alias Kathikon.{Client, HTTP}

  @hang_ms 60_000 * String.to_integer(System.get_env("KTH_TIME_FACTOR", "1"))

  # Leaves one connection in the pool, and a port that accepts no further connections.
  setup do
    {:ok, listener} = :gen_tcp.listen(0, ip: {127, 0, 0, 1}, active: false)
    {:ok, port} = :inet.port(listener)
    %{nodes: [node]} = client = Client.new(url: "127.0.0.1:#{port}")
    post = fn -> HTTP.request(client, node, ["POST", "/v1/jobs", [], "{}"], [], @hang_ms) end
    first = Task.async(post)
    {:ok, socket} = :gen_tcp.accept(listener)
    {:ok, _} = :gen_tcp.recv(socket, 0)
    :ok = :gen_tcp.send(socket, "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}")
    {:ok, 200, _, _, _} = Task.await(first, :infinity)
    :ok = :gen_tcp.close(listener)
    [socket: socket, post: post]
  end

  test "a request counts as sent if the node dies after it has read the request", %{socket: socket, post: post} do
    second = Task.async(post)
    {:ok, _} = :gen_tcp.recv(socket, 0)
    :ok = :gen_tcp.close(socket)
    assert {:error, _, true} = Task.await(second, :infinity)
  end

  test "a request does not count as sent if the node closed the connection earlier", %{socket: socket, post: post} do
    :ok = :gen_tcp.close(socket)
    assert {:error, _, false} = post.()
  end
end
