# frozen_string_literal: true

require_relative "../base/logs"
require_relative "../transport/transport"
require_relative "../worker/reporter"
require_relative "results"
require_relative "transactions"

module Kathikon
  # A job's checkpoint, as one attempt sees it. The checkpoint is loaded on first use, and is then cached.
  # Any number of threads may use it.
  class Checkpoint
    BYTES_MAX = 32_768 # the cluster's limit
    STATE = "kathikon_active_job" # the key under which an Active Job's state is stored next to its steps
    WARNINGS = Warnings.new
    PendingSave = Struct.new(:transactions, :value, :is_unmarked)
    private_constant :STATE, :WARNINGS, :PendingSave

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

      def read = Kathikon.payload(request("GET"), "checkpoint")

      # The numbers of an attempt's saves must rise. They come from the clock, so that they also rise
      # between a worker and the job's process.
      def write(value)
        @number = [@number + 1, Process.clock_gettime(Process::CLOCK_MONOTONIC, :microsecond)].max
        put({ token: @attempt.token, number: @number, checkpoint: value }.compact)
      end

      private

      # Retries like an outcome: until the cluster responds, or the worker gives up the job.
      def put(body, pause = Reporter::PAUSE)
        request("PUT", body)
      rescue Error => e
        raise if e.is_a?(Full) || !Kathikon.resend?(e)
        @attempt.check if @attempt.shutting_down? || @attempt.pending_stop == "time limit"
        WARNINGS.log(:save, 5, "job #{@attempt.id}: cannot save the checkpoint yet: #{e.message}")
        sleep(pause)
        pause = [2 * pause, Reporter::PAUSE_MAX].min
        retry
      end

      def request(method, body = nil)
        @attempt.client.transport.call(method, "/v1/jobs/#{@attempt.id}/checkpoint", body)
      rescue Conflict, NotFound => e
        raise if e.is_a?(NotFound) && !e.message.include?("no job has that id")
        @attempt.stop("lost")
        @attempt.check
      end
    end

    attr_reader :undone_by_snooze # whether a Snooze has rolled back the latest save, which was unmarked

    def initialize(attempt, store)
      @attempt, @store, @lock, @names = attempt, store, Mutex.new, {}
      @uncommitted = {} # the results of finished steps that wait for a commit
      @pending = [] # the direct saves that wait for a commit, oldest first
    end

    def load = @lock.synchronize { Kathikon.copy(newest) }

    # Lets another call of the handler use the same step names.
    def begin_call = @lock.synchronize { @names, @undone_by_snooze = {}, false }

    # Implements Attempt#save_checkpoint.
    def save(value, external: nil)
      uninterrupted do
        value, connections, @undone_by_snooze = round_trip(value, "the checkpoint"), open_connections(external), false
        next save_after_commit(value, connections, external.nil?) if connections.any?
        write(value)
        @pending.clear
        nil
      end
    end

    # Returns the Hash that the Active Job adapter has saved, or nil. The handler neither sees nor overwrites it.
    def state = @lock.synchronize { current.then { @state } }

    def save_state(state, value) = uninterrupted { write(value, state) }

    # Sets the checkpoint of a job that has not saved any.
    def inherit(value) = @lock.synchronize { @inherited, @loaded = value, false }

    # Discards the cache, because another process may have saved.
    def forget = @lock.synchronize { @loaded = false }

    # Implements Kathikon.step. The block runs without the lock, so steps can be nested or concurrent.
    def step(name, external: false, &block)
      raise TypeError, "a step's name must be a String or a Symbol, not #{name.inspect}" unless name.is_a?(String) || name.is_a?(Symbol)
      reserve(name = round_trip(name, "the step's name"))
      begin
        @lock.synchronize { [steps, @uncommitted].each { |done| return Kathikon.copy(done[name]) if done.key?(name) } }
        value, is_cut_short = @attempt.guard_step(name, &block)
        is_cut_short ? unsaved(value) : finish_step(name, value, external)
      rescue Exception
        @lock.synchronize { @names.delete(name) } # the handler may try the step again
        raise
      end
    end

    private

    def newest = @pending.empty? ? current : @pending.last.value
    def open_connections(external) = external ? [] : Commit.connections(@attempt)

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
        connections = open_connections(external)
        check_size(pack({ **steps, **@uncommitted, name => result }, @state))
        if connections.empty?
          write_steps({ **steps, name => result })
        else
          @uncommitted[name] = result
          Commit.new(connections, @attempt) { |committed| settle(name, committed) }
        end
        Kathikon.copy(result)
      end
    rescue TypeError, Invalid
      @attempt.note_unsavable_step
      raise
    end

    def save_after_commit(value, connections, is_unmarked)
      check_size(pack(value, @state))
      transactions = connections.map(&:current_transaction)
      unless @pending.last&.transactions == transactions
        @pending << (pending = PendingSave.new(transactions))
        Commit.new(connections, @attempt) { |committed| settle_save(pending, committed) }
      end
      @pending.last.value, @pending.last.is_unmarked = value, is_unmarked
      nil
    end

    # Writes or drops a pending save, unless a later save has replaced it. If the write fails, this attempt
    # still loads the value, so that it does not repeat the committed work.
    def settle_save(pending, committed)
      after_transaction("the checkpoint") do
        index = @pending.index { |other| other.equal?(pending) } or next
        @undone_by_snooze = pending.is_unmarked && Endings.chain_of($!).any?(Snooze) unless committed
        next @pending.delete_at(index) unless committed
        @pending.shift(index)
        write(pending.value)
        @pending.shift
      end
    end

    # Saves a committed step, or frees the name of a step that was rolled back.
    def settle(name, committed)
      after_transaction("step #{name.inspect}") do
        result = @uncommitted.delete(name)
        committed ? write_steps({ **steps, name => result }) : @names.delete(name)
      end
    end

    # Only logs an error, because it would fail a job whose work is committed, and skip the other commit callbacks.
    def after_transaction(what)
      uninterrupted do
        yield
      rescue StandardError, Stopped => e
        Kathikon.log(:warn, "job #{@attempt.id}: #{what} was committed but not saved, so a retry may repeat its work: #{e.message}")
      end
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
      nil
    end

    def round_trip(value, what)
      JSON.parse(Kathikon.to_json([value])).first
    rescue TypeError => e
      raise TypeError, "#{what} is #{e.message}"
    end
  end
end
