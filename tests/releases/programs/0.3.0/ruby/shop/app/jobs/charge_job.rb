# frozen_string_literal: true

# Logs each execution in the file "charged".
class ChargeJob < ActiveJob::Base
  class Busy < StandardError; end
  class Closed < StandardError; end

  queue_as :money
  retry_on Busy, wait: 0, attempts: 2
  discard_on Closed

  def perform(bank, card: nil)
    File.write("charged", "#{bank} #{card.inspect} #{executions}\n", mode: "a")
    raise Busy if bank == "busy" && executions == 1
    raise Closed, "the bank has closed" if bank == "closed"
  end
end
