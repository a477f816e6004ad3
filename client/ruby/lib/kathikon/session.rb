# frozen_string_literal: true

module Kathikon
  # The settings with which a worker opens its sessions. Internal to the package.
  module Session
    TTL_MS, TTL_RANGE = 60_000, 2000..86_400_000 # the cluster's default and limits

    @lock = Mutex.new

    # Returns the lifetime of a session. Raises ArgumentError if KATHIKON_SESSION_TTL_MS is invalid.
    def self.ttl_ms
      text = ENV.fetch("KATHIKON_SESSION_TTL_MS", "")
      return TTL_MS if text.empty?
      return text.to_i if text.match?(/\A\d+\z/) && TTL_RANGE.cover?(text.to_i)
      raise ArgumentError, "KATHIKON_SESSION_TTL_MS must be a number of milliseconds from #{TTL_RANGE.min} to #{TTL_RANGE.max}, not #{text.inspect}"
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
