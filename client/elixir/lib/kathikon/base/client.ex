defmodule Kathikon.Client do
  @moduledoc """
  Connection settings for a cluster.

  Most applications do not need this module, because `config :kathikon` and the environment
  provide the settings. To use a second cluster, pass `client: Kathikon.Client.new(url: ...)` to
  each call, or give a `Kathikon.Worker` module the `:client` option.
  """
  alias Kathikon.{Error, Options, Sandbox, Text}

  @derive {Inspect, only: [:nodes, :timeout]}
  defstruct [:nodes, :timeout, :secret, :tls, :turns, :spool, :explicit, :owns_spool, :bound]
  @typedoc "A client, which `new/1` returns. Its fields are internal."
  @type t() :: %Kathikon.Client{}

  @client_port 7600
  # The default offset of a node's HTTP port from its client port.
  @http_port_offset 80
  # The default timeout is longer than a failover, but shorter than the 30 s request timeout of
  # typical web servers.
  @timeout_ms 10_000
  @units %{"ms" => 1, "s" => 1000, "m" => 60_000, "h" => 3_600_000, "d" => 86_400_000}
  @duration "a number with a unit (ms, s, m, h or d), such as 30s"
  @settings [:url, :timeout, :token, :token_file, :tls_ca, :tls_cert, :tls_key, :spool]
  @variables Map.new([:nodes, :user_token | @settings], &{&1, ~c"KATHIKON_#{String.upcase("#{&1}")}"})

  @doc """
  Returns a client without connecting. Raises `Kathikon.Error` if a setting is invalid.

  An omitted option is read from `config :kathikon`, then from an environment variable such as
  `KATHIKON_URL` or `KATHIKON_TLS_CA`.

  ## Options

    * `:url` - comma-separated HTTP addresses of the nodes. The default is derived from
      `KATHIKON_NODES`, or is `http://127.0.0.1:7680`.
    * `:timeout` - the seconds allowed for each call, including retries. Defaults to 10.
    * `:token` - the access token.
    * `:token_file` - a file with the access token, read on each request.
    * `:tls_ca`, `:tls_cert`, `:tls_key` - the paths of PEM files.
    * `:spool` - a directory that stores new jobs while the cluster is unreachable or full. See
      `Kathikon.Spool`.
  """
  @spec new(keyword()) :: t()
  def new(options \\ []) do
    options = Options.validate!(options, @settings)
    turns = options[:url] == nil
    owns_spool = turns or options[:spool] != nil
    options = Keyword.merge(Application.get_all_env(:kathikon), options)
    files = Map.new([:tls_ca, :tls_cert, :tls_key], &{&1, options[&1] || variable(&1)})
    for {key, file} <- files, file && !File.regular?(file), do: invalid!("#{key}: file #{file} not found")
    url = if options[:url], do: Text.setting!("url", options[:url]), else: variable(:url)
    nodes = if url, do: nodes(url, 7680), else: from_client_ports(variable(:nodes) || "127.0.0.1", files.tls_ca != nil)
    if nodes == [], do: invalid!("the URL contains no node address")
    timeout = timeout(options[:timeout] || variable(:timeout))
    spool = spool!(options[:spool], "spool") || spool!(variable(:spool), "KATHIKON_SPOOL")

    client = %__MODULE__{
      nodes: nodes,
      timeout: timeout,
      secret: secret(options),
      tls: files,
      turns: turns,
      spool: spool,
      owns_spool: owns_spool,
      explicit: options[:url] != nil
    }

    # Report an invalid access token now, not on first use.
    _ = authorization(client)
    client
  end

  @doc false
  # Returns the result of new/0, which is cached until the configuration or the environment changes.
  @spec default() :: t()
  def default do
    inputs = {Enum.map(@settings, &Application.get_env(:kathikon, &1)), Enum.map(Map.values(@variables), &:os.getenv/1)}

    case :persistent_term.get(__MODULE__, nil) do
      {^inputs, client} -> client
      _ -> tap(new(), &:persistent_term.put(__MODULE__, {inputs, &1}))
    end
  end

  @doc false
  @spec option_names() :: [atom()]
  def option_names, do: @settings

  defp invalid!(message), do: raise(Error.new(:invalid, message))
  defp variable(key), do: Text.variable!(List.to_string(@variables[key]))

  # Raises unless the directory is writable. Only the first success is checked, so that inserts
  # still reach the cluster if the directory disappears later.
  defp spool!(directory, setting) do
    if directory && not Sandbox.active?() && not :persistent_term.get({:kathikon_spool, directory}, false) do
      unless match?({:ok, %{type: :directory, access: :read_write}}, File.stat(directory)),
        do: invalid!("#{setting}: #{directory} is not a writable directory; kathikon relay --spool creates it")

      :persistent_term.put({:kathikon_spool, directory}, true)
    end

    directory
  end

  defp timeout(nil), do: @timeout_ms
  defp timeout(seconds) when not is_binary(seconds), do: Options.ms!(seconds, :timeout)

  defp timeout(text) do
    case Regex.run(~r/^\s*(\d+)(ms|s|m|h|d)\s*$/, text) do
      [_, number, unit] -> String.to_integer(number) * @units[unit]
      nil -> invalid!("KATHIKON_TIMEOUT: expected #{@duration}, not #{inspect(text)}")
    end
  end

  # Parses a list of addresses. An address without a scheme uses plain HTTP and the given default
  # port.
  defp nodes(text, default_port) do
    for part <- String.split(text, ",", trim: true), part = String.trim(part) do
      bare = not String.contains?(part, "://")
      uri = URI.parse(if bare, do: "http://" <> part, else: part)

      if uri.scheme not in ["http", "https"] or uri.host in [nil, ""] or uri.path not in [nil, "/"] or uri.userinfo do
        # Keeps a password out of the message.
        shown = part |> String.split("@") |> List.last()
        invalid!("#{shown} is not a valid node address (example: http://queue1:7680)")
      end

      port = if bare and not (part =~ ~r/:\d+$/), do: default_port, else: uri.port
      %{host: uri.host, port: port, tls: uri.scheme == "https"}
    end
  end

  # Returns the HTTP addresses for KATHIKON_NODES, which lists client ports.
  defp from_client_ports(text, tls),
    do: for(node <- nodes(text, @client_port), do: %{node | port: node.port + @http_port_offset, tls: tls})

  defp secret(options) do
    cond do
      options[:token] -> {:token, Text.setting!("token", options[:token])}
      options[:token_file] -> {:file, options[:token_file]}
      token = access_token(variable(:token)) -> {:token, token}
      file = variable(:token_file) -> {:file, file}
      token = variable(:user_token) -> {:token, token}
      true -> nil
    end
  end

  # A numeric KATHIKON_TOKEN is a lease token, which `kathikon work` sets for its commands.
  defp access_token(text), do: if(text && text =~ ~r/\D/, do: text)

  @doc false
  # Returns the Authorization header as a list, which is empty without an access token. A token file
  # is read on each call, so that the token can be rotated. While the file holds no valid token, the
  # last valid token is used.
  def authorization(%{secret: nil}), do: []

  def authorization(%{secret: {:token, text}}),
    do: bearer(without_name("token", text)) || invalid!("token is not a valid access token")

  def authorization(%{secret: {:file, file}}) do
    # Require a regular file, because a pipe could be read only once.
    bytes = with true <- File.regular?(file), {:ok, bytes} <- File.read(file), do: bytes, else: (_ -> "")
    text = without_name("#{file}", Text.setting!("#{file}", bytes))
    found = bearer(text) || invalid!("#{file} does not contain a valid access token")
    if found != :persistent_term.get({__MODULE__, file}, nil), do: :persistent_term.put({__MODULE__, file}, found)
    found
  rescue
    error in Error -> :persistent_term.get({__MODULE__, file}, nil) || reraise(error, __STACKTRACE__)
  end

  # Returns the value in NAME=token, as in a systemd or shell file. Returns any other text unchanged.
  defp without_name(where, text) do
    case bearer(text) || String.split(text, "=", parts: 2) do
      [_name, value] -> Text.setting!(where, value)
      _ -> text
    end
  end

  # Returns nil unless the text is an access token. Any other text is never sent to a node, because
  # it may be an unrelated secret.
  defp bearer(text) do
    if text =~ ~r/\Akth[!-~]{1,509}\z/, do: [{"Authorization", "Bearer " <> text}]
  end
end
