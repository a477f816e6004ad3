# frozen_string_literal: true

# A job in the style of the job-iteration gem, which Debian does not package. The first worker that loads this file enqueues the job.
require "active_job"
require "kathikon"
require "kathikon/active_job"

ActiveJob::Base.queue_adapter = :kathikon
ActiveJob::Base.logger = Logger.new(nil)

module JobIteration
  # The gem never interrupts the jobs of a queue adapter that is not registered here.
  module InterruptionAdapters
    @registry = {}

    def self.register(name, adapter) = @registry.store(name, adapter)
    def self.interrupt? = @registry[:kathikon]&.call
  end
end

# Charges for two pages. The first worker shuts down during the first page, and has no time for the second.
class IterationJob < ActiveJob::Base
  FIRST_WORKER = !File.exist?("iteration.id")
  queue_as :iteration

  def serialize = super.merge("cursor_position" => @cursor)
  def deserialize(data) = super.tap { @cursor = data["cursor_position"] }
  def note(effect) = File.write("effects/#{arguments.first}", "#{effect}\n", mode: "a")

  def perform(_)
    note("charge1") unless @cursor
    @cursor = 1
    return note("charge2") unless FIRST_WORKER
    6000.times { Kathikon.current.stopping? ? break : sleep(0.2) }
    return retry_job if JobIteration::InterruptionAdapters.interrupt?
    note("overrun")
    sleep(1200)
  end
end

File.write("iteration.id", IterationJob.perform_later(ENV.fetch("COMBINATION")).provider_job_id) if IterationJob::FIRST_WORKER
