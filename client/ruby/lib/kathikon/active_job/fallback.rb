# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # Decides whether an exception handler's changes to a job survive a rollback, such as a switch to another provider.
    # They must not if the handler could have learned how far `perform` got, because the next run would skip rolled-back work.
    class Fallback
      RAILS_VARIABLES = %i[@_halted_callback_hook_called].freeze
      WORD = /[[:alnum:]]+/

      # Records the job before `perform`.
      def initialize(job)
        @before = snapshot(job)
      end

      # Runs the block, which calls the exception handler. The handler's queries would see the uncommitted rows.
      def handle(job, error, &handler)
        @errors, thread = Endings.chain_of(error), Thread.current
        @is_independent = @before && @before == snapshot(job) && @errors.none? { |one| carries_data?(one) }
        on_query = ->(*, query) { @is_independent = false if Thread.current == thread && query[:name] != "SCHEMA" }
        ActiveSupport::Notifications.subscribed(on_query, "sql.active_record", &handler)
      end

      # Returns whether the handler has changed these fields without knowing the job's progress. A new word
      # can be copied from an exception's message, and a new number can be computed from any number in it.
      def independent?(before, after)
        return false unless @is_independent
        said = @errors.flat_map { |one| Endings.message_of(one).scrub.scan(WORD) }
        old, new = [before, after].map { |fields| JSON.generate(fields.values).scan(WORD).tally }
        added = new.keys.select { |word| new[word] > old.fetch(word, 0) }
        (added & said).empty? && !(added.any?(/\d/) && said.any?(/\d/))
      end

      private

      # Error trackers mark an exception with variables that start with two underscores.
      def carries_data?(error)
        error.respond_to?(:receiver) || error.instance_variables.grep_v(/\A@__/).any? { |name| error.instance_variable_get(name) }
      end

      # Returns a deep copy of the job's arguments and other instance variables, or nil if they cannot be copied.
      def snapshot(job)
        copy((job.instance_variables - RAILS_VARIABLES).to_h { |name| [name, job.instance_variable_get(name)] })
      rescue StandardError, SystemStackError
        nil
      end

      def copy(value)
        return value.to_a.map { |item| copy(item) } if value.is_a?(Array) || value.is_a?(Hash)
        defined?(::ActiveRecord::Base) && value.is_a?(::ActiveRecord::Base) ? copy(state_of(value)) : Marshal.dump(value)
      end

      # Returns a record's state without the caches that reading it fills.
      def state_of(record)
        variables = record.instance_variables.map { |name| record.instance_variable_get(name) }
        collections = record.instance_variable_get(:@association_cache).to_h.values.map(&:target).grep(Array)
        [record.attributes, variables.grep(Comparable), variables.grep(Array), collections.sum(&:size)]
      end
    end
  end
end
