# frozen_string_literal: true

module Kathikon
  # Decides when a busy client uses the leader instead of its home node, which saves the forwarding. This class does no I/O
  # and reads no clock. It has no lock, because a lost update between threads does no harm. Times are in seconds.
  # client/README.md explains the rules.
  class Leader
    RESPONSE, BUSY, BUCKET = 0.04, 1.0, 3.0 # a leaky bucket, which only more than 25 responses a second fill
    PAUSE, PAUSE_MAX = 1.0, 60.0 # between searches; doubles up to the maximum
    NEAR = 0.0005 # a smaller difference between response times does not indicate another zone

    def initialize(random = Random)
      @random, @node, @home, @empty_at, @search_at, @pause = random, nil, nil, -Float::INFINITY, nil, PAUSE
    end

    # Returns the node at which a call starts.
    def start(home, now)
      node = @node or return home
      return node if home.equal?(@home) && busy?(now)
      forget(node, now) unless home.equal?(@home) # the new home may be in a nearer zone
      home
    end

    # Records a successful response, and returns whether to search for the leader now.
    def note_response(node, invites, now)
      @empty_at = [[@empty_at, now].max + RESPONSE, now + BUCKET].min
      @search_at ||= now + PAUSE
      return false if invites || forget(node, now) || @node || !busy?(now) || now < @search_at
      @search_at, @pause = now + (@pause * (1 + @random.rand)), [2 * @pause, PAUSE_MAX].min
      true
    end

    # Records the inviting node that a search has found, with its response time and that of the home.
    def found(node, took, home, home_took)
      @home, @node = home, node if took <= (2 * home_took) + NEAR
    end

    # Stops using a node as the leader, and returns whether it was the leader.
    def forget(node, now)
      return false unless node.equal?(@node)
      @pause = PAUSE if now > @search_at + PAUSE_MAX # otherwise clients could oscillate around a full leader
      @node, @search_at = nil, [@search_at, now + (PAUSE * @random.rand)].max
      true
    end

    private

    def busy?(now) = @empty_at > now + BUSY
  end
end
