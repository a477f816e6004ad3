# frozen_string_literal: true

module Kathikon
  # Bounds the connections with which a process waits for jobs and batches. A limited number of waits use a long
  # poll, and the others take turns at short requests, so that no wait depends on the end of another. Each
  # connection is a Mutex, which Ruby also frees in a fork. Durations are in seconds. Internal to the package.
  module Waits
    LONG_POLLS, SHORT_POLLS = [64, 8].map { |count| Array.new(count) { Mutex.new }.freeze }
    HOLD = 5.0 # the long-poll time; a hung node delays a call by at most this plus 4 s
    PAUSE = 0.1 # the first pause between short requests; later pauses grow with the wait's age, up to HOLD

    class << self
      # Returns a job's or batch's record once the block accepts it, or its current record at the time `limit`.
      def poll(transport, path, limit)
        began = Kathikon.now
        loop do
          found, is_short = long_poll(transport, path, limit) || [short_poll(transport, path), true]
          return found if yield(found) || Kathikon.now >= limit
          sleep([((Kathikon.now - began) / 2).clamp(PAUSE, HOLD), limit - Kathikon.now].min.clamp(0..)) if is_short
        end
      end

      # Returns the current record. The time in line counts toward the client's timeout, so that an outage ends all waits soon.
      def short_poll(transport, path)
        began, timeout = Kathikon.now, transport.settings.timeout
        SHORT_POLLS.sample.synchronize { transport.call("GET", path, timeout: [timeout - (Kathikon.now - began), timeout / 10].max) }
      end

      private

      # Returns the record in an Array, or nil if all long polls are in use.
      def long_poll(transport, path, limit)
        [transport.call("GET", path, wait: (limit - Kathikon.now).clamp(0.0, HOLD))] if LONG_POLLS.any?(&:try_lock)
      ensure
        LONG_POLLS.find(&:owned?)&.unlock
      end
    end
  end
end
