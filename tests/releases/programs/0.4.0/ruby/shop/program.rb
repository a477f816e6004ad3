# frozen_string_literal: true

# A Rails application for what release 0.4.0 added to the Active Job adapter. It embeds its worker.
require "minitest"
require "rails"
require "active_job/railtie"
require "kathikon"
require "kathikon/testing"
require "kathikon/worker"

class Shop < Rails::Application
  config.load_defaults Rails::VERSION::STRING.to_f
  config.root = __dir__
  config.eager_load = false
  config.secret_key_base = "x" * 32
  config.logger = Logger.new(nil)
  config.active_job.queue_adapter = :kathikon
end

Rails.application.initialize!

class LedgerJob < ActiveJob::Base
  retry_on IOError, wait: 0

  def kathikon_options = { group: "account-#{arguments.first}", group_ordered: true, expires_in: 1.day }

  def perform(_account)
    booked = Kathikon.current.step("book") { executions }
    raise IOError if executions == 1
    [Kathikon.current.group, booked, executions]
  end
end

class ChargeJob < ActiveJob::Base
  def perform(amount) = amount * 2
end

class RevenueJob < ActiveJob::Base
  def perform = Kathikon.current.before.sum { |charge| BigDecimal(charge.result) }
end

class ActiveJobTest < Minitest::Test
  def client = Kathikon.client

  def test_retry_on_retries_the_same_job
    assert_equal ["account-7", 1, 2], client.result(id = LedgerJob.perform_later(7).provider_job_id)
    assert_equal ["completed", 1], [client.get(id)["state"], client.get(id)["errors"].size]
  end

  def test_batch
    batch = client.batch(then: RevenueJob.new) { %w[1.25 2.5].each { |amount| ChargeJob.perform_later(BigDecimal(amount)) } }
    assert_equal [2, "7.5"], [batch.wait["completed"], client.result(batch.callback_id)]
  end

  def test_job_options
    assert_equal %w[new duplicate], Array.new(2) { client.enqueue(ChargeJob.new(1), unique: "monthly", delay: 1.hour).outcome }
  end
end

Kathikon::Testing.node(timeout: 600) do
  Kathikon::Worker.new(queues: ["default"]).start { exit(false) unless Minitest.run }
end
