defmodule Kathikon.HTTP do
  @moduledoc false
  # A minimal HTTP/1.1 client with keep-alive connections. httpc is unsuitable because it queues
  # requests on a busy keep-alive connection, and a claim can long-poll for seconds.
  alias Kathikon.{Client, Connections, Connector, Error, JSON, Nodes, Silence}
  import Kathikon.Transport, only: [now: 0]

  @headers_max 100
  # The size of the read buffer, and the limit for a line of the response's head.
  @piece 65_536
  @connect_ms 4000
  @upload_bytes 32_768
  # How long a connection may have been idle. The first limit is below those of nodes and of most
  # proxies. The try of an upload or a single node leaves no time to recover from a dead connection.
  @idle_ms 30_000
  @fresh_ms 2000
  @socket [:binary, active: false, nodelay: true, buffer: @piece, send_timeout: 60_000]
  @not_plain "it did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://"

  @type response() :: {:ok, pos_integer(), String.t(), map(), binary()} | {:error, term(), boolean()}

  # Sends one request. Returns {:ok, status, type, headers, body} if a node responded. Otherwise
  # returns {:error, cause, sent}, where `sent` is true if the node may have received the request.
  # `auth` is the list with the Authorization header, and `ms` is the timeout for each read. If
  # `silence` finds a better node, the request ends early and the next call starts at that node.
  @spec request(Client.t(), map(), list(), list(), non_neg_integer(), Silence.t() | nil) :: response()
  def request(client, node, [method, target, headers, body], auth, ms, silence \\ nil) do
    if not printable?(target) do
      raise Error.new(:invalid, "#{inspect(target)} is not a valid path; percent-encode spaces and special characters")
    end

    headers = [{"Host", authority(node)}, {"Content-Length", "#{byte_size(body)}"} | headers ++ auth]
    lines = for {name, value} <- headers, do: [name, ": ", value, "\r\n"]
    text = ["#{method} ", target, " HTTP/1.1\r\n", lines, "\r\n", body]
    # Any web server can answer a health check, so its connection must not carry an access token later.
    destination = {node, node.tls && client.tls, target in ["/healthz", "/readyz"]}
    call = %{client: client, node: node, destination: destination, target: target, text: text}
    idle_ms = if upload?(body) or match?([_], client.nodes), do: @fresh_ms, else: @idle_ms
    send_request(Map.merge(call, %{auth: auth, ms: ms, silence: silence, idle_ms: idle_ms}))
  end

  # Returns whether the body may need most of a call's time on a slow link.
  @spec upload?(binary()) :: boolean()
  def upload?(body), do: byte_size(body) > @upload_bytes

  defp printable?(<<byte, rest::binary>>) when byte in ?!..?~, do: printable?(rest)
  defp printable?(rest), do: rest == ""

  # Returns "host:port", with brackets around an IPv6 address.
  @spec authority(map()) :: String.t()
  def authority(%{host: host, port: port}),
    do: if(String.contains?(host, ":"), do: "[#{host}]:#{port}", else: "#{host}:#{port}")

  # Returns whether the status is 503 or 504, for the whole request or for a row of a bulk request.
  @spec unserved?(pos_integer(), binary()) :: boolean()
  def unserved?(207, body) do
    case JSON.decode(body) do
      {:ok, %{"jobs" => rows}} when is_list(rows) -> Enum.any?(rows, &match?(%{"status" => s} when s in [503, 504], &1))
      _ -> false
    end
  end

  def unserved?(status, _), do: status in [503, 504]

  defp send_request(call) do
    if conn = take_open(call) do
      # If the node closes the pooled connection, retry immediately on another one. The node may have
      # applied the request before it closed the connection.
      with :closed <- exchange(conn, call), {:error, message, _} <- send_request(call), do: {:error, message, true}
    else
      with {:ok, conn} <- open(call), :closed <- exchange(conn, call), do: {:error, :closed, true}
    end
  end

  # Calls `receive_within` with shorter timeouts, and checks for a silent node in between. Returns
  # the function's first result other than a timeout.
  defp await(receive_within, ms, nil), do: receive_within.(ms)

  defp await(receive_within, ms, silence) do
    slice = min(ms, max(silence.due - now(), 0))
    began = now()

    with {:error, :timeout} when slice < ms <- receive_within.(slice) do
      case Silence.check(silence) do
        {:wait, silence} ->
          await(receive_within, max(ms - (now() - began), 0), silence)

        {:leave, node} ->
          Nodes.move(silence.client.nodes, silence.node, node)
          {:error, :timeout}
      end
    end
  end

  # ---- Connections ----

  # Returns a pooled connection that the node has not closed yet, or nil.
  defp take_open(call) do
    with {kind, socket, _, _} = conn <- Connections.take(call.destination, call.idle_ms) do
      if kind.recv(socket, 0, 0) == {:error, :timeout} do
        conn
      else
        Connections.close(conn)
        take_open(call)
      end
    end
  end

  # Opens a connection. If the request would send an access token in plain text, first sends a probe
  # without the token. A TLS port fails the probe, so a mistyped http:// URL does not leak the
  # token.
  defp open(%{node: node} = call) when call.auth == [] or node.tls, do: connect(call)

  defp open(call) do
    case request(call.client, call.node, ["GET", "/v1", [], ""], [], min(call.ms, @connect_ms), call.silence) do
      {:error, _, false} = error -> error
      {:error, _, true} -> {:error, @not_plain, false}
      _ -> if conn = Connections.take(call.destination, call.idle_ms), do: {:ok, conn}, else: connect(call)
    end
  end

  # The DNS lookup and the handshakes run in the socket's owner, so the caller can stop waiting.
  defp connect(%{client: client, node: node} = call) do
    connect_ms = min(call.ms, @connect_ms)
    {owner, reference} = Connections.open(fn -> Connector.connect(client, node, @socket, connect_ms) end)

    receive_within = fn ms ->
      receive do
        {^reference, result} -> result
        {:DOWN, ^reference, _, _, _} -> {:error, :closed}
      after
        ms -> {:error, :timeout}
      end
    end

    with {:error, reason} <- await(receive_within, connect_ms, call.silence) do
      Process.demonitor(reference, [:flush])
      # Discard a result that arrived just after the timeout.
      receive_within.(0)
      Connections.close(owner)
      {:error, reason, false}
    end
  end

  # Returns the message for a failed connection.
  @spec describe(term()) :: String.t()
  def describe(text) when is_binary(text), do: text
  def describe(:closed), do: "the connection was closed"
  def describe(:timeout), do: "no response"
  def describe({:tls_alert, {_, text}}), do: "#{text}"
  def describe(reason) when is_atom(reason), do: "#{:inet.format_error(reason)}"
  def describe(reason), do: inspect(reason)

  # ---- Responses ----

  # Sends the request and reads the response. Returns :closed if the connection closed before the
  # response began.
  defp exchange({kind, socket, _, _} = conn, call) do
    read = fn ->
      with {:error, :timeout} = timeout <- await(&kind.recv(socket, 0, &1), call.ms, call.silence) do
        abandon(conn, call)
        timeout
      end
    end

    with :ok <- kind.send(socket, call.text), {:ok, buffer} <- read.() do
      {status, buffer} = status(buffer, read)
      {headers, buffer} = headers(buffer, read, %{}, @headers_max)
      {body, rest} = body(headers, buffer, read)
      # The client must not switch to a cluster whose id may have come from an outdated address.
      outdated = status == 421 and not Connector.confirm_rejection(call.node, conn, headers["kathikon-cluster"])
      headers = if outdated, do: Map.delete(headers, "kathikon-cluster"), else: headers
      response = check_content_type(status, headers, body, call.target)
      from_node = elem(response, 0) == :ok
      if from_node, do: Nodes.put({:heard, call.node}, now())
      # The name may have moved away from another cluster's node, or another of its addresses may be
      # able to reach the leader.
      leave = status == 421 or (unserved?(status, body) and Connector.several_addresses?(call.node))
      if leave, do: abandon(conn, call)
      keep = from_node and not leave and rest == "" and headers["connection"] != "close"
      if keep, do: Connections.put(call.destination, conn), else: Connections.close(conn)
      response
    else
      {:error, :timeout} -> close(conn, {:error, :timeout, true})
      {:error, _} -> close(conn, :closed)
    end
  rescue
    _ in [ArgumentError, CaseClauseError, FunctionClauseError, MatchError] ->
      close(conn, {:error, "the response is not valid HTTP", true})
  catch
    {message, sent} -> close(conn, {:error, message, sent})
  end

  # Steers later requests away from the connection's address. Each idle connection could cost another
  # timeout.
  defp abandon({_, _, _, address}, call) do
    Connector.put_failed(call.node, address)
    Connections.clear(call.destination)
  end

  defp close(conn, result), do: tap(result, fn _ -> Connections.close(conn) end)

  # Uses the content type to distinguish a node's response from a proxy's page. Every /v1 route
  # except the backup returns JSON. Metrics and health checks do not.
  defp check_content_type(status, headers, body, target) do
    type = headers |> Map.get("content-type", "") |> :binary.split(";") |> hd()
    usual = if status < 300, do: "application/json", else: "application/problem+json"
    is_other = String.starts_with?(target, "/v1/cluster/backup?") or not String.starts_with?(target, "/v1")

    if type == usual or (status < 300 and is_other),
      do: {:ok, status, type, headers, body},
      else: {:error, "HTTP status #{status} did not come from a node", true}
  end

  defp more(read) do
    case read.() do
      {:ok, bytes} -> bytes
      {:error, reason} -> throw({"while reading the response: #{describe(reason)}", true})
    end
  end

  # Returns the next line or header, and the bytes after it.
  defp packet(type, buffer, read) do
    case :erlang.decode_packet(type, buffer, packet_size: @piece) do
      {:ok, packet, rest} -> {packet, rest}
      {:more, _} -> packet(type, buffer <> more(read), read)
    end
  end

  defp status(buffer, read) when byte_size(buffer) < 5, do: status(buffer <> more(read), read)

  defp status("HTTP/" <> _ = buffer, read) do
    {{:http_response, {1, _}, status, _}, rest} = packet(:http_bin, buffer, read)
    {status, rest}
  end

  # Detects a URL that points to a node's binary client port instead of its HTTP port. Responses
  # from the client port start with a length field of at most 1,024 (see rpc/README.md).
  defp status(<<size::little-32, _::binary>>, _) when size <= 1024,
    do: throw({"this is a node's client port; use its HTTP port (80 higher by default)", false})

  defp headers(buffer, read, found, left) when left > 0 do
    case packet(:httph_bin, buffer, read) do
      {{:http_header, _, _, name, value}, rest} ->
        headers(rest, read, Map.put_new(found, String.downcase(name, :ascii), String.trim_trailing(value)), left - 1)

      {:http_eoh, rest} ->
        {found, rest}
    end
  end

  defp body(%{"transfer-encoding" => "chunked"}, buffer, read), do: chunks(buffer, read, [])
  defp body(%{"content-length" => size}, buffer, read), do: exactly(buffer, read, String.to_integer(size))
  defp body(_, _, _), do: throw({"the response has no Content-Length", true})

  defp chunks(buffer, read, found) do
    {line, rest} = packet(:line, buffer, read)
    {size, _} = Integer.parse(line, 16)
    {chunk, rest} = exactly(rest, read, size + 2)

    if size == 0,
      do: {IO.iodata_to_binary(found), rest},
      else: chunks(rest, read, [found | binary_part(chunk, 0, size)])
  end

  defp exactly(buffer, read, size) when byte_size(buffer) < size, do: exactly(buffer <> more(read), read, size)
  defp exactly(buffer, _, size), do: :erlang.split_binary(buffer, size)
end
