# frozen_string_literal: true

require_relative "../base/logs"
require_relative "../base/retries"
require_relative "transactions"

module Kathikon
  # A job's checkpoint, as one attempt sees it. The checkpoint is loaded on first use, and is then cached.
  # Any number of threads may use it.
  class Checkpoint
    BYTES_MAX = 32_768 # the cluster's limit
    STATE = "kathikon_active_job" # the key under which an Active Job's state is stored next to its steps
    WARNINGS = Warnings.new
    private_constant :STATE, :WARNINGS

    # Holds the checkpoint of a job that runs without a cluster.
    class MemoryStore
      attr_reader :read

      def write(value) = @read = value
    end

    # Reads and writes a job's checkpoint in the cluster.
    class Store
      def initialize(attempt)
        @attempt, @number = attempt, 0
      end

      def read = Kathikon.payload(@attempt.request("GET", "checkpoint"), "checkpoint")

      # The numbers of an attempt's saves must rise. They come from the clock, so that they also rise
      # between a worker and the job's process. A save is retried like an outcome: until the cluster
      # responds, or the worker gives up the job.
      def write(value)
        @number = [@number + 1, Process.clock_gettime(Process::CLOCK_MONOTONIC, :microsecond)].max
        body = { token: @attempt.token, number: @number, checkpoint: value }.compact
        Retries.with_backoff(method(:check_failure)) { @attempt.request("PUT", "checkpoint", body) }
      end

      private

      def check_failure(error)
        raise error if !error.is_a?(Error) || error.is_a?(Full) || !Retries.resend?(error)
        @attempt.check if @attempt.shutting_down? || @attempt.pending_stop == "time limit"
        WARNINGS.log(:save, 5, "job #{@attempt.id}: cannot save the checkpoint yet: #{error.message}")
      end
    end

    def initialize(attempt, store)
      @attempt, @store, @lock, @names = attempt, store, Mutex.new, {}
    end

    def undone_by_snooze = @transactions&.undone_by_snooze
    def load = @lock.synchronize { Kathikon.copy(newest) }

    # Lets another call of the handler use the same step names.
    def begin_call = @lock.synchronize { @names.clear.tap { @transactions&.undone_by_snooze = false } }

    # Implements Attempt#save_checkpoint.
    def save(value, external: nil)
      uninterrupted do
        check_size(pack(value = round_trip(value, "the checkpoint"), @state))
        transactions.save(value, external) { |newest| write(newest) }
        nil
      end
    end

    # Returns the Hash that the Active Job adapter has saved, or nil. The handler neither sees nor overwrites it.
    def state = @lock.synchronize { current.then { @state } }

    def save_state(state) = uninterrupted { write(newest, state) }

    # Sets the checkpoint of a job that has not saved any.
    def inherit(value) = @lock.synchronize { @inherited, @loaded = value, false }

    # Discards the cache, because another process may have saved.
    def forget = @lock.synchronize { @loaded = false }

    # Implements Kathikon.step. The block runs without the lock, so steps can be nested or concurrent.
    def step(name, external: false, &block)
      raise TypeError, "a step's name must be a String or a Symbol, not #{name.inspect}" unless name.is_a?(String) || name.is_a?(Symbol)
      reserve(name = round_trip(name, "the step's name"))
      begin
        @lock.synchronize { [steps, transactions.steps].each { |done| return Kathikon.copy(done[name]) if done.key?(name) } }
        value, is_cut_short = @attempt.guard_step(name, &block)
        is_cut_short ? unsaved(value) : finish_step(name, value, external)
      rescue Exception
        @lock.synchronize { @names.delete(name) } # the handler may try the step again
        raise
      end
    end

    private

    def transactions = @transactions ||= Transactions.new(@attempt, method(:uninterrupted)) # most jobs save nothing
    def newest = transactions.saves.empty? ? current : transactions.saves.last.value

    # Returns the result of a step that will run again, which therefore need not be JSON.
    def unsaved(value)
      round_trip(value, "the result")
    rescue TypeError
      value
    end

    # Saves a step's result, at once or after the open transactions commit. Returns the result as a later attempt will see it.
    def finish_step(name, value, external)
      uninterrupted do
        result = round_trip(value, "the result of step #{name.inspect}")
        check_size(pack({ **steps, **transactions.steps, name => result }, @state))
        transactions.save_step(name, result, external, on_rollback: -> { @names.delete(name) }) { write_steps({ **steps, name => result }) }
        Kathikon.copy(result)
      end
    rescue TypeError, Invalid
      @attempt.note_unsavable_step
      raise
    end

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
      (@value, @state), @loaded = unpack(@store.read), true unless @loaded
      @value
    end

    # Returns the stored form of a checkpoint, in which the steps are at the top level.
    def pack(value, state)
      return value unless state
      value.is_a?(Hash) ? { **value, STATE => state } : { STATE => { **state, "checkpoint" => value } }
    end

    def unpack(stored)
      return [@inherited, nil] if stored.nil?
      return [stored, nil] unless stored.is_a?(Hash) && stored[STATE].is_a?(Hash)
      [stored[STATE].fetch("checkpoint") { stored.except(STATE) }, stored[STATE].except("checkpoint")]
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

    def check_size(value)
      size = Kathikon.to_json(value).bytesize
      return if size <= BYTES_MAX
      raise Invalid.new("the checkpoint has #{size} bytes; the limit is #{BYTES_MAX}. Store large data elsewhere, and save a reference to it",
                        type: "too_large", field: "checkpoint")
    end

    def write(value, state = @state)
      check_size(stored = pack(value, state))
      @loaded = false # a save that fails may still have taken effect
      @store.write(stored)
      @value, @state, @loaded = value, state, true
    end

    def round_trip(value, what)
      JSON.parse(Kathikon.to_json([value])).first
    rescue TypeError => e
      raise TypeError, "#{what} is #{e.message}"
    end
  end
end
