# frozen_string_literal: true

module Kathikon
  # Base class for the errors of client calls.
  #
  # - `type`: the API's error type.
  # - `status`: the HTTP status, or 0 if no node responded.
  # - `field`: the name of the invalid field.
  # - `holder`: the id of the job holding the unique key.
  # - `member`: the id of a duplicate that waits for the holder in its batch.
  # - `queue`: the queue that the user may not claim from.
  # - `job`: for OutcomeUnknown, the job or jobs that may have been stored. For JobFailed, the job's
  #   full record.
  class Error < StandardError
    attr_reader :type, :status, :field, :holder
    attr_accessor :job, :member, :queue

    def initialize(text = nil, type: "", status: 0, field: nil, holder: nil, job: nil)
      super(text)
      @type, @status, @field, @holder, @job = type, status, field, holder, job
    end
  end

  # No node responded in time and nothing changed. Retry later.
  class Unavailable < Error; end
  class Full < Unavailable; end # the cluster has no capacity for new jobs, but workers can still finish existing ones
  class OutcomeUnknown < Error; end # the call may have taken effect; `job` is safe to enqueue again
  class Invalid < Error; end # the request or a setting is invalid, so a retry will not help
  class Refused < Error; end # the access token is invalid or lacks a permission
  class NotFound < Error; end # the job, batch or other object does not exist
  class Conflict < Error; end # the current state forbids the call; see `type`
  class NotYet < Error; end # the job or batch did not finish within the timeout
  class JobFailed < Error; end # the job was discarded or cancelled
  class ResultDropped < Error; end # the job has completed, but its result was too large or not JSON
  # Some results are missing because their jobs were removed or the user may not inspect their
  # queues.
  class ResultsGone < Error; end

  # Raise this in a handler to fail the attempt and retry the job in `after` seconds. Without
  # `after`, the usual backoff applies.
  class Retry < StandardError
    attr_reader :after

    def initialize(reason = "Retry", after: nil)
      super(reason)
      @after = after
    end
  end

  # Raise this in a handler to run the job again in `delay` seconds. The attempt does not count
  # toward the job's limit. With a `throttle` of :queue or :group, the job's queue or group starts
  # no job meanwhile, for up to an hour. `reason` explains why the job waits.
  class Snooze < StandardError
    attr_reader :delay, :throttle, :reason

    def initialize(delay, throttle: nil, reason: nil)
      raise ArgumentError, "throttle must be :queue or :group, not #{throttle.inspect}" if throttle && !%w[queue group].include?(throttle.to_s)
      super("snoozed for #{delay} s")
      @delay, @throttle, @reason = delay, throttle&.to_s, reason
    end
  end

  # Raise this in a handler to fail the job permanently, without a retry.
  class Discard < StandardError; end
  # This worker has no handler for the job, but another worker may have one.
  class Unknown < StandardError; end
  # This worker cannot decode the job's arguments, but a worker with newer code may be able to.
  # Internal to the package.
  class Undecodable < Unknown; end
  # Raised by `Kathikon.current.check` when the handler should stop. With `process: true`, it is also
  # raised without that call. It is not a StandardError, so a bare `rescue` does not catch it.
  class Stopped < Exception; end

  ERROR_CLASSES = { 401 => Refused, 403 => Refused, 404 => NotFound, 409 => Conflict, 503 => Unavailable, 504 => OutcomeUnknown,
                    507 => Full }.freeze
  private_constant :ERROR_CLASSES

  # Returns the exception for an error response (application/problem+json).
  def self.error_for(status, problem)
    kind = ERROR_CLASSES.fetch(status) { status >= 500 ? Error : Invalid }
    text = problem["detail"] || problem["title"] || "HTTP status #{status}"
    kind.new(text, status: status, field: problem["field"], type: problem["type"].to_s.delete_prefix("urn:kathikon:"), holder: problem["holder"])
        .tap { |error| error.member, error.queue = problem.values_at("member", "queue") }
  end
end
