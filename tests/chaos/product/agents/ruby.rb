# frozen_string_literal: true

# The producer and worker that use the Ruby package.
$LOAD_PATH.unshift(File.expand_path("../../../../client/ruby/lib", __dir__))
require "digest"
require "kathikon/worker"

OUTCOMES = { Kathikon::Full => "full", Kathikon::Unavailable => "unavailable", Kathikon::OutcomeUnknown => "unknown" }.freeze

def outcome_of(error) = OUTCOMES.fetch(error.class) { error.inspect.dump }

# The task of the stories.
class Handler
  include Kathikon::Task
  task "task"

  def perform(data:, step:, failures:, upstream:, needs:)
    job = Kathikon.current
    run = { job: job.id, result: SecureRandom.hex, checksum: Digest::MD5.hexdigest(data) }
    record(job, run, step, upstream)
    raise "planned failure" if job.attempt <= failures || !File.exist?(needs)
    run[:result]
  end

  def record(job, run, step, upstream)
    run[:step] = job.step("charge") { run[:result] } if step
    run[:upstream] = job.before.map { |other| [other.id, other.result] } if upstream
  rescue Kathikon::ResultsGone
    run[:upstream] = nil
  rescue Kathikon::Error => e
    run[:error] = outcome_of(e)
    raise
  ensure
    File.write(ENV.fetch("JOURNAL"), "#{JSON.generate(run)}\n", mode: "a")
  end
end

# The task of the fleet.
class Timed
  include Kathikon::Task
  task "timed"

  def perform(ticks:, hold:, crashes:)
    note("starts")
    while (ticks -= 1) >= 0 || File.exist?(hold)
      sleep(0.2)
      Kathikon.current.check
      note("runs")
    end
    note(crashes ? "crashes" : "returns")
    Process.kill(:KILL, Process.pid) if crashes
  end

  def note(event)
    job = Kathikon.current
    File.write(ENV.fetch("JOURNAL"), "#{job.id} #{job.token} #{event} #{(Time.now.to_f * 1000).to_i}\n", mode: "a")
  end
end

def enqueue(jobs)
  return Kathikon.client.enqueue(jobs.first).outcome if jobs.one?
  Kathikon.client.enqueue_many(jobs)
  "stored"
rescue Kathikon::Error => e
  outcome_of(e)
end

$stdout.sync = true
queues = ENV.fetch("QUEUES").split(",")
if (slots = ENV["SLOTS"]&.to_i)
  concurrency = ENV.fetch("POOLS").empty? ? slots : queues.to_h { |queue| [queue, slots] }
  Kathikon::Worker.new(queues:, concurrency:, prefetch: ENV.fetch("PREFETCH").to_i, grace: 3).run
  exit
end
Kathikon::Worker.new(queues:).start
$stdin.each_line do |line|
  puts enqueue(JSON.parse(line, symbolize_names: true).map { |job| Kathikon::NewJob.new("task", job[:args], **job[:options]) })
end
