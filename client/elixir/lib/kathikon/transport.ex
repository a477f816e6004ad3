defmodule Kathikon.Transport do
  @moduledoc false
  # Retries and failover: sends a request to one node after another until a node responds. Every
  # request is idempotent. The cluster recognizes a repeated creation by its id, a repeated claim by
  # its sequence number, and a repeated outcome by its lease token.
  alias Kathikon.{Client, Error, HTTP, JSON, Recorder, Sandbox}

  # The delay before a retry, which doubles up to the maximum.
  @pause_ms 50
  @pause_ms_max 1000
  # How long to wait for a response before trying another node. The time doubles whenever all nodes
  # have been tried.
  @node_timeout_ms 4000
  # The longest timeout that a node accepts.
  @timeout_max_ms 600_000
  # The timeout sent to the node is this much shorter than the client's timeout, so that the node
  # has time to report that the request had no effect.
  @response_margin_ms 500

  def now, do: System.monotonic_time(:millisecond)

  # Sends a request and returns {:ok, decoded response} or {:error, %Error{}}. `body` is a JSON
  # value, {content type, text} or nil. The options are :query, :headers, :wait (the long-poll time
  # in ms) and :timeout (the time allowed in addition to :wait, in ms).
  def call(client, method, path, body \\ nil, options \\ []) do
    wait_until = now() + Keyword.get(options, :wait, 0)
    call = %{client: client, method: method, path: path, body: body, options: options, failed: 0, maybe_done: false}
    until = wait_until + (options[:timeout] || client.timeout)
    call = Map.merge(call, %{wait_until: wait_until, until: until, timeout_at: nil, last_error: nil})

    if recorder = Recorder.current() do
      Recorder.respond(recorder, method, path, body)
    else
      with {:ok, client} <- Sandbox.route(client), do: try_on(%{call | client: client}, nil)
    end
  end

  # Returns the last node that responded, or a random node.
  defp first(nodes), do: :persistent_term.get({__MODULE__, nodes}, nil) || Enum.random(nodes)

  # Tries the node that follows the failed node in the list.
  defp try_on(%{options: options, client: %{nodes: nodes} = client} = call, failed) do
    at = Enum.find_index(nodes, &(&1 == failed))
    node = if at, do: Enum.at(nodes, at + 1, hd(nodes)), else: first(nodes)
    held = max(0, call.wait_until - now())
    left = (call.until - max(now(), call.wait_until)) |> max(1) |> min(@timeout_max_ms)
    # This node may hang, so leave time for other nodes if there are any.
    try_timeout =
      if tl(nodes) == [], do: left, else: min(div(left + 1, 2), @node_timeout_ms * 2 ** div(call.failed, length(nodes)))

    query = [{:timeout_ms, max(try_timeout - @response_margin_ms, div(try_timeout, 2))} | options[:query] || []]

    # A GET sends its long-poll time in the query, and a claim sends it in the body.
    {query, body} =
      cond do
        options[:wait] == nil -> {query, call.body}
        call.method == "GET" -> {[{:wait_ms, held} | query], nil}
        true -> {query, Map.put(call.body, :wait_ms, held)}
      end

    {type, text} =
      if is_tuple(body), do: body, else: {"application/json", if(body, do: JSON.encode!(body, "job"), else: "")}

    headers = [{"Content-Type", type} | options[:headers] || []]
    target = "#{call.path}?#{URI.encode_query(query)}"
    request = [call.method, target, headers, text]
    call = %{call | timeout_at: now() + held + try_timeout}
    handle_result(HTTP.request(client, node, request, Client.authorization(client), held + try_timeout), call, node)
  rescue
    error in Error -> {:error, error}
  end

  defp handle_result({:error, message, sent}, call, node), do: retry(call, node, message, sent, 0)

  defp handle_result({:ok, status, _, headers, body}, call, node) when status >= 300 do
    error = Error.from_response(status, with({:ok, problem} <- JSON.decode(body), do: problem, else: (_ -> %{})))
    ms = with {seconds, _} <- Integer.parse(headers["retry-after"] || ""), do: 1000 * seconds, else: (_ -> 0)
    if status in [503, 504], do: retry(call, node, error.message, status == 504, ms), else: {:error, error}
  end

  defp handle_result({:ok, _, "application/json", _, body}, call, node) do
    :persistent_term.put({__MODULE__, call.client.nodes}, node)
    with {:error, message} <- JSON.decode(body), do: {:error, Error.new(:unreadable, "the response is #{message}")}
  end

  defp handle_result({:ok, _, _, _, body}, _, _), do: {:ok, body}

  # Retries on the next node if time remains. Retry-After applies only after every node has been
  # tried.
  defp retry(%{client: %{nodes: nodes}, failed: failed} = call, node, message, sent, retry_after_ms) do
    message = "#{HTTP.authority(node)}#{if message =~ ~r/^ did not/, do: "", else: ": "}#{message}"
    # An earlier error is more useful than a timeout.
    last_error = if call.last_error && now() >= call.timeout_at, do: call.last_error, else: message
    call = %{call | failed: failed + 1, maybe_done: call.maybe_done or sent, last_error: last_error}
    pause = round(min(@pause_ms * 2 ** min(failed, 10), @pause_ms_max) * (0.5 + :rand.uniform() / 2))
    pause = if rem(call.failed, length(nodes)) == 0, do: max(pause, min(retry_after_ms, @pause_ms_max)), else: pause

    if now() + pause < call.until do
      with :ok <- Process.sleep(pause), do: try_on(call, node)
    else
      reason = if call.maybe_done and call.method != "GET", do: :unknown, else: :unavailable
      {:error, Error.new(reason, "request timed out; last error: #{last_error}")}
    end
  end
end
