# frozen_string_literal: true

require_relative "http1"

module Kathikon
  # Resolves a node's host name. Lookups run in a background thread, because Ruby 3.1 cannot interrupt
  # them. All callers share one lookup, so a hung DNS server costs one thread per node.
  class Resolver
    PATIENCE = 0.1 # seconds after which a slow lookup gives way to the last known addresses

    def initialize(node)
      @node, @lock = node, Mutex.new
      @rejections = {} # the other cluster that each IP address last named
      @confirmed = {} # the rejections whose address a later lookup returned
      @numeric = Addrinfo.getaddrinfo(node.host, node.port, nil, :STREAM, nil, Socket::AI_NUMERICHOST)
    rescue SocketError
      nil # the host is a name
    end

    # Returns the node's addresses. If the lookup is slow or fails, returns the last known addresses, or
    # raises the lookup's error. Another cluster may have taken over the last known addresses, so only a
    # caller that knows its cluster's id gets them.
    def addresses(timer, knows_cluster:)
      return @numeric if @numeric
      lookup, started_at = @lock.synchronize do
        @lookup, @started_at = Thread.new { look_up }, Kathikon.now unless @lookup&.alive?
        [@lookup, @started_at]
      end
      if knows_cluster && @known
        timer.wait { |seconds| lookup.join((started_at + PATIENCE - Kathikon.now).clamp(0.0, seconds)) || true }
        return @known
      end
      timer.wait { |seconds| lookup.join(seconds) }
      lookup.value or raise SocketError, "cannot resolve the host name: #{@error&.message}"
    end

    # Records that another cluster responded at the address, and returns whether the host really leads
    # there. The address may be outdated, so a lookup must have returned it again since it first named
    # that cluster.
    def confirm_rejection(address, cluster)
      return true if @numeric
      @lock.synchronize do
        @rejections[address.ip_address] = cluster
        @confirmed[address.ip_address] == cluster
      end
    end

    # Returns whether the host is a name that has several addresses, or that has not been resolved yet.
    # One IPv4 and one IPv6 address count as one, because they usually belong to the same machine.
    def several?
      known = @numeric || @known
      known.nil? || (known.size > 1 && known.uniq(&:to_sockaddr).size > known.uniq(&:afamily).size)
    end

    private

    # Returns the host's current addresses, or nil if the lookup fails.
    def look_up
      found = Addrinfo.getaddrinfo(@node.host, @node.port, nil, :STREAM)
      @lock.synchronize do
        @confirmed = @rejections.slice(*found.map(&:ip_address))
        @rejections = @confirmed.dup
        @known = found
      end
    rescue StandardError => e
      @error = e
      nil
    end
  end
end
