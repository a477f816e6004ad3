# frozen_string_literal: true

require_relative "../transport/transport"

module Kathikon
  # The part of the watchdog process that renews one pool's leases and reports its crash.
  #
  # Each message from the pool carries its full state. The pool replies to every message, so a missing
  # reply means that the worker is blocked. All durations are in seconds.
  class WatchedSession
    PAUSE = 0.5 # between checks on a suspended worker, and between tries of the crash report
    HELPER_CHECK = 0.05 # between checks for a due heartbeat while another request is in flight
    REQUEST_TIMEOUT = 4.0 # longest timeout for a request
    BLOCKED_WARNING = 5.0 # warn when the worker has been blocked for this long
    BLOCKED_LIMIT = 600.0 # fail all jobs when the worker has been blocked for this long
    # How long to retry the crash report. Without it, the attempts fail when their leases expire.
    CRASH_REPORT_LIMIT = 60.0

    # `control_interval` is the time between polls for a control request (quiet or stop).
    # The block sends a message to the pool.
    def initialize(parent, control_interval, settings, &send)
      @parent, @control_interval, @send, @worker, @sent_at, @polled_at = parent, control_interval, send, {}, 0.0, 0.0
      @lock, @changed, @helper_errors = Mutex.new, ConditionVariable.new, []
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
        @changed.wait(@lock, (due - Kathikon.now).clamp(0.0, @control_interval)) unless @unread || @exited
        receive_unread
        !@exited
      end
    end

    def receive_unread
      worker = @unread or return
      @sent_at = @polled_at = Kathikon.now if worker["session"] != @worker["session"]
      @transport.settings.cluster.id = worker["cluster"] if worker["cluster"] != @worker["cluster"]
      @worker, @unread, @awaiting_since, @warned = worker, nil, nil, false
    end

    def send_to_worker(fields)
      return if @awaiting_since
      @awaiting_since = Kathikon.now
      @send.call(fields)
    end

    def due = @worker["session"] ? @sent_at + [@worker["every"], @control_interval].min : Float::INFINITY

    def call(method, path, body = nil)
      shares = [@transport.settings.nodes.size, 2].min # one of several nodes gets only half of a call's time
      @transport.call(method, path, body, timeout: @worker["every"].clamp(1.0, REQUEST_TIMEOUT) * shares)
    end

    def heartbeat
      @sent_at, session = Kathikon.now, "/v1/sessions/#{@worker["session"]}"
      @tried_at ||= @sent_at
      jobs = call("POST", "#{session}/heartbeat")["jobs"] # first, because a poll would reopen an expired session
      @renewed_at, @tried_at = @sent_at, nil
      # After a stop request, a poll could reopen the session that the worker has just closed.
      polls, id = @sent_at >= @polled_at + @control_interval && @wish != "stop", @worker["session"]
      start_helper(@worker, @sent_at, jobs, polls) if !@helper&.alive? && (polls || @awaiting_since)
      await_helper
      problem = @helper_errors.shift || {}
      return send_to_worker(problem) if problem[:over]
      send_to_worker(at: @sent_at, jobs: jobs, wish: @wish, **problem) if id == @worker["session"]
    rescue NotFound, Conflict
      send_to_worker(over: @worker["session"])
    rescue StandardError => e
      @sent_at = Kathikon.now - [0, @worker["every"] - 1].max # retry in one second
      send_to_worker(trouble: e.message)
    end

    def start_helper(*arguments) = @helper = Kathikon.in_thread { follow_up(*arguments) }

    # Waits until the helper thread ends or a heartbeat is due. A new job may have a shorter lease.
    def await_helper
      while @helper&.alive? && Kathikon.now < due
        @helper.join(HELPER_CHECK)
        @lock.synchronize { receive_unread }
      end
    end

    # Sends the requests that follow a heartbeat. Runs in the helper thread, so that they cannot delay the next heartbeat.
    def follow_up(worker, sent_at, jobs, polls)
      if polls
        response = call("PUT", "/v1/sessions/#{worker["session"]}", worker["who"])
        return @helper_errors << { over: worker["session"] } if response["number"] != worker["number"]
        @polled_at, @wish = sent_at, response["wish"]
      end
      @awaiting_since&.then { |since| enforce_limits(sent_at - since, jobs) }
    rescue NotFound, Conflict
      @helper_errors << { over: worker["session"] }
    rescue StandardError => e
      @helper_errors << { trouble: e.message }
    end

    def enforce_limits(blocked_for, jobs)
      blocked = blocked_for >= BLOCKED_WARNING && jobs.any?
      warn "kathikon: a handler has blocked the worker for #{blocked_for.round} s; consider process: true" if blocked && !@warned
      @warned = blocked
      late = @worker["limits"].filter_map { |token, at| token if Kathikon.now >= at + 1 }
      fail_all(jobs.select { |job| late.include?(job["token"]) }, "time limit")
      fail_all(jobs, "the worker hangs") if blocked_for >= BLOCKED_LIMIT
    end

    def clean_up_after_worker
      @worker["groups"]&.each { |leader| Watchdog.kill_session(leader) }
      @helper&.join # a late poll would reopen the session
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
