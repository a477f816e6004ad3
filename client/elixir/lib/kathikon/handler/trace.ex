defmodule Kathikon.Trace do
  @moduledoc false
  # Optional OpenTelemetry tracing. Each attempt gets a span whose parent is the span that enqueued
  # the job. All functions do nothing unless the application has loaded OpenTelemetry, and an error
  # in OpenTelemetry never affects a job.
  alias Kathikon.Job

  @compile {:no_warn_undefined, [:opentelemetry, :otel_ctx, :otel_propagator_text_map, :otel_span, :otel_tracer]}
  @w3c :otel_propagator_trace_context
  # The cluster's limit for a trace context.
  @trace_bytes 640

  @type span() :: {context :: term(), span :: term()} | nil

  # Returns the current `traceparent`, followed by a space and the `tracestate` if that fits.
  # Returns nil outside a trace.
  @spec current() :: String.t() | nil
  def current do
    if_loaded(fn ->
      headers = Map.new(:otel_propagator_text_map.inject(@w3c, []))

      if parent = headers["traceparent"] do
        both = String.trim("#{parent} #{headers["tracestate"]}")
        if byte_size(both) <= @trace_bytes, do: both, else: parent
      end
    end)
  end

  # Starts the span of an attempt. `trace` is the value that current/0 returned to the producer.
  @spec start(Job.t(), String.t() | nil) :: span()
  def start(job, trace) do
    if_loaded(fn ->
      headers = Enum.zip(["traceparent", "tracestate"], String.split(trace || "", " ", parts: 2, trim: true))
      parent = :otel_propagator_text_map.extract_to(:otel_ctx.new(), @w3c, headers)

      attributes = %{
        "messaging.system": "kathikon",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.destination.name": "#{job.queue}",
        "messaging.message.id": job.id
      }

      tracer = :opentelemetry.get_tracer(:kathikon)
      span = :otel_tracer.start_span(parent, tracer, Job.name(job.worker), %{kind: :consumer, attributes: attributes})
      {:otel_tracer.set_current_span(parent, span), span}
    end)
  end

  # Makes the span current in the calling process.
  @spec attach(span()) :: term()
  def attach(nil), do: nil
  def attach({context, _}), do: if_loaded(fn -> :otel_ctx.attach(context) end)

  # Ends the span. `error` is {type, message} for a failed attempt, and nil otherwise.
  @spec finish(span(), {String.t(), String.t()} | nil) :: term()
  def finish({_, span}, error) do
    if_loaded(fn ->
      with {type, message} <- error do
        :otel_span.set_attribute(span, :"error.type", type)
        :otel_span.set_status(span, :opentelemetry.status(:error, message))
      end

      :otel_span.end_span(span)
    end)
  end

  defp if_loaded(function) do
    if function_exported?(:opentelemetry, :get_tracer, 1), do: function.()
  catch
    _, _ -> nil
  end
end
