# frozen_string_literal: true

require "kathikon/worker"
require "minitest/autorun"
require_relative "replace"

# Tests the worker's thread pool, and how many jobs the worker prefetches for it.
class SlotsTest < Minitest::Test
  def slots(size, on_free = -> {}) = @slots = Kathikon::Slots.new(size, on_free, &:call)
  def teardown = @slots&.close

  def test_blocked_jobs_fill_every_slot_and_the_others_wait
    started, gate = Thread::Queue.new, Thread::Queue.new
    slots(3).add(Array.new(5) { |number| -> { (started << number) && gate.pop } })
    assert_equal [0, 1, 2], Array.new(3) { started.pop }.sort
    assert_equal [0, 2, 0], [@slots.free, @slots.remove { true }.size, @slots.free]
    gate.close
  end

  def test_no_slot_is_free_until_every_job_has_started
    Replace.during(Thread, :new, proc { raise ThreadError }) { slots(5).add([-> {}] * 2) }
    assert_equal [0, 2, 5], [@slots.free, @slots.remove { true }.size, @slots.free]
  end

  def test_free_slots_are_announced_while_the_other_jobs_are_blocked
    announced, gate = Thread::Queue.new, Thread::Queue.new
    slots(5, -> { announced << @slots.free }).add([-> { gate.pop }] * 2)
    assert_equal 3, announced.pop
    gate.close
  end

  def test_a_thread_is_reused_unless_a_job_has_left_state_in_it
    seen, thread = Thread::Queue.new, -> { Thread.current }
    look = -> { seen << [thread.call, thread.call[:user], thread.call.thread_variable_get(:user), thread.call.priority] }
    jobs = [-> {}, -> { thread.call.priority = -1 }, -> { thread.call[:user] = 1 }, -> { thread.call.thread_variable_set(:user, 1) },
            -> { Thread.exit }]
    slots(1).add(jobs.flat_map { |job| [job, look] })
    rows = Array.new(jobs.size) { seen.pop }
    assert_equal [[nil, nil, 0]], rows.map { |row| row.drop(1) }.uniq
    assert_equal [2, 1, 1, 1], rows.map(&:first).tally.values
  end

  if Fiber.respond_to?(:[])
    def test_fiber_storage_does_not_reach_the_next_job
      seen = Thread::Queue.new
      slots(1).add([-> { Fiber[:user] = Thread.current[:user] = 1 }, -> { seen << Fiber[:user] }])
      assert_nil seen.pop
    end
  end

  def test_prefetching_grows_only_with_a_backlog_of_fast_jobs
    prefetch = Kathikon::Prefetch.new(20, 10)
    after = ->(full) { prefetch.claimed(full) && prefetch.count }
    assert_equal 0, after.call(true)
    prefetch.handler_took(0.0)
    assert_equal [1, 3, 7, 15, 20, 0, 1], [true, true, true, true, true, false, true].map(&after)
    prefetch.handler_took(1.0)
    assert_equal 0, after.call(true)
  end
end
