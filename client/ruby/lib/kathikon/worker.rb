# frozen_string_literal: true

require_relative "../kathikon"
require_relative "child"
require_relative "engine"
require_relative "forks"
require_relative "signals"

module Kathikon
  # Runs the jobs of all tasks that this program defines.
  #
  # queues: where the jobs come from; without it, the queues that the tasks name. `["mail=5", "default=1"]` takes five jobs of mail for each one
  # of default. concurrency: how many jobs run at once. grace: how many seconds running jobs have to end when the worker stops. around, on_error:
  # see the README; on_error does not hear of Retry, Snooze and Discard. optional_queues: further queue names, after `queues`; the worker skips
  # those that its user may not claim from.
  class Worker
    attr_reader :client, :queues, :optional_queues, :concurrency, :grace, :name

    def initialize(client: Kathikon.client, queues: nil, concurrency: 4, grace: 8.0, around: nil, on_error: nil, name: $PROGRAM_NAME,
                   optional_queues: [])
      raise ArgumentError, "concurrency: 1 or more, not #{concurrency}" unless concurrency.positive?
      @client, @concurrency, @grace, @name = client, concurrency, Settings.seconds(grace, "grace"), File.basename(name)
      @around, @on_error = around || ->(_, &work) { work.call }, on_error
      @queues, @optional_queues = Array(queues || Task.names.values.map(&:queue).uniq), optional_queues
      raise ArgumentError, "there are no tasks: load the files that define them first" if @queues.empty? && optional_queues.empty?
    end

    # Works until SIGTERM, SIGINT or SIGHUP, as a program of its own. A second SIGTERM or SIGINT ends the worker at once.
    def run
      engine, signals = Engine.new(self, false), Thread::Queue.new # what a signal interrupts may hold any lock
      before = Signals.catch { |name| signals << name }
      listener = Thread.new do
        engine.stop if signals.pop
        engine.stop(at_once: signals.pop != "HUP") while true # a terminal that is closed says so more than once
      end
      engine.run
      raise engine.error if engine.error
    ensure
      listener&.kill
      before&.each { |name, old| trap(name, old) }
    end

    # Works in threads of this program, and leaves signals alone: until the block has ended, or until `stop`.
    def start
      @engine = Engine.new(self, true)
      @thread = Thread.new(@engine, &:run)
      return self unless block_given?
      begin
        yield self
      ensure
        stop
      end
    end

    # Ends what `start` began: the worker takes no more jobs, and running ones have the grace time.
    def stop
      @engine&.stop
      @thread&.join
    end

    # Takes no more jobs; running ones go on.
    def quiet = @engine&.quiet

    # For the engine, in a thread of the job: does it, and gives what becomes of it. What the handler raised counts also if `around` swallows it.
    def perform(task, attempt, engine)
      ending, raised = Ends.failed("what is around it has not run it"), nil
      begin
        work = proc do # and no lambda: ActiveRecord gives it a transaction
          ending = task.process ? in_process(task, attempt, engine) : Ends.of_result(Forks.boundary { task.do(attempt) })
        rescue Exception => e
          raise raised = e
        end
        attempt.run { @around.call(attempt, &work) }
      rescue Exception => e
        raised ||= e # else of `around`
      end
      return ending unless raised
      tell(raised, attempt) unless Ends.meant?(raised)
      Ends.of_error(raised, attempt, task.discard_on)
    end

    # For the engine: what people should know.
    def tell(error, attempt)
      @on_error&.call(error, attempt)
    rescue StandardError => e
      Kathikon.logger.error("on_error has failed: #{e.message}")
    end

    private

    def in_process(task, attempt, engine)
      child = Child.new(attempt) do
        [Ends.of_result(Forks.boundary { task.do(attempt) }), false]
      rescue Exception => e
        [Ends.of_error(e, attempt, task.discard_on), Ends.meant?(e)]
      end
      ending, meant = engine.with_process(child) { child.run }
      ending, meant = Ends.of_stop(attempt.stop_reason), true if attempt.stop_reason && !ending
      ending ||= Ends.failed("its process ended: #{child.how}") unless attempt.stop_reason
      ending&.first == "complete" ? ending : raise(Failed.new(ending, meant))
    end
  end
end
