# frozen_string_literal: true

require_relative "endpoint"

module Kathikon
  # Latency-based node selection. While a client is in use, it times its nodes in the background, and
  # moves to a node that is twice as near. Clients that are equally far from all nodes stay spread over
  # them. All durations are in seconds.
  class Nearest
    FIRST = 1.0 # a program that uses its client for less time sends no probes
    EVERY = 60.0 # the interval quadruples up to this time, because a survey can fail while a program starts
    NEAR = 0.0005 # no node can be noticeably nearer than this
    PROBES = 3 # per node; the first one also connects

    def initialize(cluster, tls)
      @cluster, @tls, @due_at, @interval = cluster, tls, nil, FIRST
    end

    # Starts a survey if one is due.
    def note_success
      return if @cluster.endpoints.one? || Kathikon.now < (@due_at ||= Kathikon.now + FIRST)
      @interval = [4 * @interval, EVERY].min
      @due_at = Kathikon.now + @interval
      Thread.new { survey(@cluster.first) }
    rescue ThreadError
      nil # the process is exiting or has too many threads
    end

    private

    def survey(current)
      own = time(current)
      return if own < NEAR || own.infinite?
      nearest, best = (@cluster.endpoints - [current]).map { |other| [other, time(other)] }.min_by(&:last)
      # This process may have been busy during the first measurement.
      @cluster.leave(current, nearest) if 2 * best < own && 2 * best < time(current)
    end

    # Returns a node's shortest response time on a separate connection, or infinity if the node is not ready.
    def time(endpoint)
      separate = Endpoint.new(endpoint.node, @tls, @cluster)
      Array.new(PROBES) do
        began = Kathikon.now
        return Float::INFINITY unless separate.passes?("/readyz", { "Kathikon-Cluster" => @cluster.id }.compact)
        Kathikon.now - began
      end.min
    rescue StandardError # such as an unreadable certificate, which the client's own requests report
      Float::INFINITY
    ensure
      separate&.close
    end
  end
end
