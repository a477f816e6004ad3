# frozen_string_literal: true

module Kathikon
  # Waits for Active Record transactions to commit. It joins them as a record does, because Rails has no
  # other commit callback before 7.2. Active Record passes it on from a savepoint to the outer transaction.
  class Commit
    # Stands in for a record in one connection's transaction.
    class Member
      def initialize(connection, attempt, &on_end)
        @connection, @attempt, @on_end = connection, attempt, on_end
        join
      end

      # Active Record also calls this method for a savepoint inside a transaction that is not joinable.
      def committed!(**) = Commit.open?(@connection, @attempt) ? join : @on_end.call(true)
      def rolledback!(**) = @on_end.call(false)
      def before_committed! = nil
      def trigger_transactional_callbacks? = false

      private

      def join = @connection.add_transaction_record(self)
    end
    private_constant :Member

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
    def initialize(connections, attempt, &on_end)
      @open, @on_end = connections.size, on_end
      connections.each { |connection| Member.new(connection, attempt) { |committed| finish(committed) if !committed || (@open -= 1).zero? } }
    end

    private

    def finish(committed)
      on_end, @on_end = @on_end, nil
      on_end&.call(committed)
    end
  end
end
