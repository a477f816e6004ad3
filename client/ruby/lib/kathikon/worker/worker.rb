# frozen_string_literal: true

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

    # Gracefully shuts down all workers of this process at the same time, so that they share one
    # grace period, and waits for them.
    def self.stop_all = Engine.running.each(&:stop).each(&:join)

    attr_reader :client, :queues, :optional_queues, :equal_weights, :concurrency, :prefetch, :grace, :name, :health_file
    attr_reader :plans, :around, :ttl_ms, :deploy_wait # internal to the engine

    def initialize(client: Kathikon.client, queues: nil, concurrency: Plan::CONCURRENCY, grace: 8.0, around: nil, on_error: nil,
                   name: $PROGRAM_NAME, optional_queues: [], equal_weights: !queues, prefetch: 0, health_file: nil, **unknown)
      Settings.check_options(unknown, OPTIONS, "worker")
      @ttl_ms = Text.milliseconds("KATHIKON_SESSION_TTL_MS", 60_000, 2000..86_400_000) # the cluster's default and limits
      @deploy_wait = Text.milliseconds("KATHIKON_DEPLOY_WAIT_MS", 600_000, 0..86_400_000) / 1000.0
      raise ArgumentError, "prefetch must be 0 or more jobs, not #{prefetch.inspect}" unless prefetch.is_a?(Integer) && prefetch >= 0
      { around: around, on_error: on_error }.each { |option, hook| Settings.check_hook(hook, option) }
      @client, @concurrency, @prefetch, @grace, @name = client, concurrency, prefetch, Settings.seconds(grace, "grace"), File.basename(name)
      @around, @on_error = around, on_error || method(:track)
      @optional_queues, @equal_weights, @health_file = optional_queues, equal_weights, health_file
      @queues = Array(queues || (Task.routes.map(&:first) + Plan.named_queues(concurrency)).uniq(&:to_s))
      raise ArgumentError, "no tasks are defined; load the files that define them first" if @queues.empty? && optional_queues.empty?
      routes = Task.routes + Task.adapter&.routes.to_a
      @plans = Plan.all(self, routes)
      Plan.check_names(concurrency, routes.map(&:first) + optional_queues) unless queues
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
      block_given? ? yield(self) : self
    ensure
      stop if block_given?
    end

    # Gracefully shuts down a worker started with `start`, and waits for it. Running jobs have the
    # grace period to finish and are then requeued.
    def stop
      @engine&.stop
      @thread&.join
    end

    # Stops claiming jobs in a worker started with `start`. Running jobs continue.
    def quiet = @engine&.quiet

    # Calls the `on_error` callback. Internal to the engine.
    def notify_error(error, attempt)
      @on_error.call(error, attempt)
    rescue Exception => e
      Kathikon.log(:error, "on_error raised an exception: #{Endings.message_of(e)}")
    end

    private

    # Reports an error if there is no `on_error`. Outside Rails, Ruby has no channel that all error trackers read.
    def track(error, attempt)
      return if attempt&.execution&.handled?(error)
      Kathikon.log(:error, "error in job #{attempt.id} (#{attempt.worker}): #{Endings.headline(error)}") if attempt
      ::Sentry.capture_exception(error, tags: { job_id: attempt&.id, task: attempt&.worker }.compact) if defined?(::Sentry.capture_exception)
    end
  end
end
