# frozen_string_literal: true

# Imitates the job-iteration gem, which Debian does not package.
module JobIteration
  # The gem never interrupts the jobs of a queue adapter that is not registered here.
  module InterruptionAdapters
    @registry = {}

    def self.register(name, adapter) = @registry.store(name, adapter)
    def self.interrupt? = @registry[:kathikon]&.call
  end
end

# Handles two pages, and meets its event after the first. A worker that is shutting down has no time for the second page.
class IterationJob < RetryOnJob
  def serialize = super.merge("cursor_position" => @cursor)
  def deserialize(data) = super.tap { @cursor = data["cursor_position"] }
  def interrupt? = JobIteration::InterruptionAdapters.interrupt?

  def perform(_)
    combination.meet_event if !@cursor && combination.do_work(@cursor = 1)
    return retry_job.then { nil } if interrupt?
    combination.note("overrun").then { sleep(1200) } if combination.event == "shutdown" && Kathikon.current.stopping?
    combination.do_work(2)
  end
end

# Asks the queue adapter instead, as ActiveJob::Continuable does from Rails 8.1 on.
class ContinuationJob < IterationJob
  def interrupt? = self.class.queue_adapter.stopping?
end
