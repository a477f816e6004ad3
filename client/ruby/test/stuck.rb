# frozen_string_literal: true

require "fiddle"
require "kathikon/worker"

# On a busy machine, an `ensure` block may need more than the usual half second.
Kathikon::Pool.const_set(:TICK, Kathikon::Pool.send(:remove_const, :TICK) * Integer(ENV.fetch("KTH_TIME_FACTOR", "1")))

# A task that is stuck in an uninterruptible library call, or that sleeps while it holds a lock.
class Stuck
  include Kathikon::Task
  task "stuck", queue: "stuck"

  def perform(locks: false)
    Kathikon.current.progress(1)
    sleep if locks
    native_sleep = Fiddle::Function.new(Fiddle::Handle::DEFAULT["sleep"], [Fiddle::TYPE_INT], Fiddle::TYPE_INT)
    nil until native_sleep.call(600).zero? # any signal that reaches this thread ends the call early
  ensure
    puts "unlocked" if locks
  end
end
