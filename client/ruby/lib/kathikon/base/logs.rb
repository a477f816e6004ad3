# frozen_string_literal: true

module Kathikon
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
