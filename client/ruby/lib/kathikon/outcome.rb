# frozen_string_literal: true

require_relative "errors"
require_relative "transport"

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

  # Converts a handler's result or exception into an ending: the [API verb, body fields] pair that
  # reports the attempt's outcome. A nil ending means that the worker has lost the job and has
  # nothing to report.
  module Endings
    REASON_BYTES = 4096 # longest failure reason that the cluster stores
    RESULT_BYTES = 65_536 # largest result that the cluster accepts
    CONTROL_FLOW = [Retry, Snooze, Discard, Unknown, Stopped].freeze # control flow, not errors

    module_function

    def failed(reason, **fields) = ["fail", { reason: cut(reason), **fields }]

    # Returns the outcome for a handler's result. A result that cannot be stored fails the job
    # permanently, because a retry would fail in the same way.
    def of_result(value)
      return ["complete", {}] if value.nil?
      size = Kathikon.to_json(value).bytesize
      return ["complete", { result: value }] if size <= RESULT_BYTES
      raise Failed, failed("ArgumentError: the result has #{size} bytes; the limit is #{RESULT_BYTES}", permanent: true)
    rescue TypeError => e
      raise Failed, failed("TypeError: the result: #{e.message}", permanent: true)
    end

    def intentional?(error) = error.is_a?(Failed) ? error.meant : CONTROL_FLOW.any? { |kind| error.is_a?(kind) }

    def of_error(error, attempt, discard_on)
      case error
      when Failed then error.ending
      when Stopped then of_stop(attempt.stop_reason)
      when Unknown then :unknown
      when Snooze then ["snooze", { delay_ms: [1, Settings.milliseconds(error.delay, "Snooze")].max }]
      when Retry then failed(error.message, **(error.after ? { retry_in_ms: Settings.milliseconds(error.after, "Retry") } : {}))
      when Discard then failed(error.message, permanent: true)
      when *discard_on then failed(reason_of(error), permanent: true)
      else failed(reason_of(error))
      end
    end

    def of_stop(reason)
      { "cancelled" => failed("cancelled", confirm_cancel: true), "time limit" => failed("time limit"), "shutdown" => ["release", {}] }[reason]
    end

    # Returns the failure reason for an exception. The first line, such as `KeyError: message`, is
    # used to group failures. The backtrace follows, innermost frame first.
    def reason_of(error)
      text = begin
        cut(error.message)
      rescue StandardError => e # error_highlight in Ruby 3.1 can raise for a NoMethodError
        "(reading the message raised #{e.class})"
      end
      ["#{error.class}: #{text}", *error.backtrace&.reject { |place| place.start_with?(__dir__) }].join("\n  ")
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
