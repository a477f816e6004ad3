# frozen_string_literal: true

require "kathikon"
require "minitest/autorun"
require "timeout"
require "tmpdir"
require_relative "replace"

# Tests that concurrent enqueues share a request, and that each caller still gets its own outcome.
class CoalescerTest < Minitest::Test
  NEW = { "id" => "alone", "state" => "available", "outcome" => "new" }.freeze

  def run = Replace.constant(Kathikon::Coalescer, :WAIT_MAX, 3600) { Replace.constant(Kathikon::Coalescer, :HOLD, 3600) { super } }
  def client = @client ||= Kathikon::Client.new("http://127.0.0.1:1", timeout: 3600, spool: @spool)
  def setup = (@gate, @shared, @alone = Thread::Queue.new, [], [])

  # Starts a caller, and returns its thread once it waits. The thread's value is the Job or the error.
  def start(name, args = {})
    thread = Thread.new do
      client.enqueue(name, args)
    rescue StandardError => e
      e
    end
    thread.tap { Thread.pass until thread.stop? }
  end

  # Enqueues the named jobs while two other requests are in flight, and returns what each caller gets.
  # `shared` and `alone` play the node. The block receives the callers' threads while they wait.
  def together(names, shared, alone = -> { NEW }, args: {})
    node = lambda do |_, path, text, *|
      @on_first_try&.call(text) if path == "/v1/jobs/enqueue"
      body = JSON.parse(text.is_a?(Proc) ? text.call : text)
      next (@shared << body["jobs"].map { |job| job["worker"] }) && { "jobs" => shared.call } if path == "/v1/jobs/enqueue"
      body["worker"] == "blocker" ? @gate.pop : (@alone << body["worker"]) && alone.call
    end
    Replace.during(client.transport, :call, node) do
      blockers, callers = Array.new(2) { start("blocker") }, names.map { |name| start(name, args) }
      yield callers if block_given?
      @gate << NEW
      callers.map(&:value).tap { (@gate << NEW) && blockers.each(&:join) }
    end
  end

  def test_each_caller_gets_its_own_row
    rows = [{ "id" => "1", "state" => "scheduled", "outcome" => "exists" }, { "status" => 400, "field" => "priority" },
            { "status" => 409, "type" => "urn:kathikon:duplicate", "holder" => "9" }, { "status" => 503 }]
    first, invalid, duplicate, retried = together(%w[a b c d], -> { rows })
    assert_equal [[%w[a b c d]], %w[d]], [@shared, @alone]
    assert_equal [%w[1 scheduled exists], "priority", "9", "alone"], [first.to_a.first(3), invalid.field, duplicate.id, retried.id]
  end

  def test_each_caller_gets_its_own_exception
    errors = together(%w[a b], -> { raise Kathikon::OutcomeUnknown, "timed out" })
    assert_equal [%w[a b], []], [errors.map { |error| error.job.worker }, @alone]
  end

  def test_each_caller_spools_its_own_job
    Dir.mktmpdir do |directory|
      @spool = directory
      assert_equal %w[spooled spooled], together(%w[a b], -> { raise Kathikon::Unavailable }).map(&:outcome)
      assert_equal %w[a b], Dir["#{directory}/*"].map { |file| JSON.parse(File.read(file))["worker"] }
    end
  end

  def test_a_row_that_may_have_been_stored_has_an_unknown_outcome
    errors = together(%w[a b], -> { [{ "status" => 503 }, { "status" => 504 }] }, -> { raise Kathikon::Unavailable })
    assert_equal [Kathikon::Unavailable, Kathikon::OutcomeUnknown], errors.map(&:class)
  end

  def test_the_jobs_of_a_rejected_request_are_sent_alone
    2.times { assert_equal %w[new new], together(%w[a b], -> { raise Kathikon.error_for(400, {}) }).map(&:outcome) }
    assert_equal [2, 4], [@shared.size, @alone.size]
  end

  def test_an_interrupted_caller_harms_no_other_caller
    outcomes = together(%w[a b c], -> { raise Timeout::Error }) { |callers| callers[1].kill.join }
    assert_equal [[%w[a c]], %w[c]], [@shared, @alone]
    assert_equal [Timeout::Error, NilClass, Kathikon::Job], outcomes.map(&:class)
  end

  def test_a_retry_leaves_out_an_interrupted_caller
    outcomes = together(%w[a b c], -> { [NEW, { **NEW, "id" => "c" }] }) do |callers|
      @on_first_try = ->(text) { text.call && callers[1].kill.join }
    end
    assert_equal [[%w[a c]], [], ["alone", nil, "c"]], [@shared, @alone, outcomes.map { |job| job&.id }]
  end

  def test_a_request_is_limited_in_rows_and_bytes
    together(["a"] * 258, -> { [NEW] * 256 })
    together(["a"] * 19, -> { [NEW] * 256 }, args: { text: "x" * 60_000 })
    assert_equal [256, 2, 17, 2], @shared.map(&:size)
  end

  def test_a_caller_does_not_wait_for_hung_requests
    Replace.constant(Kathikon::Coalescer, :HOLD, 0.001) { together(%w[a], nil) { |callers| assert_equal "new", callers.first.value.outcome } }
  end
end
