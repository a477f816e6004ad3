# frozen_string_literal: true

module Kathikon
  # A session's open claims, which have no response yet. This class decides when another claim may start,
  # and how many slots it reserves. It does no I/O, and the pool's lock guards it.
  # client/README.md explains the rules.
  class Claims
    OPEN_MAX = 4 # the most claims that a pool keeps open
    NUMBERS_KEPT = 64 # the cluster remembers this many claim numbers of a session

    # `extra` is true if other claims were open when this claim began. `as_text` is true after an undecodable response.
    # A claim has no `thread` while completions carry it. `carried_at` is when they left.
    Claim = Struct.new(:session, :number, :slots, :prefetch, :extra, :thread, :as_text, :retried, :carried_at)

    attr_reader :open, :last, :reserved # the claims, oldest first; the highest number so far; their slots

    def initialize(most)
      @most, @open, @last, @reserved = most, [], 0, 0
      @limit, @backlog = 1, false # the limit on open claims grows while claims return jobs
    end

    def can_start? = @open.size < @limit && !open_up_to?(@last + 1 - NUMBERS_KEPT)
    def open_up_to?(number) = @open.any? && @open.first.number <= number

    # Returns the calling thread's claim, or nil.
    def own = @open.find { |claim| claim.thread.equal?(Thread.current) }

    # Gives the calling thread a claim that has no thread and is not the `carried` one. Returns that claim, or nil.
    def adopt(carried) = @open.find { |claim| !claim.thread && !claim.equal?(carried) }&.tap { |claim| claim.thread = Thread.current }

    # Returns a new claim. Without a backlog, it leaves some of the `free` slots to the claims that may follow.
    def start(session, free, prefetch)
      slots = @backlog ? free : free.fdiv(@limit - @open.size).ceil
      unless @ample_prefetch # other claims may reserve all other slots
        prefetch = @open.any? { |claim| claim.prefetch.positive? } ? 0 : [prefetch, slots].min
      end
      @reserved += slots
      @open.push(Claim.new(session, @last += 1, slots, prefetch, @open.any?, Thread.current)).last
    end

    # Closes a claim that returned this many jobs. Returns false if the claim belongs to an earlier session.
    # The block returns whether prefetching is ample. While it is, the worker sends one claim at a time.
    def finish(claim, jobs)
      return false unless @open.delete(claim)
      @reserved -= claim.slots
      @ample_prefetch = yield
      @limit, @backlog = jobs.positive? && !@ample_prefetch ? [@limit + 1, @most].min : 1, jobs >= claim.slots
      true
    end
  end
end
