# frozen_string_literal: true

require "kathikon"
require "kathikon/testing"
require "minitest/autorun"

# Tests the parts of the management calls that the conformance rows cannot express.
class ManagementTest < Minitest::Test
  # A task whose name differs from its class.
  class Report
    include Kathikon::Task
    task "report.managed"
  end

  def test_changes_are_recorded_but_a_count_needs_a_node
    Kathikon::Testing.recorded do |jobs|
      assert_empty Kathikon.client.declare(queues: { mail: { backoff: :fixed } })
      assert_equal 0, Kathikon.client.jobs(task: Report, queue: :mail, states: :retryable).retry_all.done
      assert_match(/real response/, assert_raises(RuntimeError) { Kathikon.client.jobs.count }.message)
      assert_equal({ "task" => "report.managed", "queue" => "mail", "states" => ["retryable"] }, jobs.calls.last.last["where"])
    end
  end

  def test_find_takes_a_task_as_a_class_or_a_name
    Kathikon::Testing.node do
      job = Kathikon.client.enqueue(Kathikon::NewJob.new("report.managed", {}), unique: "shop-7")
      assert_equal([job.id] * 2, [Report, "report.managed"].map { |task| Kathikon.client.find(unique: "shop-7", task: task)&.fetch("id") })
      assert_nil Kathikon.client.find(unique: "shop-7", task: "other")
    end
  end

  def test_a_bulk_action_rejects_a_block_instead_of_ignoring_it
    Kathikon::Testing.recorded do |jobs|
      %i[cancel_all retry_all delete_all].each do |action|
        assert_raises(ArgumentError) { Kathikon.client.jobs(queue: :mail).public_send(action) { false } }
      end
      assert_raises(ArgumentError) { Kathikon.client.jobs(queue: :mail) { false } }
      assert_empty jobs.calls
    end
  end

  def test_a_duration_is_not_taken_for_a_count
    duration = Class.new { def is_a?(_) = true }.new # as ActiveSupport::Duration claims to be an Integer
    Kathikon::Testing.recorded { assert_raises(TypeError) { Kathikon.client.declare(queues: { mail: { keep_completed: duration } }) } }
  end
end
