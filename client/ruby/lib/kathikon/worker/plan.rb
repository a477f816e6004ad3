# frozen_string_literal: true

require_relative "claim_queues"

module Kathikon
  # The client, queues and slots of one of a worker's pools. For each client, a queue with its own
  # concurrency gets a separate pool, and all other queues share one.
  class Plan
    CONCURRENCY = 4 # the default
    POOLS_MAX = 64

    class << self
      # Returns a worker's plans. `routes` has a [queue, client] pair for each task, where nil stands for the
      # worker's own client. Raises ArgumentError for an invalid concurrency.
      def all(worker, routes)
        limits, plans, used = limits_of(worker), {}, routes.map { |queue, _| queue.to_s }
        placements(worker, routes, limits).each do |queue, client, need|
          key = [client, limits[name = name_of(queue)] && name]
          if !plans[key] && need == :extra && plans.size >= POOLS_MAX
            next Warnings.once("not serving #{name.inspect} on #{settings(client).nodes.first}: a worker has at most #{POOLS_MAX} pools")
          end
          plan = plans[key] ||= new(client, limits[name] || (worker.concurrency.is_a?(Hash) ? CONCURRENCY : worker.concurrency))
          (need == :required ? plan.queues : plan.optional_queues) << queue
          plan.exclusive_queues << queue if limits[name] || !used.include?(name)
        end
        return plans.values if plans.size <= POOLS_MAX
        raise ArgumentError, "the tasks' clients and the queues in concurrency need #{plans.size} pools; the limit is #{POOLS_MAX}"
      end

      # Returns whether two clients are known to reach the same cluster with the same credentials.
      def equivalent?(*clients) = same_cluster?(*clients) && same_user?(*clients)

      # Logs a warning for each queue in `concurrency` that is not among the `known` queues.
      def check_names(concurrency, known)
        (named_queues(concurrency) - known.map { |queue| name_of(queue) }).each do |name|
          Warnings.once("concurrency names the queue #{name.inspect}, which no task uses. Check the spelling, or list the worker's queues")
        end
      end

      # Returns the queues that a `concurrency` option names.
      def named_queues(concurrency) = concurrency.is_a?(Hash) ? concurrency.keys.map(&:to_s) : []

      private

      def name_of(queue) = ClaimQueues.name_of(queue)
      def settings(client) = client.transport.settings
      def same_cluster?(*clients) = clients.all? && clients.map { |client| settings(client).cluster }.reduce(:known_same?)
      def same_user?(*clients) = clients.uniq { |client| [settings(client).tls, settings(client).secret.kept.headers] }.one?

      # Returns the clients without equivalent ones, which would double a queue's concurrency. It prefers those with more addresses.
      def distinct(clients)
        return clients.uniq if clients.uniq.size < 2
        ranked = clients.uniq.sort_by.with_index { |client, index| [-settings(client).nodes.size, index] }
        ranked.reject.with_index { |client, index| ranked.first(index).any? { |other| equivalent?(client, other) } }
      end

      # Returns a [queue, client, need] triple for each queue on each cluster. A queue that no task names is served on the
      # worker's own cluster. It is an :extra on the other clusters that the worker serves, where the user may lack the permission.
      def placements(worker, routes, limits)
        owners = routes.group_by { |queue, _| queue.to_s }.to_h do |name, pairs|
          clients = pairs.map { |_, client| client || worker.client }
          [name, limits[name] ? distinct(clients) : clients.uniq]
        end
        queues = worker.queues + (worker.optional_queues - worker.queues)
        usual = queues.flat_map do |queue|
          need = limits[name_of(queue)] || worker.queues.include?(queue) ? :required : :optional
          [queue].product(owners.fetch(name_of(queue), [worker.client]), [need])
        end
        unnamed, served = queues.reject { |queue| owners[name_of(queue)] }, usual.map { |_, client| client }.uniq
        return usual if unnamed.empty?
        warn_of_unserved(unnamed & worker.queues, routes.filter_map(&:last).uniq, served)
        usual + unnamed.product(distinct((served - [worker.client]).reject { |client| same_cluster?(client, worker.client) }), [:extra])
      end

      def warn_of_unserved(queues, clients, served)
        queues.product(clients.reject { |client| served.any? { |other| same_cluster?(client, other) } }) do |queue, client|
          Warnings.once("not serving the queue #{name_of(queue).inspect} at #{settings(client).nodes.first}. " \
                        "If its jobs are on that cluster, give the worker that cluster's client")
        end
      end

      # Validates the worker's concurrency, and returns the slots of each queue that it names.
      def limits_of(worker)
        return check_count(worker.concurrency, "concurrency") && {} unless worker.concurrency.is_a?(Hash)
        served = (worker.queues + worker.optional_queues).map { |queue| name_of(queue) }
        worker.concurrency.transform_keys(&:to_s).each do |name, count|
          raise ArgumentError, "concurrency: #{name.inspect} is not a valid queue name" unless name.match?(ClaimQueues::NAME)
          Warnings.once("concurrency names the queue #{name.inspect}, but the worker serves only #{served.join(", ")}") unless served.include?(name)
          check_count(count, "the concurrency of queue #{name}")
        end
      end

      def check_count(count, what)
        (count.is_a?(Integer) && count.positive?) or raise ArgumentError, "#{what} must be at least 1, not #{count.inspect}"
      end
    end

    attr_reader :client, :concurrency, :queues, :optional_queues
    attr_reader :exclusive_queues # those that only one of several equivalent clients serves

    def initialize(client, concurrency)
      @client, @concurrency, @queues, @optional_queues, @exclusive_queues = client, concurrency, [], [], []
    end
  end
end
