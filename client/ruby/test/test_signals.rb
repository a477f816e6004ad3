# frozen_string_literal: true

require "minitest/autorun"
require "kathikon/worker/signals"

# Tests which signals count as a second request to stop.
class TestSignals < Minitest::Test
  def copies(script)
    before, ENV["npm_lifecycle_event"], first_at = ENV.fetch("npm_lifecycle_event", nil), script, {}
    [["TERM", 1], ["TERM", 1.1], ["INT", 1.1], ["TERM", 2]].select { |name, now| Kathikon::Signals.copy?(name, first_at, now) }
  ensure
    ENV["npm_lifecycle_event"] = before
  end

  def test_a_quick_repetition_is_a_copy_only_under_npm
    assert_equal [["TERM", 1.1]], copies("start")
    assert_empty copies(nil)
  end
end
