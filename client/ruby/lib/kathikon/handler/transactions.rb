# frozen_string_literal: true

require_relative "outcome"

module Kathikon
  # Defers an attempt's saves until its Active Record transactions commit. It joins them as a record does, because Rails has no
  # other commit callback before 7.2. Active Record passes that record on from a savepoint to the outer transaction.
  class Transactions
    Save = Struct.new(:transactions, :value, :is_unmarked)

    # Stands in for a record in one connection's transaction.
    class Member
      def initialize(connection, attempt, &on_end)
        @connection, @attempt, @on_end = connection, attempt, on_end
        join
      end

      # Active Record also calls this method for a savepoint inside a transaction that is not joinable.
      def committed!(**) = Transactions.open?(@connection, @attempt) ? join : @on_end.call(true)
      def rolledback!(**) = @on_end.call(false)
      def before_committed! = nil
      def trigger_transactional_callbacks? = false

      private

      def join = @connection.add_transaction_record(self)
    end
    private_constant :Save, :Member

    # Returns the calling thread's connections that are in a transaction.
    def self.connections(attempt)
      return [] unless defined?(::ActiveRecord::Base) && !::ActiveRecord.autoload?(:Base)
      handler = ::ActiveRecord::Base.connection_handler
      pools = handler.respond_to?(:each_connection_pool) ? handler.each_connection_pool : handler.connection_pool_list
      pools.filter_map(&:active_connection?).uniq.select { |connection| open?(connection, attempt) }
    end

    # Returns whether the connection is in a transaction. The transaction around a test never commits, so it
    # does not count. It is not joinable, and Rails shares it with a worker's threads by pinning the pool.
    def self.open?(connection, attempt)
      is_test = !attempt.token || %i[@lock_thread @pinned_connection].any? { |name| connection.pool.instance_variable_get(name) }
      is_test ? connection.current_transaction.joinable? : connection.transaction_open?
    end

    # Calls the block once: with true when all transactions have committed, or with false at the first rollback.
    def self.on_end(connections, attempt)
      left = connections.size
      connections.each do |connection|
        Member.new(connection, attempt) { |committed| yield committed if left.positive? && (left = committed ? left - 1 : 0).zero? }
      end
    end

    attr_reader :steps, :saves # the results by step name and the direct saves that wait for a commit, oldest first
    attr_accessor :undone_by_snooze # whether a Snooze has rolled back the latest direct save, which was unmarked

    # `locked` runs a block under the checkpoint's lock, which the caller of every other method holds.
    def initialize(attempt, locked)
      @attempt, @locked, @steps, @saves = attempt, locked, {}, []
    end

    # Yields after the calling thread's transactions commit, or at once if there are none or the work is `external`.
    # A rollback calls `on_rollback` instead.
    def save_step(name, result, external, on_rollback:)
      connections = external ? [] : Transactions.connections(@attempt)
      return yield if connections.empty?
      @steps[name] = result
      defer(connections, "step #{name.inspect}") do |committed|
        @steps.delete(name)
        committed ? yield : on_rollback.call
      end
    end

    # Works like `save_step`, but yields the whole checkpoint. The saves of one transaction share one write.
    def save(value, external, &write)
      connections = external ? [] : Transactions.connections(@attempt)
      @undone_by_snooze = false
      return yield(value).then { @saves.clear } if connections.empty?
      transactions = connections.map(&:current_transaction)
      unless @saves.last&.transactions == transactions
        @saves << (save = Save.new(transactions))
        defer(connections, "the checkpoint") { |committed| settle(save, committed, &write) }
      end
      @saves.last.value, @saves.last.is_unmarked = value, external.nil?
    end

    private

    # Writes or drops a save, unless a later save has replaced it. If the write fails, this attempt
    # still loads the value, so that it does not repeat the committed work.
    def settle(save, committed)
      index = @saves.index { |other| other.equal?(save) } or return
      @undone_by_snooze = save.is_unmarked && Endings.chain_of($!).any?(Snooze) unless committed
      return @saves.delete_at(index) unless committed
      @saves.shift(index)
      yield save.value
      @saves.shift
    end

    # Only logs an error, because it would fail a job whose work is committed, and skip the other commit callbacks.
    def defer(connections, what)
      Transactions.on_end(connections, @attempt) do |committed|
        @locked.call do
          yield committed
        rescue StandardError, Stopped => e
          Kathikon.log(:warn, "job #{@attempt.id}: #{what} was committed but not saved, so a retry may repeat its work: #{e.message}")
        end
      end
    end
  end
end
