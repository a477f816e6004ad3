# frozen_string_literal: true

# Checks that the gem in GEM_HOME runs a job, and that its watchdog is a separate process, which reports the worker's crash.
require "kathikon/testing"

# Returns the path of the worker's source, or kills the worker.
class Probe
  include Kathikon::Task
  task "probe", max_attempts: 1, lease: 3600

  def perform(crash:) = crash ? Process.kill(:KILL, Process.pid) && sleep : Kathikon::Worker.instance_method(:run).source_location.first
end
return unless $PROGRAM_NAME == __FILE__

Kathikon::Testing.node do
  worker = Process.detach(spawn("#{ENV.fetch("GEM_HOME")}/bin/kathikon-ruby", __FILE__))
  source = Probe.enqueue(crash: false).result
  abort "the worker runs #{source}" unless File.realpath(source).start_with?(File.realpath(ENV.fetch("GEM_HOME")))
  Probe.enqueue(crash: true).wait
  abort "the job has survived its worker"
rescue Kathikon::JobFailed => e
  abort e.message unless e.job["errors"].map { |error| error["reason"] } == ["the worker's process ended"]
ensure
  Process.kill(:KILL, worker.pid) if worker&.alive? && !worker.join(1)
end
