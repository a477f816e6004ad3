# frozen_string_literal: true

require_relative "transport"

module Kathikon
  # Coalesces the enqueues of one client's concurrent callers into shared requests. It has no thread
  # and no timer. While few requests are in flight, a caller sends at once. Otherwise it waits, and the
  # next caller that may send takes all waiting jobs along. All durations are in seconds.
  class Coalescer
    IN_FLIGHT = 2 # requests
    # A caller waits at most HOLD for each request in flight, and WAIT_MAX in total. So a hung request delays
    # no other job, and a stalled cluster gets new connections ever more slowly.
    HOLD, WAIT_MAX = 0.001, 0.05
    ROWS_MAX, BYTES_MAX = 256, 1 << 20 # per request
    ROW_BYTES = 1 << 16 # a larger job is sent alone

    # One caller's job. `state` is :waiting, :sending or :done. `outcome` is the node's row or the
    # shared request's error. It stays nil if the job must be sent again, alone.
    class Call
      attr_reader :text, :since
      attr_accessor :state, :outcome

      def initialize(text)
        @text, @since, @state = text, Kathikon.now, :waiting
      end

      def changed = @changed ||= ConditionVariable.new # most callers never wait
    end

    def initialize(transport)
      @transport, @lock = transport, Mutex.new
      reset
    end

    # Enqueues the job with the given JSON text. Returns or raises what a request for that job alone would.
    def enqueue(text, timeout)
      return post(text, timeout) if timeout != @transport.settings.timeout || text.bytesize > ROW_BYTES
      share(call = Call.new(text), timeout)
      outcome = call.outcome
      raise outcome.class, outcome.message if outcome.is_a?(Error) # each caller needs its own exception
      return resend(call, timeout) if outcome.nil? || Transport::RETRIED.include?(outcome["status"])
      outcome["status"] ? raise(Kathikon.error_for(outcome["status"], outcome)) : outcome
    end

    private

    def reset
      @waiting, @sending, @process = [], {}.compare_by_identity, Kathikon.process_key
    end

    def post(text, timeout) = @transport.call("POST", "/v1/jobs", text, timeout: timeout)

    # Returns when this caller or another has sent the job.
    def share(call, timeout)
      calls = @lock.synchronize { wait_for_turn(call, timeout) } or return
      calls.one? ? call.outcome = post(call.text, timeout) : post_shared(calls, timeout)
    ensure
      @lock.synchronize { leave(call) } unless call.state == :done
    end

    # Returns the calls to send, or nil if another caller has dealt with this one.
    def wait_for_turn(call, timeout)
      return @sending[call] = [call] if @sending.empty? && @waiting.empty?
      reset unless @process == Kathikon.process_key # a fork has none of its parent's callers
      @waiting << call
      until call.state == :done
        waited, hold = Kathikon.now - call.since, [HOLD * @sending.size, WAIT_MAX].min
        return take(call) if call.state == :waiting && (@sending.size < IN_FLIGHT || waited >= hold)
        return if waited >= WAIT_MAX + (2 * timeout) # the sender is stuck, for example in an abandoned fiber
        call.changed.wait(@lock, (call.state == :waiting ? hold : WAIT_MAX + (2 * timeout)) - waited)
      end
    end

    def take(sender)
      @waiting.delete(sender)
      calls, bytes = [sender], sender.text.bytesize
      calls << @waiting.shift while @waiting.any? && calls.size < ROWS_MAX && (bytes += @waiting.first.text.bytesize) <= BYTES_MAX
      @sending[sender] = calls.each { |call| call.state = :sending }
      @waiting.first&.changed&.signal if @sending.size < IN_FLIGHT
      calls
    end

    # Wakes the callers that depend on this one. It also runs if a timeout or Thread#kill interrupts the caller.
    def leave(call)
      @waiting.delete(call) if call.state == :waiting
      call.state = :done
      calls = @sending.delete(call)
      @waiting.first&.changed&.signal
      return if calls.nil? || calls.size == 1 # no other job was sent
      calls.each do |sent|
        sent.state = :done
        sent.changed.signal
      end
    end

    # A retry leaves out the jobs whose callers have given up, so that they are not stored much later.
    def post_shared(calls, timeout)
      rows = @transport.call_bulk("/v1/jobs/enqueue", timeout: timeout) { (calls = calls.reject { |call| call.state == :done }).map(&:text) }
      calls.zip(rows) { |call, row| call.outcome = row }
    rescue Error => e
      calls.each { |call| call.outcome = e } if e.instance_of?(Unavailable) || e.is_a?(OutcomeUnknown)
    end

    # Sends a job alone in the time that its caller has left.
    def resend(call, timeout)
      post(call.text, [call.since + timeout - Kathikon.now, 0.0].max)
    rescue Unavailable => e
      raise if e.is_a?(Full) || call.outcome&.fetch("status") == 503
      raise OutcomeUnknown, e.message # the shared request may have stored the job
    end
  end
end
