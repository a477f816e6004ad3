# frozen_string_literal: true

# A Rails application, so that the worker command runs each job inside the reloader.
require "rails"
require "active_job/railtie"
require "active_record/railtie"
require_relative "jobs"

class Shop < Rails::Application
  config.root = Dir.pwd
  config.eager_load = false
  config.cache_classes = true
  config.logger = Logger.new(nil)
  config.secret_key_base = "test"
  config.active_job.queue_adapter = :kathikon
end
ENV["DATABASE_URL"] = "sqlite3:app.db?pool=100"
Shop.initialize!

# Calls `perform_later` for the driver, and returns the job's id.
class PerformLater
  include Kathikon::Task
  task "perform_later"

  def perform(job:, queue:, arguments:) = job.constantize.set(queue: queue).perform_later(arguments).provider_job_id
end
