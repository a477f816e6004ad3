# frozen_string_literal: true

module Kathikon
  # Decides how many jobs a worker claims in addition to those that it can start at once. The number
  # grows while the queues have a backlog and the handlers are fast. A worker holds the prefetched jobs
  # of only one claim, so the node's limit on a claim's size also limits their memory.
  class Prefetch
    HORIZON = 0.005 # prefetch at most the jobs that the handlers finish in this many seconds
    WAIT_MAX = 0.1 # seconds after which a job that has not started is released

    # Returns whether a prefetched job has waited too long to start.
    def self.stale?(attempt) = attempt.prefetched && Kathikon.now > attempt.since + WAIT_MAX

    attr_reader :count # the number of extra jobs for the next claim

    def initialize(limit, concurrency)
      @limit, @concurrency, @count = limit, concurrency, 0
    end

    # Records how many seconds a handler took. A lost update between threads does no harm.
    def handler_took(seconds)
      mean = @mean || seconds
      @mean = mean + ((seconds - mean) / 16)
    end

    # Records whether a claim that asked for `extra` jobs was full. Returns whether prefetching is ample,
    # which means that the next claim may request an extra job for every slot.
    def claimed(extra, full)
      mean, grown = @mean, extra.positive? ? (2 * @count) + 1 : [@count, 1].max
      @count = full && mean ? [@limit, grown, @concurrency * HORIZON / mean].min.to_i : 0
      @count >= @concurrency
    end

    # Stops prefetching until a handler has finished quickly again.
    def reset
      @count, @mean = 0, nil
    end
  end
end
