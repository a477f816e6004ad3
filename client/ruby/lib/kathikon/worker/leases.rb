# frozen_string_literal: true

module Kathikon
  # The timer that finds the leases that have ended without a renewal. A blocked worker misses renewals, so the timer
  # first asks the watchdog for its latest one. The pool's lock guards the timer. Durations are in seconds.
  # Internal to the package.
  class LeaseTimer
    # A lease can begin late in a long poll. This time lets its first heartbeat finish, and still stops a handler within a second.
    POLL_ALLOWANCE = 0.7
    CHECK_INTERVAL = 0.5 # less than the time that a newly started job has left
    ASK_INTERVAL = 0.1
    UNANSWERED_MAX = 50 # a watchdog that ignores this many questions renews no leases either

    attr_writer :renewed_at # when the last successful heartbeat was sent

    # `held` maps lease tokens to Attempts. `ask` receives the time of a question, and the block each Attempt that must stop.
    # The block also learns whether a heartbeat was sent in time. If not, the cause is a suspended worker instead of an outage.
    def initialize(held, ask, &on_ended)
      @held, @ask, @on_ended, @renewed_at, @unanswered = held, ask, on_ended, 0.0, 0
    end

    # Asks the watchdog if a lease seems to have ended, and returns the time until the next check.
    def check(now)
      left = @held.map { |_, attempt| deadline(attempt) - now }.push(CHECK_INTERVAL).min
      return left if left.positive?
      (@unanswered += 1) > UNANSWERED_MAX ? answer(now, @renewed_at) : @ask.call(now)
      ASK_INTERVAL
    end

    # Ends the leases that had run out at the time of the question, because the answer may be old by now.
    def answer(asked_at, renewed_at, tried_at = nil)
      @renewed_at, @unanswered = [@renewed_at, renewed_at].max, 0
      @held.values.select { |attempt| deadline(attempt) <= asked_at }.each do |attempt|
        @on_ended.call(attempt, tried_at && tried_at < deadline(attempt) - (attempt.lease / 6))
      end
    end

    private

    def deadline(attempt)
      return Float::INFINITY if attempt.finished || attempt.pending_stop == "lost"
      [[attempt.since, attempt.requested_at + POLL_ALLOWANCE].min, @renewed_at].max + attempt.lease
    end
  end
end
