# frozen_string_literal: true

require "kathikon/worker"
require "minitest/autorun"

# Tests how a worker batches the outcomes of its jobs.
class ReporterTest < Minitest::Test
  # A fake transport. The block returns the row for a job id in a bulk request.
  class Cluster
    attr_reader :requests

    def initialize(&row) = (@requests, @row = [], row)
    def call(_, path, *) = @requests << path.delete_prefix("/v1/jobs/")

    def call_bulk(path, **)
      texts = yield
      @requests << "#{texts.size} #{path[/\w+\z/]}"
      texts.map { |text| @row.call(JSON.parse(text)["id"]) }
    end
  end

  class NoClaims
    def carry = nil
  end

  def setup = Kathikon.logger = Logger.new(nil)
  def teardown = Kathikon.logger = nil

  # Reports the endings, and returns the requests once every job has been reported exactly once.
  def requests_for(endings, turns: 1, &row)
    cluster, reported = Cluster.new(&row || ->(_) { { "state" => "completed" } }), Thread::Queue.new
    reporter = Kathikon::Reporter.new(cluster, Kathikon::Warnings.new, NoClaims.new) { |done| done.each { |attempt| reported << attempt.id.to_i } }
    endings.each_with_index { |ending, id| reporter.add(Kathikon::Attempt.new({ "id" => id.to_s, "attempt" => 1, "max_attempts" => 2 }), *ending) }
    turns.times { reporter.send_outcomes }
    assert_equal endings.each_index.to_a, endings.map { reported.pop }.sort
    cluster.requests.sort
  end

  def test_completions_and_releases_share_requests
    endings = [["complete", {}], ["release", {}], ["fail", { reason: "no" }], ["complete", { result: 1 }], ["release", {}]]
    assert_equal ["2 complete", "2 release", "2/fail"], requests_for(endings)
  end

  def test_a_request_is_limited_in_rows_and_bytes
    assert_equal ["256 complete", "4 complete"], requests_for([["complete", {}]] * 260, turns: 2)
    assert_equal ["18 complete", "2 complete"], requests_for([["complete", { result: "x" * 60_000 }]] * 20, turns: 2)
  end

  def test_only_a_rejected_row_is_sent_again
    assert_equal ["1/complete", "3 complete"], requests_for([["complete", {}]] * 3) { |id| id == "1" ? { "status" => 400 } : { "state" => "gone" } }
  end

  def test_a_rejected_result_becomes_the_marker_and_a_rejected_marker_is_omitted
    sent, transport = [], Object.new
    transport.define_singleton_method(:call) do |_, _, body, **|
      sent << body.except(:token)
      raise Kathikon.error_for(413, {}) if body.key?(:result)
    end
    Kathikon::Reporter.new(transport, Kathikon::Warnings.new, nil).report("1", "2", "complete", { result: 7 })
    assert_equal [{ result: 7 }, { result: { "kathikon_dropped_result" => "the cluster rejected the result with status 413" } }, {}], sent
  end

  def test_an_unanswered_request_is_repeated_and_a_rejected_request_is_split
    errors = [Kathikon::OutcomeUnknown, Kathikon::Invalid]
    assert_equal ["0/complete", "1/complete", "2 complete", "2 complete"], requests_for([["complete", {}]] * 2) { raise errors.shift }
  end
end
