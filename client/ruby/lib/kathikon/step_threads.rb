# frozen_string_literal: true

module Kathikon
  # The threads that do one step's work, which show whether a stop has reached that step. Ruby puts a
  # new thread in its creator's group, so concurrent steps do not affect each other. Internal to the package.
  class StepThreads < ThreadGroup
    attr_accessor :outer, :running, :stopped

    # Returns the block's value, and whether the block, or a thread that the block started, has seen a stop.
    def self.watch
      group = new
      group.outer, group.running = Thread.current.group, true
      group.add(Thread.current)
      [yield, group.stopped && !Thread.pending_interrupt?] # Thread.handle_interrupt can shield a step from its process's stop
    ensure
      group&.running = false
      groups.find { |one| !one.is_a?(self) || one.running }.add(Thread.current) # fibers can finish their steps in any order
    end

    # Marks the steps that the calling thread works for.
    def self.note_stop = groups.grep(self).each { |group| group.stopped = true }

    private_class_method def self.groups(group = Thread.current.group) = group.is_a?(self) ? [group, *groups(group.outer)] : [group]
  end
end
