# frozen_string_literal: true

require "uri"
require_relative "../errors"
require_relative "../transport/routing"
require_relative "text"

module Kathikon
  # Connection settings, read from arguments and then from the environment.
  class Settings
    CLIENT_PORT = 7600
    HTTP_PORT_OFFSET = 80 # default offset of a node's HTTP port from its client port
    # The default timeout in seconds. It is longer than a failover, but shorter than a web server's
    # request timeout.
    TIMEOUT = 10.0
    SECONDS_MAX = 315_360_000 # the cluster's limit on a delay, which is 10 years
    UNITS = { "ms" => 0.001, "s" => 1.0, "sec" => 1.0, "m" => 60.0, "min" => 60.0, "h" => 3600.0, "d" => 86_400.0, "w" => 604_800.0 }.freeze
    # Advice for the job and task options of other job queues.
    FOREIGN_NAMES = { wait: :delay, wait_until: :at }.freeze
    LIMIT_ADVICE = "To limit a job's run time, pass time_limit to `task`."
    RATE_ADVICE = "A rate limit is a queue setting, as in `kathikon queues set mail --rate 100/1m`."
    private_constant :FOREIGN_NAMES, :LIMIT_ADVICE, :RATE_ADVICE

    # `named` is true if the URL came from an argument instead of the environment.
    attr_reader :nodes, :timeout, :tls, :secret, :named, :spool, :cluster
    # The spool, unless the client has an explicit URL but takes its spool from the environment.
    attr_reader :own_spool

    def initialize(url: nil, timeout: nil, token: nil, token_file: nil, tls_ca: nil, tls_cert: nil, tls_key: nil, spool: nil, environment: ENV)
      variable = ->(name) { Text.variable("KATHIKON_#{name}", environment) }
      @tls = { authority: tls_ca || variable["TLS_CA"], certificate: tls_cert || variable["TLS_CERT"], key: tls_key || variable["TLS_KEY"] }
      @named, @spool = !url.nil?, spool || variable["SPOOL"]
      @own_spool = @spool if spool || !@named
      url = url ? Text.setting("url", url) : variable["URL"]
      @nodes = url ? nodes_of(url, CLIENT_PORT + HTTP_PORT_OFFSET) : from_client_ports(variable["NODES"] || "127.0.0.1")
      @timeout = timeout ? Settings.seconds(timeout, "timeout") : duration(variable["TIMEOUT"])
      @secret = Secret.new(token, token_file, environment)
      unread = @tls.values.compact.find { |file| !File.readable?(file) } if @nodes.any?(&:tls)
      raise Invalid.new("cannot read the TLS file: #{unread}", field: "tls") if unread
      @cluster = Cluster.new(@nodes, @tls)
    end

    # Returns an argument if it may have the method that the caller needs. Otherwise raises NoMethodError, as the call would, but names the argument.
    def self.responding(value, method, name, expected)
      return value if value.respond_to?(method) || value.class.instance_method(:method_missing).owner != BasicObject
      raise NoMethodError, "#{name}: expected #{expected}, not an instance of #{value.class}", caller
    end

    # Validates a number or an ActiveSupport::Duration and returns it as seconds.
    def self.seconds(value, name)
      raise TypeError, "#{name}: expected seconds, not #{value.inspect}" unless value.is_a?(Numeric)
      return value.to_f if value.to_f.between?(0, SECONDS_MAX)
      raise ArgumentError, "#{name} must be between 0 seconds and 10 years, not #{value.inspect}"
    end

    # Converts seconds to whole milliseconds for the API. A positive duration never rounds to zero.
    def self.milliseconds(value, name)
      exact = seconds(value, name) * 1000
      [exact.round, exact.positive? ? 1 : 0].max
    end

    # Converts a computed delay to milliseconds, clamped to the range that the cluster accepts.
    def self.delay_ms(value, name) = milliseconds(value.is_a?(Numeric) && !value.to_f.nan? ? value.to_f.clamp(0, SECONDS_MAX) : value, name)

    # Raises ArgumentError if `options` has a key that is not among the `known` ones.
    def self.check_options(options, known, owner, advice = nil)
      return if (unknown = options.keys - known).empty?
      name = unknown.first
      nearest = FOREIGN_NAMES[name] if known.include?(:delay)
      nearest ||= DidYouMean::SpellChecker.new(dictionary: known).correct(name).first if defined?(DidYouMean::SpellChecker)
      advice = LIMIT_ADVICE if name == :timeout && known.include?(:delay)
      advice = RATE_ADVICE if %i[rate rate_limit].include?(name) && known.include?(:group_rate)
      raise ArgumentError, %(unknown option "#{name}"#{nearest ? %(; did you mean "#{nearest}"?) : "."} ) +
                           (advice || "The #{owner} options are #{known.join(", ")}")
    end

    # Raises ArgumentError unless the option is nil or can be called.
    def self.check_hook(hook, name)
      raise ArgumentError, "#{name} must be a lambda or respond to call, not #{hook.inspect}" unless hook.nil? || hook.respond_to?(:call)
    end

    private

    def duration(text)
      return TIMEOUT unless text
      found = /\A(\d+)\s*([a-z]+)\z/.match(text)
      return found[1].to_i * UNITS[found[2]] if found && UNITS.key?(found[2])
      raise Invalid.new("KATHIKON_TIMEOUT: expected a number with a unit (ms, s, m, h or d), such as 30s, not #{text.inspect}", field: "timeout")
    end

    # Parses a list such as `http://a:7680,http://b:7680`. An address without a scheme uses plain
    # HTTP and defaults to `port`.
    def nodes_of(text, port)
      nodes = text.split(/[\s,;]+/).reject(&:empty?).map { |part| node_of(part, port) }
      nodes.empty? ? raise(Invalid.new("the URL contains no node address", field: "url")) : nodes
    end

    def node_of(part, port)
      bare = !part.include?("://")
      url = URI.parse(bare ? "http://#{part}" : part)
      good = url.is_a?(URI::HTTP) && !url.hostname.to_s.empty? && ["", "/"].include?(url.path) && !url.query && !url.userinfo
      raise URI::InvalidURIError unless good
      Node.new(url.hostname, bare && !part.match?(%r{:\d+/?\z}) ? port : url.port, url.scheme == "https")
    rescue URI::InvalidURIError # the original message could reveal a password
      raise Invalid.new("#{part.rpartition("@").last.inspect} is not a valid node address (example: http://queue1:7680)", field: "url")
    end

    # Returns the HTTP addresses for KATHIKON_NODES, which lists client ports.
    def from_client_ports(text)
      nodes = nodes_of(text, CLIENT_PORT).map { |node| Node.new(node.host, node.port + HTTP_PORT_OFFSET, !@tls[:authority].nil?) }
      return nodes if nodes.all? { |node| node.port <= 65_535 }
      raise Invalid.new("KATHIKON_NODES: the HTTP port (client port + 80) exceeds 65535; set KATHIKON_URL to the nodes' HTTP addresses", field: "url")
    end
  end

  # The client's access token, which is sent only in the Authorization header. A token file is read
  # on each request, so the token can be rotated while the program runs.
  class Secret
    VARIABLES = %w[KATHIKON_TOKEN KATHIKON_TOKEN_FILE KATHIKON_USER_TOKEN].freeze
    TOKEN_FORM = /\Akth[!-~]{1,509}\z/
    private_constant :VARIABLES, :TOKEN_FORM

    attr_reader :file

    def initialize(token, file, environment)
      @where, @token = { "token" => token, "file" => file }.find { |_, text| text } || from_environment(environment)
      @where = @file = Settings.responding(@token, :match?, "token_file", "a String") if @where&.match?(/file/i)
      headers # report an invalid token now, not on first use
    end

    # Returns a copy for long-running use, which keeps using the last valid token while the token
    # file is invalid.
    def kept = dup.tap { |same| same.instance_variable_set(:@keep, true) }

    def headers
      return {} unless @token
      text, (known, headers) = @file ? read : @token, @good
      return headers if text == known
      token = token_in(text)
      # Never send text that is not an access token, because it may be an unrelated secret.
      raise Invalid.new("#{@where} does not contain a valid access token", field: "token") unless token.match?(TOKEN_FORM)
      (@good = [text.dup, { "Authorization" => "Bearer #{token}" }.freeze]).last
    rescue Invalid
      (@keep && @good&.last) || raise
    end

    # Hides the token, so that it cannot end up in a log.
    def inspect = "#<#{self.class}>"

    # Keeps the token out of YAML if a restored client can read it again, from its file or its environment variable.
    def encode_with(coder) = coder.map = { "where" => @where, "file" => @file, "token" => (@token unless @token == variable) }

    def init_with(coder)
      @where, @file, @token = coder["where"], coder["file"], coder["token"]
      initialize(nil, nil, ENV) if @where && !@token
    end

    private

    # Returns the trimmed text, or the value in NAME=token, as in a systemd or shell file. A variable is already trimmed.
    def token_in(text)
      text = Text.setting(@where, text) if @file || @where == "token"
      text.include?("=") && !text.match?(TOKEN_FORM) ? Text.setting(@where, text.partition("=").last) : text
    end

    # Returns the current value of the environment variable that the token came from, or nil.
    def variable = (Text.variable(@where) if VARIABLES.include?(@where))

    # Returns the name and the value of the first variable that is set, or nil.
    #
    # A numeric KATHIKON_TOKEN is a lease token, which `kathikon work` sets for the commands that
    # it runs. The CLI then passes its access token in KATHIKON_USER_TOKEN. KATHIKON_USER_TOKEN is
    # read last, so that a command can set its own access token.
    def from_environment(environment)
      VARIABLES.each do |name|
        text = Text.variable(name, environment) or next
        return [name, text] unless name == "KATHIKON_TOKEN" && text.match?(/\A\d+\z/)
      end
      nil
    end

    def read
      # If the path is really a token, the errors below would reveal it.
      raise Invalid.new("expected the path of a token file, not the access token itself", field: "token_file") if @file.match?(/\Akthn?_/)
      raise Invalid.new("#{@file} is not a regular file", field: "token_file") unless File.file?(@file) # a pipe could be read only once
      File.binread(@file)
    rescue SystemCallError => e
      raise Invalid.new("#{@file} cannot be read: #{e.message}", field: "token_file")
    end
  end
end
