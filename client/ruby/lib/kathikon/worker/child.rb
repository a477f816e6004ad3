# frozen_string_literal: true

require_relative "../handler/outcome"
require_relative "../watchdog/process"
require_relative "signals"

module Kathikon
  # A forked process that runs one job. The process leads a new session, so that its descendants can
  # be killed with it.
  class Child
    POLL_INTERVAL = 0.1 # seconds between checks for a stop request or a dead child
    EXIT_POLL_INTERVAL = 0.005 # seconds between checks on a child that has closed its socket
    STOP_TIME = 1.0 # seconds that a stopped handler has to clean up before its process is killed
    MESSAGE_MAX = 2 * Endings::RESULT_BYTES

    attr_reader :pid, :how # `how` describes the exit status, and is set by `run`

    # Forks the child. The block runs the job in the child and must return a JSON-compatible
    # outcome.
    def initialize(attempt, &work)
      @attempt = attempt
      @pipe, theirs = UNIXSocket.pair(:SEQPACKET) # preserves message boundaries
      stop_reasons, @stop_reasons = UNIXSocket.pair(:SEQPACKET)
      @pid = fork { serve(theirs, stop_reasons, work) }
      [theirs, stop_reasons].each(&:close)
    end

    # Lets the child start the job. Returns the block's value, or nil if the child died or had to
    # be killed.
    def run
      @pipe.send("begin", 0)
      while (message = listen)
        return message[:end] if message.key?(:end)
        next @attempt.note_unsavable_step if message[:unsavable]
        message[:ready] ? @ready = true : @attempt.progress(*message[:progress])
      end
    rescue SystemCallError
      nil # the child has exited
    ensure
      kill
      [@pipe, @stop_reasons].each(&:close)
      @how = how_it_ended
    end

    private

    # Returns the child's next message, or nil if the child died or must be killed. A grandchild can
    # keep the socket open, so this method also polls the process state. It does not reap a dead
    # child, so that the process id cannot be reused yet.
    def listen
      dead = false
      loop do
        pass_on_stop
        return if @kill_at && Kathikon.now >= @kill_at
        break if @pipe.wait_readable(POLL_INTERVAL)
        return if dead
        dead = Watchdog.state(@pid).start_with?("Z")
      end
      message = @pipe.recv(MESSAGE_MAX)
      return await_exit if message.to_s.empty?
      JSON.parse(message, symbolize_names: true, max_nesting: false)
    end

    # Gives a child that has closed its socket time to exit, so that SIGKILL does not replace its
    # exit status. Returns nil.
    def await_exit
      deadline = @kill_at || (Kathikon.now + STOP_TIME)
      sleep(EXIT_POLL_INTERVAL) while Kathikon.now < deadline && Watchdog.state(@pid).match?(/\A[^Z]/)
    end

    # Announces a shutdown with one message, which the child notices as a readable socket. After a stop, makes the
    # child raise Stopped in the handler, and sets the time at which to kill the child. A child that is not ready
    # still has the application's signal handlers, so it is killed at once.
    def pass_on_stop
      @announced ||= @attempt.stopping? && @pipe.send("stopping", 0)
      return if @kill_at || !@attempt.pending_stop
      @kill_at = Kathikon.now + (@ready ? STOP_TIME : 0)
      @stop_reasons.send(@attempt.pending_stop, 0)
      Process.kill(:TERM, @pid) if @ready
    rescue SystemCallError
      nil # the child has exited, but its outcome may still be in the socket
    end

    # Kills the child by its process id first, because it may not have started its session yet.
    def kill
      Process.kill(:KILL, @pid)
    rescue SystemCallError
      nil # the application has reaped the child
    ensure
      Watchdog.kill_session(@pid)
    end

    def how_it_ended
      status = Process.wait2(@pid).last
      status.signaled? ? "SIG#{Signal.signame(status.termsig)}" : "exit code #{status.exitstatus}"
    rescue Errno::ECHILD
      "exit status unknown, because the application reaped the process"
    end

    # ---- Code that runs in the child ----

    def serve(pipe, stop_reasons, work)
      Signals.catch { stop_handler(stop_reasons) }
      Process.setsid
      pipe.recv(MESSAGE_MAX).to_s.empty? && exit!(0)
      @attempt.on_progress = ->(latest_progress) { pipe.send(JSON.generate(progress: latest_progress), 0) }
      @attempt.on_unsavable_step = -> { pipe.send(JSON.generate(unsavable: true), 0) }
      @attempt.shutdown_probe = -> { pipe.wait_readable(0) }
      [STDOUT, STDERR].each { |stream| stream.sync = true unless stream.closed? } # the worker kills this process without warning
      @handling = true
      pipe.send(JSON.generate(ready: true), 0)
      outcome = work.call
      @handling = false
      pipe.send(JSON.generate({ end: outcome }, max_nesting: false), 0)
      nil until pipe.recv(MESSAGE_MAX).to_s.empty? # exiting with an unread message would reset the socket
    ensure
      exit!(0)
    end

    # Raises Stopped in the handler if the worker has sent a stop reason. Other signals are ignored,
    # because service managers signal every process, but the worker decides when the child exits.
    def stop_handler(stop_reasons)
      reason = stop_reasons.recv_nonblock(MESSAGE_MAX, exception: false)
      return unless @handling && reason.is_a?(String) && !reason.empty?
      @attempt.stop(reason.force_encoding("UTF-8"))
      Thread.main.raise(Stopped, @attempt.stop_reason) # unlike Kernel#raise, this respects Thread.handle_interrupt
    end
  end
end
