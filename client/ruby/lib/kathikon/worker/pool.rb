# frozen_string_literal: true

require "monitor"
# Load OpenSSL now, because autoloading it could happen while a claim is being interrupted.
require "openssl"
require_relative "../base/logs"
require_relative "../handler/attempt"
require_relative "../producer/task"
require_relative "child"
require_relative "claim_queues"
require_relative "claims"
require_relative "executors"
require_relative "leases"
require_relative "prefetch"
require_relative "reporter"
require_relative "session"

module Kathikon
  # One session of a worker, with its queues and slots. It claims jobs, runs them and reports their
  # outcomes. One lock guards the table of jobs that the pool holds. Each heartbeat response lists the
  # jobs that the cluster has leased to the session. The pool compares that list with its table to find
  # jobs that are missing from either. All durations are in seconds.
  class Pool
    # A claim's long-poll time. The response may take as long again, so a hung node delays a claim
    # by 3 s.
    CLAIM_WAIT = 1.5
    EXTRA_WAIT = 0.5 # the long-poll time while other claims are open, because a node limits its long polls
    REQUEST_TIMEOUT = 4.0 # timeout per node for a retried claim and for all other requests
    HEARTBEAT_MAX = 20.0 # longest interval between heartbeats
    REJECTION_LIMIT = 60.0 # a standalone worker exits after its only cluster has rejected it for this long
    UNKNOWN_ADVICE = "Every worker of a queue needs all of its tasks, so deploy the task or give it a separate queue"
    UNKNOWN_SNOOZE = 10.007 # the node recognizes an unknown task by this exact snooze time
    CLEANUP = 2.0 # final part of the grace period, after handlers are asked to stop
    OVERTIME = 30.0 # how long a job keeps its lease while its handler runs on after the time limit
    EXIT_TIMEOUT = 1.0 # how long to wait for the cluster at exit
    TICK = 0.5 # interval of progress updates, and the time that handlers get in a forced shutdown
    CLAIM_MAX, LEASES_MAX = 1000, 4096 # the cluster's limits on the jobs of one claim and of one session
    HELD_FACTOR = 4 # a pool holds at most this many times its concurrency and prefetch limit, counting unconfirmed outcomes

    THREAD_ENDED = Endings.failed("the handler's thread was killed or called Thread.exit").freeze

    class Cut < Exception; end # interrupts a claim that is long-polling

    # `index` identifies the pool in the watchdog's messages.
    def initialize(engine, plan, index, warnings)
      @engine, @plan, @index, @warnings = engine, plan, index, warnings
      @worker, settings = engine.worker, plan.client.transport.settings
      @transport = Transport.new(settings, @secret = settings.secret.kept)
      @identity = { name: Endings.cut(@worker.name, 64), host: Endings.cut(Socket.gethostname, 64), pid: Process.pid, ttl_ms: Session.ttl_ms }
      @ttl, @process_header, @deploy_wait = @identity[:ttl_ms] / 1000.0, Session.process_header, Session.deploy_wait
      @queues = ClaimQueues.new(plan.queues, plan.optional_queues, equal_weights: @worker.equal_weights, order: @worker.queues)
      @optional = plan.queues.empty? && @worker.plans.any? { |other| other.queues.any? } # the worker is useful without this pool
      @lock, @claims = Monitor.new, Claims.new(@claimers = plan.concurrency.clamp(1, Claims::OPEN_MAX))
      @changed, @claimable = @lock.new_cond, @lock.new_cond # only the claimers wait for `claimable`, which each job signals
      @held, @untracked, @unknown, @groups, @hung = {}, {}, {}, [], []
      @released = [] # the ids of the jobs that were released during the shutdown
      @unreported = {} # by lease token: when a job ended without a stored outcome
      @single_claims, @every, @shutdown_probe = 0, HEARTBEAT_MAX, -> { @stopping }
      @claim_wait = CLAIM_WAIT # at most half of the shortest lease so far, because a lease is counted from the start of its poll
      @leases = LeaseTimer.new(@held, ->(now) { engine.watchdog.ask(index, now) }) do |attempt, is_outage|
        attempt.abandoned = true unless is_outage # a hook must not commit
        stop_lost(attempt, "no node responded before the lease expired", presumed: true)
      end
      @handlers, @limits = {}, {} # the threads and deadlines of the running handlers that have a time limit, by lease token
      @slots = Slots.new(plan.concurrency, -> { @lock.synchronize { @claimable.signal } }) { |attempt| work_on(attempt) }
      @prefetch = Prefetch.new(@worker.prefetch, plan.concurrency)
      @held_max = [HELD_FACTOR * (plan.concurrency + @worker.prefetch), LEASES_MAX].min
      @reporter = Reporter.new(@transport, @warnings) { |attempts| forget(attempts) }
    end

    # ---- Startup and shutdown ----

    # Serves the queues until the pool has shut down. Returns the number of jobs that the shutdown requeued.
    def run
      cluster = "from #{@transport.settings.nodes.join(",")}" unless @plan.client.equal?(@worker.client)
      log(:info, ["serving queues #{@queues.to_a.join(", ")} with concurrency #{@plan.concurrency}", *@queues.rule, *cluster].join(", "))
      steps = [:open_session, :flush_progress, :release_stale, :check_leases, *[:claim] * @claimers, *[:send_outcomes] * Reporter::SENDERS]
      # The threads inherit this mask, which also defers a Cut that arrives before they begin to run.
      loops = Thread.handle_interrupt(Cut => :never) { steps.map { |step| Thread.new { forever(step) } } }
      wait { @stopping }
      quiet
      drain
      @lock.synchronize { @held.each_value { |attempt| attempt.abandoned = true } }
      requeued = change { (@released | @held.values.map(&:id)).size.tap { @ended = @held.clear } }
      [@slots, @reporter].each(&:close)
      kill_handlers unless @engine.embedded
      loops.each(&:kill).each { |step| step.join(EXIT_TIMEOUT) }
      close_session
      requeued
    end

    def stop(at_once) = change { @stopping, @at_once = true, @at_once || at_once }
    def session_open? = !@opened.nil?

    def quiet
      change { @quiet = true }
      withdraw_claims
    end

    # Returns the number of handlers that are still running after their time limit.
    def hung = @hung.count(&:alive?)

    # Releases the prefetched jobs and ends the long polls of a pool that has stopped claiming.
    def withdraw_claims
      release_prefetched
      interrupt_claims
    end

    # Registers the child with the watchdog while the block runs, so that the child is killed if the
    # worker crashes.
    def with_process(child)
      change { @groups += [child.pid] }
      update_watchdog
      yield
    ensure
      change { @groups -= [child.pid] }
      update_watchdog
    end

    # Handles one message from the watchdog. The pool replies with its state, so that the
    # watchdog can detect a blocked worker.
    def receive(message)
      return @lock.synchronize { @leases.answer(*message.values_at("asked", "renewed", "tried")) } if message["asked"]
      retune_heartbeats
      return if @ended
      change { @watchdog_ready = true } unless @watchdog_ready
      if message["jobs"]
        reconcile(message["at"], message["jobs"])
        @warnings.log(:cluster, 5, "a request of the watchdog failed: #{message["trouble"]}") if message["trouble"]
      elsif message["trouble"]
        @warnings.log(:cluster, 5, "heartbeat failed: #{message["trouble"]}")
      elsif @session && message["over"] == @session
        lose_session
      end
    end

    private

    def log(...) = Kathikon.log(...)
    def change = @lock.synchronize { yield.tap { [@changed, @claimable].each(&:broadcast) } }
    def paused? = @quiet || @engine.stalled?
    def send_outcomes = @reporter.send_outcomes
    def interrupt_claims = @lock.synchronize { @claims.open.each { |claim| claim.thread.raise(Cut) } }
    def request_timeout = REQUEST_TIMEOUT * [@transport.settings.nodes.size, 2].min # one of several nodes gets half
    def request(method, path, body = nil, timeout: request_timeout, wait: 0.0) = @transport.call(method, path, body, timeout: timeout, wait: wait)
    def notify_error(...) = @engine.notify_error(...)

    def wait(seconds = Float::INFINITY)
      limit = Kathikon.now + seconds
      @lock.synchronize { @changed.wait([limit - Kathikon.now, 3600].min) until yield || Kathikon.now >= limit }
    end

    def drain
      log(:info, "shutting down; #{@held.size} running jobs have #{@worker.grace} s to finish") if @held.any?
      cleanup = [CLEANUP, @worker.grace / 2].min
      wait(@worker.grace - cleanup) { @held.empty? || @at_once }
      @lock.synchronize { @held.values }.each { |attempt| attempt.stop("shutdown") }
      wait(cleanup) { @held.empty? || @at_once }
      wait(TICK) { @held.empty? } if @at_once
      @lock.synchronize { @hung.dup }.each(&:kill) unless @engine.embedded
      @drained = true # Closing the session would requeue the overdue jobs, so they must fail first.
      wait(TICK + EXIT_TIMEOUT) { @held.each_value.none?(&:timed_out) }
    end

    # Kills the handlers that outlasted the grace period, as Ruby does at exit. Their `ensure` blocks
    # then run before another worker gets their jobs.
    def kill_handlers
      threads, limit = (@slots.threads + @lock.synchronize { @handlers.values + @hung }).each(&:kill), Kathikon.now + TICK
      sleep(0.01) while threads.any?(&:alive?) && Kathikon.now < limit
    end

    def close_session
      request("DELETE", "/v1/sessions/#{@session}", timeout: EXIT_TIMEOUT) if @opened
      @opened = nil
    rescue Error => e
      log(:warn, "cannot close the session; the watchdog will keep trying for a minute: #{e.message}")
    ensure
      update_watchdog
      @transport.close
    end

    # ---- Error handling ----

    def forever(step) = @engine.forever(method(:handle_error)) { send(step) }

    def handle_error(error)
      if error.is_a?(NotFound) || error.type == "session"
        lose_session if @lock.synchronize { @claims.own } # otherwise the error is about an earlier session
      elsif Kathikon.transient?(error)
        @warnings.log(:cluster, 5, "no response from the cluster: #{error.message}")
      else
        handle_rejection(error)
        :refused
      end
    end

    # Handles a rejection by the cluster. At startup this is fatal for a standalone worker with one cluster.
    # Later it may be temporary, for example during token rotation.
    def handle_rejection(error)
      @refused_at ||= Kathikon.now
      return @engine.stop_with(error) if !@engine.survives_rejection? && (!@served || Kathikon.now >= @refused_at + REJECTION_LIMIT)
      notify_error(error) if @warnings.log(:refused, 60, "#{@transport.settings.nodes.first}: the cluster rejected this worker: #{error.message}")
    end

    # ---- Claiming jobs ----

    # Sends one claim and starts the jobs that it returns. A retried claim keeps its sequence number
    # and count, so the cluster resends the jobs from a lost response.
    def claim
      claim = @lock.synchronize { next_claim || (@claimable.wait && nil) } or return
      return recover_undecodable(claim) if claim.undecodable
      return change { @quiet = @claims.finish(claim, 0) } if @optional && @queues.to_a.empty?
      begin
        queues, sent_at = @queues.with_weights, Kathikon.now
        jobs = Thread.handle_interrupt(Cut => :on_blocking) { post_claim(claim, queues) }
        attempts = jobs.map { |job| Attempt.new(job, @plan.client) }
      rescue Cut # the loop resends the claim immediately
        return
      rescue Refused # drop the optional queues that the user may not claim from, then retry
        @queues.skip_forbidden(request("GET", "/v1/whoami"), all: @optional) if @queues.optional?
        return queues == @queues.with_weights ? raise : nil
      rescue StandardError => e # decoding can raise any kind of error
        return e.is_a?(Error) ? raise : change { claim.undecodable = e }
      end
      @lock.synchronize do
        is_current = @claims.finish(claim, attempts.size) { @prefetch.claimed(claim.prefetch, attempts.size >= claim.wanted) }
        begin_work(claim, attempts, sent_at) if is_current
      end
    end

    # Returns the claimed jobs.
    def post_claim(claim, queues)
      body = { queues: queues, session: claim.session, number: claim.number, count: claim.slots, prefetch: claim.prefetch.nonzero? }.compact
      wait = claim.extra ? EXTRA_WAIT : @claim_wait
      timeout, claim.retried = claim.retried ? request_timeout : CLAIM_WAIT, true # all nodes may be slow
      request("POST", "/v1/jobs/claim", body, timeout: timeout, wait: paused? ? 0.0 : wait)["jobs"]
    end

    # Opens a session, and returns once it has expired.
    def open_session
      session = @session ||= NewJob.new_id
      number = @transport.call("PUT", "/v1/sessions/#{session}", @identity, headers: @process_header, timeout: request_timeout)["number"]
      taken = @engine.assign(@plan)
      change do
        @queues.remove(taken)
        @optional ||= taken.any?
        @session, @opened = session, number
        update_watchdog
      end
      wait { !@opened }
      sleep(Engine::PAUSE)
    end

    # Returns the claim that this thread should deal with now, or nil. A slot is free only when no earlier
    # job waits for one, so the jobs for a claim's slots always start at once. The caller holds the lock.
    def next_claim
      own = @claims.own
      return (own if !own.undecodable || @claims.recovers?(own)) if own
      room = [CLAIM_MAX, @held_max - @held.size - @claims.reserved].min
      free = [@slots.free - @claims.reserved, room].min
      return if paused? || free <= 0 || !@opened || !@watchdog_ready || !@claims.can_start?
      @single_claims = [0, @single_claims - 1].max
      claim = @single_claims.positive? ? @claims.start(@session, 1, 0) : @claims.start(@session, free, [@prefetch.count, room - free].min)
      @claimable.signal if claim.slots < free
      claim
    end

    # Recovers from claim responses that could not be decoded. Finds the claimed jobs with a
    # heartbeat, releases them, and then claims one job at a time to isolate the bad job. That job
    # is left to another worker, like a job with an unknown task name.
    def recover_undecodable(first)
      claims, error = @lock.synchronize { @claims.open.select { |claim| claim.session == first.session } }, first.undecodable
      found = request("POST", "/v1/sessions/#{first.session}/heartbeat")["jobs"]
      untracked = @lock.synchronize { found.reject { |job| @held.key?(job["token"]) } }
      log(:error, "cannot decode #{untracked.size} claimed jobs: #{error.message}")
      notify_error(error)
      ending = claims.all? { |claim| claim.wanted == 1 } ? unknown_task("?", "its worker cannot read it: #{error.class}") : ["release", {}]
      untracked.each { |job| @reporter.report(job["id"], job["token"], *ending) }
      @single_claims = (2 * untracked.size) + 1
      change { claims.each { |claim| @claims.finish(claim, 0) } }
    end

    # The caller holds the lock, so that no other claim takes the slots of these jobs.
    def begin_work(claim, attempts, sent_at)
      @served, @refused_at = true, nil
      @claimable.broadcast if @claims.open.any?(&:undecodable)
      attempts.drop(claim.slots).each { |attempt| attempt.prefetched = true }
      attempts.each do |attempt|
        (@held[attempt.token] = attempt).requested_at = sent_at
        @claim_wait = [attempt.lease / 2, EXTRA_WAIT].max if attempt.lease < 2 * @claim_wait
      end
      # Update the watchdog before any handler starts, because a handler may never release the
      # global VM lock.
      retune_heartbeats if attempts.any? { |attempt| attempt.lease / 3 < @every }
      @slots.add(attempts, @claims.reserved, &:prefetched)
    end

    # Releases the prefetched jobs if the handlers have turned slow. This also starts the jobs for which
    # no thread could be created earlier, and resumes a stalled worker.
    def release_stale
      sleep(@worker.prefetch.positive? ? Prefetch::WAIT_MAX / 2 : TICK)
      @engine.check_hung if @engine.stalled?
      release_prefetched { |attempt| Prefetch.stale?(attempt) }
    end

    # Releases the prefetched jobs that the block selects, or all of them.
    def release_prefetched
      @slots.remove { |attempt| attempt.prefetched && (!block_given? || yield(attempt)) }.each { |attempt| finish(attempt, unstarted(attempt)) }
      @lock.synchronize { @claimable.signal } if @slots.free.positive?
    end

    # ---- Running a job ----

    # Runs a claimed job in one of the slots, and passes its outcome on.
    def work_on(attempt)
      ending = THREAD_ENDED
      is_late = Kathikon.now >= attempt.requested_at + attempt.lease # another worker may have the job
      ending = paused? || is_late || attempt.pending_stop || Prefetch.stale?(attempt) ? unstarted(attempt) : ending_of(attempt)
    ensure
      finish(attempt, ending.equal?(THREAD_ENDED) && !@ended ? with_backoff(Task.find(attempt), attempt, ending) : ending) unless attempt.timed_out
    end

    # Returns the outcome for a job whose handler must not start.
    def unstarted(attempt)
      @prefetch.reset
      attempt.pending_stop ? Endings.of_stopped(attempt) : Endings.of_stop("shutdown")
    end

    # The worker holds the job, and heartbeats renew its lease, until the cluster has confirmed the outcome.
    def finish(attempt, ending)
      attempt.finished = true
      return forget([attempt]) if ending.nil? || @ended
      @lock.synchronize { @released << attempt.id } if @stopping && ending.first == "release"
      task = Task.find(attempt) if Endings.final?(attempt, *ending) && Thread.main.alive? # an exiting process must not wait for the cluster
      task&.on_discard ? discard(task, attempt, ending) : @reporter.add(attempt, *ending)
    end

    # Reports a final failure, and then calls the task's hook. The job keeps its slot meanwhile, and a shutdown waits for it.
    def discard(task, attempt, ending)
      state = @reporter.send_now(attempt, *ending)
      @worker.notify_discard(task, attempt, attempt.failure || Failed.new(ending)) if %w[discarded gone].include?(state)
    ensure
      forget([attempt])
    end

    def forget(attempts)
      @lock.synchronize do
        @claimable.signal if @held.size + @claims.reserved >= @held_max
        attempts.each do |attempt|
          [@held, @limits, @handlers].each { |table| table.delete(attempt.token) }
          @unreported[attempt.token] = Kathikon.now unless attempt.reported
        end
        @changed.broadcast if @stopping
      end
    end

    def ending_of(attempt)
      task = Task.find(attempt) or return unknown_task(attempt.worker)
      attempt.shutdown_probe, began = @shutdown_probe, Kathikon.now
      ending = task.time_limit ? perform_within_limit(task, attempt) : @worker.perform(task, attempt, self)
      @prefetch.handler_took(Kathikon.now - began)
      ending&.first == "unknown" ? unknown_task(attempt.worker, ending.last[:reason]) : with_backoff(task, attempt, ending)
    rescue Exception => e
      with_backoff(task, attempt, Endings.failed(Endings.reason_of(e)))
    end

    # Runs the handler in a separate thread, so that the slot can go on if the handler hangs. The watchdog
    # enforces the limit if the handler never releases the global VM lock.
    def perform_within_limit(task, attempt)
      ending, limit, is_late = THREAD_ENDED, Kathikon.now + task.time_limit, false
      @lock.synchronize { @limits[attempt.token] = limit + OVERTIME }
      update_watchdog
      work = Thread.new do
        ending = @worker.perform(task, attempt, self)
      rescue Exception => e # Ruby would pass a SystemExit on to the main thread
        ending = Endings.failed(Endings.reason_of(e))
      ensure
        is_late = Kathikon.now > limit # the handler may have kept the slot's thread from running
      end
      @lock.synchronize { @handlers[attempt.token] = work }
      work.join(task.time_limit) && !is_late ? ending : time_out(task, attempt, work)
    end

    # Asks a handler that has reached its time limit to stop, and returns nil. Another thread fails the attempt once the
    # handler has ended, so that the slot is free, but neither the retry nor the group's next job overlaps with the handler.
    def time_out(task, attempt, work)
      attempt.failure, limit = Error.new("time limit", type: "time_limit"), Kathikon.now + OVERTIME
      attempt.stop("time limit")
      notify_error(attempt.failure, attempt)
      track_hung(work) unless task.process && work.join(Child::STOP_TIME + TICK) # a process is about to be killed
      Kathikon.in_thread do
        nil until work.join(TICK) || @drained || Kathikon.now >= limit
        finish(attempt, with_backoff(task, attempt, Endings.of_stop("time limit")))
      end
      nil
    end

    # Tracks a handler that is still running after its time limit. Its slot is reused.
    def track_hung(work)
      @lock.synchronize { @hung = @hung.select(&:alive?) << work }
      @engine.check_hung
    end

    # Returns the attempt's outcome (`ending`) with the task's backoff added, unless the handler
    # chose a delay or the failure is final.
    def with_backoff(task, attempt, ending)
      backoff, number, ending = task&.backoff, attempt.attempt, Endings.without_repeat(attempt, ending)
      return ending unless backoff && ending&.first == "fail" && ending.last.keys == [:reason]
      after = backoff.respond_to?(:call) ? backoff.call(number) : backoff[[number, backoff.size].min - 1]
      Endings.failed(ending.last[:reason], retry_in_ms: Settings.delay_ms(after, "backoff"))
    rescue Exception => e
      log(:error, "task #{attempt.worker}: invalid backoff; using the queue's backoff instead: #{Endings.message_of(e)}")
      ending
    end

    # Returns the outcome for a job that has no handler, or whose arguments have the given `problem`.
    # During a deploy, new jobs can arrive before the workers that handle them, so such jobs are
    # snoozed at first.
    def unknown_task(name, problem = nil)
      @unknown.clear if @unknown.size >= 1000
      why = "task #{name.inspect}: #{problem}" if problem
      why ||= "unknown task #{name.inspect}#{Task.names.keys.sort.join(", ").sub(/\A(?=.)/, "; this worker has: ")}"
      @warnings.log([:advice, name], 60, "no handler for task #{name.inspect}. #{UNKNOWN_ADVICE}") unless problem
      since = @unknown[[name, problem]] ||= Kathikon.now
      return Endings.failed(why) if Kathikon.now >= since + @deploy_wait
      @warnings.log(name, 60, "#{why}. Requeuing its jobs for another worker")
      ["snooze", { delay_ms: (UNKNOWN_SNOOZE * 1000).round }]
    end

    def flush_progress
      sleep(TICK)
      @lock.synchronize { @held.values }.each { |attempt| @reporter.send_progress(attempt) }
    end

    # ---- Leases ----

    def check_leases = sleep(@lock.synchronize { @leases.check(Kathikon.now) })

    # Sets the heartbeat interval to a third of the shortest lease or of the session's lifetime.
    def retune_heartbeats
      @lock.synchronize { @every = [HEARTBEAT_MAX, @ttl / 3, *@held.each_value.map { |attempt| attempt.lease / 3 }].min }
      update_watchdog
    end

    # Sends the full state to the watchdog, so that no message depends on an earlier one.
    def update_watchdog
      @lock.synchronize do
        state = { session: (@session if @opened), number: @opened, who: @identity, headers: @secret.headers.merge(@process_header), every: @every,
                  ends: @stopping && @held.empty?, groups: @groups, limits: @limits.to_a, cluster: @transport.settings.cluster.id,
                  token_file: @secret.file&.then { |path| path.to_s.b.dump } } # JSON accepts only valid UTF-8
        @engine.watchdog.update(@index, state)
      end
    end

    # Compares the jobs in a heartbeat response with the jobs that the worker holds. Responses to
    # claims and heartbeats can arrive in either order.
    def reconcile(at, jobs)
      @leases.renewed_at, theirs, ours = at, jobs.to_h { |job| [job["token"], job] }, @lock.synchronize { @held.dup }
      ours.each { |token, attempt| attempt.stop("cancelled") if theirs.dig(token, "cancel_requested") }
      lose("the lease expired") { |attempt| !theirs.key?(attempt.token) && attempt.since < at }
      @lock.synchronize do
        @unreported.select! { |token, ended| theirs.key?(token) || ended >= at }
        note_untracked(theirs.except(*@held.keys, *ours.keys))
      end
    end

    # Ends the leases of the jobs that no open claim can deliver anymore. The caller holds the lock.
    def note_untracked(untracked)
      interrupt_claims if (untracked.keys - @untracked.keys).any? # a response may have been lost, so resend the claims
      untracked.each do |token, job|
        next if !@untracked[token] || @claims.open_up_to?(@untracked[token])
        log(:error, "job #{job["id"]}: the cluster assigned it to this worker, but it is not running here")
        ending = @unreported.key?(token) ? Endings.failed("the worker lost track of the job") : ["release", {}]
        Thread.new { @reporter.report(job["id"], token, *ending) }
      end
      @untracked = untracked.to_h { |token, _| [token, @untracked[token] || @claims.last] }
    end

    # Stops the handlers of the jobs that the block selects, because other workers may now hold
    # those jobs.
    def lose(why, &which) = @lock.synchronize { @held.values }.select(&which).reject(&:finished).each { |attempt| stop_lost(attempt, why) }

    def stop_lost(attempt, why, presumed: false)
      log(:warn, "job #{attempt.id} (#{attempt.worker}) lost its lease and will be retried: #{why}") unless attempt.pending_stop == "lost"
      attempt.stop("lost", presumed: presumed)
    end

    def lose_session
      lost = change do
        interrupt_claims
        @session, @opened, @untracked, @claims = nil, nil, {}, Claims.new(@claimers)
        @held.dup
      end
      lose("the worker's session expired") { |attempt| lost.key?(attempt.token) }
    end
  end
end
