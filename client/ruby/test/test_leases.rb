# frozen_string_literal: true

require "json"
require "kathikon/worker/leases"
require "minitest/autorun"

# Tests a pool's leases with the table that all packages share, and the questions to the watchdog.
class LeasesTest < Minitest::Test
  Job = Struct.new(:token, :requested_at, :since, :lease, :pending_stop, :finished, :reported)

  def setup = @leases = Kathikon::Leases.new

  # Returns the claims 1 to `last`, of which only the given ones are open.
  def claims(last, open)
    Struct.new(:last) { define_method(:open_up_to?) { |number| open.any? { |one| one <= number } } }.new(last)
  end

  def apply(step, at, token = step["token"])
    case step["event"]
    in "hold" then @leases.hold(Job.new(token, at, at, step["lease_ms"] / 1000.0)).then { [] }
    in "end" then (@leases.held[token].finished = true).then { [] }
    in "forget" then @leases.forget(@leases.held[token].tap { |job| job.reported = step["stored"] }, at).then { [] }
    in "check" then @leases.check(at).first.flat_map { |_, asked_at| @leases.answer(asked_at, 0.0) }
    in "lose_session" then @leases.lose_session
    in "heartbeat"
      jobs = step["jobs"].map { |listed| { "token" => listed, "cancel_requested" => step["cancelled"]&.include?(listed) } }
      @leases.heartbeat(at, jobs, claims(step["last_claim"], step["open_claims"].to_a))
    end
  end

  # Carries out an action as the pool does, and returns its text in the table.
  def carry_out(verb, job = nil, *)
    return [verb, job&.fetch("token")].compact.join(" ") unless job.is_a?(Job)
    job.pending_stop = verb == :cancelled ? job.pending_stop || "cancelled" : "lost"
    "stop #{job.token} #{verb}"
  end

  JSON.parse(File.read("#{__dir__}/../../../tests/integration/workers/leases.json")).each do |row|
    define_method("test_#{row["name"]}") do
      row["steps"].each { |step| assert_equal step["actions"].to_a, apply(step, step["at"] / 1000.0).map { |one| carry_out(*one) }.sort, step.to_s }
    end
  end

  def test_the_timer_wakes_at_the_deadline_and_asks_the_watchdog_first
    job = @leases.hold(Job.new("a", 100, 100.25, 30))
    assert_equal [[[], 0.25], [[:ask, 130.25]]], [@leases.check(130), @leases.check(130.25).first]
    assert_equal [[[:expired, job, true]], [[:expired, job, false]]], [110, 130].map { |tried_at| @leases.answer(130.25, 90, tried_at) }
  end

  def test_a_renewal_that_a_blocked_worker_missed_keeps_the_lease
    @leases.hold(Job.new("a", 100, 100.25, 30))
    assert_empty @leases.answer(500, 495) + @leases.answer(510, 0) # the second answer is from a restarted watchdog
  end

  def test_neither_a_delayed_claim_nor_a_silent_watchdog_keeps_an_ended_lease
    @leases.hold(Job.new("a", 100, 120, 30))
    verbs = Array.new(Kathikon::Leases::UNANSWERED_MAX + 1) { @leases.check(130.9).dig(0, 0, 0) }
    assert_equal({ ask: Kathikon::Leases::UNANSWERED_MAX, expired: 1 }, verbs.tally)
  end
end
