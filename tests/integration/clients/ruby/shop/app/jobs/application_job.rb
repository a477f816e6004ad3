# frozen_string_literal: true

# The base class that `rails new` generates.
class ApplicationJob < ActiveJob::Base; end
