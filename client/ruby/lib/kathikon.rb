# frozen_string_literal: true

require "logger"
require_relative "kathikon/handler/attempt"
require_relative "kathikon/producer/task"

# Client and worker library for Kathikon, a replicated job queue.
module Kathikon
  VERSION = "0.11.0.dev"

  class << self
    attr_writer :logger, :client

    # Returns the library's logger. The default logger writes warnings and errors to stderr.
    def logger = @logger ||= Logger.new($stderr, level: Logger::WARN, progname: "kathikon")

    # Writes to the logger. A broken logger must not affect jobs, so its exceptions are ignored.
    def log(level, text)
      logger.public_send(level, text)
    rescue StandardError, ScriptError, SystemExit, SystemStackError
      nil
    end

    # Returns the client that all tasks share. By default it is configured from the environment.
    def client = @client ||= Client.new
  end
end

require_relative "kathikon/active_job" if defined?(ActiveJob)
