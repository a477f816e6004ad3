defmodule Kathikon.Transport do
  @moduledoc false
  # Retries and failover: sends a request to one node after another until a node responds. Every
  # request is idempotent. The cluster recognizes a repeated creation by its id, a repeated claim by
  # its sequence number, and a repeated outcome by its lease token.
  require Logger
  alias Kathikon.{Client, Connector, Context, Error, HTTP, Job, JSON, Leader, Nearest, Nodes, Sandbox, Silence}

  # The delay after every node has failed, which doubles up to the maximum.
  @pause_ms 50
  @pause_ms_max 1000
  # How long to wait for a response before trying another node. The time doubles whenever all nodes
  # have been tried.
  @node_timeout_ms 4000
  # With less time left, one try gets all of it, because it may have to dial several addresses of a name.
  @name_ms_min 1500
  # The longest timeout that a node accepts.
  @timeout_max_ms 600_000
  # The timeout sent to the node is this much shorter than the client's timeout, so that the node
  # has time to report that the request had no effect.
  @response_margin_ms 500
  @upload_advice "; the request is large, so the link may be too slow: raise the timeout (KATHIKON_TIMEOUT)"
  # A node delays its response to a failed login.
  @login_advice "; the access token may be missing or wrong"

  # The state of one call. `foreign` maps each node that belongs to another cluster to that cluster's id.
  defstruct [:client, :method, :path, :body, :options, :wait_until, :until, :first, :timeout_at, :last_error] ++
              [failed: 0, token: [], foreign: %{}] ++
              [maybe_done: false, met_silence: false, upload: false, changed_token: false]

  def now, do: System.monotonic_time(:millisecond)

  # Returns the function that answers this process's requests in a test, or nil.
  @spec fake() :: (String.t(), String.t(), term() -> {:ok, term()} | {:error, Error.t()}) | nil
  def fake, do: Context.get(:transport)

  # Like call/5, for a request of the application. A POST gets an idempotency key, so that it is safe to retry.
  @spec request(Client.t(), String.t(), String.t(), term(), keyword() | nil) :: {:ok, term()} | {:error, Error.t()}
  def request(client, method, path, body, query \\ nil) do
    headers = if method == "POST", do: [{"Idempotency-Key", Job.new_id()}], else: []
    call(client, method, path, body, headers: headers, query: query)
  end

  # Sends a request and returns {:ok, decoded response} or {:error, %Error{}}. `body` is a JSON
  # value, {content type, text} or nil. The options are :query, :headers, :wait (the long-poll time
  # in ms), :timeout (the time allowed in addition to :wait, in ms) and :maybe_done (true if an earlier
  # request may have had the same effect).
  @spec call(Client.t(), String.t(), String.t(), term(), keyword()) :: {:ok, term()} | {:error, Error.t()}
  def call(client, method, path, body \\ nil, options \\ []),
    do: elem(tracked_call(client, method, path, body, options), 0)

  # Returns the result of call/5, and whether a try that failed may have taken effect. The option
  # :retry_if is a function that is called before each retry. If it returns false, the result is
  # {:error, :abandoned}.
  @spec tracked_call(Client.t(), String.t(), String.t(), term(), keyword()) ::
          {{:ok, term()} | {:error, Error.t() | :abandoned}, boolean()}
  def tracked_call(client, method, path, body, options) do
    with nil <- fake(), {:ok, client} <- Sandbox.route(client) do
      wait_until = now() + Keyword.get(options, :wait, 0)
      until = wait_until + (options[:timeout] || client.timeout)
      first = first(client.nodes)
      call = %__MODULE__{client: client, method: method, path: path, body: body, options: options}
      call = %{call | wait_until: wait_until, until: until, first: first, maybe_done: options[:maybe_done] == true}
      try_on(call, Leader.start(client.nodes, first, now()))
    else
      {:error, _} = blocked -> {blocked, false}
      fake -> {fake.(method, path, body), false}
    end
  end

  # Returns the body of a bulk request with these encoded rows. `more` is the text of further keys.
  @spec bulk_body([String.t()], iodata()) :: {String.t(), String.t()}
  def bulk_body(rows, more \\ []),
    do: {"application/json", IO.iodata_to_binary([~S({"jobs":[), Enum.intersperse(rows, ?,), ?], more, ?}])}

  defp first(nodes), do: Nodes.get({:first, nodes}) || tap(Enum.random(nodes), &Nodes.put({:first, nodes}, &1))

  defp try_on(%{options: options, client: %{nodes: nodes} = client} = call, node) do
    held = max(0, call.wait_until - now())
    left = (call.until - max(now(), call.wait_until)) |> max(1) |> min(@timeout_max_ms)
    query = options[:query] || []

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
    headers = if cluster = Nodes.get({:cluster, nodes}), do: [{"Kathikon-Cluster", cluster} | headers], else: headers
    upload = HTTP.upload?(text)
    headers = if upload, do: [{"Kathikon-Timeout-Start", "body"} | headers], else: headers
    {node_ms, try_timeout} = timeouts(call, node, left, upload)
    query = [{:timeout_ms, max(node_ms - @response_margin_ms, div(node_ms, 2))} | query]
    target = "#{call.path}?#{URI.encode_query(query)}"
    request = [call.method, target, headers, text]
    call = %{call | timeout_at: now() + held + try_timeout, upload: upload, token: Client.authorization(client)}
    # An upload can delay the health checks of its own node, so they move it only once.
    silence = if not (upload and call.met_silence), do: Silence.watch(client, node, held > 0)
    response = HTTP.request(client, node, request, call.token, held + try_timeout, silence)
    handle_result(response, call, node)
  rescue
    error in Error -> {{:error, error}, call.maybe_done}
  end

  # Returns the node's timeout and the client's timeout for one try. The node may hang, so a try leaves
  # time for any other node. An upload leaves time only for another address of a name, whose silence
  # no health check detects.
  defp timeouts(%{client: %{nodes: nodes}, failed: failed}, node, left, upload) do
    by_name = tl(nodes) == [] and left > @name_ms_min and Connector.several_addresses?(node)

    node_ms =
      if by_name or tl(nodes) != [],
        do: min(div(left + 1, 2), @node_timeout_ms * 2 ** div(failed, length(nodes))),
        else: left

    upload_ms = if by_name, do: div(left * 4, 5), else: left
    {node_ms, if(upload, do: upload_ms, else: node_ms)}
  end

  defp handle_result({:error, why, sent}, call, node) do
    silent = why == :timeout
    advice = if silent and sent and Nodes.get({:cluster, call.client.nodes}) == nil, do: @login_advice
    retry(%{call | met_silence: call.met_silence or silent}, node, "#{HTTP.describe(why)}#{advice}", sent, 0)
  end

  defp handle_result({:ok, status, _, headers, body}, call, node) when status >= 300 do
    problem = with {:ok, %{} = problem} <- JSON.decode(body), do: problem, else: (_ -> %{})
    error = Error.from_response(status, problem)
    ms = with {seconds, _} <- Integer.parse(headers["retry-after"] || ""), do: 1000 * seconds, else: (_ -> 0)

    cond do
      status in [503, 504] ->
        retry(call, node, error.message, status == 504, ms)

      status == 401 and has_new_token?(call) ->
        retry(%{call | changed_token: true}, node, error.message, false, 0)

      # A proxy's 404 must not pass for a lost job or session.
      status == 404 and problem["type"] != "urn:kathikon:not_found" ->
        retry(call, node, "HTTP status 404 did not come from a node", true, 0)

      error.type == "cluster" ->
        retry(note_foreign(call, node, headers["kathikon-cluster"]), node, error.message, false, 0)

      true ->
        {{:error, error}, call.maybe_done}
    end
  end

  defp handle_result({:ok, status, type, headers, body}, %{client: %{nodes: nodes}} = call, node) do
    if cluster = headers["kathikon-cluster"], do: Nodes.put({:cluster, nodes}, cluster)

    cond do
      tl(nodes) == [] ->
        nil

      HTTP.unserved?(status, body) ->
        Leader.leave(nodes, node, now())
        Nodes.move(nodes, node, following(nodes, node))

      call.failed > 0 ->
        Nodes.put({:first, nodes}, node)

      true ->
        note_success(call.client, call.first, node, Nearest.invites?(headers))
    end

    {decode(type, body), call.maybe_done}
  end

  defp note_success(client, home, node, invites) do
    if Leader.note_response(client.nodes, node, invites, now()), do: spawn(Nearest, :search_leader, [client, home])
    Nearest.note_success(client, home, now())
  end

  # Returns whether the token file has changed since the try was sent. Only a call's first change counts.
  defp has_new_token?(call), do: not call.changed_token and Client.authorization(call.client) != call.token

  defp decode("application/json", body),
    do: with({:error, message} <- JSON.decode(body), do: {:error, Error.new(:unreadable, "the response is #{message}")})

  defp decode(_, body), do: {:ok, body}

  # Records a node of another cluster. If every address names that same cluster, the cluster was
  # restored from a backup or reinstalled, so the client continues with it.
  defp note_foreign(%{client: %{nodes: nodes}} = call, node, cluster) do
    foreign = Map.put(call.foreign, node, cluster)
    is_replaced = cluster != nil and Enum.all?(nodes, &(foreign[&1] == cluster))

    if is_replaced and Nodes.get({:cluster, nodes}) != cluster do
      Nodes.put({:cluster, nodes}, cluster)
      Logger.warning("kathikon: every address now belongs to cluster #{cluster}; continuing with that cluster")
    end

    %{call | foreign: if(is_replaced, do: %{}, else: foreign)}
  end

  # Retries on the next node if time remains. The backoff and Retry-After apply only after every node
  # has been tried.
  defp retry(%{client: %{nodes: nodes}} = call, node, message, sent, retry_after_ms) do
    message = "#{HTTP.authority(node)}: #{message}"
    # An earlier error is more useful than a timeout.
    last_error = if call.last_error && now() >= call.timeout_at, do: call.last_error, else: message
    call = %{call | failed: call.failed + 1, maybe_done: call.maybe_done or sent, last_error: last_error}
    rounds = div(call.failed, length(nodes))
    pause = if rem(call.failed, length(nodes)) == 0, do: pause_ms(rounds, retry_after_ms), else: 0
    Leader.leave(nodes, node, now())
    next = next_node(call, node)

    if now() + pause < call.until do
      Process.sleep(pause)
      retry_if = call.options[:retry_if]
      if retry_if == nil or retry_if.(), do: try_on(call, next), else: {{:error, :abandoned}, call.maybe_done}
    else
      # The later nodes got little time, so the next call starts with one of them.
      if call.failed >= length(nodes), do: Nodes.put({:first, nodes}, following(nodes, call.first))
      reason = if call.maybe_done and call.method != "GET", do: :unknown, else: :unavailable
      advice = if call.maybe_done and call.upload, do: @upload_advice
      {{:error, Error.new(reason, "request timed out; last error: #{last_error}#{advice}")}, call.maybe_done}
    end
  end

  defp pause_ms(rounds, retry_after_ms) do
    backoff = round(min(@pause_ms * 2 ** min(rounds - 1, 10), @pause_ms_max) * (0.5 + :rand.uniform() / 2))
    max(backoff, min(retry_after_ms, @pause_ms_max))
  end

  defp following(nodes, node), do: List.first(Nodes.others(nodes, node), node)

  # Returns the node to try after a failed one, and makes later calls start there too. On its first
  # failure, a call goes from the leader to the home, or follows a health check or another call that has already
  # chosen a different node.
  defp next_node(%{client: %{nodes: nodes}} = call, failed) do
    following = following(nodes, failed)

    case first(nodes) do
      ^failed -> tap(following, &Nodes.put({:first, nodes}, &1))
      chosen -> if call.failed == 1, do: chosen, else: following
    end
  end
end
