# frozen_string_literal: true

module Kathikon
  module ActiveJobs
    # Keeps a job's counters right when a snooze gives the job its attempts back.
    #
    # The counters count from the attempt in the job's saved state. That state is saved before the snooze, which
    # a crash can keep from resetting the attempts. The field "attempt" has the expected attempt, and the field
    # "reset" lets the next worker verify it.
    module AttemptReset
      class << self
        # Returns the state's fields for a reset, or an empty Hash if a reset is needless.
        def fields(attempt) = attempt.attempt == 1 ? {} : { "attempt" => 1, "reset" => [attempt.attempt, failures(attempt)] }

        # Returns the attempt from which the saved counters count. Without a reset, each failure has added one attempt.
        def first_attempt(attempt, state)
          saved_attempt, saved_failures = state["reset"]
          return 1 if saved_attempt && attempt.attempt < saved_attempt
          count = (saved_failures && failures(attempt)) or return state["attempt"]
          count - saved_failures == attempt.attempt - saved_attempt ? saved_attempt : 1
        end

        private

        # Returns how often the job has ever failed, or nil if the worker cannot read the job.
        def failures(attempt) = attempt.record.then { |job| job["errors"].size + job["errors_dropped"] if job.any? }
      end
    end
  end
end
