# frozen_string_literal: true

# Is stopped inside a query, which Active Record reports with its own error.
class ReserveJob < ApplicationJob
  def perform
    job, connection = Kathikon.current, ActiveRecord::Base.connection
    canceller = Thread.new(connection.raw_connection) do |raw|
      sleep 0.05 until job.stop_reason
      raw.cancel
    end
    connection.transaction do
      connection.execute("INSERT INTO bookings VALUES (#{job.attempt})")
      report_event("reserve", 1)
      connection.execute("SELECT pg_advisory_xact_lock(1)")
    end
  rescue ActiveRecord::StatementInvalid => e
    report_event("stopped", 1, e.class)
    raise
  ensure
    canceller&.kill
  end
end
