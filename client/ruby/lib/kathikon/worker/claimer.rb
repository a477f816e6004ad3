# frozen_string_literal: true

require "openssl" # autoloading it could happen while a claim is being interrupted
require_relative "../handler/attempt"
require_relative "claim_queues"
require_relative "claims"

module Kathikon
  # Sends and retries a pool's claims, each in its own thread. The pool's lock guards the claimer. All durations are in seconds.
  class Claimer
    CLAIM_WAIT = 1.5 # a claim's long-poll time; the response may take as long again, so a hung node delays a claim by 3 s
    EXTRA_WAIT = 0.5 # the long-poll time while other claims are open, because a node limits its long polls
    RECOVERY_HEARTBEATS = 8 # after an undecodable claim, no claim starts until this many heartbeats have looked for its jobs
    CLAIM_MAX, LEASES_MAX = 1000, 4096 # the cluster's limits on the jobs of one claim and of one session
    HELD_FACTOR = 4 # a pool holds at most this many times its concurrency and prefetch limit, counting unconfirmed outcomes

    class Cut < Exception; end # interrupts a claim that is long-polling

    attr_reader :claims, :queues, :thread_count, :claimable # the threads wait for `claimable`

    def initialize(worker, pool, plan)
      @pool, @client, @lock, @claimable, @recovery = pool, plan.client, pool.lock, pool.lock.new_cond, 0
      @queues = ClaimQueues.new(plan.queues, plan.optional_queues, equal_weights: worker.equal_weights, order: worker.queues)
      @is_optional = plan.queues.empty? && worker.plans.any? { |other| other.queues.any? } # the worker is useful without this pool
      @claims = Claims.new(@thread_count = plan.concurrency.clamp(1, Claims::OPEN_MAX))
      @held_max, @held, @slots = [HELD_FACTOR * (plan.concurrency + worker.prefetch), LEASES_MAX].min, pool.leases.held, pool.slots
      @wait = CLAIM_WAIT # at most half of the shortest lease so far, because a lease is counted from the start of its poll
    end

    # Sends one claim, and passes its jobs to the pool. A retried claim keeps its number and count, so the cluster resends the
    # jobs of a lost response.
    def claim
      claim = @lock.synchronize { @claims.own || start_claim || (@claimable.wait && nil) } or return
      sent_at = Kathikon.now
      attempts = idle? ? [] : fetch(claim) or return
      @lock.synchronize do
        next unless @claims.finish(claim, attempts.size) { @slots.prefetch.claimed(claim.prefetch, attempts.size >= claim.wanted) }
        attempts.each_with_index do |attempt, position|
          attempt.requested_at, attempt.prefetched = sent_at, position >= claim.slots
          @wait = [attempt.lease / 2, EXTRA_WAIT].max if attempt.lease < 2 * @wait
        end
        @pool.accept(attempts, @claims.reserved) # under the lock, so that no other claim takes the slots of these jobs
      end
    end

    def wake = @lock.synchronize { @claimable.signal }
    def resend = @lock.synchronize { @claims.open.each { |claim| claim.thread.raise(Cut) } }
    def full? = @held.size + @claims.reserved >= @held_max
    def recovering? = @recovery.positive?
    def note_heartbeat = @lock.synchronize { @recovery -= 1 if recovering? }

    # Leaves these queues to another pool.
    def give_up(queues)
      @queues.remove(queues)
      @is_optional ||= queues.any?
    end

    def lose_session
      resend
      @claims = Claims.new(@thread_count)
    end

    private

    def idle? = @is_optional && @queues.empty?

    # Returns a new claim, or nil. A slot is free only when no earlier job waits for one, so the jobs for a claim's slots start at once.
    def start_claim
      room = [CLAIM_MAX, @held_max - @held.size - @claims.reserved].min
      free = [@slots.free - @claims.reserved, room].min
      return if free <= 0 || !@pool.may_claim? || !@claims.can_start? || recovering? || idle?
      claim = @claims.start(@pool.session, free, [@slots.prefetch.count, room - free].min)
      @claimable.signal if claim.slots < free
      claim
    end

    # Returns the claim's Attempts, or nil if the claim must be sent again.
    def fetch(claim)
      jobs = Thread.handle_interrupt(Cut => :on_blocking) { post(claim) }
      jobs.map { |job| Attempt.new(claim.as_text ? decode(job) : job, @client) }
    rescue Cut
      nil
    rescue Error => e
      raise unless e.is_a?(Refused) && @queues.skip_forbidden(e.queue, all: @is_optional)
    rescue StandardError => e # decoding can raise any kind of error
      return abandon(e) if claim.as_text
      claim.as_text = true
      nil
    end

    def post(claim)
      body = { queues: @queues.with_weights, session: claim.session, number: claim.number, count: claim.slots, prefetch: claim.prefetch.nonzero? }
      wait, query = claim.extra ? EXTRA_WAIT : @wait, claim.as_text ? { payloads: "text" } : {}
      timeout, claim.retried = claim.retried ? @pool.request_timeout : CLAIM_WAIT, true # all nodes may be slow
      @pool.transport.call("POST", "/v1/jobs/claim", body.compact, query: query, timeout: timeout, wait: @pool.paused? ? 0.0 : wait)["jobs"]
    end

    # Decodes a job's text payloads. Arguments that remain a text leave the job to another worker, like an unknown task.
    def decode(job)
      %w[args meta].each do |name|
        job[name] = JSON.parse(job["#{name}_text"], max_nesting: Response::DEPTH_MAX) if job.key?("#{name}_text")
      rescue StandardError
        nil
      end
      job
    end

    # Returns no jobs for a claim that is undecodable even as text. The heartbeats then find and release its jobs.
    def abandon(error)
      Kathikon.log(:error, "cannot decode the response to a claim, so its jobs will be requeued: #{error.message}")
      @lock.synchronize { @recovery = RECOVERY_HEARTBEATS }
      @pool.retune_heartbeats
      @pool.engine.notify_error(error)
      []
    end
  end
end
