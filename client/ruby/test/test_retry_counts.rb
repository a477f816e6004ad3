# frozen_string_literal: true

require "kathikon/active_job/retry_counts"
require "minitest/autorun"

# Tests that the counters of `retry_on` survive the ways in which the cluster shortens and drops errors.
class RetryCountsTest < Minitest::Test
  Counts = Kathikon::ActiveJobs::RetryCounts
  TRACE = "\n  app/jobs/charge_job.rb:7:in `perform'" * 20

  def reason(counts, message = "Busy: try later") = Counts.insert(counts, message + TRACE)
  def cut(text, bytes) = Kathikon::Endings.cut(text, bytes)

  # Returns the counters of Busy and Slow after the attempts that have these reasons. nil stands for a dropped error.
  def restore(*reasons, initial: {})
    errors = reasons.each.with_index(1).filter_map { |text, attempt| { "attempt" => attempt, "reason" => text } if text }
    Counts.restore(initial, reasons.size, { "errors" => errors, "errors_dropped" => reasons.count(nil) }).values_at("[Busy]", "[Slow]")
  end

  def test_the_counters_are_the_second_line_and_no_text_is_lost
    assert_equal "Busy: a\nretry_on counts: {\"[Busy]\":1}\nb", Counts.insert({ "[Busy]" => 1 }, "Busy: a\nb")
    first, _, rest = Counts.insert({}, long = "Busy: #{"x" * 200}\nb").split("\n", 3)
    assert_equal ["Busy: #{"x" * 98}...", long], [first, rest]
  end

  def test_other_failures_do_not_change_the_counters
    ["Busy: try later", "Busy: #{"é" * 3000}", "Busy: a\nb"].each do |message|
      older = cut(reason({ "[Busy]" => 2, "[Slow]" => 1 }, message), 256)
      assert_equal [2, 1], restore(nil, nil, older, "lease expired", cut("IOError: closed#{TRACE}", 128))
    end
    assert_equal [0, 0], restore("lease expired", "IOError: closed#{TRACE}")
    assert_equal [4, 0], restore("lease expired", initial: { "[Busy]" => 4 })
  end

  def test_an_attempt_whose_counters_were_cut_off_counts_toward_every_retry_on
    (90..120).to_a.product(["x", "\u{1F600}"]).each do |size, letter|
      assert_equal [2, 1], restore(reason({ "[Busy]" => 1 }), cut(reason({ "[Busy]" => 2, "[#{letter * 99}]" => 0 }, "x" * size), 128), "again")
    end
  end

  def test_a_counter_is_never_too_low_wherever_the_only_error_is_cut
    (0..256).to_a.product(["Busy: try later", "Busy: #{"\u{1F600}" * 99}"]).each do |bytes, message|
      assert_equal 2, restore(nil, cut(reason({ "[Busy]" => 2 }, message), bytes)).first
    end
  end

  def test_dropped_or_unreadable_errors_count_toward_every_retry_on
    assert_equal [3, 2], restore(nil, nil, "IOError: closed#{TRACE}", initial: { "[Busy]" => 1 })
    assert_equal 3, Counts.restore({}, 3, {})["[Busy]"]
  end

  def test_lost_attempts_still_count_after_another_retry_on_has_stored_its_counter
    counts = Counts.restore({}, 2, {})
    counts["[Slow]"] += 1
    assert_equal [2, 3], restore(nil, nil, reason(counts))
    assert_equal [2, 3], restore(initial: JSON.parse(JSON.generate(counts)))
  end

  def test_a_manual_retry_resets_the_counters
    errors = [[1, reason({ "[Busy]" => 1 })], [2, reason({ "[Busy]" => 2 })], [3, "Busy"], [1, "lease expired"]]
    assert_equal 0, Counts.restore({}, 1, { "errors" => errors.map { |pair| %w[attempt reason].zip(pair).to_h } })["[Busy]"]
  end

  def test_a_message_that_only_resembles_the_counters_is_not_parsed
    ['{"[Busy]":"many"}', "{oops}"].each { |text| assert_equal [1, 1], restore("Oops\nretry_on counts: #{text}") }
  end
end
