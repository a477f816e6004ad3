# frozen_string_literal: true

# A job that is retried, depending on the bank's response.
class ChargeJob < ActiveJob::Base
  class Busy < StandardError; end
  class Closed < StandardError; end

  queue_as :money
  retry_on Busy, wait: 0, attempts: 3
  discard_on Closed

  def perform(bank, card: nil)
    File.write(ENV.fetch("CHARGED"), "#{bank} #{card} #{job_id} #{provider_job_id} #{executions}\n", mode: "a")
    raise Busy, "the bank is busy" if bank == "busy" || (bank == "tired" && executions < 3)
    raise Closed, "the bank has closed" if bank == "closed"
    raise "the bank is on fire" if bank == "on fire" && executions < 2
  end
end
