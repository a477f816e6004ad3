# frozen_string_literal: true

require_relative "../handler/forks"
require_relative "../handler/trace"
require_relative "child"
require_relative "engine"
require_relative "plan"
require_relative "signals"

module Kathikon
  # Claims and runs jobs for all tasks that this program defines. Options:
  #
  # - `queues`: the queues to claim from, in strict order. With weights such as
  #   `["mail=5", "default=1"]`, the worker takes five mail jobs for each default job.
  #   The default is the tasks' queues.
  # - `equal_weights`: gives each queue without a weight the weight 1. The default is true without `queues`.
  # - `optional_queues`: additional queues, which are skipped if the user may not claim from them.
  # - `concurrency`: the maximum number of jobs running at once for each client. The default is 4. With
  #   `{ mail: 10, video: 2 }`, each named queue has its own limit, and the other queues share the default.
  # - `prefetch`: the maximum number of extra jobs to claim while handlers are fast. The default is 0.
  # - `grace`: the seconds that running jobs have to finish at shutdown. The default is 8.
  # - `around`: middleware that wraps each job, as `->(job, &work) { work.call }`. An exception in
  #   the middleware fails the job. If the middleware calls `work` again, the last call decides the outcome.
  # - `on_error`: a callback for errors, as `->(error, job) { ... }`. `job` is nil for an error in
  #   the worker itself. It is not called for Retry, Snooze or Discard. The default logs the error,
  #   and reports it to Sentry if the application has loaded Sentry.
  # - `name`: the name shown to operators. The default is the program's name.
  # - `health_file`: the path of a file that the worker creates once it can claim, keeps touching, and
  #   removes when it stops.
  class Worker
    OPTIONS = %i[client queues optional_queues equal_weights concurrency prefetch grace around on_error name health_file].freeze
    NOT_RUN = Endings.failed("the around callback did not run the job").freeze
    private_constant :NOT_RUN

    # Gracefully shuts down all workers of this process at the same time, so that they share one
    # grace period, and waits for them.
    def self.stop_all = Engine.running.each(&:stop).each(&:join)

    attr_reader :client, :queues, :optional_queues, :equal_weights, :concurrency, :prefetch, :grace, :name, :health_file
    attr_reader :plans # internal to the engine

    def initialize(client: Kathikon.client, queues: nil, concurrency: PoolPlan::CONCURRENCY, grace: 8.0, around: nil, on_error: nil,
                   name: $PROGRAM_NAME, optional_queues: [], equal_weights: !queues, prefetch: 0, health_file: nil, **unknown)
      Settings.check_options(unknown, OPTIONS, "worker")
      Session.ttl_ms
      Session.deploy_wait
      raise ArgumentError, "prefetch must be 0 or more jobs, not #{prefetch.inspect}" unless prefetch.is_a?(Integer) && prefetch >= 0
      { around: around, on_error: on_error }.each { |option, hook| Settings.check_hook(hook, option) }
      @client, @concurrency, @prefetch, @grace, @name = client, concurrency, prefetch, Settings.seconds(grace, "grace"), File.basename(name)
      @around, @on_error = around || ->(_, &work) { work.call }, on_error || method(:track)
      @may_roll_back = around && !(defined?(ActiveJobs::RailsWorker) && ActiveJobs::RailsWorker.default_hook?(around))
      @optional_queues, @equal_weights, @health_file = optional_queues, equal_weights, health_file
      @queues = Array(queues || (Task.routes.map(&:first) + PoolPlan.named_queues(concurrency)).uniq(&:to_s))
      raise ArgumentError, "no tasks are defined; load the files that define them first" if @queues.empty? && optional_queues.empty?
      routes = Task.routes + (defined?(RailsQueues) ? RailsQueues.routes : [])
      @plans = PoolPlan.all(self, routes)
      PoolPlan.check_names(concurrency, routes.map(&:first) + optional_queues) unless queues
    end

    # Runs the worker as a standalone program, and shuts down gracefully on SIGTERM, SIGINT, SIGHUP
    # or an operator's stop request. A second SIGTERM or SIGINT skips the grace period. A signal also
    # stops the process's other workers. Raises a Kathikon::Error if the worker's only cluster rejects it or
    # too many handlers hang.
    def run
      engine, signals = Engine.new(self, false), Thread::Queue.new # a trap handler must not take locks
      first_at = {}
      before, signaled = Signals.catch { |name| signals << name unless Signals.copy?(name, first_at, Kathikon.now) }, false
      listener = Thread.new do
        Engine.running.each(&:stop) if (signaled = signals.pop)
        loop do
          at_once = signals.pop != "HUP" # closing a terminal can send SIGHUP more than once
          Engine.running.each { |other| other.stop(at_once: at_once) }
        end
      end
      engine.run
      Worker.stop_all if signaled
      raise engine.error if engine.error
    ensure
      listener&.kill
      before&.each { |name, old| trap(name, old) }
    end

    # Starts the worker in background threads without trapping signals. With a block, stops the
    # worker when the block ends. Without a block, returns the worker, which runs until you call
    # `stop`. A worker that is already running is not started a second time.
    def start
      @thread = Thread.new(@engine = Engine.new(self, true), &:run) unless @thread&.alive?
      return self unless block_given?
      begin
        yield self
      ensure
        stop
      end
    end

    # Gracefully shuts down a worker started with `start`, and waits for it. Running jobs have the
    # grace period to finish and are then requeued.
    def stop
      @engine&.stop
      @thread&.join
    end

    # Stops claiming jobs in a worker started with `start`. Running jobs continue.
    def quiet = @engine&.quiet

    # Runs the handler in the job's thread and returns the outcome to report. Internal to the engine.
    def perform(task, attempt, pool)
      Tracing.span(attempt) do |record|
        ending, error = call_handler(task, attempt, pool)
        if error
          attempt.failure ||= error unless error.is_a?(Snooze)
          is_excused = Endings.excused?(attempt, error) # a requeued job does not record the error, so it is logged
          Kathikon.log(:warn, "job #{attempt.id} (#{attempt.worker}) failed after it was asked to stop: #{Endings.headline(error)}") if is_excused
          notify_error(error, attempt) unless Endings.intentional?(error)
          ending = Endings.of_error(error, attempt, task.discard_on)
        end
        ending = Endings.without_repeat(attempt, ending)
        failure = ending&.first == "fail" ? error || Failed.new(ending) : attempt.timed_out && Stopped.new("time limit")
        record.call(failure) if failure
        is_excused ? Endings.excuse(attempt, ending) : ending
      end
    end

    # Calls the `on_error` callback. Internal to the engine.
    def notify_error(error, attempt)
      @on_error.call(error, attempt)
    rescue Exception => e
      Kathikon.log(:error, "on_error raised an exception: #{Endings.message_of(e)}")
    end

    # Calls a task's `on_discard` hook. It needs the Rails reloader, but no other `around` hook, because that
    # may open a transaction. Internal to the engine.
    def notify_discard(task, attempt, error)
      task.discarded(attempt, error) { |hook| @may_roll_back ? hook.call : @around.call(attempt, &hook) }
    end

    private

    # Reports an error if there is no `on_error`. Outside Rails, Ruby has no channel that all error trackers read.
    def track(error, attempt)
      return if attempt&.execution && error.is_a?(ActiveJobs::Handled)
      Kathikon.log(:error, "error in job #{attempt.id} (#{attempt.worker}): #{Endings.headline(error)}") if attempt
      ::Sentry.capture_exception(error, tags: { job_id: attempt&.id, task: attempt&.worker }.compact) if defined?(::Sentry.capture_exception)
    end

    # Returns the handler's outcome and the exception that overrides it, if any. The handler's
    # exception fails the job even if `around` rescues it, unless `around` calls the handler again.
    def call_handler(task, attempt, pool)
      ending, raised = NOT_RUN, nil
      work = proc do # not a lambda, because Active Record passes a transaction argument
        raised = nil
        attempt.begin_call
        ending = task.process ? in_process(task, attempt, pool) : call_task(task, attempt)
        attempt.check if @may_roll_back && roll_back?(attempt)
        ending
      rescue Exception => e
        raise raised = e
      end
      begin
        attempt.run { @around.call(attempt, &work) }
      rescue Exception => e
        raised ||= e
      end
      return [nil, raised] if raised && !raised.is_a?(FailedRun)
      [(attempt.run { attempt.execution.conclude } if attempt.execution) || ending, nil]
    rescue Exception => e
      [nil, e]
    end

    # Returns whether a finished handler's hook must not commit. The cluster may still accept the outcome if
    # the lease is only presumed lost, so such an attempt is given up only if a transaction can undo its work.
    def roll_back?(attempt) = attempt.abandoned || (attempt.pending_stop == "lost" && Commit.connections(attempt).any?)

    # A hook may call the handler again, and that call must not see what a rolled-back call changed in its arguments.
    def call_task(task, attempt)
      Endings.of_result(Forks.boundary { task.do(attempt, @may_roll_back ? Kathikon.copy(attempt.args) : attempt.args) }).tap { attempt.end_call }
    end

    def in_process(task, attempt, pool)
      child = Child.new(attempt) do
        [call_task(task, attempt)]
      rescue Exception => e
        [Endings.without_repeat(attempt, Endings.of_error(e, attempt, task.discard_on)), Endings.intentional?(e), attempt.pending_stop == "lost"]
      end
      ending, meant, lost = pool.with_process(child) { child.run }
      attempt.stop("lost") if lost && attempt.pending_stop != "lost" # the child learns of this first if it saves a checkpoint
      attempt.checkpoint.forget
      ending, meant = Endings.of_stopped(attempt), true if attempt.pending_stop && ending&.first != "complete"
      ending ||= Endings.failed("its process ended: #{child.how}") unless attempt.pending_stop
      ending&.first == "complete" ? ending : raise(Failed.new(ending, meant))
    end
  end
end
