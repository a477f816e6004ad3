# frozen_string_literal: true

# A program for the API that release 0.6.0 added. It uses only the documented API, and must pass with every later package and node.
require "minitest"
require "kathikon/testing"
require "kathikon/worker"

EFFECTS = Queue.new

class Checkout
  include Kathikon::Task
  task "checkout", lease: 15

  def perform
    EFFECTS << Kathikon.step("charge") { "charged" }
    loop do
      Kathikon.current.check
      sleep(0.05)
    end
  ensure
    EFFECTS << Kathikon.step("refund") { "refunded" }
  end
end

class ProgramTest < Minitest::Test
  def test_cleanup_after_a_cancellation
    Kathikon::Worker.new.start do
      job = Checkout.enqueue
      assert_equal "charged", EFFECTS.pop
      job.cancel
      assert_equal "refunded", EFFECTS.pop
    end
  end
end

Kathikon.logger.level = :fatal
Kathikon::Testing.node(timeout: 600) { exit(false) unless Minitest.run }
