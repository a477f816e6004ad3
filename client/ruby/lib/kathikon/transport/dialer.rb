# frozen_string_literal: true

require_relative "http1"

module Kathikon
  # Opens one TCP connection to a host that may have several addresses. As in Happy Eyeballs
  # (RFC 8305), the attempts overlap, so a silent address delays the next address only briefly.
  class Dialer
    STAGGER = 0.25 # seconds before the next address is tried too

    def initialize(addresses)
      @untried, @pending, @next_at = addresses.dup, {}, 0.0 # `@pending` maps sockets to their addresses
    end

    # Returns the first socket that connects, and its address. Raises the last error if every address
    # fails, and IOError if `timer` ends the wait.
    def connect(timer)
      socket = nil
      timer.wait { |seconds| socket = advance(seconds) }
      [socket, @pending.delete(socket)]
    ensure
      @pending.each_key(&:close)
    end

    private

    # Starts an attempt if one is due, and waits at most `seconds`. Returns a connected socket, or nil.
    def advance(seconds)
      start(@untried.shift) if @untried.any? && Kathikon.now >= @next_at
      seconds = (@next_at - Kathikon.now).clamp(0.0, seconds) if @untried.any?
      socket = IO.select(nil, @pending.keys, nil, seconds)&.dig(1, 0) or return
      error = socket.getsockopt(:SOCKET, :ERROR).int
      error.zero? ? socket : drop(socket, SystemCallError.new(@pending[socket].inspect_sockaddr, error))
    end

    def start(address)
      @pending[socket = Socket.new(address.afamily, :STREAM)] = address
      @next_at = Kathikon.now + STAGGER
      socket.setsockopt(:TCP, :NODELAY, 1)
      socket.connect_nonblock(address, exception: false)
    rescue SystemCallError => e
      drop(socket, e)
    end

    # Ends a failed attempt, and returns nil. Raises `error` if no other attempt can succeed.
    def drop(socket, error)
      @pending.delete(socket)
      socket&.close
      @next_at = 0.0
      raise error if @pending.empty? && @untried.empty?
    end
  end
end
