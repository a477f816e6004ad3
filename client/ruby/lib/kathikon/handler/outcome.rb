# frozen_string_literal: true

require_relative "../errors"
require_relative "../transport/transport"
require_relative "results"

module Kathikon
  # Signals an unsuccessful attempt that has no local exception, such as a failure in a child
  # process. `meant` is true if the handler chose that outcome deliberately, in which case
  # `on_error` is not called.
  class Failed < StandardError
    attr_reader :ending, :meant

    def initialize(ending, meant = false)
      super(ending ? ending.last.fetch(:reason, ending.first) : "lost")
      @ending, @meant = ending, meant
    end
  end

  # Makes the `around` hook roll back a failed run of an Active Job whose next run is still to be stored.
  # Internal to the package.
  class FailedRun < Failed; end

  # Converts a handler's result or exception into an ending: the [API verb, body fields] pair that
  # reports the attempt's outcome. A nil ending means that the worker has lost the job and has
  # nothing to report. The verb "unknown" means that this worker cannot run the job.
  module Endings
    REASON_BYTES = 4096 # longest failure reason that the cluster stores
    RESULT_BYTES = 65_536 # largest result that the cluster accepts
    CAUSES_MAX = 5 # causes in a failure reason
    CAUSE_BYTES = 512 # longest description of one cause
    PACKAGE = File.dirname(__dir__) # stack frames from this directory are hidden
    NO_RESULT = ["complete", {}.freeze].freeze
    CONTROL_FLOW = [Retry, Snooze, Discard, Unknown, Stopped].freeze # control flow, not errors
    # An enumerator cannot fail its job, because `each_slice` with a block also returns one after it has done the work.
    LAZY_RESULT = "the result is not JSON: it is an enumerator, which the worker does not run; call `each` or `force` in the handler"
    ENDLESS_SNOOZE = "the snooze rolled back the job's checkpoint, so the job would repeat its work forever. Save with external: true " \
                     "if a rollback does not undo the work, or commit before the snooze"

    module_function

    def failed(reason, **fields) = ["fail", { reason: cut(reason), **fields }]

    # Returns the outcome for a handler's result. The work has succeeded, so a result that cannot be
    # stored is replaced by a marker.
    def of_result(value)
      return NO_RESULT if nil.equal?(value)
      return dropped(LAZY_RESULT) if Enumerator === value
      text = Kathikon.to_json([value]) # the report also nests the result one level deep
      size = text.bytesize - 2
      return dropped("the result has #{size} bytes, but the limit is #{RESULT_BYTES}") if size > RESULT_BYTES
      ["complete", { result: JSON.parse(text).first }]
    rescue StandardError => e
      dropped("the result is not JSON: #{message_of(e)[/\Anot JSON serializable: (.*)/, 1] || e.class}") # another message may quote the value
    end

    # Returns the completion of a job whose result is dropped. The reporter logs the field `dropped` instead of sending it.
    def dropped(cause) = ["complete", { result: Results.dropped(cause), dropped: cause }]

    # Returns whether this outcome makes the cluster discard the job.
    def final?(attempt, verb, fields) = verb == "fail" && !fields[:confirm_cancel] && (fields[:permanent] || attempt.attempt >= attempt.max_attempts)

    def intentional?(error) = error.is_a?(Failed) ? error.meant : CONTROL_FLOW.any? { |kind| error.is_a?(kind) }

    # Returns the outcome, unless it would repeat work in vain: a retry after an unsavable step, or a snooze that has undone its progress.
    def without_repeat(attempt, ending)
      return failed(ENDLESS_SNOOZE, permanent: true) if ending&.first == "snooze" && attempt.snooze_undid_save?
      ending&.first == "fail" && !ending.last[:confirm_cancel] && attempt.unsavable_step? ? failed(ending.last[:reason], permanent: true) : ending
    end

    def interrupted?(attempt) = %w[shutdown lost].include?(attempt.pending_stop)
    def excused?(attempt, error) = interrupted?(attempt) && !intentional?(error)

    # Returns the outcome for an unexpected error of an interrupted handler, because libraries and cleanup code replace
    # Stopped with their own errors. A permanent failure stays, because the application has asked for it.
    def excuse(attempt, ending) = ending&.first == "fail" && !ending.last[:permanent] ? of_stopped(attempt) : ending

    def of_error(error, attempt, discard_on)
      case error
      when Failed then error.ending
      when Stopped then of_stopped(attempt)
      when Undecodable then ["unknown", { reason: cut("cannot decode the arguments: #{error.message}") }]
      when Unknown then ["unknown", {}]
      when Snooze then ["snooze", { delay_ms: [1, Settings.delay_ms(error.delay, "Snooze")].max, **snooze_fields(error) }]
      when Retry then failed(with_causes(error), **(error.after ? { retry_in_ms: Settings.delay_ms(error.after, "Retry") } : {}))
      when Discard then failed(with_causes(error), permanent: true)
      when *discard_on then failed(reason_of(error), permanent: true)
      else failed(reason_of(error))
      end
    end

    def snooze_fields(error) = { throttle: error.throttle, reason: error.reason && cut(error.reason) }.compact

    # Returns the outcome for an attempt that was asked to stop. A lease that is only presumed lost is released,
    # so that an outage costs no attempt. The cluster rejects the release if the loss was real.
    def of_stopped(attempt) = attempt.presumed_lost ? ["release", {}] : of_stop(attempt.pending_stop)

    def of_stop(reason)
      { "cancelled" => failed("cancelled", confirm_cancel: true), "time limit" => failed("time limit"), "shutdown" => ["release", {}] }[reason]
    end

    # Returns the failure reason for an exception. The first line, such as `KeyError: message`, is
    # used to group failures. The causes follow, and then the backtrace, innermost frame first.
    def reason_of(error) = ["#{error.class}: #{with_causes(error).sub(/$/) { remote_cause(error) }}", *frames_of(error)].join("\n  ")

    # Returns the text that names a Ractor's exception, which Ruby wraps in a generic error. Returns nil for any other error.
    def remote_cause(error)
      cause = chain_of(error).grep_v(Ractor::RemoteError).first if defined?(Ractor::RemoteError) && error.is_a?(Ractor::RemoteError)
      cut(" #{headline(cause)}", CAUSE_BYTES) if cause
    end

    # Returns the exception's message, followed by a line for each cause. A long message is cut to
    # leave room for the causes.
    def with_causes(error)
      chain = chain_of(error).first(CAUSES_MAX + 1)
      causes = chain.drop(1).map { |one| cut("\ncaused by #{one.class}: #{[message_of(one), *frames_of(one).first].join("\n  ")}", CAUSE_BYTES) }
      causes.empty? ? message_of(error) : cut(message_of(error), REASON_BYTES - ((causes.size + 1) * CAUSE_BYTES)) + causes.join
    end

    # Returns an exception and its causes, or an empty Array for nil.
    def chain_of(error)
      seen = {}.compare_by_identity
      while error && !seen[error]
        seen[error] = true
        error = Exception.instance_method(:cause).bind_call(error)
      end
      seen.keys
    end

    def headline(error) = "#{error.class}: #{message_of(error)[/.*/]}"

    def message_of(error)
      cut(error.message)
    rescue Exception => e # error_highlight in Ruby 3.1 can raise for a NoMethodError
      "(reading the message raised #{e.class})"
    end

    def frames_of(error)
      error.backtrace.to_a.reject { |frame| frame.start_with?(PACKAGE) }.first(100).map { |frame| cut(frame) }
    rescue Exception
      []
    end

    # Returns `text` as valid UTF-8, cut at a character boundary to fit the byte limit. Invalid
    # bytes, such as those in file names with another encoding, become `?`.
    def cut(text, most = REASON_BYTES)
      text = text.to_s
      text = text.encoding == Encoding::BINARY ? text.dup.force_encoding("UTF-8") : text.encode("UTF-8", undef: :replace, replace: "?")
      text.scrub("?").byteslice(0, most).scrub("")
    end
  end
end
