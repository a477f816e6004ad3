# frozen_string_literal: true

# `begin VERSION` runs with an earlier gem, and leaves each job waiting for an hour. `finish` then runs with today's gem.
require "logger"
require "active_support/all"
require_relative "../clients/ruby/continuable"
require "kathikon/worker"

IS_OLD = ARGV.first == "begin"
TIMEOUT = 30 * Integer(ENV.fetch("KTH_TIME_FACTOR", 1))
WAIT = IS_OLD ? 3600 : 0
ActiveJob::Base.logger = Logger.new(nil)
ActiveJob::Base.queue_adapter = :kathikon

# Writes a job's work to a file that is named after its class.
class NotingJob < ActiveJob::Base
  def note(text) = File.write(self.class.name, "#{text}\n", mode: "a").then { nil }
  def charge = Kathikon.step("charge") { note("charge") }
end

# Has not started.
class WaitingJob < NotingJob
  def perform(amount, unit:) = note("#{amount.class} #{amount.to_s("F")} #{unit.inspect}")
end

# Has its `retry_on` counter in its error, and gives up after three runs in all.
class FailingJob < NotingJob
  retry_on IOError, wait: WAIT, attempts: 3

  def perform = Kathikon.current.step("charge") { note("charge") } || note(executions) || raise(IOError)
end

# Has changed its arguments in a failed run.
class DefaultJob < NotingJob
  retry_on IOError, wait: WAIT, attempts: 3

  def perform(options)
    charge || note(options.values.join(" "))
    options[:currency] ||= "EUR"
    raise IOError
  end
end

# Has a cursor in its state, a checkpoint, and attempts that were reset.
class CursorJob < NotingJob
  attr_accessor :cursor

  def serialize = super.merge("cursor" => cursor)
  def deserialize(data) = super.tap { self.cursor = data["cursor"] }

  def perform
    raise Kathikon::Retry.new(after: 0) if executions == 1
    note([executions, cursor, Kathikon.current.load_checkpoint].inspect)
    Kathikon.current.save_checkpoint(10 * (self.cursor = cursor.to_i + 1))
    retry_job(wait: WAIT) if cursor < 3
  end
end

# Is a continuation that has failed on its third page.
class PagesJob < NotingJob
  include Continuable
  self.resume_options = { wait: WAIT }

  def perform
    charge
    step(:pages) { |step| ((step.cursor || 1)..4).each { |page| page == 3 && IS_OLD ? raise(IOError) : note(page) || step.set!(page + 1) } }
  end
end

# Has passed its steps on to a new job, because its worker may not move it.
class MovedJob < NotingJob
  retry_on IOError, wait: WAIT, priority: 5

  def perform(options)
    charge || note(priority.inspect)
    options[:seen] = true
    raise IOError if executions < 3
  end
end

# Polls, and has no state.
class PollJob < NotingJob
  def perform = note(executions) || (retry_job(wait: WAIT) if executions < 3)
end

EXPECTED = {
  "WaitingJob" => ["completed", "BigDecimal 1.5 :eur"], "FailingJob" => %w[discarded charge 1 2 3],
  "DefaultJob" => ["discarded", "charge", "5", "5 EUR", "5 EUR"], "CursorJob" => ["completed", "[2, nil, nil]", "[3, 1, 10]", "[4, 2, 20]"],
  "PagesJob" => %w[completed charge 1 2 3 4], "MovedJob" => %w[completed charge nil 5 5], "PollJob" => %w[completed 1 2 3]
}.freeze

client = Kathikon.client
unfinished = -> { client.jobs(queue: "default", states: %w[scheduled retryable]).to_a }
worker = Kathikon::Worker.new(queues: ["default"])

if IS_OLD
  abort "the gem is #{Kathikon::VERSION}" unless Kathikon::VERSION == ARGV.last
  Kathikon::Transport.prepend(Module.new { def call(method, *, **) = method == "PATCH" ? raise(Kathikon::Refused, "no permission") : super })
  WaitingJob.set(wait: WAIT).perform_later(BigDecimal("1.5"), unit: :eur)
  [FailingJob, CursorJob, PagesJob, PollJob].each(&:perform_later)
  [DefaultJob, MovedJob].each { |job| job.perform_later({ total: 5 }) }
  parked = -> { unfinished.call.map { |job| client.get(job["id"]) }.count { |job| job["available_at_ms"].to_i > (Time.now.to_i + 1800) * 1000 } }
  worker.start { sleep 0.05 until parked.call == EXPECTED.size } # the script stops this program if it hangs
else
  jobs = unfinished.call.each { |job| client.request("PATCH", "/v1/jobs/#{job["id"]}", { schedule_in_ms: 0 }) }
  worker.start do
    states = jobs.to_h { |job| [job["worker"], client.wait_until_finished("/v1/jobs/#{job["id"]}", TIMEOUT)["state"]] }
    found = states.to_h { |name, state| [name, [state, *File.readlines(name, chomp: true)]] }
    abort "expected #{EXPECTED}, but found #{found}" unless found == EXPECTED
  end
end
