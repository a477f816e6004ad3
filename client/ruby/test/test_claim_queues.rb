# frozen_string_literal: true

require "kathikon"
require "kathikon/worker/claim_queues"
require "minitest/autorun"
require_relative "replace"

# Tests which optional queues a worker keeps.
class ClaimQueuesTest < Minitest::Test
  def run = Replace.during(Kathikon, :logger, Logger.new(File::NULL)) { super }

  # Returns whether the claim went on after each rejection, and the remaining queues.
  def kept(required, optional, *forbidden, all: false)
    queues = Kathikon::ClaimQueues.new(required, optional)
    [forbidden.map { |name| queues.skip_forbidden(name, all: all) }, queues.to_a]
  end

  def test_only_the_optional_queue_that_the_cluster_names_is_skipped
    assert_equal [[true, true], %w[money mail.eu]], kept(%w[money], %w[mail mail.eu money], "mail", "mail")
    assert_equal [[false, false], %w[money mail]], kept(%w[money], %w[mail money], "money", nil)
  end

  def test_a_worker_that_may_claim_nothing_tries_all_its_queues_again
    assert_equal [[true, false], %w[default mail]], kept([], %w[default mail], "default", "mail")
    assert_equal [[true, true], []], kept([], %w[default mail], "default", "mail", all: true)
  end

  def test_optional_queues_do_not_exceed_the_limit_of_a_claim
    required = Array.new(63) { |number| "q#{number}" }
    assert_equal [*required, "default"], Kathikon::ClaimQueues.new(required, %w[default mail]).to_a
  end
end
