# frozen_string_literal: true

require "monitor"
require_relative "claimer"
require_relative "leases"
require_relative "reporter"
require_relative "slots"

module Kathikon
  # One session of a worker, and its shutdown. A job passes from the pool's claimer to its slots and then to its reporter, and is
  # in its leases throughout. One lock guards all these parts. All durations are in seconds.
  class Pool
    REQUEST_TIMEOUT = 4.0 # timeout per node for a retried claim and for opening the session
    HEARTBEAT_MAX = 20.0 # longest interval between heartbeats
    HEARTBEAT_RECOVERY = 0.25 # their interval while they look for the jobs of an undecodable claim
    REJECTION_LIMIT = 60.0 # a standalone worker exits after its only cluster has rejected it for this long
    CLEANUP = 2.0 # final part of the grace period, after handlers are asked to stop
    EXIT_TIMEOUT = 1.0 # how long to wait for the cluster at exit
    DECLARE_INTERVAL = 1.0 # between checks for new tasks
    TICK = 0.5 # interval of progress updates, and the time that handlers get in a forced shutdown

    attr_reader :engine, :transport, :warnings, :lock, :claimer, :leases, :slots, :reporter, :session, :stopping, :ended

    # `index` identifies the pool in the watchdog's messages.
    def initialize(engine, plan, index, warnings)
      @engine, @plan, @index, @warnings, @worker, settings = engine, plan, index, warnings, engine.worker, plan.client.transport.settings
      @transport = Transport.new(settings, @secret = settings.secret.kept)
      @identity = { name: Endings.cut(@worker.name, 64), host: Endings.cut(Socket.gethostname, 64), pid: Process.pid, ttl_ms: @worker.ttl_ms }
      @lock, @leases, @every = Monitor.new, Leases.new, HEARTBEAT_MAX
      @changed, @held, @released = @lock.new_cond, @leases.held, [] # `released` has the ids of the jobs that the shutdown released
      @slots = Slots.new(@worker, self, plan.concurrency)
      @claimer = Claimer.new(@worker, self, plan)
      @reporter = Reporter.new(@transport, @warnings, @claimer) { |attempts| forget(attempts) }
    end

    # Serves the queues until the pool has shut down. Returns the number of jobs that the shutdown requeued.
    def run
      cluster = "from #{@transport.settings.nodes.join(",")}" unless @plan.client.equal?(@worker.client)
      queues = @claimer.queues
      log(:info, ["serving queues #{queues.to_a.join(", ")} with concurrency #{@plan.concurrency}", *queues.rule, *cluster].join(", "))
      steps = %i[open_session declare_again flush_progress release_stale check_leases].map { |name| method(name) } +
              [-> { @claimer.watch_carried }] + ([-> { @claimer.claim }] * @claimer.thread_count) +
              ([-> { @reporter.send_outcomes }] * Reporter::SENDERS)
      # The threads inherit this mask, which also defers a Cut that arrives before they begin to run.
      loops = Thread.handle_interrupt(Claimer::Cut => :never) { steps.map { |step| Thread.new { @engine.forever(method(:handle_error), step) } } }
      wait { @stopping }
      quiet
      drain
      requeued = change { (@released | @held.values.each { |attempt| attempt.abandoned = true }.map(&:id)).size.tap { @ended = @held.clear } }
      [@slots, @reporter].each(&:close)
      kill_handlers unless @engine.embedded
      loops.each(&:kill).each { |step| step.join(EXIT_TIMEOUT) }
      close_session
      requeued
    end

    def stop(at_once) = change { @stopping, @at_once = true, @at_once || at_once }
    def session_open? = @is_open
    def paused? = @quiet || @engine.stalled?
    def may_claim? = @is_open && @is_watched && !paused?
    def request_timeout = REQUEST_TIMEOUT * [@transport.settings.nodes.size, 2].min # one of several nodes gets half

    def quiet
      change { @quiet = true }
      withdraw_claims
    end

    # Releases the prefetched jobs and ends the long polls of a pool that has stopped claiming.
    def withdraw_claims
      @slots.release_prefetched(all: true)
      @claimer.resend
    end

    # Takes the jobs of a claim. Other claims have `reserved` some slots. The caller holds the lock.
    def accept(attempts, reserved)
      @served, @refused_at = true, nil
      attempts.each { |attempt| @leases.hold(attempt) }
      # Update the watchdog before any handler starts, because a handler may never release the global VM lock.
      retune_heartbeats if attempts.any? { |attempt| attempt.lease / 3 < @every }
      @slots.add(attempts, reserved)
    end

    def report(attempt, ending)
      @lock.synchronize { @released << attempt.id } if @stopping && ending.first == "release"
      @reporter.add(attempt, *ending)
    end

    # Drops the jobs whose reports are over.
    def forget(attempts)
      @lock.synchronize do
        @claimer.wake if @claimer.full?
        now = Kathikon.now
        attempts.each { |attempt| @slots.forget(attempt) }.each { |attempt| @leases.forget(attempt, now) }
        @changed.broadcast if @stopping
      end
    end

    # Handles one message from the watchdog. The pool replies with its state, so that the watchdog can detect a blocked worker.
    def receive(message)
      return act { @leases.answer(*message.values_at("asked", "renewed", "tried")) } if message["asked"]
      retune_heartbeats
      return if @ended
      change { @is_watched = true } unless @is_watched
      @was_renewed = true if message["jobs"]
      act { @leases.heartbeat(message["at"], message["jobs"], @claimer.claims) } if message["jobs"]
      @claimer.note_heartbeat if message["jobs"]
      @warnings.log(:cluster, 5, "heartbeat failed: #{message["trouble"]}") if message["trouble"]
      lose_session if @session && message["over"] == @session
    end

    # Sets the heartbeat interval to a third of the shortest lease or of the session's lifetime.
    def retune_heartbeats
      longest = @claimer.recovering? ? HEARTBEAT_RECOVERY : HEARTBEAT_MAX
      update_watchdog { @every = [longest, @worker.ttl_ms / 3000.0, *@held.each_value.map { |attempt| attempt.lease / 3 }].min }
    end

    # Makes the block's change under the lock. Then sends the full state to the watchdog, so that no message depends on an earlier one.
    def update_watchdog
      @lock.synchronize do
        yield if block_given?
        state = { session: (@session if @is_open), headers: @secret.headers, every: @every, ends: @stopping && @held.empty?,
                  groups: @slots.groups, limits: @slots.limits.to_a, cluster: @transport.settings.cluster.id,
                  token_file: @secret.file&.then { |path| path.to_s.b.dump } } # JSON accepts only valid UTF-8
        @engine.watchdog.update(@index, state)
      end
    end

    private

    def log(...) = Kathikon.log(...)
    def change = @lock.synchronize { yield.tap { [@changed, @claimer.claimable].each(&:broadcast) } }

    def wait(seconds = Float::INFINITY)
      limit = Kathikon.now + seconds
      @lock.synchronize { @changed.wait([limit - Kathikon.now, 3600].min) until yield || Kathikon.now >= limit }
    end

    # Opens a session, and returns once it has expired.
    def open_session
      session = @session ||= NewJob.new_id
      declare(session)
      taken = @engine.assign(@plan)
      change do
        @claimer.give_up(taken)
        update_watchdog { @session, @is_open = session, true }
      end
      wait { !@is_open }
      sleep(Retries::PAUSE)
    end

    # Opens or renews the session, and declares the tasks, so that its claims skip the jobs of other tasks.
    def declare(session)
      tasks = Task.declared
      opened = @transport.call("PUT", "/v1/sessions/#{session}", { **@identity, tasks: tasks },
                               headers: { "Kathikon-Process" => Kathikon.process_id }, timeout: request_timeout)
      @declared = (tasks if opened["tasks"]) if session == @session
    end

    # Declares the tasks that were defined after the start, or that the cluster could not store before.
    def declare_again
      sleep(DECLARE_INTERVAL)
      is_due, @was_renewed = (@declared ? @declared != Task.declared : @was_renewed), false # a repeat must not revive an ended session
      session = @lock.synchronize { @session if is_due && may_claim? }
      declare(session) if session
    end

    def lose_session
      act do
        change { @session, @is_open = nil, false }
        @claimer.lose_session
        @leases.lose_session
      end
    end

    def flush_progress
      sleep(TICK)
      @lock.synchronize { @held.values }.each { |attempt| @reporter.send_progress(attempt) }
    end

    # Releases the prefetched jobs if the handlers have turned slow. This also starts the jobs for which
    # no thread could be created earlier, and resumes a stalled worker.
    def release_stale
      sleep(@worker.prefetch.positive? ? Prefetch::WAIT_MAX / 2 : TICK)
      @engine.check_hung if @engine.stalled?
      @slots.release_prefetched(all: false)
    end

    def check_leases
      actions, pause = @lock.synchronize { @leases.check(Kathikon.now) }
      act { actions }
      sleep(pause)
    end

    # Gives the leases an event under the lock, and carries out the actions that the block returns.
    def act(&event)
      @lock.synchronize(&event).each do |action|
        case action
        in [:ask, now] then @engine.watchdog.ask(@index, now)
        in [:resend] then @claimer.resend
        in [:cancelled, attempt] then attempt.stop("cancelled")
        in [:lost, attempt, why] then stop_lost(attempt, why)
        in [:expired, attempt, is_outage]
          attempt.abandoned = true unless is_outage # a hook must not commit
          stop_lost(attempt, "no node responded before the lease expired", presumed: true)
        in [:release, job] then end_untracked(job, ["release", {}])
        in [:fail, job] then end_untracked(job, Endings.failed("the worker lost track of the job"))
        end
      end
    end

    def stop_lost(attempt, why, presumed: false)
      log(:warn, "job #{attempt.id} (#{attempt.worker}) lost its lease and will be retried: #{why}") unless attempt.pending_stop == "lost"
      attempt.stop("lost", presumed: presumed)
    end

    def end_untracked(job, ending)
      log(:error, "job #{job["id"]}: the cluster assigned it to this worker, but it is not running here")
      Thread.new { @reporter.report(job["id"], job["token"], *ending) }
    end

    def handle_error(error)
      if error.is_a?(NotFound) || error.type == "session"
        lose_session if @lock.synchronize { @claimer.claims.own } # otherwise the error is about an earlier session
      elsif Retries.transient?(error)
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
      text = "#{@transport.settings.nodes.first}: the cluster rejected this worker: #{error.message}"
      @engine.notify_error(error) if @warnings.log(:refused, 60, text)
    end

    def drain
      log(:info, "shutting down; #{@held.size} running jobs have #{@worker.grace} s to finish") if @held.any?
      cleanup = [CLEANUP, @worker.grace / 2].min
      wait(@worker.grace - cleanup) { @held.empty? || @at_once }
      @lock.synchronize { @held.values }.each { |attempt| attempt.stop("shutdown") }
      wait(cleanup) { @held.empty? || @at_once }
      wait(TICK) { @held.empty? } if @at_once
      @slots.hung.each(&:kill) unless @engine.embedded
      @slots.end_overtime # Closing the session would requeue the overdue jobs, so they must fail first.
      wait(TICK + EXIT_TIMEOUT) { @held.each_value.none?(&:timed_out) }
    end

    # Kills the handlers that outlasted the grace period, as Ruby does at exit. Their `ensure` blocks
    # then run before another worker gets their jobs.
    def kill_handlers
      threads, limit = @slots.threads.each(&:kill), Kathikon.now + TICK
      sleep(0.01) while threads.any?(&:alive?) && Kathikon.now < limit
    end

    def close_session
      @transport.call("DELETE", "/v1/sessions/#{@session}", timeout: EXIT_TIMEOUT) if @is_open
      @is_open = false
    rescue Error => e
      log(:warn, "cannot close the session; the watchdog will keep trying for a minute: #{e.message}")
    ensure
      update_watchdog
      @transport.close
    end
  end
end
