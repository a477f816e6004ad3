# frozen_string_literal: true

require "logger"
require "active_support/all"
require_relative "continuable"
require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"
require "stringio"

ActiveJob::Base.logger = Logger.new(nil)
ActiveJob::Base.queue_adapter = :kathikon

# Runs the test's block as its only step.
class StepJob < ActiveJob::Base
  include Continuable
  class_attribute :block

  def perform = step(:work) { |step| instance_exec(step, &block) }.then { nil }
end

# Leaves its errors to `retry_on`.
class RetryingJob < StepJob
  self.resume_errors_after_advancing = false
  retry_on StandardError, wait: 2.hours, jitter: 0
end

# Handles every error itself.
class RescuingJob < StepJob
  def perform
    step(:work) do |step|
      instance_exec(step, &block)
    rescue StandardError
      retry_job(wait: 4.hours)
    end
  end
end

if Gem::Specification.find_all_by_name("job-iteration").any?
  require "job-iteration"
  JobIteration.logger = ActiveJob::Base.logger

  # Runs the test's block at its start and for each of four items.
  class IteratingJob < ActiveJob::Base
    include JobIteration::Iteration
    retry_on StandardError, wait: 0, attempts: 3
    on_start { StepJob.block.call(:start) }

    def build_enumerator(cursor:) = enumerator_builder.array([1, 2, 3, 4], cursor: cursor)
    def each_iteration(item) = StepJob.block.call(item)
  end
end

# Tests what a continuation keeps between its runs, and when it runs again.
class RailsContinuationsTest < Minitest::Test
  TIMEOUT = 30 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))
  JSON_CURSORS = [7, 1.5, "b", true, [1, ["a"]], { "page" => { "row" => nil } }].freeze
  CONVERTS_CURSORS = ActiveJob.version >= Gem::Version.new("8.2.a")
  there, done = Thread::Queue.new, Thread::Queue.new
  life = Thread.new { Kathikon::Testing.node { |url| there << url and done.pop } }
  there.pop
  Minitest.after_run { (done << true) && life.join }

  def client = Kathikon.client
  def working(&) = Kathikon::Worker.new(queues: ["default"]).start(&)
  def finish(id) = client.wait_until_finished("/v1/jobs/#{id}", TIMEOUT)

  def setup
    Kathikon.logger = Logger.new(@log = StringIO.new)
    StepJob.resume_options = { wait: 0 }
    client.request("PATCH", "/v1/queues/default", { backoff: "fixed", backoff_base_ms: 1 })
  end

  # Sets one cursor in each run of a job, and ends that run with a shutdown or an error. Returns the cursors that the runs
  # start with, and the job's record.
  def resume_at(cursors, error: nil)
    seen = []
    StepJob.block = proc do |step|
      next if (seen << step.cursor).size > cursors.size
      Kathikon.current.shutdown_probe = -> { true } unless error
      step.set!(cursors[seen.size - 1])
      raise error
    end
    record = working { finish(StepJob.perform_later.provider_job_id) }
    [seen.drop(1), record]
  end

  # Runs a job that raises `error` once, and returns the job's record after that run.
  def after_raising(error, job_class = StepJob, cursor: 1)
    StepJob.resume_options = { wait: 5.hours }
    StepJob.block = proc { |step| step.set!(cursor).then { raise error } }
    id, limit = job_class.perform_later.provider_job_id, Kathikon.now + TIMEOUT
    working { sleep 0.02 while %w[available executing].include?(client.get(id)["state"]) && Kathikon.now < limit }
    client.get(id)
  end

  def hours_to_wait(record) = ((record["available_at_ms"] - record["inserted_at_ms"]) / 3_600_000.0).round

  def test_a_json_cursor_survives_a_shutdown_and_an_error
    [nil, IOError].each do |error|
      seen, record = resume_at(JSON_CURSORS, error: error)
      assert_equal [JSON_CURSORS, "completed", error ? JSON_CURSORS.size : 0], [seen, record["state"], record["errors"].size]
    end
  end

  unless CONVERTS_CURSORS
    def test_any_other_cursor_returns_as_from_an_adapter_that_stores_json
      cursors = [:b, { page: :c }, Date.new(2027, 1, 3), Time.utc(2027, 1, 4), BigDecimal("1.5")]
      [nil, IOError, Kathikon::Snooze.new(0)].each do |error|
        assert_equal ["b", { "page" => "c" }, "2027-01-03", "2027-01-04T00:00:00.000Z", "1.5"], resume_at(cursors, error: error).first
      end
    end
  end

  def test_a_continuation_with_progress_outlasts_its_attempts
    seen, record = resume_at([*1..25], error: IOError)
    assert_equal [[*1..25], "completed"], [seen, record["state"]]
  end

  if defined?(IteratingJob)
    def test_job_iteration_resumes_after_a_snooze_an_error_a_shutdown_and_a_stop
      done, events = [], { 1 => -> { raise Kathikon::Snooze, 0 }, 2 => -> { raise Kathikon::Snooze, 0 }, 3 => -> { raise IOError },
                           4 => -> { Kathikon.current.stop("shutdown") && raise(IOError) } }
      StepJob.block = proc do |item|
        events.delete(item)&.call
        Kathikon.step("pay") { done << :pay } if item == 3
        Kathikon.current.shutdown_probe = -> { item == 2 }
        done << item
      end
      record = working { finish(IteratingJob.perform_later.provider_job_id) }
      assert_equal [[:start, 1, 2, :pay, 3, 4], "completed", 1, nil], [done, record["state"], record["errors"].size, record["result"]]
    end
  end

  def test_a_discard_is_final_with_or_without_progress
    assert_equal(%w[discarded discarded], [1, nil].map { |cursor| after_raising(Kathikon::Discard.new("no"), cursor: cursor)["state"] })
  end

  def test_a_snooze_has_its_delay_with_or_without_progress
    [1, nil].each do |cursor|
      record = after_raising(Kathikon::Snooze.new(1.hour), cursor: cursor)
      assert_equal [1, []], [hours_to_wait(record), record["errors"]]
    end
  end

  def test_a_snooze_keeps_the_progress
    assert_equal [1, 2], resume_at([1, 2], error: Kathikon::Snooze.new(0)).first
  end

  def test_a_requested_retry_has_its_delay
    assert_equal 3, hours_to_wait(after_raising(Kathikon::Retry.new(after: 3.hours)))
  end

  def test_an_error_without_a_delay_waits_as_rails_requests
    assert_equal [5, 5], [IOError, Kathikon::Retry].map { |error| hours_to_wait(after_raising(error)) }
  end

  def test_a_job_that_rescues_an_error_chooses_its_own_retry
    records = [Kathikon::Discard.new("no"), Kathikon::Retry.new(after: 3.hours)].map { |error| after_raising(error, RescuingJob) }
    assert_equal([4, 4], records.map { |record| hours_to_wait(record) })
  end

  def test_retry_on_does_not_catch_a_snooze
    assert_equal 1, hours_to_wait(after_raising(Kathikon::Snooze.new(1.hour), RetryingJob))
  end
end
