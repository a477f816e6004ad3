# frozen_string_literal: true

require_relative "../base/logs"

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
      @required, @optional, @equal_weights, @order, @forbidden = required, optional - required, equal_weights, order, []
      skip((@optional - order).grep_v(NAME), "not a valid queue name")
      skip(@optional.drop([COUNT_MAX - required.size, 0].max), "a worker serves at most #{COUNT_MAX} queues")
    end

    def to_a = (@required + (@optional - @forbidden)).then { |served| (@order & served) | served }
    def empty? = to_a.empty?
    def remove(queues) = (@required, @optional = @required - queues, @optional - queues)

    # Returns the queues as a claim lists them.
    def with_weights = @equal_weights && to_a.size > 1 ? to_a.map { |queue| queue.match?(/=/) ? queue : "#{queue}=1" } : to_a

    # Returns how the cluster chooses between the queues, or nil if there is only one.
    def rule = (with_weights.any?(/=/) ? "by weight" : "in strict order" if to_a.size > 1)

    # Skips a queue that the cluster has forbidden, and returns whether the claim can go on without it. If the last queue is
    # forbidden too, and `all` is false, the pool gets the cluster's error and tries all these queues again.
    def skip_forbidden(name, all: false)
      queues = @optional.select { |queue| ClaimQueues.name_of(queue) == name }
      return false if queues.empty?
      @forbidden |= queues
      @forbidden = [] if empty? && !all
      Warnings.once("not serving #{name.inspect}: the user has no claim permission; grant it and restart the worker") if @forbidden.any?
      @forbidden.any?
    end

    private

    def skip(queues, why)
      @optional -= queues
      Kathikon.log(:warn, "not serving #{queues.map(&:inspect).join(", ")}: #{why}") if queues.any?
    end
  end
end
