# frozen_string_literal: true

require_relative "../handler/forks"
require_relative "client"

module Kathikon
  # Include this module to define a task, which is a kind of job. Workers call `perform` with the
  # job's arguments. Producers and workers identify the task by its name:
  #
  #     class SendMail
  #       include Kathikon::Task
  #       task "mail.send", queue: "mail"
  #
  #       def perform(to:, template: "hello") = "#{template} sent to #{to}"
  #     end
  module Task
    # The options for running a task, which are local to this worker. `owner` is the class name
    # instead of the class, because the class may be reloaded. `routes` maps each queue to its client or nil.
    HandlerOptions = Struct.new(:owner, :owner_id, :routes, :time_limit, :discard_on, :process, :backoff, :on_discard, keyword_init: true) do
      def do(attempt, args = attempt.args) = Object.const_get(owner).handle(args)

      # Yields a Proc that calls the `on_discard` hook, and logs any exception.
      def discarded(attempt, error)
        yield proc { Forks.boundary { on_discard.call(attempt, error) } } if on_discard
      rescue Exception => e
        Kathikon.log(:error, "job #{attempt.id} (#{attempt.worker}): on_discard raised #{Endings.reason_of(e)}")
      end

      # Normalizes the options and returns self. Raises ArgumentError or TypeError for an invalid option.
      def validate
        self.time_limit &&= time_limit == Float::INFINITY ? nil : Settings.seconds(time_limit, "time_limit")
        Settings.check_hook(on_discard, "on_discard")
        odd = discard_on.reject { |kind| kind.is_a?(Module) || kind.respond_to?(:call) }
        raise ArgumentError, "discard_on expects exception classes, not #{odd.first.inspect}" if odd.any?
        return self if !backoff || backoff.respond_to?(:call)
        self.backoff = Array(backoff).each { |delay| Settings.delay_ms(delay, "backoff") }
        backoff.empty? ? raise(ArgumentError, "backoff needs at least one delay") : self
      end
    end

    @names = {}

    class << self
      attr_reader :names # maps each task name to its HandlerOptions
      attr_accessor :adapter # the Active Job adapter, if it is loaded, which finds the handlers of its jobs

      def included(owner) = owner.extend(Definition)
      def find(attempt) = names[attempt.worker] || adapter&.find(attempt)

      # Returns the names that a worker declares. Active Job loads its classes lazily, so its worker declares none, and takes all.
      def declared = adapter ? [] : names.keys

      # Returns a [queue, client] pair for each queue of each task. Internal to the package.
      def routes = names.values.flat_map { |task| task.routes.to_a }

      # Validates and returns the client that a task names, or nil. Internal to the package.
      def named_client(client, where)
        return if client.nil?
        raise ArgumentError, "#{where}: the client must be a Kathikon::Client, not a #{client.class}" unless client.is_a?(Client)
        client.tap { client.transport.mark_named_by_task }
      end
    end

    # The class methods of a task.
    module Definition
      METHOD = Kernel.instance_method(:method) # a task may define its own `method`
      private_constant :METHOD

      attr_reader :task_name

      def defaults = @defaults || raise(ArgumentError, %(#{self} is not a task yet; call `task "name"` in the class))

      # Registers this class under `task_name`. Raises ArgumentError if another class has that name, and ArgumentError
      # or TypeError for an invalid option. If a class repeats the call for another queue, workers serve both queues.
      #
      # - `time_limit`: fails an attempt after this many seconds. By default there is no limit.
      # - `discard_on`: exception classes that fail the job permanently.
      # - `process`: if true, runs each job in a forked process. That process and its descendants
      #   are killed when the job should stop.
      # - `backoff`: the seconds to wait before each retry. Pass an Array such as `[10, 60, 600]`,
      #   whose last value repeats, or a lambda that takes the attempt number. The default is the
      #   queue's backoff.
      # - `on_discard`: a hook, as `->(job, error) { ... }`, that the worker calls after the job's final failure.
      # - `client`: the Client of the cluster that stores the task's jobs. The default is `Kathikon.client`.
      #
      # All other options are those of NewJob, and become defaults for the task's jobs.
      def task(task_name, time_limit: nil, discard_on: [], process: false, backoff: nil, on_discard: nil, client: nil, **defaults)
        raise ArgumentError, "task #{task_name}: the class has no name; assign it to a constant before you call task" unless name
        known = Task.names[task_name.to_s]
        raise ArgumentError, "task #{task_name}: two different handlers, #{known.owner} and #{name}, have this name" if known && known.owner != name
        Settings.check_options(defaults, [*NewJob::NAMES, :time_limit, :discard_on, :process, :backoff, :on_discard, :client], "task")
        NewJob.new(task_name, {}, **defaults).body
        earlier = known&.owner_id == object_id ? known.routes : {} # a reloaded class is a new object
        routes = { **earlier, defaults[:queue] || "default" => Task.named_client(client, "task #{task_name}") }
        Task.names[task_name.to_s] = HandlerOptions.new(owner: name, owner_id: object_id, routes:, time_limit:, discard_on: Array(discard_on),
                                                        process:, backoff:, on_discard:).validate
        @task_name, @defaults, @kathikon_task_client = task_name, defaults, client
      end

      # Returns a copy of the task with different job options: `SendMail.set(delay:
      # 3600).enqueue(to: "you@example.org")`.
      def set(**options) = dup.tap { |same| same.instance_variable_set(:@defaults, NewJob.merge(defaults, options)) }

      # Returns a NewJob with its id assigned, without sending it.
      def job(**args) = NewJob.new(task_name, args, **defaults).bind(@kathikon_task_client)

      # Enqueues a job through the task's client. Returns a Job once a majority of nodes have
      # written it to disk.
      def enqueue(**args) = (@kathikon_task_client || Kathikon.client).enqueue(job(**args))

      # Calls `perform` with a job's arguments and returns the result. The arguments may be empty,
      # for example if the CLI enqueued the job without arguments.
      def handle(args)
        args = {} if [nil, ""].include?(args)
        raise Undecodable, "expected a JSON object keyed by parameter name" unless args.is_a?(Hash)
        keywords, instance = args.transform_keys(&:to_sym), new
        check_keywords(METHOD.bind_call(instance, :perform).parameters, keywords.keys)
        instance.perform(**keywords)
      end

      private

      # Raises Undecodable if the job was enqueued for another version of `perform`.
      def check_keywords(parameters, given)
        unknown, open = given.dup, false
        parameters.each do |kind, name|
          next open ||= kind != :block unless kind == :key || kind == :keyreq
          raise Undecodable, "perform needs the keyword #{name}" if !unknown.delete(name) && kind == :keyreq
        end
        raise Undecodable, "perform has no keyword #{unknown.first}" unless open || unknown.empty?
      end
    end
  end
end
