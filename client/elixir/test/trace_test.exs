# These modules replace the parts of OpenTelemetry that the package calls. A context is a list of
# W3C headers, and each span sends what happens to it to the test.
defmodule :opentelemetry do
  def get_tracer(:kathikon), do: Process.whereis(TraceTest)
  def status(:error, message), do: {:error, message}
end

defmodule :otel_ctx do
  def new, do: []
  def attach(context), do: Process.put(:otel_ctx, context)
end

defmodule :otel_propagator_text_map do
  def inject(:otel_propagator_trace_context, []), do: Process.get(:otel_ctx, [])
  def extract_to([], :otel_propagator_trace_context, headers), do: headers
end

defmodule :otel_tracer do
  def start_span(parent, test, name, options), do: send(test, {:span, parent, name, options}) && test
  def set_current_span(context, _), do: context
end

defmodule :otel_span do
  def set_attribute(test, name, value), do: send(test, {name, value})
  def set_status(test, status), do: send(test, {:status, status})
  def end_span(test), do: send(test, :span_ended)
end

defmodule Traced do
  use Kathikon.Worker, queue: :traced, max_attempts: 1
  @impl true
  def perform(%{args: %{"killed" => true}}), do: Process.exit(self(), :kill)
  def perform(_), do: {:ok, Map.new(Process.get(:otel_ctx))}
end

defmodule TraceTest do
  use ExUnit.Case, async: false

  @headers [{"traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}, {"tracestate", "shop=1"}]

  test "an attempt's span continues the producer's trace, and ends even if the handler is killed" do
    Process.register(self(), TraceTest)
    start_supervised!({Kathikon, workers: [Traced], grace: 1})
    :otel_ctx.attach(@headers)
    {:ok, job} = Kathikon.insert(Traced, %{})
    assert Kathikon.result(job) == {:ok, Map.new(@headers)}
    assert_received {:span, @headers, "Traced", %{kind: :consumer, attributes: attributes}}
    assert {attributes[:"messaging.operation.name"], attributes[:"messaging.message.id"]} == {"process", job.id}
    assert_received :span_ended
    refute_received {:status, _}

    {:ok, _} = Kathikon.insert_all([Kathikon.Job.build(Traced, %{killed: true})])
    assert_receive :span_ended
    assert_received {:span, @headers, _, _}
    assert_received {:"error.type", "exit"}
    assert_received {:status, {:error, "its process ended: killed"}}
  end
end
