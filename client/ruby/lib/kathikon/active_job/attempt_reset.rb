# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # Keeps a job's counters right when a snooze gives the job its attempts back.
    #
    # The counters count from the attempt in the job's saved state. That state is saved before the snooze, which
    # a crash or an older cluster can keep from resetting the attempts. The field "attempt" has the expected
    # attempt, which is all that a worker of release 0.5.0 reads. The field "reset" lets a newer worker verify it.
    module AttemptReset
      LEVEL = 6 # the first feature level at which a snooze can reset the attempts

      class << self
        # Returns the state's fields for a reset, or an empty Hash if a reset is needless or impossible.
        def fields(attempt)
          return {} if attempt.attempt == 1
          level = level_of(attempt.client)
          return {} if level && level < LEVEL
          { "attempt" => level ? 1 : attempt.attempt, "reset" => [attempt.attempt, failures(attempt)] }
        end

        # Returns the attempt from which the saved counters count. Without a reset, each failure has added one attempt.
        def first_attempt(attempt, state)
          saved_attempt, saved_failures = state["reset"]
          return 1 if saved_attempt && attempt.attempt < saved_attempt
          count = (saved_failures && failures(attempt)) or return state["attempt"]
          count - saved_failures == attempt.attempt - saved_attempt ? saved_attempt : 1
        end

        private

        # Returns the cluster's feature level, or nil if the worker may not read it.
        def level_of(client)
          client.request("GET", "/v1/cluster")["level"]
        rescue Error
          nil
        end

        # Returns how often the job has ever failed, or nil if the worker cannot read the job.
        def failures(attempt)
          attempt.record.then { |job| job["errors"].size + job["errors_dropped"] }
        rescue Error
          nil
        end
      end
    end
  end
end
