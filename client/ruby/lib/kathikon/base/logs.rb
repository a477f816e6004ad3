# frozen_string_literal: true

require "logger"
require_relative "process_local"

module Kathikon
  class << self
    attr_writer :logger

    # Returns the library's logger. The default logger writes warnings and errors to stderr.
    def logger = @logger ||= Logger.new($stderr, level: Logger::WARN, progname: "kathikon")

    # Writes to the logger. A broken logger must not affect jobs, so its exceptions are ignored.
    def log(level, text)
      logger.public_send(level, text)
    rescue StandardError, ScriptError, SystemExit, SystemStackError
      nil
    end
  end

  # Rate-limits repeated warnings.
  class Warnings
    TOPICS_MAX = 1000

    # Logs a warning unless this process has logged it before. Returns nil.
    def self.once(text) = ONCE.log(text, Float::MAX, text).then { nil }

    def initialize
      @lock, @logged_at = Mutex.new, {}
    end

    # Logs a warning at most once in `seconds` for each `topic`. Returns whether it did.
    def log(topic, seconds, text)
      @lock.synchronize do
        return false if Kathikon.now < @logged_at.fetch(topic, -Float::INFINITY) + seconds
        @logged_at.clear if @logged_at.size >= TOPICS_MAX
        @logged_at[topic] = Kathikon.now
      end
      Kathikon.log(:warn, text)
      true
    end

    ONCE = new
  end
end
