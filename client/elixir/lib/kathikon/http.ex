defmodule Kathikon.HTTP do
  @moduledoc false
  # A minimal HTTP/1.1 client with keep-alive connections. httpc is unsuitable because it queues
  # requests on a busy keep-alive connection, and a claim can long-poll for seconds.
  alias Kathikon.{Error, Pool}

  @headers_max 100
  @piece 65_536
  @connect_ms 4000
  @not_plain " did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://"

  # Sends one request. Returns {:ok, status, type, headers, body} if a node responded. Otherwise
  # returns {:error, message, sent}, where `sent` is true if the node may have received the request.
  # `auth` is the list with the Authorization header, and `ms` is the timeout for each read.
  def request(client, node, [method, target, headers, body] = request, auth, ms) do
    if target =~ ~r/[^!-~]/,
      do:
        raise(
          Error.new(:invalid, "#{inspect(target)} is not a valid path; percent-encode spaces and special characters")
        )

    headers = [{"Host", authority(node)}, {"Content-Length", "#{byte_size(body)}"} | headers ++ auth]
    lines = Enum.map_join(headers, fn {name, value} -> "#{name}: #{value}\r\n" end)
    text = ["#{method} #{target} HTTP/1.1\r\n#{lines}\r\n", body]
    destination = {node, node.tls && client.tls}

    if conn = take_open(destination) do
      # If the node closes the pooled connection, retry immediately on another one. The node may have
      # applied the request before it closed the connection.
      with :closed <- exchange(conn, destination, target, text, ms),
           {:error, message, _} <- request(client, node, request, auth, ms),
           do: {:error, message, true}
    else
      with {:ok, conn} <- open(client, node, destination, auth, ms),
           :closed <- exchange(conn, destination, target, text, ms),
           do: {:error, describe(:closed), true}
    end
  end

  # Returns a pooled connection that the node has not closed yet, or nil.
  defp take_open(destination) do
    with {kind, socket} = conn <- Pool.take(destination) do
      if kind.recv(socket, 0, 0) == {:error, :timeout} do
        conn
      else
        kind.close(socket)
        take_open(destination)
      end
    end
  end

  # Returns "host:port", with brackets around an IPv6 address.
  @spec authority(map()) :: String.t()
  def authority(%{host: host, port: port}), do: if(host =~ ":", do: "[#{host}]:#{port}", else: "#{host}:#{port}")

  # Opens a connection. If the request would send an access token in plain text, first sends a probe
  # without the token. A TLS port fails the probe, so a mistyped http:// URL does not leak the
  # token.
  defp open(client, %{tls: tls} = node, _, auth, ms) when auth == [] or tls, do: connect(client, node, :inet, ms)

  defp open(client, node, destination, _, ms) do
    case request(client, node, ["GET", "/v1", [], ""], [], min(ms, @connect_ms)) do
      {:error, _, false} = error -> error
      {:error, _, true} -> {:error, @not_plain, false}
      _ -> if conn = Pool.take(destination), do: {:ok, conn}, else: connect(client, node, :inet, ms)
    end
  end

  defp connect(client, node, family, ms) do
    host = String.to_charlist(node.host)
    {kind, options} = if node.tls, do: {:ssl, tls_options(client.tls, host)}, else: {:gen_tcp, []}
    options = [:binary, family, active: false, nodelay: true, buffer: @piece, send_timeout: 60_000] ++ options

    case kind.connect(host, node.port, options, min(ms, @connect_ms)) do
      {:ok, socket} -> {:ok, {kind, socket}}
      {:error, :nxdomain} when family == :inet -> connect(client, node, :inet6, ms)
      {:error, reason} -> {:error, describe(reason), false}
    end
  end

  # Returns the TLS options. A certificate signed by the cluster's CA must be valid for server use,
  # but its host name is not checked. Without a cluster CA, the system's CAs and host name
  # verification apply.
  defp tls_options(%{tls_ca: ca, tls_cert: cert, tls_key: key}, host) do
    match = {:customize_hostname_check, [match_fun: :public_key.pkix_verify_hostname_match_fun(:https)]}
    # A proxy may route by the server name, which must not be an IP address.
    name = if match?({:ok, _}, :inet.parse_address(host)), do: :disable, else: host
    by_cluster = [cacertfile: ca, server_name_indication: name, verify_fun: {&any_host/3, nil}]
    trusted = if ca, do: by_cluster, else: [match | authorities()]
    own = if cert, do: [certfile: cert, keyfile: key || cert], else: []
    [verify: :verify_peer, log_level: :none] ++ trusted ++ own
  end

  defp any_host(_, {:bad_cert, :hostname_check_failed}, state), do: {:valid, state}
  defp any_host(_, {:bad_cert, {:hostname_check_failed, _}}, state), do: {:valid, state}
  defp any_host(_, {:bad_cert, _} = reason, _), do: {:fail, reason}
  defp any_host(_, {:extension, _}, state), do: {:unknown, state}
  defp any_host(_, valid, state) when valid in [:valid, :valid_peer], do: {:valid, state}

  # OTP 24 cannot locate the system's CA certificates, so fall back to a common path.
  defp authorities do
    if function_exported?(:public_key, :cacerts_get, 0),
      do: [cacerts: apply(:public_key, :cacerts_get, [])],
      else: [cacertfile: "/etc/ssl/certs/ca-certificates.crt"]
  end

  defp describe(:closed), do: "the connection was closed"
  defp describe(:timeout), do: "no response"
  defp describe({:tls_alert, {_, text}}), do: "#{text}"
  defp describe(reason) when is_atom(reason), do: "#{:inet.format_error(reason)}"
  defp describe(reason), do: inspect(reason)

  # Sends the request and reads the response. Returns :closed if the connection closed before the
  # response began.
  defp exchange({kind, socket} = conn, destination, target, text, ms) do
    with :ok <- kind.send(socket, text), {:ok, first} <- read(conn, :raw, 5, ms) do
      status = status(first, conn, ms)
      headers = headers(conn, @headers_max, ms)
      response = check_content_type(status, headers, body(conn, headers, ms), target)
      keep = headers["connection"] != "close" and elem(response, 0) == :ok
      if keep, do: Pool.put(destination, conn), else: kind.close(socket)
      response
    else
      {:error, reason} ->
        kind.close(socket)
        if reason == :timeout, do: {:error, describe(reason), true}, else: :closed
    end
  rescue
    _ in [ArgumentError, FunctionClauseError, MatchError, WithClauseError] ->
      with :ok <- kind.close(socket), do: {:error, "the response is not valid HTTP", true}
  catch
    {message, sent} -> with :ok <- kind.close(socket), do: {:error, message, sent}
  end

  # Uses the content type to distinguish a node's response from a proxy's page. Every /v1 route
  # except the backup returns JSON. Metrics and health checks do not.
  defp check_content_type(status, headers, body, target) do
    type = headers |> Map.get("content-type", "") |> String.split(";") |> hd()
    usual = if status < 300, do: "application/json", else: "application/problem+json"
    is_other = String.starts_with?(target, "/v1/cluster/backup?") or not String.starts_with?(target, "/v1")

    if type == usual or (status < 300 and is_other),
      do: {:ok, status, type, headers, body},
      else: {:error, "HTTP status #{status} did not come from a node", true}
  end

  # Reads from the socket, using OTP's packet modes to parse lines and headers.
  defp read({kind, socket}, packet, size, ms) do
    options = if kind == :ssl, do: :ssl, else: :inet
    with :ok <- options.setopts(socket, packet: packet), do: kind.recv(socket, size, ms)
  end

  defp more(conn, packet, size, ms) do
    with {:error, reason} <- read(conn, packet, size, ms),
         do: throw({"while reading the response: #{describe(reason)}", true})
  end

  defp status("HTTP/", conn, ms) do
    {:ok, <<"1.", _, " ", status::binary-3, _::binary>>} = more(conn, :line, 0, ms)
    String.to_integer(status)
  end

  # Detects a URL that points to a node's binary client port instead of its HTTP port. Responses
  # from the client port start with a length field of at most 1,024 (see rpc/README.md).
  defp status(<<size::little-32, _>>, _, _) when size <= 1024,
    do: throw({"this is a node's client port; use its HTTP port (80 higher by default)", false})

  defp headers(conn, left, ms) when left > 0 do
    with {:ok, {:http_header, _, name, _, value}} <- more(conn, :httph_bin, 0, ms),
         do: conn |> headers(left - 1, ms) |> Map.put(String.downcase("#{name}", :ascii), String.trim(value)),
         else: ({:ok, :http_eoh} -> %{})
  end

  defp body(conn, %{"transfer-encoding" => "chunked"}, ms), do: chunks(conn, [], ms)
  defp body(conn, %{"content-length" => size}, ms), do: exactly(conn, String.to_integer(size), [], ms)
  defp body(_, _, _), do: throw({"the response has no Content-Length", true})

  defp chunks(conn, found, ms) do
    {:ok, line} = more(conn, :line, 0, ms)
    {size, _} = Integer.parse(line, 16)
    chunk = exactly(conn, size + 2, [], ms)
    if size == 0, do: IO.iodata_to_binary(found), else: chunks(conn, [found | binary_part(chunk, 0, size)], ms)
  end

  defp exactly(_, 0, found, _), do: IO.iodata_to_binary(found)

  defp exactly(conn, left, found, ms) do
    {:ok, piece} = more(conn, :raw, min(left, @piece), ms)
    exactly(conn, left - byte_size(piece), [found | piece], ms)
  end
end
