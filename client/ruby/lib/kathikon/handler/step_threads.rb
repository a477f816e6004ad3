# frozen_string_literal: true

module Kathikon
  # The threads that work for one handler or step, which show whether a stop has reached that step. Ruby puts a
  # new thread in its creator's group, so concurrent steps do not affect each other. Internal to the package.
  class StepThreads < ThreadGroup
    attr_accessor :outer, :open, :stopped # `open` lists the running groups of the same attempt

    # Returns the block's value, and whether a thread that may work for the block has seen a stop.
    def self.watch(open)
      open << (group = new)
      group.outer, group.open = Thread.current.group, open
      group.add(Thread.current)
      [yield, group.stopped && !Thread.pending_interrupt?] # Thread.handle_interrupt can shield a step from its process's stop
    ensure
      open.delete(group)
      groups.find { |one| !one.is_a?(self) || one.open.include?(one) }.add(Thread.current) # fibers can finish their steps in any order
    end

    # Marks the steps that the calling thread works for. A thread from elsewhere, such as a pool's, may work for any step.
    def self.note_stop(open) = (open.include?(Thread.current.group) ? groups & open : open.dup).each { |group| group.stopped = true }

    private_class_method def self.groups(group = Thread.current.group) = group.is_a?(self) ? [group, *groups(group.outer)] : [group]
  end
end
