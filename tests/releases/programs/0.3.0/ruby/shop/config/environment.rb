# frozen_string_literal: true

require "rails"
require "active_job/railtie"
require "kathikon"

# The smallest Rails application that uses the Active Job adapter.
class Shop < Rails::Application
  config.load_defaults Rails::VERSION::STRING.to_f
  config.root = File.expand_path("..", __dir__)
  config.eager_load = false
  config.secret_key_base = "x" * 32
  config.logger = Logger.new(nil)
  config.active_job.queue_adapter = :kathikon
end

Rails.application.initialize!
