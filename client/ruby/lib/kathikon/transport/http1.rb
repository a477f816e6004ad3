# frozen_string_literal: true

require "io/wait"
require "json"
require "socket"
require_relative "../base/process_local"
require_relative "../base/tls"

module Kathikon
  # An HTTP response. `address` is the Addrinfo that responded.
  class Response
    DEPTH_MAX = 1000 # of its JSON

    attr_reader :head, :status, :cluster_id, :content_length, :chunked
    attr_reader :from_node # whether the response has the API's content type; any other response comes from a proxy
    attr_reader :invites # whether the node is the leader, and has capacity for busy clients
    attr_accessor :body, :address, :keep_alive # `keep_alive` is true if the connection can carry another request

    # Parses the values that the client reads from every response.
    def initialize(head)
      raise IOError, "the response is not HTTP" unless head.match?(%r{\AHTTP/1\.[01] \d{3}})
      @head, @status = head, head.byteslice(9, 3).to_i
      @cluster_id = head[/\nKathikon-Cluster:[ \t]*([!-~]{1,64})/i, 1]
      @content_length = head[/\nContent-Length:[ \t]*(\d+)[ \t]*\r/i, 1]&.to_i
      @invites = head.match?(/\nKathikon-Direct:[ \t]*true[ \t]*\r/i)
      @chunked = head.match?(/\nTransfer-Encoding:[^\r]*chunked/i)
      @keep_alive = head.start_with?("HTTP/1.1") && !head.match?(/\nConnection:[^\r]*close/i)
      type = status < 300 ? %r{\nContent-Type:[ \t]*application/json[; \r]}i : %r{\nContent-Type:[ \t]*application/problem\+json[; \r]}i
      @from_node = head.match?(type)
    end

    def content = body.empty? ? nil : JSON.parse(body, max_nesting: DEPTH_MAX)
    def own_problem? = body.b.match?(/"type"\s*:\s*"urn:kathikon:/)
    def status_line = head[/\A[ -~]{1,200}/]
    def retry_after = head[/\nRetry-After:[ \t]*(\d+)/i, 1].to_i
  end

  # The request did not reach the node, so nothing changed.
  class Unreached < StandardError; end
  # The node did not respond, or a proxy responded instead. The request may have taken effect.
  class Unanswered < StandardError; end

  # An HTTP/1.1 connection, with or without TLS, for one request at a time. Net::HTTP takes several
  # times as much CPU per request, and cannot stop waiting when a node turns out to be silent.
  #
  # The socket never blocks. Each method waits through `timer`, a TryTimer, which raises an exception
  # when the wait should end. After any exception, the caller must close the connection.
  class Connection
    HEAD_MAX = 1 << 16 # largest response head, in bytes
    BODY_MAX = 1 << 28 # largest response body, in bytes
    CHUNK = 1 << 16 # bytes per read or write

    attr_reader :address, :used_at # `used_at` is the time of the latest response

    # Takes a socket that is connected to `address`.
    def initialize(socket, address)
      @address, @input, @chunk = address, "".b, "".b
      @socket = @stream = socket
    end

    # Performs the TLS handshake. `host` is the name or address that the user configured.
    def start_tls(context, host, timer)
      @stream = OpenSSL::SSL::SSLSocket.new(@socket, context)
      @stream.sync_close = true
      @stream.hostname = host unless host.match?(/:|\A[\d.]+\z/) # SNI does not allow IP addresses
      while (state = @stream.connect_nonblock(exception: false)).is_a?(Symbol)
        await(state, timer)
      end
      context.verify_hostname ? @stream.post_connection_check(host) : TLSFiles.check_server_name(@stream.peer_cert, host)
    end

    # Sends a serialized request and returns its Response.
    def exchange(request, timer)
      write(request, timer)
      response = read_head(timer)
      response = read_head(timer) while response.status < 200
      response.body = (request.start_with?("HEAD ") ? +"" : read_body(response, timer)).force_encoding(Encoding::UTF_8)
      response.keep_alive &&= @input.empty?
      @reached_node ||= response.from_node
      @used_at = Kathikon.now
      response
    end

    # Returns whether any response on this connection has come from the API. Any web server can
    # respond to a probe.
    def reached_node? = @reached_node

    # Returns whether the node has closed this idle connection.
    def ended?
      @socket.recv_nonblock(1, Socket::MSG_PEEK, exception: false) != :wait_readable # unlike a wait, this keeps the global VM lock
    rescue SystemCallError
      true
    end

    def close
      @stream.close
    rescue StandardError
      @socket.close # TLS cannot shut down cleanly on a broken connection
    end

    private

    # Waits until the socket is readable or writable. `state` is :wait_readable or :wait_writable.
    def await(state, timer) = timer.wait { |seconds| @socket.public_send(state, seconds) }

    def write(data, timer)
      sent = 0
      while sent < data.bytesize
        count = @stream.write_nonblock(data.bytesize <= CHUNK && sent.zero? ? data : data.byteslice(sent, CHUNK), exception: false)
        count.is_a?(Symbol) ? await(count, timer) : sent += count
      end
      await(:wait_readable, timer) # the response cannot be here yet, so this saves a read
    rescue Errno::EPIPE, Errno::ECONNRESET
      nil # a node can reject a request before it has read the body, so look for a response
    end

    # Appends more bytes to the input. Returns nil at the end of the stream.
    def read_more(timer)
      while (data = @stream.read_nonblock(CHUNK, @chunk, exception: false)).is_a?(Symbol)
        await(data, timer)
      end
      data && (@input << data)
    end

    def read_bytes(count, timer)
      check_size(count)
      read_more(timer) or raise EOFError, "the response was truncated" while @input.bytesize < count
      @input.slice!(0, count)
    end

    def read_through(separator, timer)
      until (position = @input.index(separator))
        raise IOError, "the response head exceeds #{HEAD_MAX} bytes" if @input.bytesize > HEAD_MAX
        read_more(timer) or raise EOFError, "the connection closed without a complete response"
      end
      read_bytes(position + separator.bytesize, timer)
    end

    def read_head(timer)
      head = read_through("\r\n\r\n", timer)
      @parsed = Response.new(head) unless head == @parsed&.head # similar responses within one second have the same head
      @parsed.dup
    end

    def read_body(response, timer)
      return +"" if response.status == 204 || response.status == 304
      return read_chunks(timer) if response.chunked
      length = response.content_length and return read_bytes(length, timer)
      raise IOError, "the response has an invalid length" if response.head.match?(/\nContent-Length:/i)
      response.keep_alive = false
      check_size(@input.bytesize) while read_more(timer)
      @input
    end

    def read_chunks(timer)
      body = "".b
      until (size = read_chunk_size(timer)).zero?
        check_size(body.bytesize + size)
        body << read_bytes(size + 2, timer).delete_suffix("\r\n")
      end
      nil until read_through("\r\n", timer) == "\r\n" # skip the trailers
      body
    end

    def read_chunk_size(timer) = read_through("\r\n", timer)[/\A\h+/]&.hex || raise(IOError, "the response has an invalid chunk")

    def check_size(bytes)
      raise IOError, "the response has #{bytes} bytes; the limit is #{BODY_MAX}" if bytes > BODY_MAX
    end
  end
end
