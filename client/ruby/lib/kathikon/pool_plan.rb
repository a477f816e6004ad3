# frozen_string_literal: true

require_relative "claim_queues"

module Kathikon
  # The client, queues and slots of one of a worker's pools. On each cluster, a queue with its own
  # concurrency gets a separate pool, and all other queues share one.
  class PoolPlan
    CONCURRENCY = 4 # the default
    POOLS_MAX = 64

    class << self
      # Returns a worker's plans. `routes` has a [queue, client] pair for each task, where nil stands for the
      # worker's own client. Raises ArgumentError for an invalid concurrency.
      def all(worker, routes)
        limits, shared = limits_of(worker), worker.concurrency.is_a?(Hash) ? CONCURRENCY : worker.concurrency
        routes, plans = routes.group_by { |queue, _| queue.to_s }, {}
        (worker.queues + (worker.optional_queues - worker.queues)).each do |queue|
          name = name_of(queue)
          routes.fetch(name, [name]).map { |_, client| client || worker.client }.uniq.each do |client|
            plan = plans[[client, limits[name] && name]] ||= new(client, limits[name] || shared)
            (limits[name] || worker.queues.include?(queue) ? plan.queues : plan.optional_queues) << queue
          end
        end
        return plans.values if plans.size <= POOLS_MAX
        raise ArgumentError, "the tasks' clients and the queues in concurrency need #{plans.size} pools; the limit is #{POOLS_MAX}"
      end

      # Returns the queues that a `concurrency` option names.
      def named_queues(concurrency) = concurrency.is_a?(Hash) ? concurrency.keys.map(&:to_s) : []

      private

      def name_of(queue) = queue.to_s[/[^=]*/]

      # Validates the worker's concurrency, and returns the slots of each queue that it names.
      def limits_of(worker)
        return check_count(worker.concurrency, "concurrency") && {} unless worker.concurrency.is_a?(Hash)
        served = (worker.queues + worker.optional_queues).map { |queue| name_of(queue) }
        worker.concurrency.transform_keys(&:to_s).each do |name, count|
          raise ArgumentError, "concurrency: #{name.inspect} is not a valid queue name" unless name.match?(ClaimQueues::NAME)
          raise ArgumentError, "concurrency names the queue #{name}, but the worker serves only #{served.join(", ")}" unless served.include?(name)
          check_count(count, "the concurrency of queue #{name}")
        end
      end

      def check_count(count, what)
        (count.is_a?(Integer) && count.positive?) or raise ArgumentError, "#{what} must be at least 1, not #{count.inspect}"
      end
    end

    attr_reader :client, :concurrency, :queues, :optional_queues

    def initialize(client, concurrency)
      @client, @concurrency, @queues, @optional_queues = client, concurrency, [], []
    end
  end
end
