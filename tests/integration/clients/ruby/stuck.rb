# frozen_string_literal: true

require "fiddle"
require "kathikon"

# A task that is stuck in an uninterruptible library call.
class Stuck
  include Kathikon::Task
  task "stuck", queue: "stuck"

  def perform
    Kathikon.current.progress(1)
    Fiddle::Function.new(Fiddle::Handle::DEFAULT["sleep"], [Fiddle::TYPE_INT], Fiddle::TYPE_INT).call(600)
  end
end
