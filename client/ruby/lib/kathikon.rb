# frozen_string_literal: true

require_relative "kathikon/producer/task"

# Client and worker library for Kathikon, a replicated job queue.
module Kathikon
  VERSION = "0.12.0.dev"

  class << self
    attr_writer :client

    # Returns the client that all tasks share. By default it is configured from the environment.
    def client = @client ||= Client.new
  end
end

require_relative "kathikon/active_job" if defined?(ActiveJob)
