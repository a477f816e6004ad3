# frozen_string_literal: true

require_relative "../base/text"

module Kathikon
  # The settings of a worker's sessions. Internal to the package.
  module Session
    TTL_MS, TTL_RANGE = 60_000, 2000..86_400_000 # the cluster's default and limits
    DEPLOY_WAIT_MS, DEPLOY_WAIT_RANGE = 600_000, 0..86_400_000

    @lock = Mutex.new

    # Returns the lifetime of a session. Raises ArgumentError if KATHIKON_SESSION_TTL_MS is invalid.
    def self.ttl_ms = milliseconds("KATHIKON_SESSION_TTL_MS", TTL_MS, TTL_RANGE)

    # Returns the seconds for which a worker snoozes the jobs that it cannot run, before it fails them. Raises
    # ArgumentError if KATHIKON_DEPLOY_WAIT_MS is invalid.
    def self.deploy_wait = milliseconds("KATHIKON_DEPLOY_WAIT_MS", DEPLOY_WAIT_MS, DEPLOY_WAIT_RANGE) / 1000.0

    private_class_method def self.milliseconds(name, default, range)
      text = Text.variable(name) or return default
      return text.to_i if text.match?(/\A\d+\z/) && range.cover?(text.to_i)
      raise ArgumentError, "#{name} must be a number of milliseconds from #{range.min} to #{range.max}, not #{text.inspect}"
    end

    # Returns the header that identifies this process, because containers can share a host name and a pid.
    def self.process_header
      @lock.synchronize do
        @pid, @id = Process.pid, format("%016x", Random.new.rand(1...(2**64))) unless @pid == Process.pid
        { "Kathikon-Process" => @id }
      end
    end
  end
end
