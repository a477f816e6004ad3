# frozen_string_literal: true

module Kathikon
  # The leases of one pool: the jobs that it holds, their expiry, and their comparison with each heartbeat. This class does no
  # I/O and reads no clock. Its methods take events, and return actions for the pool, whose lock guards it. Times are in seconds.
  class Leases
    # A lease can begin late in a long poll. This time lets its first heartbeat finish, and still stops a handler within a second.
    POLL_ALLOWANCE = 0.7
    CHECK_INTERVAL = 0.5 # less than the time that a newly started job has left
    ASK_INTERVAL = 0.1
    UNANSWERED_MAX = 50 # a watchdog that ignores this many questions renews no leases either

    attr_reader :held # the Attempts by lease token, from their claim until the cluster has confirmed their outcome

    def initialize
      @held, @renewed_at, @unanswered = {}, 0.0, 0
      @untracked = {} # the tokens that only the cluster lists, each with the last claim that may deliver the job
      @unreported = {} # by token: when a job ended without a stored outcome
    end

    def hold(attempt) = @held[attempt.token] = attempt

    def forget(attempt, now)
      @held.delete(attempt.token)
      @unreported[attempt.token] = now unless attempt.reported
    end

    # Compares the held jobs with the `jobs` of a heartbeat that was sent `at` this time. The responses to claims and heartbeats
    # can arrive in either order.
    def heartbeat(at, jobs, claims)
      @renewed_at, listed = [@renewed_at, at].max, jobs.to_h { |job| [job["token"], job] }
      @unreported.select! { |token, ended_at| listed.key?(token) || ended_at >= at }
      stops = running.filter_map do |attempt|
        job = listed[attempt.token]
        job ? ([:cancelled, attempt] if job["cancel_requested"]) : ([:lost, attempt, "the lease expired"] if attempt.since < at)
      end
      stops + settle_untracked(listed.except(*@held.keys), claims)
    end

    def lose_session
      @untracked = {}
      running.map { |attempt| [:lost, attempt, "the worker's session expired"] }
    end

    # Returns the actions and the time until the next check. A blocked worker misses renewals, so a lease that seems to have
    # expired first causes a question to the watchdog.
    def check(now)
      left = @held.map { |_, attempt| deadline(attempt) - now }.push(CHECK_INTERVAL).min
      return [[], left] if left.positive?
      [(@unanswered += 1) > UNANSWERED_MAX ? answer(now, @renewed_at) : [[:ask, now]], ASK_INTERVAL]
    end

    # Ends the leases that had expired at the time of the question, because the answer may be old by now. Each action says
    # whether a heartbeat was tried in time. If not, the cause is a suspended worker instead of an outage.
    def answer(asked_at, renewed_at, tried_at = nil)
      @renewed_at, @unanswered = [@renewed_at, renewed_at].max, 0
      expired = @held.values.select { |attempt| deadline(attempt) <= asked_at }
      expired.map { |attempt| [:expired, attempt, tried_at && tried_at < deadline(attempt) - (attempt.lease / 6)] }
    end

    private

    def running = @held.values.reject(&:finished)

    def deadline(attempt)
      return Float::INFINITY if attempt.finished || attempt.pending_stop == "lost"
      [[attempt.since, attempt.requested_at + POLL_ALLOWANCE].min, @renewed_at].max + attempt.lease
    end

    # A new untracked job may come from a lost response, so the claims are resent. The lease ends once no open claim can deliver the job.
    def settle_untracked(jobs, claims)
      known, @untracked = @untracked, jobs.to_h { |token, _| [token, @untracked[token] || claims.last] }
      undelivered = jobs.select { |token, _| known[token] && !claims.open_up_to?(known[token]) }
      actions = undelivered.map { |token, job| [@unreported.key?(token) ? :fail : :release, job] }
      (jobs.keys - known.keys).any? ? [[:resend], *actions] : actions
    end
  end
end
