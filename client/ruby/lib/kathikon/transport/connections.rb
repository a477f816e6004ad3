# frozen_string_literal: true

require_relative "dialer"
require_relative "http1"
require_relative "resolver"
require_relative "silence"

module Kathikon
  # The keep-alive connections to one node. They are thread-safe, and a forked process opens new
  # connections. All durations are in seconds.
  class Endpoint
    IDLE_MAX = 256 # the connections that were in use at the same time are kept, up to this number
    IDLE_TIMEOUT = 30.0 # shorter than the idle timeouts of nodes and of most proxies
    FRESH_TIMEOUT = 2.0 # the idle timeout for an upload or a single node, whose try leaves no time to recover from a dead connection
    PROBE_TIMEOUT = 2.0

    attr_reader :node, :heard_at # `heard_at` is the time of the node's latest response
    attr_reader :passed_probe_at # when the latest successful probe was sent

    def initialize(node, tls, cluster)
      @node, @tls, @cluster, @resolver, @lock = node, tls, cluster, Resolver.new(node), Mutex.new
      @common_head = "HTTP/1.1\r\nHost: #{node}\r\nAccept-Encoding: identity\r\n"
      @idle, @process, @failed_address = [], Kathikon.process_key, nil
      @heard_at = @probed_at = @passed_probe_at = -Float::INFINITY
    end

    # Sends one request and returns the node's Response. Raises Unreached or Unanswered.
    def send_request(method, target, headers, body, timer)
      OpenSSLLoader.finish if @node.tls
      connection = check_plain_http(timer) if headers.key?("Authorization") && !@node.tls
      response = exchange(connection, serialize(method, target, headers, body), timer)
      is_foreign = !response.from_node || (response.status == 404 && method != "HEAD" && !response.own_problem?) # it must not end a lease
      raise Unanswered, "the response (#{response.status_line}) did not come from a node" if is_foreign
      @heard_at = Kathikon.now
      response
    end

    # Asks in the background whether the node is alive, which updates `heard_at`. Does nothing if a
    # probe is in flight or has just been sent.
    def probe
      @lock.synchronize do
        return if @probe&.alive? || Kathikon.now < @probed_at + TryTimer::PROBE_DELAY
        @probed_at, @probe = Kathikon.now, Thread.new { send_probe }
      end
    end

    # Returns whether the node passes a health check.
    def passes?(path, headers = {}, must_invite: false)
      OpenSSLLoader.finish if @node.tls
      response = exchange(nil, serialize("GET", path, headers, nil), TryTimer.new(PROBE_TIMEOUT))
      response.status == 200 && (response.invites || !must_invite)
    rescue Unreached, Unanswered
      false
    end

    def several_addresses? = @resolver.several?

    # Steers later requests away from the address that responded last, if the host has other addresses.
    def leave_address = (abandon(@responded_address) if several_addresses?)

    # Handles a response from another cluster. Returns that cluster's id, or nil if the response may have
    # come from an outdated address. The next connection repeats the lookup.
    def rejected_by(response)
      abandon(response.address)
      response.cluster_id if @resolver.confirm_rejection(response.address, response.cluster_id)
    end

    # Closes the idle connections.
    def close = @lock.synchronize { idle.shift.close until idle.empty? }

    # Closes the connections that have been idle for too long to carry an upload.
    def prepare_upload = @lock.synchronize { expire(idle, FRESH_TIMEOUT) }

    private

    def expire(connections, seconds)
      connections.shift.close while connections.any? && Kathikon.now > connections.first.used_at + seconds
    end

    # Returns the idle connections, oldest first. Connections inherited from a parent process are
    # dropped without a TLS shutdown, because the parent still uses them.
    def idle
      @idle, @process = [], Kathikon.process_key unless @process == Kathikon.process_key
      @idle
    end

    def take_idle
      @lock.synchronize do
        expire(connections = idle, @cluster.endpoints.one? ? FRESH_TIMEOUT : IDLE_TIMEOUT)
        connections.pop.close while connections.last&.ended?
        connections.pop
      end
    end

    # Performs a request on the given connection, an idle one or a new one. After an error the connection
    # is closed, because a late response could be mistaken for the response to the next request.
    def exchange(connection, request, timer)
      connection ||= take_idle || open_connection(timer)
      response = connection.exchange(request, timer)
      @responded_address = response.address = connection.address
      @lock.synchronize { connection = nil if response.keep_alive && @idle.size < IDLE_MAX && @idle.push(connection) }
      response
    rescue IOError, SystemCallError, SocketError, *(OpenSSL::OpenSSLError if @node.tls) => e # others, such as a timeout, must reach the caller
      abandon(connection.address) if connection
      raise (connection ? Unanswered : Unreached), e.message
    ensure
      connection&.close
    end

    # Steers later requests away from an address that has failed. The idle connections lead to
    # the same machine, so each of them could cost another timeout.
    def abandon(address)
      @failed_address = address.ip_address
      close
    end

    # Connects to one of the host's addresses, starting after the address that failed last.
    def open_connection(timer)
      addresses = @resolver.addresses(timer, knows_cluster: !@cluster.id.nil?)
      failed = addresses.index { |address| address.ip_address == @failed_address } || -1
      connection = Connection.new(*Dialer.new(addresses.rotate(failed + 1)).connect(timer))
      connection.start_tls(@tls.context, @node.host, timer) if @node.tls
      connected = connection
    ensure
      if failed && !connected
        connection&.close
        abandon(connection&.address || addresses.rotate(failed + 1).first)
      end
    end

    # Sends a request without the access token before a new connection carries the token in plain
    # text. A TLS port fails this request, so a mistyped http:// URL does not leak the token.
    # Returns an idle connection that needs no such check, or nil after a successful check.
    def check_plain_http(timer)
      connection = take_idle
      return connection if connection&.reached_node?
      connection&.close
      send_request("GET", "/v1", {}, nil, timer)
      nil
    rescue Unanswered
      raise Unreached, "did not respond as a node over plain HTTP, so the access token was not sent; if it uses TLS, specify https://"
    end

    def send_probe
      sent_at = Kathikon.now
      @heard_at, @passed_probe_at = Kathikon.now, sent_at if passes?("/healthz")
    end

    def serialize(method, target, headers, body)
      request = +"#{method} #{target} #{@common_head}"
      headers.each { |name, value| request << "#{name}: #{value}\r\n" }
      request << (body || method == "POST" ? "Content-Length: #{body.to_s.bytesize}\r\n\r\n" : "\r\n")
      body ? request.force_encoding(Encoding::BINARY) << body.b : request
    end
  end
end
