# frozen_string_literal: true

module Kathikon
  # OpenTelemetry tracing, which is active if the application has loaded OpenTelemetry. Each attempt
  # gets a consumer span, whose parent is the span that enqueued the job.
  module Tracing
    CONTEXT_BYTES = 640 # the cluster's limit on a trace context

    class << self
      # Returns the current W3C `traceparent`, followed by a space and the `tracestate` if it fits.
      # Returns nil outside a trace.
      def context
        return unless loaded?
        propagator.inject(carrier = {})
        both = carrier.values_at("traceparent", "tracestate").join(" ").strip
        both.bytesize.between?(1, CONTEXT_BYTES) ? both : carrier["traceparent"]
      end

      # Runs the block in the attempt's span, and yields a lambda that records an exception there, or nothing without a tracer.
      def span(attempt, &block)
        return yield unless loaded?
        parent, _, state = attempt.trace.to_s.partition(" ")
        producer = propagator.extract({ "traceparent" => parent, "tracestate" => state })
        attributes = { "messaging.system" => "kathikon", "messaging.operation.name" => "process", "messaging.operation.type" => "process",
                       "messaging.destination.name" => attempt.queue, "messaging.message.id" => attempt.id }
        ::OpenTelemetry::Context.with_current(producer) do
          ::OpenTelemetry.tracer_provider.tracer("kathikon", VERSION).in_span(attempt.worker, kind: :consumer, attributes: attributes) do |span|
            block.call(->(error) { record(span, error) })
          end
        end
      end

      private

      def loaded? = defined?(::OpenTelemetry::Trace::Propagation::TraceContext)
      def propagator = ::OpenTelemetry::Trace::Propagation::TraceContext.text_map_propagator

      def record(span, error)
        span.set_attribute("error.type", error.class.to_s)
        span.status = ::OpenTelemetry::Trace::Status.error(error.message)
        span.record_exception(error)
      rescue StandardError => e
        Kathikon.log(:warn, "cannot record an exception in the job's span: #{e.class}")
      end
    end
  end
end
