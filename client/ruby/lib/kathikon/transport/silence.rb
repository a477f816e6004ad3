# frozen_string_literal: true

require_relative "http1"

module Kathikon
  # Decides how long one try of a request waits for its node. The try ends at its timeout, or as soon
  # as the node turns out to be silent while another node responds.
  #
  # A node that is only slow keeps the request, because a second copy would add load and could change
  # the outcome from "new" to "exists". The timer tells the two cases apart with probes, which run in
  # parallel with the request. All durations are in seconds.
  class TryTimer
    PROBE_DELAY = 0.25 # silence before the node is probed, and then before the other nodes are
    LONG_POLL_DELAY = 1.0 # silence before the node is probed during a long poll
    POLL_INTERVAL = 0.01 # interval between checks for the responses to probes

    # The Endpoint that responded while this try's node was silent, or nil.
    attr_reader :alternative

    # `seconds` limits each wait. A try that keeps transferring data may take twice as long in total.
    def initialize(seconds, endpoint = nil, endpoints = nil, long_poll: false)
      @seconds, @endpoint, @endpoints, @delay = seconds, endpoint, endpoints, long_poll ? LONG_POLL_DELAY : PROBE_DELAY
      @deadline = Kathikon.now + (2 * seconds)
    end

    # Calls the block with the time to wait until the block returns a true value. Raises IOError if
    # the try should end.
    def wait
      since = now = Kathikon.now
      limit, @suspected_at = [since + @seconds, @deadline].min, nil
      while now < limit
        return if yield([check_silence(since, now) || @seconds, limit - now].min)
        now = Kathikon.now
      end
      raise IOError, "timed out"
    end

    private

    # Probes the nodes if that is due. Returns the time until the next check, or nil if there is no
    # other node to switch to.
    def check_silence(since, now)
      return if @endpoints.nil? || @endpoints.one?
      due = [since, @endpoint.heard_at].max + @delay
      @suspected_at = nil if @suspected_at && @endpoint.heard_at > @suspected_at
      return due - now if now < due
      @suspected_at ||= now # later than `due` if this process was blocked, which is not the node's fault
      @endpoint.probe
      look_for_alternative if now >= @suspected_at + PROBE_DELAY
      POLL_INTERVAL
    end

    # A response to an earlier request proves nothing, because all nodes may be equally slow.
    def look_for_alternative
      others = @endpoints.rotate(@endpoints.index(@endpoint)).drop(1)
      @alternative = others.find { |other| other.passed_probe_at >= @suspected_at + PROBE_DELAY }
      raise IOError, "the node is silent" if @alternative
      others.each(&:probe)
    end
  end
end
