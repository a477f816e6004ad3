# frozen_string_literal: true

require "active_job"

if ActiveJob.version >= Gem::Version.new("8.1")
  require "active_job/continuation"
  Continuable = ActiveJob::Continuable
else
  ActiveJob.const_set(:Continuation, Class.new).const_set(:Interrupt, Class.new(Exception))

  # Imitates ActiveJob::Continuable of Rails 8.1 for a job with one step, so that its tests also run on older versions.
  module Continuable
    extend ActiveSupport::Concern

    Interrupt = ActiveJob::Continuation::Interrupt

    Step = Struct.new(:first_cursor, :cursor) do
      def advanced? = cursor != first_cursor

      def set!(value)
        self.cursor = value
        raise Interrupt if ActiveJob::Base.queue_adapter.stopping?
      end
    end

    included { class_attribute :resume_options, :resume_errors_after_advancing, default: true }

    def continuation = @continuation ||= Step.new
    def serialize = super.merge("continuation" => { "current" => ["work", continuation.cursor] })
    def deserialize(data) = super.tap { @continuation = Step.new(*[data.dig("continuation", "current", 1)] * 2) }

    def step(_name)
      yield continuation
    rescue Interrupt, StandardError => e
      raise unless e.is_a?(Interrupt) || (resume_errors_after_advancing? && continuation.advanced?)
      resume_job
    end

    def resume_job = retry_job(**resume_options)
  end
end
