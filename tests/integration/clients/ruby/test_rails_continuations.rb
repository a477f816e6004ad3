# frozen_string_literal: true

require "logger"
require "active_support/all"
require "active_record"
require "active_record/errors"
require "global_id"
require_relative "continuable"
require "kathikon/testing"
require "kathikon/worker"
require "minitest/autorun"
require "stringio"

ActiveJob::Base.logger = Logger.new(nil)
ActiveJob::Base.queue_adapter = :kathikon
Time.zone_default = Time.find_zone("Asia/Tokyo")
GlobalID.app = "shop"

Account = Struct.new(:id, :password) do
  include GlobalID::Identification

  def self.find(id)
    raise({ "404" => ActiveRecord::RecordNotFound, "503" => IOError }.fetch(id.to_s), "no account") if Integer(id) > 400
    new(Integer(id), "secret")
  end

  def self.where(id:) = Array(id).map { |one| find(one) }
end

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

# Tests what a continuation keeps between its runs, and when it runs again.
class RailsContinuationsTest < Minitest::Test
  TIMEOUT = 30 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))
  DAY, TIME = Date.new(2027, 1, 3), Time.utc(2027, 1, 3, 4, 5, 6, 789_012)
  JSON_CURSORS = [7, 1.5, "b", true, [1, ["a"]], { "page" => { "row" => nil } }].freeze
  TYPED_CURSORS = [DAY, TIME, TIME.in_time_zone, TIME.to_datetime, 90.minutes, Account.find(7), Account, [DAY, 7],
                   { "day" => DAY }.with_indifferent_access, *([BigDecimal("19.99"), 1..5] if ActiveJob.version >= Gem::Version.new("7.1"))].freeze
  CONVERTS_CURSORS = ActiveJob.version >= Gem::Version.new("8.2.a")
  there, done = Thread::Queue.new, Thread::Queue.new
  life = Thread.new { Kathikon::Testing.node { |url| there << url and done.pop } }
  there.pop
  Minitest.after_run { (done << true) && life.join }

  def client = Kathikon.client
  def working(&) = Kathikon::Worker.new(queues: ["default"]).start(&)
  def finish(id) = client.wait_until_finished("/v1/jobs/#{id}", TIMEOUT)
  def described(cursors) = cursors.map { |cursor| [cursor.class, cursor] }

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

  def hours_to_wait(record) = ((record["scheduled_at_ms"] - record["inserted_at_ms"]) / 3_600_000.0).round

  def test_a_cursor_keeps_its_type_across_a_shutdown_and_an_error
    cursors = TYPED_CURSORS.zip(JSON_CURSORS.cycle).flatten(1) # A JSON cursor must replace the typed one before it.
    [nil, IOError].each do |error|
      seen, record = resume_at(cursors, error: error)
      assert_equal [described(cursors), "completed", []], [described(seen), record["state"], record["errors"]]
    end
    refute_match(/WARN/, @log.string)
  end

  def test_a_job_that_fails_outside_a_worker_resumes_at_its_cursor
    seen = []
    StepJob.block = proc { |step| step.set!(DAY).then { raise IOError } if (seen << step.cursor).size == 1 }
    (job = StepJob.new).perform_now
    working { finish(job.job_id) }
    assert_equal [nil, DAY], seen
  end

  def test_state_that_cannot_be_saved_is_logged
    seen, record = resume_at([1, Object.new], error: IOError)
    assert_equal [[1, 1], "completed"], [seen, record["state"]]
    assert_match(/WARN.*job #{record["id"]} \(StepJob\) is retried without .*Object/, @log.string)
  end

  def test_a_stored_cursor_loads_with_or_without_its_type
    seen, data = [], StepJob.new.serialize.merge("continuation" => { "completed" => [], "current" => ["work", "2027-01-03"] })
    StepJob.block = proc { |step| seen << step.cursor }
    typed = data.merge("continuation" => { "completed" => [], "kathikon_current" => ["work", *ActiveJob::Arguments.serialize([DAY])] })
    working { [data, typed].each { |args| finish(client.enqueue("StepJob", args).id) } }
    assert_equal ["2027-01-03", DAY], seen
  end

  unless CONVERTS_CURSORS
    def test_a_hash_with_symbol_keys_can_still_be_read_with_strings
      cursor, (nested,) = resume_at([{ page: 2 }, [{ day: DAY }]]).first
      assert_equal [2, 2, DAY, DAY], [cursor.fetch(:page), cursor.fetch("page"), nested[:day], nested["day"]]
    end

    def test_symbols_in_a_cursor_with_a_json_form_become_strings
      assert_equal ["b", %w[mail sms], { "page" => "c" }, [DAY, :d]], resume_at([:b, %i[mail sms], { page: :c }, [DAY, :d]]).first
    end

    def test_a_cursor_that_the_job_has_serialized_itself_is_left_alone
      cursor = ActiveJob::Arguments.serialize([DAY])
      assert_equal [cursor], resume_at([cursor]).first
    end

    def test_older_workers_find_only_the_cursors_that_they_could_have_saved
      stored = [DAY, [Account.find(7)], { page: :b }, { "page" => 2 }].map do |cursor|
        StepJob.block = proc { |step| step.set!(cursor).then { raise IOError } }
        data = Kathikon::Testing.recorded { |jobs| StepJob.perform_now.then { JSON.parse(JSON.generate(jobs.first.args)) } }
        [data.dig("continuation", "current"), data["continuation"].key?("kathikon_current")]
      end
      assert_equal [[nil, true], [nil, true], [["work", { "page" => "b" }], true], [["work", { "page" => 2 }], false]], stored
    end

    def test_a_record_that_cannot_be_loaded_restarts_the_step
      [404, 503].each do |id|
        seen, record = resume_at([1, Account.new(id)])
        assert_equal [[1, nil], "completed", []], [seen, record["state"], record["errors"]]
      end
      assert_equal 2, @log.string.scan(/WARN.*StepJob restarts its step work.*no account/).size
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
    assert_equal [1, DAY], resume_at([1, DAY], error: Kathikon::Snooze.new(0)).first
  end

  def test_a_requested_retry_has_its_delay
    assert_equal 3, hours_to_wait(after_raising(Kathikon::Retry.new(after: 3.hours)))
  end

  def test_an_error_without_a_valid_delay_waits_as_rails_requests
    assert_equal [5, 5, 5], [IOError, Kathikon::Retry, Kathikon::Snooze.new("soon")].map { |error| hours_to_wait(after_raising(error)) }
  end

  def test_a_job_that_rescues_an_error_chooses_its_own_retry
    records = [Kathikon::Discard.new("no"), Kathikon::Retry.new(after: 3.hours)].map { |error| after_raising(error, RescuingJob) }
    assert_equal([4, 4], records.map { |record| hours_to_wait(record) })
  end

  def test_retry_on_still_decides_about_a_snooze_that_it_catches
    assert_equal 2, hours_to_wait(after_raising(Kathikon::Snooze.new(1.hour), RetryingJob))
  end
end
