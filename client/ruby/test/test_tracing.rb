# frozen_string_literal: true

require "kathikon/worker"
require "minitest/autorun"

# Tests the spans of a worker. Debian does not package OpenTelemetry for Ruby, so the test defines the part of its API that the
# package calls.
class TracingTest < Minitest::Test
  Span = Struct.new(:name, :kind, :attributes, :parent, :status, :exception) do
    def set_attribute(name, value) = attributes[name] = value
    def record_exception(error) = self.exception = error
  end

  # The context, the propagator, the tracer provider and the tracer in one object.
  class Api < Module
    attr_accessor :current, :span

    def initialize
      super
      %i[Context Trace Propagation TraceContext Status].each { |name| const_set(name, self) }
    end

    def text_map_propagator = self
    def tracer_provider = self
    def tracer(*) = self
    def error(message) = [:error, message]
    def inject(carrier) = carrier.update(current.to_h)
    def extract(carrier) = carrier
    def with_current(context) = (self.current = context) && yield
    def in_span(name, kind:, attributes:) = yield(self.span = Span.new(name, kind, attributes, current))
  end

  # A task that always fails.
  class Broken
    include Kathikon::Task
    task "broken"

    def perform = raise(IOError, "no disk")
  end

  def setup = Object.const_set(:OpenTelemetry, Api.new)
  def teardown = Object.send(:remove_const, :OpenTelemetry)

  def test_the_context_has_the_trace_state_only_if_it_fits
    assert_nil Kathikon::Tracing.context
    { "a=1" => "parent a=1", nil => "parent", "x" * 640 => "parent" }.each do |state, context|
      OpenTelemetry.current = { "traceparent" => "parent", "tracestate" => state }
      assert_equal context, Kathikon::Tracing.context
    end
  end

  def test_an_attempt_is_a_consumer_span_that_records_the_error
    attempt = Kathikon::Attempt.new({ "id" => "1", "worker" => "broken", "queue" => "mail", "args" => {}, "trace" => "parent a=1" })
    Kathikon::Slots.new(Kathikon::Worker.new(client: nil), nil, 1).perform(Kathikon::Task.find(attempt), attempt)
    span = OpenTelemetry.span
    assert_equal ["broken", :consumer, %w[parent a=1], [:error, "no disk"]], [span.name, span.kind, span.parent.values, span.status]
    assert_equal %w[process mail IOError], span.attributes.values_at("messaging.operation.name", "messaging.destination.name", "error.type")
  end
end
