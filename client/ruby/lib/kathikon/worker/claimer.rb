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
    PROMPT = 0.1 # if a claim was filled this quickly, completions may carry the next claim
    OVERDUE = 0.3 # a carried claim that has no response after this time is repeated on its own route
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
      @carrying = pool.lock.new_cond
      @carried = @carrier = nil # a claim is `@carried` until it is settled or repeated, and `@carrier` until its request has ended
    end

    # Sends one claim, and passes its jobs to the pool. A retried claim keeps its number and count, so the cluster resends the
    # jobs of a lost response.
    def claim
      claim = @lock.synchronize { @claims.own || @claims.adopt(@carried) || start_claim || (@claimable.wait && nil) } or return
      sent_at = Kathikon.now
      attempts = idle? ? [] : fetch(claim) or return
      @lock.synchronize { accept(claim, attempts, sent_at) }
    end

    # Returns whether completions may carry a claim. Only one request does so at a time, so that downloads leave a sender free.
    def may_carry? = @is_prompt && !@carrier

    # Yields the JSON text of a claim for the completions that leave now, and a Proc that gives the claim back early. The block returns
    # the response, whose jobs then start. Returns that response, or nil without calling the block if no claim is due.
    def carry
      claim = nil
      @lock.synchronize do
        next unless may_carry? && (claim = start_claim)
        claim.thread, claim.carried_at, @carried, @carrier = nil, Kathikon.now, claim, claim
        @carrying.signal
      end
      return unless claim
      response = yield JSON.generate(body_of(claim)), -> { @lock.synchronize { take_back if @carried } }
      attempts = response.dig("claim", "jobs")&.map { |job| Attempt.new(job, @client) }
      response
    ensure
      @lock.synchronize { settle(claim, attempts) } if claim
    end

    # Waits for a carried claim, and repeats it on its own route if it is overdue.
    def watch_carried
      left = @lock.synchronize do
        @carrying.wait_until { @carried }
        (@carried.carried_at + OVERDUE - Kathikon.now).tap { |seconds| take_back unless seconds.positive? }
      end
      sleep(left) if left.positive?
    end

    def wake = @lock.synchronize { @claimable.signal }
    def resend = @lock.synchronize { @claims.open.each { |claim| claim.thread ? claim.thread.raise(Cut) : take_back } }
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
      @claims, @is_prompt = Claims.new(@thread_count), false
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

    def accept(claim, attempts, sent_at)
      return unless @claims.finish(claim, attempts.size) { @slots.prefetch.claimed(claim.prefetch, attempts.size >= claim.slots + claim.prefetch) }
      @is_prompt = attempts.size >= claim.slots && Kathikon.now < sent_at + PROMPT
      attempts.each_with_index do |attempt, position|
        attempt.requested_at, attempt.prefetched = sent_at, position >= claim.slots
        @wait = [attempt.lease / 2, EXTRA_WAIT].max if attempt.lease < 2 * @wait
      end
      @pool.accept(attempts, @claims.reserved) # under the lock, so that no other claim takes the slots of these jobs
    end

    # Ends a request that carried a claim. `attempts` is nil after any trouble.
    def settle(claim, attempts)
      @carrier = nil
      return unless @carried
      return take_back unless attempts
      @carried = nil
      accept(claim, attempts, claim.carried_at)
      @claimable.signal if attempts.empty? # otherwise the slots announce any that remain free
    end

    # Leaves the carried claim to one of the claimer's threads. The jobs in the response to the completions are then ignored.
    def take_back
      @carried, @is_prompt = nil, false
      @claimable.broadcast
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

    def body_of(claim)
      { queues: @queues.with_weights, session: claim.session, number: claim.number, count: claim.slots, prefetch: claim.prefetch.nonzero? }.compact
    end

    def post(claim)
      wait, query = claim.extra ? EXTRA_WAIT : @wait, claim.as_text ? { payloads: "text" } : {}
      wait = 0.0 if @pool.paused? || claim.carried_at
      timeout, claim.retried = claim.retried ? @pool.request_timeout : CLAIM_WAIT, true # all nodes may be slow
      @pool.transport.call("POST", "/v1/jobs/claim", body_of(claim), query: query, timeout: timeout, wait: wait)["jobs"]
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
