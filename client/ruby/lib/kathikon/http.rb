# frozen_string_literal: true

require "json"
require "net/http"

module Kathikon
  Node = Struct.new(:host, :port, :tls) do
    def to_s = host.include?(":") ? "[#{host}]:#{port}" : "#{host}:#{port}"
  end

  Response = Struct.new(:status, :body, :retry_after) do
    def content = body.empty? ? nil : JSON.parse(body, max_nesting: 1000)
  end

  # The request did not reach the node, so nothing changed.
  class Unreached < StandardError; end
  # The node did not respond, or a proxy responded instead. The request may have taken effect.
  class Unanswered < StandardError; end

  # Returns the time of the monotonic clock in seconds.
  def self.now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

  # Stops Net::HTTP from silently reconnecting a pooled connection. The port may now belong to a TLS
  # server, so a new connection must be probed before it carries an access token in plain text.
  module Kept
    class Ended < StandardError; end
    attr_writer :kept

    private

    def connect = @kept ? raise(Ended) : super
  end

  # A pool of keep-alive connections to the nodes. It is thread-safe, and a forked process opens new
  # connections.
  class Connections
    BODY_MAX = 1 << 28 # largest response, in bytes
    KEPT = 8 # idle connections per node
    PROBE_TIMEOUT = 4.0 # seconds allowed for the plain HTTP probe

    # `tls` holds the paths of PEM files as {authority:, certificate:, key:}.
    def initialize(tls)
      @tls, @lock = tls, Mutex.new
      close
    end

    # Sends one request to the node and returns its Response. `seconds` is the timeout for
    # connecting and for each read or write.
    def send_request(node, method, target, headers, body, seconds)
      close if @pid != Process.pid
      http = @lock.synchronize { @idle[node].pop } || open_connection(node, headers.key?("Authorization"), seconds)
      response = exchange(http, request(method, target, headers, body), seconds)
      http.kept = true
      @lock.synchronize { http = nil if @idle[node].size < KEPT && @idle[node].push(http) }
      response
    rescue Kept::Ended # nothing was sent
      retry
    ensure
      # Close the connection after an error, because a late response could be mistaken for the
      # response to the next request.
      finish(http) if http
    end

    # Empties the pool. Connections inherited from a parent process are left open, because the
    # parent still uses them.
    def close
      @lock.synchronize do
        @idle.values.flatten.each { |http| finish(http) } if @pid == Process.pid
        @idle, @pid = Hash.new { |all, node| all[node] = [] }, Process.pid
      end
    end

    private

    # Opens and returns a connection. If the request would send an access token in plain text, first
    # sends a probe without the token. A TLS port fails the probe, so a mistyped http:// URL does
    # not leak the token.
    def open_connection(node, has_token, seconds)
      http = connection(node)
      http.open_timeout = seconds
      http.start
      exchange(http, request("GET", "/v1", {}, nil), [seconds, PROBE_TIMEOUT].min) if has_token && !node.tls
      http
    rescue StandardError => e
      finish(http)
      raise Unreached, e.message unless e.is_a?(Unanswered)
      raise Unreached, "did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://"
    end

    def finish(http)
      http.finish if http&.started?
    rescue IOError, SystemCallError
      nil # already closed
    end

    # Returns an unopened connection. As in libkathikon, a certificate signed by the cluster's CA
    # must be valid for server use, but its host name is not checked. Without a cluster CA, the
    # system's CAs and host name verification apply.
    def connection(node)
      http = Net::HTTP.new(node.host, node.port, nil).extend(Kept) # nil ignores the proxy environment variables
      http.max_retries, http.keep_alive_timeout, http.use_ssl = 0, 30, node.tls # Transport decides what to retry
      return http unless node.tls
      http.ca_file, http.verify_hostname = @tls[:authority], @tls[:authority].nil?
      if @tls[:certificate]
        http.cert, *http.extra_chain_cert = OpenSSL::X509::Certificate.load_file(@tls[:certificate])
        http.key = OpenSSL::PKey.read(File.binread(@tls[:key] || @tls[:certificate]))
      end
      http
    end

    def request(method, target, headers, body)
      request = Net::HTTPGenericRequest.new(method, !body.nil?, true, target, { "Accept-Encoding" => "identity", **headers })
      request.body = body
      request
    end

    # Performs the request and returns the Response. Raises Unanswered if the content type is not
    # the API's JSON, because such a response comes from a proxy.
    def exchange(http, request, seconds)
      late, text = Kathikon.now + (2 * seconds), +""
      http.read_timeout = http.write_timeout = seconds
      response = http.request(request) do |incoming|
        incoming.read_body do |part|
          raise IOError, "the response is too slow or too large" if Kathikon.now > late || (text << part).bytesize > BODY_MAX
        end
      end
      raise EOFError, "the response was truncated" if text.bytesize < response.content_length.to_i # Ruby 3.1 does not detect truncation
      status = response.code.to_i
      if response.content_type != (status < 300 ? "application/json" : "application/problem+json")
        raise Unanswered, "HTTP status #{status} (#{response.message}) did not come from a node"
      end
      Response.new(status, text, response["Retry-After"].to_i)
    rescue Kept::Ended, Unanswered
      raise
    rescue StandardError => e
      raise Unanswered, "#{e.class}: #{e.message}"
    end
  end
end
