# frozen_string_literal: true

# Works until the adapter says that the worker is stopping, and then saves its place, as a continuation does.
class SweepJob < ApplicationJob
  self.kathikon_result = true
  attr_accessor :resumed

  def serialize = super.merge("resumed" => resumed)
  def deserialize(data) = super.tap { self.resumed = data["resumed"] }

  def perform
    return "resumed" if resumed
    Kathikon.current.progress(1)
    sleep 0.02 until self.class.queue_adapter.stopping?(self)
    self.resumed = true
    retry_job
  end
end
