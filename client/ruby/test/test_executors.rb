# frozen_string_literal: true

require "kathikon/worker"
require "minitest/autorun"
require_relative "replace"

# Tests the threads that run handlers, and how many jobs the worker prefetches for them.
class ExecutorsTest < Minitest::Test
  def slots(size, on_free = -> {}, on_idle: -> {}) = @slots = Kathikon::Executors.new(size, on_free, on_idle, &:call)
  def teardown = @slots&.close

  def test_blocked_jobs_fill_every_slot_and_the_others_wait
    started, gate = Thread::Queue.new, Thread::Queue.new
    slots(3).add(Array.new(5) { |number| -> { (started << number) && gate.pop } })
    assert_equal [0, 1, 2], Array.new(3) { started.pop }.sort
    assert_equal [0, 2, 0], [@slots.free, @slots.remove { true }.size, @slots.free]
    gate.close
  end

  def test_a_stalled_request_in_an_idle_thread_takes_no_slot
    events, gate = Thread::Queue.new, Thread::Queue.new
    slots(1, on_idle: -> { (events << :idle) && gate.pop }).add([-> { events << 1 }, -> { events << 2 }])
    assert_equal [1, 2, :idle, 1], [*Array.new(3) { events.pop }, @slots.free]
    @slots.add([-> { events << 3 }])
    assert_equal 3, events.pop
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

  def test_prefetched_jobs_leave_reserved_slots_to_the_jobs_of_an_open_claim
    started, gate = Thread::Queue.new, Thread::Queue.new
    first, extra, second, third = Array.new(4) { |number| -> { (started << number) && gate.pop } }
    slots(3).add([first, extra], 2)
    assert_equal [0, false], [started.pop, @slots.send(:startable?)]
    @slots.add([second, third], 0) { |job| job.equal?(extra) }
    assert_equal [[2, 3], [extra]], [Array.new(2) { started.pop }.sort, @slots.remove { true }]
    gate.close
  end

  def test_one_of_several_open_claims_requests_extra_jobs_and_at_most_one_for_each_of_its_slots
    claims = Kathikon::Claims.new(4)
    claims.finish(claims.start("s", 8, 0), 8) { false }
    assert_equal [2, true, 0], [claims.start("s", 2, 7).prefetch, claims.can_start?, claims.start("s", 6, 7).prefetch]
  end

  def test_ample_prefetching_sends_one_claim_at_a_time
    claims = Kathikon::Claims.new(4)
    claims.finish(claims.start("s", 8, 0), 8) { true }
    assert_equal [50, false], [claims.start("s", 2, 50).prefetch, claims.can_start?]
  end

  def test_only_delivered_extra_jobs_make_prefetching_ample
    prefetch = Kathikon::Prefetch.new(10, 4).tap { |one| one.handler_took(0.0) }
    seen = [0, 0, 0, 1, 0, 1, 0].map { |extra| [prefetch.claimed(extra, true), prefetch.count] }
    assert_equal ([[false, 1]] * 3) + ([[false, 3]] * 2) + ([[true, 7]] * 2), seen
  end

  def test_prefetching_grows_only_with_a_backlog_of_fast_jobs
    prefetch = Kathikon::Prefetch.new(20, 10)
    after = ->(full) { prefetch.tap { prefetch.claimed(prefetch.count, full) }.count }
    assert_equal 0, after.call(true)
    prefetch.handler_took(0.0)
    assert_equal [1, 3, 7, 15, 20, 0, 1], [true, true, true, true, true, false, true].map(&after)
    prefetch.handler_took(1.0)
    assert_equal 0, after.call(true)
  end
end
