# frozen_string_literal: true

# A program for the API that release 0.7.0 added. It uses only the documented API, and must pass with every later package and node.
require "minitest"
require "kathikon/testing"
require "kathikon/worker"

class Note
  include Kathikon::Task
  task "note", max_attempts: 1

  def perform(number:) = number
end

class ProgramTest < Minitest::Test
  def test_jobs_and_batches_as_json
    job, batch = Note.enqueue(number: 7), Kathikon.client.batch
    assert_equal({ "id" => job.id, "state" => "available", "outcome" => "new" }, job.as_json)
    assert_equal({ "id" => batch.id, "callback_id" => nil }, JSON.parse(batch.to_json))
  end

  def test_a_bulk_action_is_recorded_once_per_state
    Kathikon::Testing.recorded do |jobs|
      Kathikon.client.jobs(tag: "a").cancel_all
      Kathikon.client.jobs(tag: "a", states: %w[available retryable]).cancel_all
      Kathikon.client.jobs(tag: "a", states: %w[executing available]).delete_all
      states = %w[scheduled retryable available executing scheduled retryable available retryable available]
      cancels = states.map { |state| ["POST", "/v1/jobs/cancel", { "where" => { "tag" => "a", "state" => state }, "request" => true }] }
      deletes = %w[available executing].map { |state| ["POST", "/v1/jobs/delete", { "where" => { "tag" => "a", "state" => state } }] }
      assert_equal cancels + deletes, jobs.calls
    end
  end

  def test_a_mistyped_argument_fails_without_the_deploy_wait
    ENV["KATHIKON_DEPLOY_WAIT_MS"] = "0"
    Kathikon::Worker.new.start { assert_raises(Kathikon::JobFailed) { Note.enqueue(typo: 7).result } }
  end
end

Kathikon.logger.level = :fatal
Kathikon::Testing.node(timeout: 600) { exit(false) unless Minitest.run }
