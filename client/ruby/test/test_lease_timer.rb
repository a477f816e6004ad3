# frozen_string_literal: true

require "kathikon/worker/leases"
require "minitest/autorun"

# Tests when a handler is stopped for a lease that was not renewed, with an injected clock.
class LeaseTimerTest < Minitest::Test
  Job = Struct.new(:requested_at, :since, :lease, :pending_stop, :finished)

  def setup
    @job, @asked = Job.new(100, 100.25, 30), []
    @timer = Kathikon::LeaseTimer.new({ "token" => @job }, @asked.method(:push)) { |job| job.pending_stop = "lost" }
  end

  def test_the_timer_wakes_at_the_deadline_and_asks_the_watchdog_first
    assert_equal 0.25, @timer.check(130)
    @timer.check(130.25)
    assert_equal [[130.25], nil], [@asked, @job.pending_stop]
    @timer.answer(130.25, 90)
    assert_equal "lost", @job.pending_stop
  end

  def test_a_renewal_that_a_blocked_worker_missed_keeps_the_lease
    @timer.answer(500, 495)
    @timer.answer(510, 0) # from a restarted watchdog
    assert_nil @job.pending_stop
  end

  def test_neither_a_delayed_claim_nor_a_silent_watchdog_keeps_an_ended_lease
    @job.since = 120
    (Kathikon::LeaseTimer::UNANSWERED_MAX + 1).times { @timer.check(130.9) }
    assert_equal "lost", @job.pending_stop
  end
end
