# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # Keeps the type of a continuation's cursor, which Rails 8.1 leaves unconverted in the serialized job.
    #
    # If JSON would change the cursor, the unfinished step is stored under a separate key, with the cursor as a serialized
    # argument. A worker of release 0.9.0 ignores that key. It finds the step in the usual place if it could have saved the
    # cursor itself, and otherwise restarts the step, because it would misread a Date's text.
    module Cursor
      KEY = "kathikon_current"
      RAILS_CONVERTS = ActiveJob.version >= Gem::Version.new("8.2.a")

      class << self
        # Returns the serialized job with a cursor that can be stored, or unchanged if Rails rejects the cursor as an argument.
        def store(data)
          name, cursor = step_of(data, "current")
          return data if json?(cursor)
          text = json_of(cursor)
          continuation = text ? data["continuation"] : data["continuation"].except("current")
          cursor = JSON.parse(text).first if text # Jobs rely on getting its symbols back as strings, as from any backend of Rails 8.1.
          data.merge("continuation" => continuation.merge(KEY => [name, ActiveJob::Arguments.serialize([cursor]).first]))
        rescue ActiveJob::SerializationError
          data
        end

        # Returns the stored job with the cursor that Rails expects.
        def restore(data)
          name, argument = step_of(data, KEY)
          return data unless name
          data.merge("continuation" => data["continuation"].merge("current" => [name, RAILS_CONVERTS ? argument : deserialize(argument)]))
        rescue ActiveJob::DeserializationError => e
          Kathikon.log(:warn, "#{data["job_class"]} restarts its step #{name}, because its cursor cannot be loaded: #{e.message}")
          data
        end

        private

        # Returns the name and the cursor of the unfinished step under `key`, or nil.
        def step_of(data, key)
          step = data["continuation"][key] if data["continuation"].is_a?(Hash)
          step if step in [String, _]
        end

        # The cursor's hashes get indifferent access, because a job that was written for an earlier release reads their symbol
        # keys as strings.
        def deserialize(argument) = { cursor: ActiveJob::Arguments.deserialize([argument]).first }.with_indifferent_access[:cursor]

        # Returns whether a value needs no conversion. A circular value is left for Kathikon.to_json to reject.
        def json?(value, depth = 0)
          return true if depth > JSON_DEPTH_MAX
          case value
          when Array then value.all? { |item| json?(item, depth + 1) }
          when Hash then value.instance_of?(Hash) && value.all? { |key, item| key.is_a?(String) && json?(item, depth + 1) }
          else value in String | Integer | Float | true | false | nil
          end
        end

        # Returns the JSON of a list that holds the cursor, or nil if the cursor has no JSON form. Symbols have one.
        def json_of(cursor)
          Kathikon.to_json([cursor])
        rescue TypeError
          nil
        end
      end
    end
  end
end
