# frozen_string_literal: true

require_relative "connections"

module Kathikon
  # Latency-based node selection. While a client is in use, it times its nodes in the background, and
  # moves to a node that is twice as near. Clients that are equally far from all nodes stay spread over
  # them. A busy client also searches for the leader. All durations are in seconds.
  class Nearest
    FIRST = 1.0 # a program that uses its client for less time sends no probes
    EVERY = 60.0 # the interval quadruples up to this time, because a survey can fail while a program starts
    CONFIRMATIONS = 3 # a busy node can seem distant, so this many surveys must confirm the current node
    STRIDE = 10 # after that, only one interval in so many has a survey
    NEAR = 0.0005 # no node can be noticeably nearer than this
    PROBES = 3 # per node; the first one also connects

    def initialize(cluster, tls)
      @cluster, @tls, @due_at, @interval = cluster, tls, nil, FIRST
      @streak = 0 # the intervals since the client changed its node or a node failed a survey
    end

    # Starts a survey if one is due.
    def note_success
      return if Kathikon.now < (@due_at ||= Kathikon.now + FIRST)
      @interval = [4 * @interval, EVERY].min
      @due_at = Kathikon.now + @interval
      current = @cluster.first
      @node, @streak = current, current.equal?(@node) ? @streak + 1 : 1
      return if @streak > CONFIRMATIONS && @streak % STRIDE != CONFIRMATIONS
      Thread.new { @streak = 0 unless survey(current) }
    rescue ThreadError
      nil # the process is exiting or has too many threads
    end

    # Looks for a node that invites this client, in the background, and passes that node to the cluster's Leader.
    def start_search
      Thread.new(@cluster.first) do |home|
        (@cluster.endpoints - [home]).each do |other|
          took = time(other, must_invite: true)
          break @cluster.leader.found(other, took, home, time(home)) if took.finite?
        end
      end
    rescue ThreadError
      nil
    end

    private

    # Looks for a nearer node, and returns whether all probed nodes were ready.
    def survey(current)
      own = time(current)
      return own.finite? if own < NEAR || own.infinite?
      times = (@cluster.endpoints - [current]).to_h { |other| [other, time(other)] }
      nearest, best = times.min_by(&:last)
      # This process may have been busy during the first measurement.
      @cluster.leave(current, nearest) if 2 * best < own && 2 * best < time(current)
      times.values.all?(&:finite?)
    end

    # Returns a node's shortest response time on a separate connection, or infinity if the node is not ready or lacks a required invitation.
    def time(endpoint, must_invite: false)
      separate = Endpoint.new(endpoint.node, @tls, @cluster)
      Array.new(PROBES) do
        began = Kathikon.now
        return Float::INFINITY unless separate.passes?("/readyz", { "Kathikon-Cluster" => @cluster.id }.compact, must_invite: must_invite)
        Kathikon.now - began
      end.min
    rescue StandardError # such as an unreadable certificate, which the client's own requests report
      Float::INFINITY
    ensure
      separate&.close
    end
  end
end
