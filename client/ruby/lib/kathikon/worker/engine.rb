# frozen_string_literal: true

require_relative "../watchdog/supervisor"
require_relative "health"
require_relative "pool"

module Kathikon
  # One run of a worker. It starts and stops the worker's pools together, and owns what they share: the
  # watchdog process and the health file. All durations are in seconds.
  class Engine
    RUNNING = {} # maps each engine that has not ended to its process id

    def self.running = RUNNING.to_a.filter_map { |engine, pid| engine if pid == Process.pid }

    attr_reader :error # the error that made the worker stop, if any
    attr_reader :worker, :embedded, :watchdog, :pools

    # An `embedded` worker runs inside a larger program, so it keeps running even if a cluster rejects it.
    def initialize(worker, embedded)
      @worker, @embedded, @finished = worker, embedded, Thread::Queue.new
      @stalls = [] # the causes for which the worker claims no jobs
      @lock, @assigned = Mutex.new, {} # the queues of each Plan that has opened a session
      @health = worker.health_file && HealthFile.new(worker.health_file)
      @watchdog = Supervisor.new(worker.plans.map { |plan| plan.client.transport.settings })
      warnings = Hash.new { |all, client| all[client] = Warnings.new }
      @pools = worker.plans.each_with_index.map { |plan, index| Pool.new(self, plan, index, warnings[plan.client]) }
      RUNNING[self] = Process.pid
    end

    def run
      listener = Thread.new { forever(->(error) { stall(:watchdog, error) }, method(:listen)) }
      threads = @pools.map { |pool| Thread.new { pool.run } }
      threads.each { |thread| report_health until thread.join(@health && HealthFile::INTERVAL) }
      listener.kill.join(Pool::EXIT_TIMEOUT)
      @watchdog.close(at_once: @pools.none?(&:session_open?))
      Kathikon.log(:info, "stopped; #{threads.sum(&:value)} jobs requeued")
    ensure
      @health&.remove
      RUNNING.delete(self)
      @finished.close
    end

    # Waits until `run` has returned.
    def join = @finished.pop

    def stop(at_once: false) = @pools.each { |pool| pool.stop(at_once) }
    def quiet = @pools.each(&:quiet)

    # Returns whether the worker keeps running if a cluster rejects it, which must not stop the jobs of other clusters.
    def survives_rejection?
      first, *others = @worker.plans.map { |plan| plan.client.transport.settings.cluster }
      @embedded || others.any? { |other| !other.same?(first) }
    end

    # Assigns its exclusive queues to a pool that has opened a session. Returns those that another pool already serves on that cluster.
    def assign(plan)
      @lock.synchronize do
        queues = plan.exclusive_queues
        @assigned[plan] ||= queues - @assigned.select { |other, theirs| theirs.intersect?(queues) && Plan.equivalent?(plan.client, other.client) }
                                              .values.flatten
        queues - @assigned[plan]
      end
    end

    # Shuts down a standalone worker. Worker#run then raises the error.
    def stop_with(error)
      @error ||= error
      stop
    end

    # Stalls the worker while more of a pool's handlers have outlasted their time limit than the worker has slots.
    def check_hung
      @lock.synchronize do
        hung = @pools.map { |pool| pool.slots.hung.size }.max
        next resume(:handlers) if hung <= @worker.plans.sum(&:concurrency)
        stall(:handlers, Error.new("#{hung} handlers are still running after their time limit"))
      end
    end

    def stalled? = !@stalls.empty?

    def notify_error(error, attempt = nil) = Thread.new { @worker.notify_error(error, attempt) } # the callback may be slow

    # Calls `step` in an endless loop. It backs off after any exception, so a failure neither ends the
    # loop nor makes it spin. `on_error` receives each Kathikon::Error, and returns :refused for the longest pause.
    def forever(on_error, step)
      handle = ->(error) { error.is_a?(Error) ? on_error.call(error) : report_bug(error) }
      loop { Retries.with_backoff(handle) { step.call } }
    end

    private

    # Stops claiming jobs until the cause is gone. A standalone worker shuts down instead, so that its supervisor restarts it.
    def stall(cause, error)
      return stop_with(error) unless @embedded
      return if @stalls.include?(cause)
      @stalls << cause
      @pools.each(&:withdraw_claims)
      Kathikon.log(:error, "the worker is stalled, and claims no jobs: #{error.message}")
      notify_error(error)
    end

    def resume(cause) = (Kathikon.log(:warn, "the worker is no longer stalled") if @stalls.delete(cause) && !stalled?)
    def report_health = (@health.touch if (@connected ||= @pools.any?(&:session_open?)) && !stalled?)

    def report_bug(error)
      Kathikon.log(:error, "internal error in the worker; continuing: #{Endings.reason_of(error)}")
      notify_error(error)
    end

    # Handles one message from the watchdog. A control request to any session applies to all pools.
    def listen
      message = @watchdog.listen
      resume(:watchdog)
      @pools[message["pool"]].receive(message)
      control = message["wish"]
      return if control.nil? || [control, "stop"].include?(@control)
      Kathikon.log(:info, "received a control request: #{@control = control}")
      control == "stop" ? stop : quiet
    end
  end
end
