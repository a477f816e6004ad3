# frozen_string_literal: true

# Runs a job until it is cancelled. The worker learns of the cancellation from its watchdog process.
require "kathikon/worker"

# Waits for that.
class Wait
  include Kathikon::Task
  task "wait", queue: "ruby", lease: 2 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))

  def perform
    Kathikon.current.progress(1)
    sleep 0.01 until Kathikon.current.stop_reason
    Kathikon.current.check
  end
end

Kathikon::Worker.new.start do
  job = Wait.enqueue
  sleep 0.01 until Kathikon.client.get(job.id)["progress"]
  job.cancel
  abort "it says #{job.result.inspect}"
rescue Kathikon::JobFailed => e
  exit e.job["state"] == "cancelled"
end
