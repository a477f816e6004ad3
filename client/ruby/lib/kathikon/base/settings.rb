# frozen_string_literal: true

require "uri"
require_relative "secret"

module Kathikon
  Node = Struct.new(:host, :port, :tls) do
    def to_s = host.include?(":") ? "[#{host}]:#{port}" : "#{host}:#{port}"
  end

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
    attr_reader :nodes, :timeout, :tls, :secret, :named, :spool
    attr_accessor :cluster # set by the transport, and shared by a client and its workers
    # The spool, unless the client has an explicit URL but takes its spool from the environment.
    attr_reader :own_spool

    def initialize(url: nil, timeout: nil, token: nil, token_file: nil, tls_ca: nil, tls_cert: nil, tls_key: nil, spool: nil, environment: ENV)
      variable = ->(name) { Text.variable("KATHIKON_#{name}", environment) }
      @tls = { authority: tls_ca || variable["TLS_CA"], certificate: tls_cert || variable["TLS_CERT"], key: tls_key || variable["TLS_KEY"] }
             .transform_values { |path| path && File.expand_path(path) } # the working directory may change
      @named, @spool = !url.nil?, spool || variable["SPOOL"]
      @own_spool = @spool if spool || !@named
      url = url ? Text.setting("url", url) : variable["URL"]
      @nodes = url ? nodes_of(url, CLIENT_PORT + HTTP_PORT_OFFSET) : from_client_ports(variable["NODES"] || "127.0.0.1")
      @timeout = timeout ? Settings.seconds(timeout, "timeout") : duration(variable["TIMEOUT"])
      @secret = Secret.new(token, token_file, environment)
      unread = @tls.values.compact.find { |file| !File.readable?(file) } if @nodes.any?(&:tls)
      raise Invalid.new("cannot read the TLS file: #{unread}", field: "tls") if unread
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
end
