# frozen_string_literal: true

# The agent that uses Active Job. upgrade.py runs it with the gems of both releases.
require "digest"
require "logger"
require "active_support/all"
require "active_job"
require "kathikon/worker"

ActiveJob::Base.logger = Logger.new(nil)
ActiveJob::Base.queue_adapter = :kathikon

# The task of the other agents, without upstream results.
class ChargeJob < ActiveJob::Base
  self.kathikon_result = true
  retry_on IOError, wait: 0, attempts: 100
  retry_on Errno::ENOENT, wait: 1.day, attempts: 100

  def perform(args)
    run = { job: provider_job_id, result: SecureRandom.hex, checksum: Digest::MD5.hexdigest(args[:data]) }
    run[:step] = Kathikon.step("charge") { run[:result] } if args[:step]
    File.write(ENV.fetch("JOURNAL"), "#{JSON.generate(run)}\n", mode: "a")
    File.stat(args[:needs])
    raise IOError if executions <= args[:failures]
    run[:result]
  end
end

$stdout.sync = true
Kathikon::Worker.new(queues: ENV.fetch("QUEUES").split(",")).start
$stdin.each_line do |line|
  job, = JSON.parse(line, symbolize_names: true)
  puts Kathikon.client.enqueue(ChargeJob.new(job[:args]), **job[:options]).outcome
end
