# frozen_string_literal: true

require "kathikon"
require "kathikon/worker/claim_queues"
require "minitest/autorun"
require_relative "replace"

# Tests which optional queues a worker keeps.
class ClaimQueuesTest < Minitest::Test
  def run = Replace.during(Kathikon, :logger, Logger.new(File::NULL)) { super }

  def kept(required, optional, *rights)
    queues = Kathikon::ClaimQueues.new(required, optional)
    [queues.skip_forbidden({ "name" => "shop", "rights" => rights }), queues.to_a]
  end

  def test_only_claim_permissions_count
    assert_equal [true, %w[money a:b mail.eu]],
                 kept(%w[money], %w[default a:b mail.eu mail money], "enqueue,manage:*", "claim:a:b", "enqueue,claim:mail.*")
  end

  def test_permissions_for_all_queues_skip_nothing
    %w[cluster claim:*].each { |right| assert_equal [false, %w[money default]], kept(%w[money], %w[default], right) }
  end

  def test_the_last_queues_are_not_skipped
    assert_equal [false, %w[default mail]], kept([], %w[default mail], "claim:money")
  end

  def test_optional_queues_do_not_exceed_the_limit_of_a_claim
    required = Array.new(63) { |number| "q#{number}" }
    assert_equal [*required, "default"], Kathikon::ClaimQueues.new(required, %w[default mail]).to_a
  end
end
