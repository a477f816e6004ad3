# frozen_string_literal: true

require "kathikon/worker"
require "minitest/autorun"
require "timeout"
require_relative "replace"

# Tests when completions carry a claim. A claimer and a reporter work for a fake pool, whose requests wait for the test.
class CarriedClaimsTest < Minitest::Test
  HANG = 60 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))

  Request = Struct.new(:source, :wait, :body, :response) do
    def next_try = JSON.parse(source.respond_to?(:call) ? source.call : JSON.generate(source))

    def to_s
      claim = body["claim"] || (body if body["count"])
      [("complete #{body["jobs"].map { |row| row["id"] }.join}" if body["jobs"]),
       ("claim #{claim["number"]} for #{claim["count"]}#{" waits" if wait.positive?}" if claim)].compact.join(", ")
    end
  end

  # Also serves as the pool's slots and transport.
  class Pool
    attr_accessor :free, :paused
    attr_reader :lock, :leases, :prefetch, :requests, :started

    def initialize
      @lock, @leases, @prefetch = Monitor.new, Kathikon::Leases.new, Kathikon::Prefetch.new(0, 4)
      @free, @requests, @started = 4, Thread::Queue.new, []
    end

    def slots = self
    def transport = self
    def session = "session"
    def request_timeout = HANG
    def paused? = paused
    def may_claim? = !paused
    def accept(attempts, _) = (@free -= attempts.each { |attempt| @started << attempt.id }.size)
    def call_bulk(path, **) = call("POST", path, -> { %({"jobs":[#{yield.join(",")}]}) })["jobs"]

    def call(_, _, body, wait: 0.0, **)
      request = Request.new(body, wait, nil, Thread::Queue.new)
      request.body = request.next_try
      @requests << request
      request.response.pop
    end
  end

  def run = Replace.constant(Kathikon::Claimer, :PROMPT, HANG) { super() }

  def setup
    Kathikon.logger, @pool, @threads, @reported = Logger.new(nil), Pool.new, [], []
    worker = Struct.new(:equal_weights, :queues, :prefetch).new(false, ["q"], 0)
    @claimer = Kathikon::Claimer.new(worker, @pool, Struct.new(:client, :queues, :optional_queues, :concurrency).new(nil, ["q"], [], 4))
    @reporter = Kathikon::Reporter.new(@pool, Kathikon::Warnings.new, @claimer) { |attempts| @reported.concat(attempts.map(&:id)) }
  end

  def teardown
    @threads.each(&:kill).each(&:join)
    Kathikon.logger = nil
  end

  # Runs the block in a thread, and checks the request that follows. Returns that request and the thread.
  def expect(text, &step)
    @threads << Thread.new(&step)
    [Timeout.timeout(HANG) { @pool.requests.pop }.tap { |request| assert_equal text, request.to_s }, @threads.last]
  end

  def respond((request, thread), ids)
    claimed = ids ? { "jobs" => ids.chars.map { |id| { "id" => id, "token" => id, "lease_ms" => 3_600_000 } } } : { "status" => 503 }
    request.response << (request.body["jobs"] ? { "jobs" => request.body["jobs"].map { { "state" => "completed" } }, "claim" => claimed } : claimed)
    assert thread.join(HANG)
  end

  def finish(ids, fields = {})
    @pool.free += ids.size
    ids.each_char { |id| @reporter.add(Kathikon::Attempt.new({ "id" => id, "token" => id }), "complete", fields) }
  end

  def claim(text) = expect(text) { @claimer.claim }
  def complete(ids, text, fields = {}) = finish(ids, fields).then { expect(text) { @reporter.send_outcomes } }
  def fill = respond(claim("claim 1 for 4 waits"), "abcd")
  def carry = fill.then { complete("a", "complete a, claim 2 for 1") }

  def test_a_round_takes_one_request_and_an_empty_response_is_followed_by_a_long_poll
    fill
    respond(complete("abcd", "complete abcd, claim 2 for 4"), "efgh")
    respond(complete("efgh", "complete efgh, claim 3 for 4"), "")
    claim("claim 4 for 4 waits")
    assert_equal %w[abcdefgh abcdefgh], [@pool.started.join, @reported.join]
  end

  def test_only_one_request_carries_even_after_its_claim_was_repeated
    carry
    @claimer.resend
    respond(claim("claim 2 for 1"), "e")
    complete("b", "complete b")
  end

  def test_no_claim_is_carried_after_a_slow_claim
    Replace.constant(Kathikon::Claimer, :PROMPT, -1) { fill }
    complete("a", "complete a")
  end

  def test_neither_an_upload_nor_a_stopping_worker_carries_a_claim
    fill
    complete("a", "complete a", { result: "x" * 20_000 })
    @pool.paused = true
    complete("b", "complete b")
  end

  def test_an_overdue_claim_is_repeated_and_the_late_response_starts_no_job
    carrier = carry
    Replace.constant(Kathikon::Claimer, :OVERDUE, 0) { @claimer.watch_carried }
    repeat = claim("claim 2 for 1")
    assert_equal %w[abcd abcde], ([carrier, repeat].map { |request| respond(request, "e") && @pool.started.join })
    assert_equal ["a"], @reported
  end

  def test_only_the_first_try_carries_the_claim
    assert_equal({ "jobs" => [{ "id" => "a", "token" => "a" }] }, carry.first.next_try)
    claim("claim 2 for 1")
  end

  def test_a_failed_claim_is_repeated_without_its_completions
    respond(carry, nil)
    claim("claim 2 for 1")
    assert_equal ["a"], @reported
  end

  def test_the_response_for_a_lost_session_starts_no_job
    carrier = carry
    @claimer.lose_session
    respond(carrier, "e")
    assert_equal %w[abcd a], [@pool.started.join, @reported.join]
  end

  def test_a_waiting_sender_is_woken_although_no_slot_becomes_idle
    fill
    @threads << (sender = Thread.new { @reporter.send_outcomes })
    Thread.pass until sender.stop?
    expect("complete a, claim 2 for 1") { finish("a") }
  end

  def test_a_sender_takes_over_if_the_thread_of_an_idle_slot_is_killed
    fill
    finish("a")
    expect("complete a, claim 2 for 1") { @reporter.send_waiting }.last.kill.join
    expect("complete a") { @reporter.send_outcomes }
    claim("claim 2 for 1")
  end
end
