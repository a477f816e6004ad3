# frozen_string_literal: true

require "logger"
require "rails"
require "active_record/railtie"
require "action_mailer/railtie"
require "active_job/railtie"
require "kathikon"

# The application that `rails new` generates, reduced to what this test needs.
class Shop < Rails::Application
  config.load_defaults Rails::VERSION::STRING.to_f
  config.root = File.expand_path("..", __dir__)
  config.eager_load = false
  config.cache_classes = false
  config.secret_key_base = "x" * 32
  config.logger = Logger.new($stderr)
  config.log_level = :fatal
  config.i18n.available_locales = %i[en fr]
  config.active_job.queue_adapter = :kathikon
  config.active_job.queue_name_prefix = "shop"
  config.action_mailer.delivery_method = :file
  config.action_mailer.file_settings = { location: "#{config.root}/outbox" }
end
