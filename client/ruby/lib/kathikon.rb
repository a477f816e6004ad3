# frozen_string_literal: true

require "logger"
require_relative "kathikon/attempt"
require_relative "kathikon/task"

# Jobs for a replicated queue, and workers that do them.
module Kathikon
  VERSION = "0.4.0.dev"

  class << self
    attr_writer :logger, :client

    # Where it writes what people should know. Warnings go to stderr, unless the program sets it.
    def logger = @logger ||= Logger.new($stderr, level: Logger::WARN, progname: "kathikon")

    # The client that the environment describes, for all tasks of the program.
    def client = @client ||= Client.new
  end
end

require_relative "kathikon/active_job" if defined?(ActiveJob)
