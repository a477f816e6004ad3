# frozen_string_literal: true

module Kathikon
  # The queues that a worker claims from. The cluster rejects the whole claim if any of its queues
  # is invalid or forbidden. Such a queue is therefore skipped with a warning if it is optional. A
  # required queue is never skipped.
  class ClaimQueues
    NAME = %r{\A[A-Za-z0-9._:/-]{1,128}\z}
    COUNT_MAX = 64 # queues per claim

    # Returns a queue's name without its weight.
    def self.name_of(queue) = queue.to_s[/[^=]*/]

    # `order` has the worker's listed queues, which keep their position and weight even if they are optional.
    def initialize(required, optional, equal_weights: false, order: [])
      @required, @optional, @equal_weights, @order = required, optional - required, equal_weights, order
      skip((@optional - order).grep_v(NAME), "not a valid queue name")
      skip(@optional.drop([COUNT_MAX - required.size, 0].max), "a worker serves at most #{COUNT_MAX} queues")
    end

    def to_a = (@required + @optional).then { |served| (@order & served) | served }
    def optional? = @optional.any?
    def remove(queues) = (@required, @optional = @required - queues, @optional - queues)

    # Returns the queues as a claim lists them.
    def with_weights = @equal_weights && to_a.size > 1 ? to_a.map { |queue| queue.match?(/=/) ? queue : "#{queue}=1" } : to_a

    # Returns how the cluster chooses between the queues, or nil if there is only one.
    def rule = (with_weights.any?(/=/) ? "by weight" : "in strict order" if to_a.size > 1)

    # Skips the optional queues that `user` (the response from /v1/whoami) may not claim from.
    # Returns whether any queue was skipped. If no queue would remain, it skips none, so that the
    # worker fails with the cluster's error, unless `all` is true.
    def skip_forbidden(user, all: false)
      forbidden = @optional.reject { |queue| user["rights"].any? { |right| allows_claim?(right, ClaimQueues.name_of(queue)) } }
      return false if forbidden.empty? || (forbidden == to_a && !all)
      skip(forbidden, "user '#{user["name"]}' has no claim permission; grant it and restart the worker")
      true
    end

    private

    def allows_claim?(right, queue)
      verbs, _, pattern = right.partition(":")
      matches = pattern.end_with?("*") ? queue.start_with?(pattern.chop) : queue == pattern
      right == "cluster" || (verbs.split(",").include?("claim") && matches)
    end

    def skip(queues, why)
      @optional -= queues
      Kathikon.log(:warn, "not serving #{queues.map(&:inspect).join(", ")}: #{why}") if queues.any?
    end
  end
end
