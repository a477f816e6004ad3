# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # Compares and merges versions of a serialized job.
    module Changes
      # Fields that may change without changing what the job does. Tracing libraries add more, whose
      # names start with an underscore.
      BOOKKEEPING = [*Payload::PER_RUN.keys, *Payload::COUNTERS, "resumptions", "locale", "timezone"].freeze
      PLACEMENT = %w[queue_name priority].freeze
      MISSING = Object.new.freeze
      private_constant :MISSING

      class << self
        # Returns the names of the fields that differ, apart from bookkeeping.
        def between(before, after)
          ((before.keys | after.keys) - BOOKKEEPING).reject { |name| name.start_with?("_") || same?(before[name], after[name]) }
        end

        # Returns the changed fields that can record progress.
        def progress(before, after) = between(before, after) - PLACEMENT

        # Returns whether the job has changed its arguments or its own state. Rails' continuation state does not count.
        def own?(before, after) = (progress(before, after) - ["continuation"]).any?

        # Returns the job without the progress that `perform` made between `started` and `failed`. The exception
        # handler's changes between `failed` and `handled` stay, unless the handler changed a value that `perform` had changed.
        def roll_back(started, failed, handled)
          names = progress(failed, handled)
          kept = catch(:conflict) { started.except(*names).merge(merge(*[started, failed, handled].map { |data| data.slice(*names) })) }
          (kept || started).merge(handled.slice(*BOOKKEEPING, *PLACEMENT))
        end

        private

        # Returns the three-way merge of one value, or throws :conflict.
        def merge(*versions)
          started, failed, handled = versions
          return started if same?(failed, handled)
          return handled if same?(started, failed)
          return versions.transpose.map { |items| merge(*items) } if versions.all?(Array) && versions.uniq(&:size).one?
          throw :conflict unless versions.all?(Hash)
          merged = (started.keys | handled.keys).to_h { |key| [key, merge(*versions.map { |hash| hash.fetch(key, MISSING) })] }
          merged.reject { |_, value| MISSING.equal?(value) }
        end

        def same?(one, other) = one == other || without_zones(one) == without_zones(other)

        # Replaces serialized times with instants, because Rails 6.1 serializes them again in another time zone.
        def without_zones(value)
          return value.map { |item| without_zones(item) } if value.is_a?(Array)
          return value unless value.is_a?(Hash)
          return Time.parse(value["value"]) if value["_aj_serialized"] == "ActiveJob::Serializers::TimeWithZoneSerializer"
          value.transform_values { |item| without_zones(item) }
        end
      end
    end
  end
end
