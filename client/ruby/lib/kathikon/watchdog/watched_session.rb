# frozen_string_literal: true

require_relative "../transport/transport"

module Kathikon
  # The part of the watchdog process that renews one pool's leases and reports its crash.
  #
  # Each message from the pool carries its full state. The pool replies to every message, so a missing
  # reply means that the worker is blocked. All durations are in seconds.
  class WatchedSession
    PAUSE = 0.5 # between checks on a suspended worker, and between tries of the crash report
    REQUEST_TIMEOUT = 4.0 # longest timeout for a request
    BLOCKED_WARNING = 5.0 # warn when the worker has been blocked for this long
    BLOCKED_LIMIT = 600.0 # fail all jobs when the worker has been blocked for this long
    # How long to retry the crash report. Without it, the attempts fail when their leases expire.
    CRASH_REPORT_LIMIT = 60.0

    # The block sends a message to the pool.
    def initialize(parent, settings, &send)
      @parent, @send, @worker, @sent_at, @lock, @changed = parent, send, {}, 0.0, Mutex.new, ConditionVariable.new
      @transport = Transport.new(Settings.new(**settings, environment: {}), self)
    end

    # Returns when the last successful heartbeat was sent, and when the first later heartbeat was sent, if any.
    def renewal = { renewed: @renewed_at || 0.0, tried: @tried_at }

    # Returns the headers that the worker last sent. A valid token file takes precedence, because it may be newer.
    def headers
      @worker["headers"].merge(Secret.new(nil, @worker["token_file"]&.undump, {}).headers)
    rescue Invalid
      @worker["headers"]
    end

    def update(state) = change { @unread = state }
    def note_exit = change { @exited = true }

    def run
      send_to_worker(ready: true)
      while await_change
        next if Kathikon.now < due
        # Let a suspended worker's leases expire. The heartbeat stays overdue, so the next wait returns at once.
        Watchdog.state(@parent).match?(/\A[Tt]/) ? sleep(PAUSE) : heartbeat
      end
      clean_up_after_worker
    end

    private

    def change = @lock.synchronize { yield.tap { @changed.signal } }

    # Waits for a new state or for the time of the next heartbeat. Returns whether the worker is still alive.
    def await_change
      @lock.synchronize do
        @changed.wait(@lock, (due - Kathikon.now).clamp(0.0, 3600)) unless @unread || @exited
        receive_unread
        !@exited
      end
    end

    def receive_unread
      worker = @unread or return
      @sent_at = Kathikon.now if worker["session"] != @worker["session"]
      @transport.settings.cluster.id = worker["cluster"] if worker["cluster"] != @worker["cluster"]
      @worker, @unread, @awaiting_since, @warned = worker, nil, nil, false
    end

    def send_to_worker(fields)
      return if @awaiting_since
      @awaiting_since = Kathikon.now
      @send.call(fields)
    end

    def due = @worker["session"] ? @sent_at + @worker["every"] : Float::INFINITY

    def call(method, path, body = nil)
      shares = [@transport.settings.nodes.size, 2].min # one of several nodes gets only half of a call's time
      @transport.call(method, path, body, timeout: @worker["every"].clamp(1.0, REQUEST_TIMEOUT) * shares)
    end

    def heartbeat
      sent_at, session = (@sent_at = Kathikon.now), @worker["session"]
      @tried_at ||= @sent_at
      jobs, wish = call("POST", "/v1/sessions/#{session}/heartbeat").values_at("jobs", "wish")
      @renewed_at, @tried_at = sent_at, nil
      @lock.synchronize { receive_unread }
      blocked_for = @awaiting_since && (sent_at - @awaiting_since)
      @helper = Kathikon.in_thread { enforce_limits(blocked_for, jobs) } if blocked_for && !@helper&.alive?
      send_to_worker(at: sent_at, jobs: jobs, wish: wish) if session == @worker["session"]
    rescue NotFound, Conflict
      send_to_worker(over: session)
    rescue StandardError => e
      @sent_at = Kathikon.now - [0, @worker["every"] - 1].max # retry in one second
      send_to_worker(trouble: e.message)
    end

    # Fails the overdue jobs of a blocked worker. Runs in a helper thread, so that it cannot delay the next heartbeat.
    def enforce_limits(blocked_for, jobs)
      blocked = blocked_for >= BLOCKED_WARNING && jobs.any?
      warn "kathikon: a handler has blocked the worker for #{blocked_for.round} s; consider process: true" if blocked && !@warned
      @warned = blocked
      late = @worker["limits"].filter_map { |token, at| token if Kathikon.now >= at + 1 }
      fail_all(jobs.select { |job| late.include?(job["token"]) }, "time limit")
      fail_all(jobs, "the worker hangs") if blocked_for >= BLOCKED_LIMIT
    rescue StandardError => e
      warn "kathikon: the watchdog cannot fail the jobs of a blocked worker: #{e.message}"
    end

    def clean_up_after_worker
      @worker["groups"]&.each { |leader| Watchdog.kill_session(leader) }
      limit, session = Kathikon.now + CRASH_REPORT_LIMIT, "/v1/sessions/#{@worker["session"]}"
      return unless @worker["session"]
      begin
        jobs = call("POST", "#{session}/heartbeat")["jobs"]
        fail_all(jobs, "the worker's process ended") unless @worker["ends"]
        call("DELETE", session)
      rescue Unavailable, OutcomeUnknown
        sleep(PAUSE)
        retry if Kathikon.now < limit
      rescue NotFound, Conflict
        nil # the session has already ended, so it holds no jobs
      rescue StandardError => e
        warn "kathikon: the watchdog cannot close the worker's session, so its jobs wait for their leases to expire: #{e.message}"
      end
    end

    def fail_all(jobs, reason)
      jobs.each_slice(1000) do |some|
        response = call("POST", "/v1/jobs/fail", { jobs: some.map { |job| { **job.slice("id", "token"), reason: reason } } })
        raise Unavailable, "the cluster did not confirm a job's failure" if response["jobs"]&.any? { |row| [503, 504].include?(row["status"]) }
      end
    end
  end
end
