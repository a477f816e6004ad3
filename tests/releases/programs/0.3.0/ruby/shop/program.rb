# frozen_string_literal: true

# A Rails application written for release 0.3.0. This file is its producer, and kathikon-ruby is its worker.
require "minitest"
require_relative "config/environment"
require "kathikon/testing"

class ActiveJobTest < Minitest::Test
  def client = Kathikon.client
  def charged = File.exist?("charged") ? File.readlines("charged", chomp: true) : []

  # Workers of other releases read these fields.
  def test_stored_job
    job = ChargeJob.set(wait_until: Time.utc(2999), priority: 10, queue: "idle").perform_later("later")
    stored = client.get(job.provider_job_id)
    assert_equal [job.job_id.delete("-"), "ChargeJob", "idle", "scheduled", 990], stored.values_at("id", "worker", "queue", "state", "priority")
    assert_equal ["ChargeJob", ["later"]], stored["args"].values_at("job_class", "arguments")
  end

  def test_arguments
    client.result(ChargeJob.perform_later("open", card: :visa).provider_job_id)
    assert_includes charged, "open :visa 1"
  end

  def test_retry_on
    ChargeJob.perform_later("busy")
    sleep 0.02 until charged.include?("busy nil 2")
    assert_equal ["busy nil 1", "busy nil 2"], charged.grep(/busy/)
  end

  def test_discard_on
    error = assert_raises(Kathikon::JobFailed) { client.result(ChargeJob.perform_later("closed").provider_job_id) }
    assert_match "the bank has closed", error.message
  end
end

Kathikon::Testing.node(timeout: 600) do
  worker = spawn("kathikon-ruby")
  passed = Minitest.run
  Process.kill(:TERM, worker)
  exit(Process.wait2(worker).last.success? && passed)
end
