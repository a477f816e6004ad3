# frozen_string_literal: true

require_relative "results"
require_relative "transport"

module Kathikon
  # A job's checkpoint, as one attempt sees it. The checkpoint is loaded on first use, and is then cached.
  # Any number of threads may use it.
  class Checkpoint
    BYTES_MAX = 32_768 # the cluster's limit

    # Reads and writes a job's checkpoint in the cluster.
    class Store
      def initialize(attempt, transport)
        @attempt, @transport, @number = attempt, transport, 0
      end

      def read = Kathikon.payload(request("GET"), "checkpoint")

      # The numbers of an attempt's saves must rise. They come from the clock, so that they also rise
      # between a worker and the job's process.
      def write(value)
        @number = [@number + 1, Process.clock_gettime(Process::CLOCK_MONOTONIC, :microsecond)].max
        request("PUT", { token: @attempt.token, number: @number, checkpoint: value }.compact)
      end

      private

      def request(method, body = nil)
        @transport.call(method, "/v1/jobs/#{@attempt.id}/checkpoint", body)
      rescue Conflict, NotFound => e
        if e.is_a?(NotFound) && !e.message.include?("no job has that id")
          raise Invalid.new("this node does not support checkpoints; #{UPGRADE_ADVICE}", type: "version", status: e.status)
        end
        @attempt.stop("lost")
        @attempt.check
      end
    end

    def initialize(attempt, store)
      @attempt, @store, @lock, @names = attempt, store, Mutex.new, {}
    end

    def load = @lock.synchronize { copy(current) }
    def save(value) = uninterrupted { write(round_trip(value, "the checkpoint")) }

    # Discards the cache, because another process may have saved.
    def forget = @lock.synchronize { @loaded = false }

    # Implements Attempt#step. The block runs without the lock, so steps can be nested or concurrent.
    def step(name)
      raise TypeError, "a step's name must be a String or a Symbol, not #{name.inspect}" unless name.is_a?(String) || name.is_a?(Symbol)
      reserve(name = round_trip(name, "the step's name"))
      begin
        @lock.synchronize { return copy(steps[name]) if steps.key?(name) }
        @attempt.check if ["lost", "time limit"].include?(@attempt.stop_reason) # another attempt may be running this step
        result = round_trip(yield, "the result of step #{name.inspect}")
        uninterrupted { write_steps({ **steps, name => result }) }
        copy(result)
      rescue Exception
        @lock.synchronize { @names.delete(name) } # the handler may try the step again
        raise
      end
    end

    private

    # Runs a save with the lock held. A job's process is stopped only after the save, because the
    # worker would otherwise end the lease first, and the next attempt would repeat the work.
    def uninterrupted(&save) = Thread.handle_interrupt(Stopped => :never) { @lock.synchronize(&save) }

    def reserve(name)
      @lock.synchronize do
        raise ArgumentError, "step #{name.inspect} is used twice in this attempt; give each step its own name" if @names[name]
        @names[name] = true
      end
    end

    def current
      @value, @loaded = @store.read, true unless @loaded
      @value
    end

    def steps
      return current || {} if current.nil? || current.is_a?(Hash)
      raise TypeError, "the job's checkpoint is not a JSON object, so it holds no steps; use either step or save_checkpoint in a job"
    end

    # Saves the steps. If the cluster is full, keeps them for the next save, so that the job can finish.
    def write_steps(value)
      write(value)
    rescue Full => e
      Kathikon.log(:warn, "job #{@attempt.id}: the cluster is too full to save a step, so a retry may repeat the step: #{e.message}") unless @warned
      @value, @loaded, @warned = value, true, true
    end

    def write(value)
      size = Kathikon.to_json(value).bytesize
      if size > BYTES_MAX
        raise Invalid.new("the checkpoint has #{size} bytes; the limit is #{BYTES_MAX}. Store large data elsewhere, and save a reference to it",
                          type: "too_large", field: "checkpoint")
      end
      @loaded = false # a save that fails may still have taken effect
      @store.write(value)
      @value, @loaded = value, true
      nil
    end

    def round_trip(value, what)
      JSON.parse(Kathikon.to_json([value])).first
    rescue TypeError => e
      raise TypeError, "#{what} is #{e.message}"
    end

    def copy(value) = Marshal.load(Marshal.dump(value))
  end
end
